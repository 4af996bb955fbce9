/**
 * Hosts to log in to with ssh, on one machine: network namespaces with a real `sshd` each, and
 * processes, home, `/tmp`, `/run` and so on of their own. All begin empty. The file system below
 * is the machine's, so its commands are there.
 *
 * Beside them is a laptop: a namespace from which ssh reaches them, by the names `host1`, `host2`
 * and so on or by their addresses, with the configuration file `config`.
 *
 * ```ts
 * import { SshHosts } from "./ssh_hosts.ts";
 *
 * async function greetings(): Promise<string> {
 *   await using hosts = await SshHosts.create(2);
 *   const args = [...hosts.laptop.prefix.slice(1), "ssh", "-F", hosts.config, "host1", "echo hello"];
 *   const { stdout } = await new Deno.Command(hosts.laptop.prefix[0]!, { args }).output();
 *   return new TextDecoder().decode(stdout);
 * }
 * ```
 *
 * Debian's packages: openssh-server, openssh-client, iproute2, util-linux.
 */

import { type Machine, Machines, whyNoNamespaces } from "../cli/network_namespaces.ts";
import { HAS_PERMISSIONS, NO_PERMISSIONS } from "../permissions.ts";
import { output, SHARED_EXECUTABLE, SSHD_CONFIG, SshHost } from "./ssh_host.ts";

export { SHARED_EXECUTABLE, SshHost };
export type { HostProcess } from "./ssh_host.ts";

/** What such a host needs on the machine. */
const COMMANDS = ["ip", "nsenter", "scp", "ssh", "ssh-keygen", "sshd", "unshare"];

/** Several such hosts and the laptop. */
export class SshHosts implements AsyncDisposable {
  readonly #stack: AsyncDisposableStack;
  /** The hosts, all listening. */
  readonly all: readonly SshHost[];
  /** Where the person is who logs in to them. */
  readonly laptop: Machine;
  /** The path of a configuration file for `ssh -F`. It says nothing of unknown host keys. */
  readonly config: string;
  /** The path of the file with the keys of all hosts. */
  readonly knownHosts: string;

  /** Makes so many. */
  static async create(count: number): Promise<SshHosts> {
    await using stack = new AsyncDisposableStack();
    const machines = stack.use(await Machines.create(count + 1));
    const folder = await Deno.makeTempDir({ prefix: "mpcomm-ssh-" });
    stack.defer(() => Deno.remove(folder, { recursive: true }));
    await writeKeys(folder, machines.all.slice(1));
    await giveUpSoon(machines.all[0]!);
    const starts = machines.all.slice(1).map(async (machine, i) => {
      return stack.use(await SshHost.start(nameOf(i), machine, `${folder}/host`));
    });
    const started = await Promise.allSettled(starts);
    for (const start of started) if (start.status === "rejected") throw start.reason;
    const all = await Promise.all(starts);
    return new SshHosts(stack.move(), all, machines.all[0]!, folder);
  }

  private constructor(
    stack: AsyncDisposableStack,
    all: readonly SshHost[],
    laptop: Machine,
    folder: string,
  ) {
    this.#stack = stack;
    this.all = all;
    this.laptop = laptop;
    this.config = `${folder}/config`;
    this.knownHosts = `${folder}/known_hosts`;
  }

  /** Takes all away, with what runs on them. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
  }
}

/** Why there can be no such hosts here; null if there can. */
export async function whyNoSshHosts(): Promise<string | null> {
  if (!HAS_PERMISSIONS) return NO_PERMISSIONS;
  for (const command of COMMANDS) {
    if (!await isThere(command)) return `there is no ${command} here`;
  }
  const reason = await whyNoNamespaces();
  if (reason !== null) return reason;
  // What takes the most rights of all that making one does.
  const own = ["unshare", "--mount", "--uts", "--ipc", "--pid", "--fork", "--mount-proc"];
  return await output([...own, "mount", "-t", "tmpfs", "tmpfs", "/tmp"]).then(
    () => null,
    ({ message }) => `hosts with an sshd can't be made here: ${message}`,
  );
}

/** Makes the keys, the files for each host's sshd in the folder `host`, and those for ssh. */
async function writeKeys(folder: string, machines: readonly Machine[]): Promise<void> {
  await Deno.mkdir(`${folder}/host`);
  await Promise.all([`${folder}/host/host_key`, `${folder}/client_key`].map(makeKey));
  await Deno.copyFile(`${folder}/client_key.pub`, `${folder}/host/client_key.pub`);
  await Deno.writeTextFile(`${folder}/host/sshd_config`, SSHD_CONFIG);
  const hostKey = await Deno.readTextFile(`${folder}/host/host_key.pub`);
  const addresses = machines.map(({ address, address6 }) => `${address},${address6} ${hostKey}`);
  await Deno.writeTextFile(`${folder}/known_hosts`, addresses.join(""));
  const aliases = machines.map(({ address }, i) => `Host ${nameOf(i)}\n  HostName ${address}\n`);
  // The fastest there are: nobody listens here.
  const forAll = `Host *
  KexAlgorithms curve25519-sha256
  Ciphers aes128-gcm@openssh.com
  User root
  IdentityFile ${folder}/client_key
  IdentitiesOnly yes
  IdentityAgent none
  GlobalKnownHostsFile none
  UserKnownHostsFile ${folder}/known_hosts
`;
  await Deno.writeTextFile(`${folder}/config`, aliases.join("") + forAll);
}

/** Has a machine ask for another only for a moment that doesn't answer in this small network. */
async function giveUpSoon(machine: Machine): Promise<void> {
  const script = "echo 50 >/proc/sys/net/ipv4/neigh/eth0/retrans_time_ms || :";
  await output([...machine.prefix, "sh", "-c", script]);
}

async function makeKey(path: string): Promise<void> {
  await output(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", path]);
}

function nameOf(index: number): string {
  return `host${index + 1}`;
}

async function isThere(command: string): Promise<boolean> {
  const words = ["sh", "-c", 'command -v "$1" >/dev/null', "sh", command];
  return await output(words).then(() => true, () => false);
}
