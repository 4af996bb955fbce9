/**
 * Emulated machines that know each other by host names, from a private hosts file that a test changes.
 */

import assert from "node:assert/strict";
import { type Machine, Machines } from "./network_namespaces.ts";
import { Programs } from "./nodes.ts";
import type { RunningProcess } from "./processes.ts";

/** An address in the machines' network that none of them has. */
export const DEAD_ADDRESS = "198.18.0.200";

/** The mounts stay private, because `ip netns exec` gives each command its own mount namespace. */
const MOUNT_AND_RUN =
  'mount --bind "$1" /etc/hosts && mount --bind "$2" /etc/resolv.conf && shift 2 && exec "$@"';

/** Machines and the processes on them. Their name server never answers. */
export class NamedMachines extends Programs {
  readonly all: readonly Machine[];
  readonly #hosts = `${this.folder}/hosts`;
  readonly #resolvConf = `${this.folder}/resolv.conf`;
  readonly #names = new Map<string, readonly string[]>();

  static async create(count: number): Promise<NamedMachines> {
    return new NamedMachines(await Machines.create(count));
  }

  private constructor(machines: Machines) {
    super();
    this.all = machines.all;
    this.defer(() => machines[Symbol.asyncDispose]());
    Deno.writeTextFileSync(this.#resolvConf, `nameserver ${DEAD_ADDRESS}\n`);
    this.point("localhost", "127.0.0.1");
  }

  /** Gives a name these addresses, or none. */
  point(name: string, ...addresses: string[]): void {
    this.#names.set(name, addresses);
    const lines = [...this.#names].flatMap(([name, all]) => all.map((one) => `${one} ${name}\n`));
    // In place: the mounts would keep the old file.
    Deno.writeTextFileSync(this.#hosts, lines.join(""));
  }

  /** Starts mpcomm on a machine. */
  start({ prefix }: Machine, ...args: string[]): RunningProcess {
    const mount = ["sh", "-c", MOUNT_AND_RUN, "-", this.#hosts, this.#resolvConf];
    // Without "multi on", glibc returns only a name's first line.
    const env = { RESOLV_MULTI: "on", XDG_STATE_HOME: `${this.folder}/state-home` };
    return this.runProcess(args, { prefix: [...prefix, ...mount], env });
  }

  /** Runs another command on a machine, which must succeed. */
  async execute({ prefix }: Machine, ...words: string[]): Promise<void> {
    const [command, ...args] = [...prefix, ...words];
    const { success, stderr } = await new Deno.Command(command!, { args }).output();
    assert.ok(success, `${words.join(" ")}: ${new TextDecoder().decode(stderr)}`);
  }

  /**
   * Kills a process like a machine failure: no peer is notified, and nothing answers at its
   * address.
   */
  async lose(machine: Machine, process: RunningProcess): Promise<void> {
    await this.execute(machine, "ip", "link", "set", "eth0", "down");
    process.kill("SIGKILL");
    await process.end();
  }

  /** Gives a machine another address while its processes run. */
  async readdress(machine: Machine, address: string): Promise<void> {
    await this.execute(machine, "ip", "address", "delete", `${machine.address}/24`, "dev", "eth0");
    await this.execute(machine, "ip", "address", "add", `${address}/24`, "dev", "eth0");
  }
}
