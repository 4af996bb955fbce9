/** The laptop of somebody who has hosts to log in to: files, and what is started there. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { localPlatform } from "../../src/lab/cli/inventory/executables.ts";
import { mpcommWords } from "../cli/mpcomm.ts";
import { Program, RunningProcess, runToEnd } from "../cli/processes.ts";
import { writeExecutable } from "../executable_file.ts";
import { poll } from "../waiter.ts";
import { output } from "./ssh_host.ts";
import { SHARED_EXECUTABLE, type SshHost, type SshHosts } from "./ssh_hosts.ts";

/** `mpcomm deploy` with the files of a release. */
export const DEPLOY = fileURLToPath(new URL("../../examples/cloud/deploy.sh", import.meta.url));

/** Where the hosts are. */
export const REGIONS = ["us-east-1", "eu-central-1", "ap-northeast-1"] as const;

/** Where the person is, and the files that belong to the experiment. */
export class Laptop implements AsyncDisposable {
  readonly folder: string;
  /** Options for an ssh that knows no host. */
  readonly ignorant: readonly string[];
  /** A socket that this one is told to forward, and that is no matter of a lab. */
  readonly ownForward: string;
  readonly #hosts: SshHosts;

  static async create(hosts: SshHosts): Promise<Laptop> {
    const laptop = new Laptop(hosts, await Deno.makeTempDir({ prefix: "mpcomm-laptop-" }));
    await laptop.inventory(hosts.all);
    await hosts.all[0]!.hideFromItself();
    const config = await Deno.readTextFile(hosts.config);
    const known = `${laptop.folder}/known_hosts`;
    // What is in the way of a lab: it is to be overruled.
    const own =
      `Host *\n  StdinNull yes\n  SessionType none\n  LocalForward ${laptop.ownForward} [::1]:1\n`;
    const ignorant = own + config.replaceAll(hosts.knownHosts, known);
    await Deno.writeTextFile(laptop.ignorant[1]!, ignorant);
    await realRelease(`${laptop.folder}/release`, hosts.all);
    return laptop;
  }

  private constructor(hosts: SshHosts, folder: string) {
    this.#hosts = hosts;
    this.folder = folder;
    this.ownForward = `${folder}/own`;
    this.ignorant = ["--ssh-config", `${folder}/config`];
  }

  /** Writes which hosts there are. */
  async inventory(hosts: readonly SshHost[]): Promise<void> {
    const lines = hosts.map(({ name, machine }, i) => {
      const roles = i === 0 ? "manager,compare,peer" : "peer";
      // The others know no host by the name that it has here.
      const address = i === 2 ? ` address=${machine.address}` : "";
      return `${name} ${REGIONS[i]} ${roles}${address}\n`;
    });
    await Deno.writeTextFile(`${this.folder}/hosts.txt`, lines.join(""));
  }

  /** Starts a lab. */
  start(
    words: readonly string[],
    ssh: readonly string[] = ["--ssh-config", this.#hosts.config],
    more: Readonly<Record<string, string>> = {},
  ): RunningProcess {
    const files = ["--inventory", `${this.folder}/hosts.txt`];
    const release = ["--executables", `${this.folder}/release`];
    const { prefix } = this.#hosts.laptop;
    const env = { TMPDIR: this.folder, ...more };
    return RunningProcess.start(["lab", ...files, ...release, ...ssh, ...words], { prefix, env });
  }

  /** Runs a lab to its end. */
  async runToEnd(words: readonly string[], ssh?: readonly string[]) {
    await using running = this.start(words, ssh);
    return await running.end();
  }

  /** Starts deploy.sh. */
  deploy(...words: readonly string[]): Program {
    const { config, laptop } = this.#hosts;
    const files = ["-F", config, "-i", `${this.folder}/hosts.txt`, "-e", `${this.folder}/release`];
    const [command, ...prefix] = [...laptop.prefix, "sh", DEPLOY];
    const args = [...prefix, ...files, "-o", `${this.folder}/results`, ...words];
    const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = new Deno.Command(command!, { args, ...pipes }).spawn();
    return new Program(`deploy.sh ${words.join(" ")}`, child, "SIGKILL");
  }

  /** Takes its network away, or brings it back. */
  async connect(state: "down" | "up"): Promise<void> {
    await output([...this.#hosts.laptop.prefix, "ip", "link", "set", "eth0", state]);
  }

  /** All that is at an address, as it is seen here. */
  async fetch(url: string): Promise<string> {
    const [command, ...prefix] = this.#hosts.laptop.prefix;
    const script = `console.log(await (await fetch(${JSON.stringify(url)})).text())`;
    const args = [...prefix, Deno.execPath(), "eval", "--no-config", script];
    const { stdout } = await new Deno.Command(command!, { args }).output();
    return new TextDecoder().decode(stdout);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.folder, { recursive: true });
  }
}

/**
 * Makes a folder with executables of mpcomm. The first host gets the real one, and unpacks it. The others
 * say that they are of another platform, and get one that runs what this machine has unpacked.
 */
async function realRelease(folder: string, hosts: readonly SshHost[]): Promise<void> {
  // So that it is unpacked.
  const { code, stderr } = await runToEnd(["--version"]);
  assert.equal(code, 0, stderr);
  await Deno.mkdir(folder);
  await Deno.symlink(await Deno.realPath(mpcommWords()[0]), `${folder}/mpcomm-${localPlatform()}`);
  writeExecutable(`${folder}/mpcomm-linux-${OTHER.file}`, SHARED_EXECUTABLE);
  await Promise.all(hosts.slice(1).map(getShared));
}

/** Has a host say that it is of the other platform, so that it gets what is unpacked here. */
export async function getShared(host: SshHost): Promise<void> {
  const other = `echo "Linux ${OTHER.machine}"`;
  await host.plant("uname", `[ "$*" != -sm ] || { ${other}; exit; }\nexec /bin/uname "$@"`);
}

/** The platform that this machine hasn't got, as `uname` and as the release call its processor. */
const OTHER = Deno.build.arch === "aarch64"
  ? { machine: "x86_64", file: "x86_64" }
  : { machine: "aarch64", file: "arm64" };

/** What stays on a host: mpcomm for the next time, and what it unpacks. */
const KEPT = /\/\.cache\/(mpcomm\/.*)?$/;

/**
 * Asserts that hosts become clear: no process and no file is there but what is kept. They are looked
 * at again as soon as they have been looked at, since nobody tells of their end.
 *
 * @param rest A command that may remain.
 */
export async function assertClear(hosts: readonly SshHost[], rest = ""): Promise<void> {
  for (const host of hosts) {
    let left: string[] = [];
    await poll(() => `clean-up on ${host.name}: it has ${JSON.stringify(left)}`, async () => {
      const processes = (await host.processes()).map(({ command }) => command)
        .filter((command) => command !== rest);
      left = [...processes, ...(await host.files()).filter((file) => !KEPT.test(file))];
      return left.length === 0;
    });
  }
}
