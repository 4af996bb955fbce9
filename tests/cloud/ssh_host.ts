/** A host with an sshd, and a command run to its end. See `ssh_hosts.ts`. */

import { fileURLToPath } from "node:url";
import type { Machine } from "../cli/network_namespaces.ts";
import { writeExecutable } from "../executable_file.ts";
import { inTime } from "../waiter.ts";

/** Where a host keeps what belongs to the test and not to its user. */
const OWN = "/run/ssh-host";

/**
 * An executable for hosts: the mpcomm that this machine has unpacked already. A host that gets the real
 * one unpacks 100 MB.
 */
export const SHARED_EXECUTABLE = `#!/bin/sh
XDG_CACHE_HOME=${OWN}/cache exec ${OWN}/mpcomm "$@"
`;

/** The executable under test, unless the environment names another. */
const EXECUTABLE = fileURLToPath(new URL("../../dist/mpcomm", import.meta.url));

/** What a host's user finds commands in. */
const PATH = `${OWN}/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;

/** What its sshd is told; the files are those of the folder of keys. */
export const SSHD_CONFIG = `
HostKey ${OWN}/host_key
AuthorizedKeysFile ${OWN}/client_key.pub
StrictModes no
UsePAM no
PasswordAuthentication no
PermitRootLogin prohibit-password
SetEnv PATH=${PATH}
Subsystem sftp internal-sftp
`;

/** Folders that are a host's own and empty in the beginning. */
const EMPTY_FOLDERS = ["/tmp", "/var/tmp", "/dev/shm"];

/**
 * Becomes a host, in namespaces of its own: $1 is the folder of keys, $2 the host's name, $3 this
 * machine's executable, if there is one, and $4 what that has unpacked.
 *
 * sshd is the first process: orphans become its children, and with it all others end.
 */
const BECOME_HOST = `
set -e
mount -t tmpfs tmpfs /run
mkdir -p -m 755 /run/sshd ${OWN} ${OWN}/bin
cp "$1"/* ${OWN}
if [ -f "$3" ]; then
  mkdir -p "$4" ${OWN}/cache/mpcomm
  touch ${OWN}/mpcomm
  mount --bind "$3" ${OWN}/mpcomm
  mount --bind "$4" ${OWN}/cache/mpcomm
fi
for folder in ~root ${EMPTY_FOLDERS.join(" ")}; do mount -t tmpfs tmpfs "$folder"; done
chmod 1777 ${EMPTY_FOLDERS.join(" ")}
rm -rf /run/mount # It is mount's.
echo "$2" >/proc/sys/kernel/hostname || :
cd /
exec "$(command -v sshd)" -D -e -f ${OWN}/sshd_config`;

/** A process on a host. */
export interface HostProcess {
  /** Its number outside of the host. */
  readonly pid: number;
  /** Its words, with blanks between them. */
  readonly command: string;
}

/** A host with an sshd. */
export class SshHost implements AsyncDisposable {
  /** What ssh knows it by: `host1`, `host2` and so on. */
  readonly name: string;
  /** Where it is in the network. */
  readonly machine: Machine;
  /** Its user's home folder. */
  readonly home: string;
  readonly #child: Deno.ChildProcess;
  readonly #listens = Promise.withResolvers<void>();
  readonly #read: Promise<void>;
  #log = "";

