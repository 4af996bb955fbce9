/**
 * Fake inventory hosts on this machine, one folder each: a fake `ssh` runs the remote command in
 * the host's folder. So a lab can be tested without an sshd or root; `tests/cloud` uses the real
 * thing.
 *
 * A host prints a greeting and a warning at login, as many do. A port counts as taken if
 * `FAKE_TAKEN` is `127.0.0.1:PORT`. A folder `bin` in the host's home comes first in its PATH.
 */

import { localPlatform } from "../../../src/lab/cli/inventory/executables.ts";
import { mpcommWords } from "../../cli/mpcomm.ts";
import { ProcessTag } from "../../cli/processes.ts";
import { writeExecutable } from "../../executable_file.ts";
import { freePort } from "../../free_ports.ts";

/** `ssh ... -- HOST SCRIPT`, without anything to connect to. */
const SSH = `#!/bin/sh
control=
while [ "$1" != -- ]; do
  case $1 in
  -V) echo "OpenSSH_9.9p1" >&2; exit ;;
  -O) control=forward ;;
  -W)
    [ "$2" != "$FAKE_TAKEN" ] || exit 0
    echo 'stdio forwarding failed: Connection refused' >&2
    exit 255
    ;;
  esac
  shift
done
[ -z "$control" ] || exit 0
if [ ! -d "$FAKE_HOSTS/$2" ]; then
  echo "ssh: connect to host $2 port 22: No route to host" >&2
  exit 255
fi
HOME=$FAKE_HOSTS/$2
PATH=$HOME/bin:$PATH
unset XDG_CONFIG_HOME MPCOMM_SECRET_FILE
[ ! -f ~/bin/login ] || . ~/bin/login
echo "Welcome to $2"
echo "Disks are full" >&2
sh -c "$3" # As a child, because sshd stays too.
`;

/** Hosts named `a`, `b` and so on, of which the first is manager and comparison server too. */
export class FakeHosts implements AsyncDisposable {
  /** Holds all of it. */
  readonly folder: string;
  /** The inventory. */
  readonly inventory: string;
  /** Knows the processes of a lab and its hosts. */
  readonly tag = new ProcessTag();
  /** The environment for a lab on these hosts. */
  readonly env: Readonly<Record<string, string>>;
  /** The options that every lab on these hosts needs. */
  readonly words: readonly string[];

  /** Makes hosts in these regions. */
  static async create(...regions: readonly string[]): Promise<FakeHosts> {
    const folder = await Deno.makeTempDir({ prefix: "mpcomm-hosts-" });
    const hosts = new FakeHosts(folder);
    for (const part of ["bin", "release", "tmp"]) await Deno.mkdir(`${folder}/${part}`);
    writeExecutable(`${folder}/bin/ssh`, SSH);
    writeExecutable(`${folder}/release/mpcomm-${localPlatform()}`, executable());
    const lines: string[] = [];
    const managerPort = freePort();
    for (const [i, region] of regions.entries()) {
      const name = "abcdefgh"[i]!;
      await Deno.mkdir(hosts.home(name), { recursive: true });
      const roles = i === 0 ? `manager,compare,peer manager-port=${managerPort}` : "peer";
      lines.push(`${name} ${region} ${roles} address=127.0.0.1 port=${freePort()}\n`);
    }
    await hosts.write(lines.join(""));
    return hosts;
  }

  private constructor(folder: string) {
    this.folder = folder;
    this.inventory = `${folder}/hosts.txt`;
    this.env = {
      PATH: `${folder}/bin:${Deno.env.get("PATH")}`,
      FAKE_HOSTS: `${folder}/hosts`,
      TMPDIR: `${folder}/tmp`,
      XDG_STATE_HOME: `${folder}/state`,
      ...this.tag.env,
    };
    const release = `${folder}/release`;
    this.words = ["lab", "--inventory", this.inventory, "--executables", release];
  }

  /** The home folder on a host. */
  home(host: string): string {
    return `${this.folder}/hosts/${host}`;
  }

  /** The inventory's text. */
  async read(): Promise<string> {
    return await Deno.readTextFile(this.inventory);
  }

  /** Writes another inventory. */
  async write(text: string): Promise<void> {
    await Deno.writeTextFile(this.inventory, text);
  }

  /** Makes a command of a host that comes before one of the same name. */
  async plant(host: string, command: string, script: string): Promise<void> {
    await Deno.mkdir(`${this.home(host)}/bin`, { recursive: true });
    writeExecutable(`${this.home(host)}/bin/${command}`, `#!/bin/sh\n${script}\n`);
  }

  /** The files on all hosts, from their homes on, and those that were to be there for a while only. */
  async files(): Promise<string[]> {
    const found = [
      ...await pathsBelow(`${this.folder}/hosts`),
      ...await pathsBelow(`${this.folder}/tmp`),
    ];
    return found.map((path) => path.slice(this.folder.length + 1)).toSorted();
  }

  /** The command lines and environments of all processes of a lab and its hosts. */
  async commandLines(): Promise<string> {
    const script =
      'for pid; do cat "/proc/$pid/cmdline" "/proc/$pid/environ"; echo; done | tr "\\0" " "';
    const pids = (await this.tag.processes()).map(String);
    const { stdout } = await new Deno.Command("sh", { args: ["-c", script, "sh", ...pids] })
      .output();
    return new TextDecoder().decode(stdout);
  }

  /** Takes them away. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.folder, { recursive: true });
  }
}

/**
 * A script that becomes the mpcomm that is tested, with the cache that it has here. It says its version
 * itself, as every host is asked for it.
 */
function executable(): string {
  const words = mpcommWords().map((word) => `'${word}'`).join(" ");
  return `#!/bin/sh\n[ "$*" != --version ] || { echo "mpcomm 0.0.0"; exit; }\nHOME='${
    Deno.env.get("HOME")
  }' exec ${words} "$@"\n`;
}

async function pathsBelow(folder: string): Promise<string[]> {
  const paths: string[] = [];
  for await (const { name, isDirectory } of Deno.readDir(folder)) {
    if (isDirectory) paths.push(...await pathsBelow(`${folder}/${name}`));
    else paths.push(`${folder}/${name}`);
  }
  return paths;
}
