/** Three VMs behind NAT with only the documented ports open, for a user without root. */

import assert from "node:assert/strict";
import { Program, runToEnd } from "../cli/processes.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { whyNoFirewall } from "./firewall.ts";
import { SshHosts, whyNoSshHosts } from "./ssh_hosts.ts";
import { moveBehindNat, openOnly } from "./vpc.ts";

const reason = await whyNoSshHosts() ?? await whyNoFirewall();

export class StudentVms {
  readonly hosts: SshHosts;
  readonly inventory: string;
  readonly #env: Record<string, string>;

  constructor(hosts: SshHosts, folder: string) {
    this.hosts = hosts;
    this.inventory = `${folder}/hosts.txt`;
    this.#env = { XDG_STATE_HOME: `${folder}/state` };
  }

  /** The hosts, as ssh takes them. */
  get logins(): string[] {
    return this.hosts.all.map(({ machine }) => `student@${machine.address}`);
  }

  /** Writes the inventory, runs `deploy install`, and returns what that has printed. */
  async install(inventory: string): Promise<string> {
    Deno.writeTextFileSync(this.inventory, inventory);
    const { code, stdout, stderr } = await runToEnd(
      ["deploy", "install", "--inventory", this.inventory, "--ssh-config", this.hosts.config],
      { prefix: this.hosts.laptop.prefix, env: this.#env },
    );
    assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
    return stdout;
  }

  /** Starts a program on the laptop, in a process group of its own. */
  start(...words: string[]) {
    const [command, ...args] = [...this.hosts.laptop.prefix, ...words];
    const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = new Deno.Command(command, { args, env: this.#env, ...pipes, detached: true })
      .spawn();
    return { pid: child.pid, program: new Program(words.join(" "), child, "SIGKILL") };
  }

  async listProcesses() {
    return (await Promise.all(this.hosts.all.map((host) => host.processes()))).flat();
  }
}

/** Declares a test that gets the VMs. The first two share a region. */
export function studentVmTest(name: string, test: (vms: StudentVms) => Promise<void>): void {
  const skipped = reason === null ? "" : ` (skipped: ${reason})`;
  ioTest(name + skipped, { ignore: reason !== null }, async () => {
    using folder = new TemporaryFolder();
    await using hosts = await SshHosts.create(3);
    const machines = hosts.all.map(({ machine }) => machine);
    await moveBehindNat([hosts.laptop, ...machines], machines.slice(0, 2));
    for (const [i, host] of hosts.all.entries()) {
      await openOnly(host.machine, "5680/tcp", "5680/udp", ...(i === 0 ? ["5678/tcp"] : []));
      const home = await host.addUser("student");
      await host.run("sh", "-c", `echo 'printf "Welcome"' >${home}/.bashrc`);
    }
    await test(new StudentVms(hosts, `${folder}`));
  });
}