  /** Starts one; `keys` is a folder with the files for its sshd. */
  static async start(name: string, machine: Machine, keys: string): Promise<SshHost> {
    await using stack = new AsyncDisposableStack();
    const host = stack.use(new SshHost(name, machine, keys, await homeOfRoot()));
    await inTime(host.#listens.promise, () => `sshd of ${name} that listens: ${host.#log}`);
    stack.move();
    return host;
  }

  private constructor(name: string, machine: Machine, keys: string, home: string) {
    this.name = name;
    this.machine = machine;
    this.home = home;
    const own = ["unshare", "--mount", "--uts", "--ipc", "--pid", "--mount-proc", "--kill-child"];
    const shared = [Deno.env.get("MPCOMM") ?? EXECUTABLE, `${cacheFolder(home)}/mpcomm`];
    const words = [...own, "sh", "-c", BECOME_HOST, "sh", keys, name, ...shared];
    this.#child = spawn([...machine.prefix, ...words], { stdout: "null" });
    this.#read = this.#follow();
  }

  /** What its sshd has said so far. */
  get log(): string {
    return this.#log;
  }

  /**
   * Runs a command there, not through ssh, and returns what it printed to stdout. Throws an `Error`
   * if it fails.
   */
  async run(...words: readonly string[]): Promise<string> {
    const pid = String(await this.#firstProcess());
    const spaces = ["--mount", "--uts", "--ipc", "--net", "--pid"];
    const env = { HOME: this.home, PATH: PATH };
    return await output(["nsenter", "--target", pid, ...spaces, "--", ...words], { env });
  }

  /** All processes there, but for sshd's own. */
  async processes(): Promise<HostProcess[]> {
    const space = await Deno.readLink(`/proc/${await this.#firstProcess()}/ns/pid`);
    const found: HostProcess[] = [];
    for await (const { name } of Deno.readDir("/proc")) {
      if (!/^\d+$/.test(name)) continue;
      const command = await commandIn(name, space);
      if (command !== null) found.push({ pid: Number(name), command });
    }
    return found.toSorted((a, b) => a.pid - b.pid);
  }

  /**
   * The paths of all that is in its home and in `/tmp`, `/var/tmp`, `/dev/shm` and `/run`, sorted;
   * folders end in a slash.
   */
  async files(): Promise<string[]> {
    const root = `/proc/${await this.#firstProcess()}/root`;
    const found: string[] = [];
    for (const folder of [this.home, ...EMPTY_FOLDERS, "/run"]) {
      for await (const path of pathsBelow(`${root}${folder}`)) found.push(path.slice(root.length));
    }
    const sshd = /^\/run\/(ssh-host|sshd)(\/|\.pid$)/;
    return found.filter((path) => !sshd.test(path)).toSorted();
  }

  /** The text of a file there. */
  async read(path: string): Promise<string> {
    return await Deno.readTextFile(`/proc/${await this.#firstProcess()}/root${path}`);
  }

  /** Makes a command there that comes before one of the same name. `script` is a shell script. */
  async plant(name: string, script: string): Promise<void> {
    const path = `/proc/${await this.#firstProcess()}/root${OWN}/bin/${name}`;
    writeExecutable(path, `#!/bin/sh\n${script}\n`);
  }

  /** Adds a user without privileges, who logs in with the same key. Returns the home folder. */
  async addUser(name: string): Promise<string> {
    const home = `/var/tmp/${name}`;
    await this.run(
      "sh",
      "-ec",
      `install -d -o 4321 -g 4321 ${home}
      echo '${name}:*:4321:4321::${home}:/bin/bash' | cat /etc/passwd - >${OWN}/passwd
      chmod 644 ${OWN}/passwd ${OWN}/client_key.pub
      mount --bind ${OWN}/passwd /etc/passwd`,
    );
    return home;
  }

  /** Makes its address useless to itself, as public ones are behind most NATs. */
  async hideFromItself(): Promise<void> {
    const rule = async (...words: string[]) =>
      await output([...this.machine.prefix, "ip", "rule", ...words]);
    // The first rule of all, which finds the machine's own addresses, goes behind ours.
    await rule("add", "pref", "2", "lookup", "local");
    await rule("del", "pref", "0");
    await rule("add", "pref", "1", "iif", "lo", "to", this.machine.address, "unreachable");
  }

  /** Pulls the plug of its network: packets to it are lost. */
  async unplug(): Promise<void> {
    await output([...this.machine.prefix, "ip", "link", "set", "eth0", "down"]);
  }

  /** Puts the plug in again. */
  async plugIn(): Promise<void> {
    await output([...this.machine.prefix, "ip", "link", "set", "eth0", "up"]);
  }

  /** Takes its power away: all its processes are gone, and nothing listens at its address. */
  async powerOff(): Promise<void> {
    try {
      // What started it outside sees that, and ends too.
      Deno.kill(await this.#firstProcess(), "SIGKILL");
    } catch {
      this.#abandon();
    }
    await Promise.all([this.#child.status, this.#read]);
  }

  /** The same. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.powerOff();
  }

  /** The number of its sshd, as seen from outside. */
  async #firstProcess(): Promise<number> {
    const { pid } = this.#child;
    const children = await Deno.readTextFile(`/proc/${pid}/task/${pid}/children`);
    if (children.trim() === "") throw new Error(`${this.name} is off`);
    return Number(children.trim());
  }

  async #follow(): Promise<void> {
    for await (const text of this.#child.stderr.pipeThrough(new TextDecoderStream())) {
      this.#log += text;
      if (/^Server listening on 0\.0\.0\.0 /m.test(this.#log)) this.#listens.resolve();
    }
    // Without effect once it listened.
    this.#listens.reject(new Error(`The sshd of ${this.name} ended: ${this.#log}`));
  }

  /** Ends what should have become the host. */
  #abandon(): void {
    try {
      this.#child.kill("SIGKILL");
    } catch {
      // It is off already.
    }
  }
}

function cacheFolder(home: string): string {
  return Deno.env.get("XDG_CACHE_HOME") || `${Deno.env.get("HOME") ?? home}/.cache`;
}

async function homeOfRoot(): Promise<string> {
  const accounts = await Deno.readTextFile("/etc/passwd");
  return /^root:.*:(.*):/m.exec(accounts)![1]!;
}

/** The words of a process, if it is in this namespace and not sshd's. */
async function commandIn(pid: string, space: string): Promise<string | null> {
  try {
    if (await Deno.readLink(`/proc/${pid}/ns/pid`) !== space) return null;
    if (/^sshd/.test(await Deno.readTextFile(`/proc/${pid}/comm`))) return null;
    const words = await Deno.readTextFile(`/proc/${pid}/cmdline`);
    return words === "" ? null : words.replaceAll("\0", " ").trim(); // Without words: a zombie.
  } catch {
    return null; // It ended a moment ago.
  }
}

async function* pathsBelow(folder: string): AsyncGenerator<string> {
  for await (const { name, isDirectory } of Deno.readDir(folder)) {
    const path = `${folder}/${name}`;
    yield isDirectory ? `${path}/` : path;
    if (isDirectory) yield* pathsBelow(path);
  }
}

function spawn(words: readonly string[], options: Deno.CommandOptions = {}): Deno.ChildProcess {
  const [command, ...args] = words;
  return new Deno.Command(command!, { args, stdin: "null", stderr: "piped", ...options }).spawn();
}

/** Runs a command to its end, and returns what it printed to stdout. Throws an `Error` if it fails. */
export async function output(
  words: readonly string[],
  options: Deno.CommandOptions = {},
): Promise<string> {
  const child = spawn(words, { stdout: "piped", ...options });
  const { success, stdout, stderr } = await child.output();
  const decoder = new TextDecoder();
  if (success) return decoder.decode(stdout);
  throw new Error(`${words.join(" ")}: ${decoder.decode(stderr).trim()}`);
}
