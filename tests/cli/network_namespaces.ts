/**
 * Emulates several machines with Linux network namespaces, each with its own address on a private
 * switch. A process in one of them sees only the others.
 *
 * The addresses come from the reserved ranges (RFC 2544 and RFC 3849). The switch has its own
 * namespace too, so the host's network is untouched and several such networks can coexist.
 */

import { HAS_PERMISSIONS, NO_PERMISSIONS } from "../permissions.ts";

/** The switch, and the one for those that are cut off. */
const HUB = "hub";
const ASIDE = "aside";

/** An emulated machine. */
export interface Machine {
  /** 198.18.0.N. */
  readonly address: string;
  /** 2001:db8::N, without brackets. */
  readonly address6: string;
  /** A command prefix that runs a command on this machine. */
  readonly prefix: readonly string[];
  /** A command prefix that runs a command on the machine's switch. */
  readonly switchPrefix: readonly string[];
}

/** Machines on one network. */
export class Machines implements AsyncDisposable {
  readonly #names: readonly string[];
  /** The machines, all connected. */
  readonly all: readonly Machine[];

  /** Creates the machines. */
  static async create(count: number): Promise<Machines> {
    const id = crypto.randomUUID().slice(0, 8);
    const names = Array.from({ length: count + 1 }, (_, i) => `mpcomm-${id}-${i}`);
    await using machines = new AsyncDisposableStack();
    const made = machines.use(new Machines(names));
    const [hub, ...ends] = names;
    await ip("netns", "add", hub!);
    await ip("-n", hub!, "link", "add", HUB, "type", "bridge");
    await ip("-n", hub!, "link", "set", HUB, "up");
    for (const [i, name] of ends.entries()) await plugIn(hub!, name, i + 1);
    machines.move();
    return made;
  }

  private constructor(names: readonly string[]) {
    this.#names = names;
    this.all = names.slice(1).map((name, i) => ({
      address: `198.18.0.${i + 1}`,
      address6: `2001:db8::${i + 1}`,
      prefix: ["ip", "netns", "exec", name],
      switchPrefix: ["ip", "netns", "exec", names[0]!],
    }));
  }

  /** Partitions the first machines from the others, until the network is healed. */
  async part(count: number): Promise<void> {
    await ip("-n", this.#hub, "link", "add", ASIDE, "type", "bridge");
    await ip("-n", this.#hub, "link", "set", ASIDE, "up");
    for (let i = 1; i <= count; i++) await this.#plug(i, ASIDE);
  }

  /** Brings the first one into a network where it is 198.18.1.1. */
  async moveFirst(): Promise<void> {
    const name = this.#names[1]!;
    await ip("-n", name, "address", "delete", `${this.all[0]!.address}/24`, "dev", "eth0");
    await ip("-n", name, "address", "add", "198.18.1.1/24", "dev", "eth0");
  }

  /** Heals the partition. */
  async join(): Promise<void> {
    for (let i = 1; i <= this.all.length; i++) await this.#plug(i, HUB);
    await ip("-n", this.#hub, "link", "delete", ASIDE);
  }

  /** Removes the namespaces. Their processes should have exited. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#names) await ip("netns", "delete", name).catch(() => {}); // It was never created.
  }

  get #hub(): string {
    return this.#names[0]!;
  }

  async #plug(number: number, bridge: string): Promise<void> {
    await ip("-n", this.#hub, "link", "set", `port${number}`, "master", bridge);
  }
}

/** Why namespaces are unavailable here; null if they work. */
export async function whyNoNamespaces(): Promise<string | null> {
  if (!HAS_PERMISSIONS) return NO_PERMISSIONS;
  if (Deno.build.os !== "linux") return "network namespaces are there on Linux only";
  if (Deno.uid() !== 0) return "network namespaces take root";
  try {
    await using _machines = await Machines.create(1);
    return null;
  } catch (error) {
    return `network namespaces can't be made here: ${(error as Error).message}`;
  }
}

async function plugIn(hub: string, name: string, number: number): Promise<void> {
  await ip("netns", "add", name);
  const port = `port${number}`;
  await ip("-n", hub, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", name);
  await ip("-n", hub, "link", "set", port, "master", HUB, "up");
  await ip("-n", name, "link", "set", "lo", "up");
  await ip("-n", name, "address", "add", `198.18.0.${number}/24`, "dev", "eth0");
  // The address is unique, so it can be used immediately.
  await ip("-n", name, "address", "add", `2001:db8::${number}/64`, "dev", "eth0", "nodad");
  await ip("-n", name, "link", "set", "eth0", "up");
}

async function ip(...args: string[]): Promise<void> {
  await run(["ip", ...args]);
}

async function run(words: readonly string[]): Promise<void> {
  const [command, ...args] = words;
  const { success, stderr } = await new Deno.Command(command!, { args, stdout: "null" }).output();
  if (success) return;
  throw new Error(`${words.join(" ")}: ${new TextDecoder().decode(stderr).trim()}`);
}
