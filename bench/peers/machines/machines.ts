/**
 * Machines for an experiment: processes with a network, a /run and a /dev/shm of their own, wires
 * between them that are long, narrow or bad, and a plug to pull.
 *
 * The kernel takes it all away with the process that has made it: see {@linkcode enterNamespaces}.
 */

import { fileURLToPath } from "node:url";
import type { LinkSpec } from "../../../src/net/emulation/link_spec.ts";
import type { Host } from "../host.ts";
import { missing, runTool } from "../measurement.ts";
import { complain } from "../output.ts";
import { linesOf } from "../persistent/lines.ts";

/** Returns why this machine can't have namespaces, or null if it can. */
export async function whyNoMachines(): Promise<string | null> {
  const programs = ["ethtool", "gcc", "ip", "nft", "nsenter", "unshare"];
  const absent = await missing(programs, ["/dev/net/tun"]);
  if (absent.length > 0) {
    return `Missing ${
      absent.join(", ")
    }: apt-get install ethtool gcc libc6-dev iproute2 nftables util-linux`;
  }
  return Deno.uid() === 0 ? null : "Network namespaces need root";
}

/** Says that a process is the one inside. */
const INSIDE = "MPCOMM_BENCH_INSIDE";

/** A folder in memory, which nobody outside sees, and which ends with the namespaces. */
export const FOLDER = "/media";

/** The common default of `net.core.rmem_max` and `wmem_max`, which limit a socket's buffers. */
export const STOCK_BUFFER_BYTES = 208 * 1024;

/** Whether this is the copy of the program that {@linkcode enterNamespaces} has started. */
export function isInside(): boolean {
  return Deno.env.get(INSIDE) !== undefined;
}

/**
 * Runs this program again in namespaces that end with it, and exits with its exit code. Returns
 * only in the copy that runs inside, which has to end with `Deno.exit`. All programs inside get
 * a stock kernel's limit for their sockets' buffers, whatever the machine's own is.
 */
export async function enterNamespaces(): Promise<void> {
  if (isInside()) {
    void endWithInput();
    await runTool("mount", ["-t", "tmpfs", "tmpfs", FOLDER]);
    await runTool("ip", ["link", "set", "lo", "up"]);
    return;
  }
  const obstacle = await whyNoMachines();
  if (obstacle !== null) {
    complain(obstacle);
    Deno.exit(1);
  }
  // Inside there is no way to fetch what mpcomm is made with.
  const mpcomm = fileURLToPath(new URL("../../../main.ts", import.meta.url));
  await runTool(Deno.execPath(), ["cache", "--quiet", mpcomm]);
  const unshare = ["--mount", "--net", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const program = [Deno.execPath(), "run", "-A", fileURLToPath(Deno.mainModule), ...Deno.args];
  const limiter = await Deno.makeTempFile({ prefix: "buffer_limit_" });
  const source = fileURLToPath(new URL("buffer_limit.c", import.meta.url));
  await runTool("gcc", ["-O2", "-o", limiter, source]);
  const child = new Deno.Command(limiter, {
    args: [String(STOCK_BUFFER_BYTES), "unshare", ...unshare, ...program],
    env: { [INSIDE]: "1" },
    stdin: "piped",
  }).spawn();
  await Deno.remove(limiter);
  const { code } = await child.status;
  Deno.exit(code);
}

/** The input ends with the process outside, however that ends. */
async function endWithInput(): Promise<void> {
  for await (const _ of Deno.stdin.readable) { /* Nothing is expected but the end. */ }
  Deno.exit(130);
}

/** The way from one machine to another. */
export interface Wire extends Partial<Pick<LinkSpec, "delayMs" | "jitterMs" | "lossRate">> {
  /** What it begins with; wires may share it. */
  readonly bottleneck?: Bottleneck;
}

/** No more than this comes through; so much may wait before it. */
export interface Bottleneck {
  readonly megabitsPerSecond: number;
  readonly queueBytes: number;
}

/** Bytes that have come through a bottleneck, with all headers. */
export interface Passed {
  readonly tcpBytes: number;
  readonly otherBytes: number;
}

/** A congestion control of Linux's TCP. */
export type CongestionControl = "cubic" | "bbr";

/** Folders that belong to a machine; what is in them is nobody else's. */
const OWN_FOLDERS = ["/run", "/dev/shm", "/var/lib/corosync", "/var/log/corosync"];

/** Without a sysfs of its own, a machine's programs would read the MTU of the host's eth0. */
const BOOT = `
  mount -t sysfs sysfs /sys
  for folder in ${OWN_FOLDERS.join(" ")}; do
    if [ -d "$folder" ]; then mount -t tmpfs tmpfs "$folder"; fi
  done
  echo ready
  exec cat
`;

/**
 * Lets a corosync on each machine share one network: its clients find it through a socket file
 * instead of an abstract socket. Debian keeps those files in /tmp.
 */
function sharedNetworkScript(machine: number): string {
  return `
    mount -t tmpfs tmpfs /tmp
    mkdir /run/upper /run/work
    mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work overlay /etc
    mkdir -p /etc/libqb
    touch /etc/libqb/force-filesystem-sockets
    ip address add ${addressOf(machine)}/32 dev lo
  `;
}

/** Some machines on one switch, numbered from 1. */
export class Machines implements AsyncDisposable {
  readonly #machines: readonly Deno.ChildProcess[];
  readonly #wires: Deno.ChildProcess;
  readonly #bottlenecks: readonly Bottleneck[];
  readonly #answers: AsyncGenerator<string>;
  readonly #programs: Deno.ChildProcess[] = [];

  private constructor(
    machines: readonly Deno.ChildProcess[],
    wires: Deno.ChildProcess,
    bottlenecks: readonly Bottleneck[],
  ) {
    this.#machines = machines;
    this.#wires = wires;
    this.#bottlenecks = bottlenecks;
    this.#answers = linesOf(wires.stdout);
  }

  /** Starts machines with such wires between them. Builds the switch in a folder. */
  static async start(
    folder: string,
    count: number,
    wireOf: (from: number, to: number) => Wire,
  ): Promise<Machines> {
    const wires = `${folder}/wires`;
    await runTool("gcc", ["-O2", "-o", wires, fileURLToPath(new URL("wires.c", import.meta.url))]);
    const machines = await boot(count);
    const numbers = machines.map((_, i) => i + 1);
    const links = numbers.flatMap((from) => numbers.map((to) => wireOf(from, to)));
    const bottlenecks = [...new Set(links.flatMap(({ bottleneck }) => bottleneck ?? []))];
    const sizes = [
      ...[count, bottlenecks.length, ...machines.map(({ pid }) => pid)],
      ...bottlenecks.flatMap((some) => [some.megabitsPerSecond * 1000, some.queueBytes]),
      ...links.flatMap((link) => [
        ...numbersOf(link),
        link.bottleneck === undefined ? 0 : bottlenecks.indexOf(link.bottleneck) + 1,
      ]),
    ];
    const network = new Deno.Command(wires, {
      args: sizes.map((size) => String(Math.round(size))),
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    await firstOutput(network);
    const all = new Machines(machines, network, bottlenecks);
    await all.#configureInterfaces();
    return all;
  }

  /**
   * Starts machines on a bridge of the kernel, which adds no delay and has an MTU of 1500. The
   * sender's kernel segments a batch (GSO), single packets cross the bridge, and the receiver's
   * kernel coalesces them (GRO), for TCP and UDP alike.
   */
  static async startOnBridge(count: number): Promise<Machines> {
    const [bridge, ...machines] = await boot(count + 1);
    const commands = [
      "ip link add name bridge0 up type bridge mcast_snooping 0",
      ...machines.flatMap(({ pid }, i) => [
        // Without gso_max_segs, a batch of datagrams would cross the bridge as one large packet.
        `ip link add name wire${i} master bridge0 up type veth ` +
        `peer name eth0 gso_max_segs 1 netns ${pid}`,
        // veth coalesces only what comes from an interface without TSO.
        `ethtool -K wire${i} tso off`,
      ]),
    ];
    await configure(bridge!, commands);
    const all = new Machines(machines, bridge!, []);
    await all.#configureInterfaces();
    await all.#configureAll(["ethtool -K eth0 gro on"]);
    return all;
  }

  /** Starts machines that share one loopback interface, like the processes of one host. */
  static async startOnLoopback(count: number): Promise<Machines> {
    const [host] = await boot(1);
    await configure(host!, ["ip link set lo up"]);
    const all = new Machines(await boot(count, host), host!, []);
    for (let machine = 1; machine <= count; machine++) {
      if (!await all.run(machine, "sh", ["-ec", sharedNetworkScript(machine)])) {
        throw new Error("a machine could not share the loopback interface");
      }
    }
    return all;
  }

  async #configureInterfaces(): Promise<void> {
    for (const [i, machine] of this.#machines.entries()) {
      await configure(machine, [
        "ip link set lo up",
        // The queue is as long as a network card's and that of the system before it.
        "ip link set eth0 txqueuelen 10000 up",
        `ip address add ${addressOf(i + 1)}/24 dev eth0`,
        "ip route add default dev eth0",
      ]);
    }
    // TCP as Linux ships it, whatever this machine prefers.
    await this.setCongestionControl("cubic");
  }

  /** Sets the congestion control of the TCP connections that are opened from now on. */
  async setCongestionControl(name: CongestionControl): Promise<void> {
    // See ip-route(8). In a namespace, the sysctl accepts only what every user may choose.
    await this.#configureAll([`ip route replace 10.77.0.0/24 dev eth0 congctl ${name}`]);
  }

  async #configureAll(commands: readonly string[]): Promise<void> {
    for (const machine of this.#machines) await configure(machine, commands);
  }

  /** From now on, every packet travels alone from the sender's kernel to the receiver's socket. */
  async disableOffloads(): Promise<void> {
    await this.#configureAll(["ethtool -K eth0 tso off tx-udp-segmentation off gro off"]);
  }

  /**
   * Starts a program on a machine: its process is the child, so it can be killed. It ends with the
   * machines.
   */
  spawn(machine: number, command: string, args: readonly string[]): Deno.ChildProcess {
    const program = this.#command(machine, command, args, "piped").spawn();
    this.#programs.push(program);
    return program;
  }

  /** One machine, for code that also runs without namespaces. */
  host(machine: number): Host {
    return {
      address: addressOf(machine),
      spawn: (command, args) => this.spawn(machine, command, args),
    };
  }

  /** Runs a program on a machine to its end; returns whether it succeeded. */
  async run(machine: number, command: string, args: readonly string[]): Promise<boolean> {
    return (await this.#command(machine, command, args, "null").output()).success;
  }

  /** What has come through a bottleneck until now. */
  async passed(bottleneck: Bottleneck): Promise<Passed> {
    this.#wires.kill("SIGUSR1");
    const { value = "" } = await this.#answers.next();
    const bytes = value.split(" ").map(Number);
    const at = 2 * this.#bottlenecks.indexOf(bottleneck);
    return { tcpBytes: bytes[at]!, otherBytes: bytes[at + 1]! };
  }

  /** What a machine has sent so far, with Ethernet headers; on loopback, what all have sent. */
  async sent(machine: number): Promise<{ readonly bytes: number; readonly frames: number }> {
    const text = await Deno.readTextFile(`/proc/${this.#machines[machine - 1]!.pid}/net/dev`);
    const line = /eth0: *(.*)/.exec(text) ?? /lo: *(.*)/.exec(text);
    const counters = line![1]!.split(/ +/).map(Number);
    return { bytes: counters[8]!, frames: counters[9]! };
  }

  /**
   * From now on, the bridge drops this share of the UDP and TCP packets on their way to each machine.
   * A rule on the machine would drop whole batches, after GRO. The last machine, which only starts
   * and observes runs, is spared.
   */
  async dropIncoming(lossRate: number): Promise<void> {
    const observer = addressOf(this.#machines.length);
    const rules = lossRate === 0 ? "" : `
      table bridge loss {
        chain forward {
          type filter hook forward priority 0
          ip saddr ${observer} accept
          ip daddr ${observer} accept
          ip protocol { tcp, udp } numgen random mod 10000 < ${Math.round(lossRate * 10_000)} drop
        }
      }`;
    await configure(this.#wires, [`echo 'flush ruleset; ${rules}' | nft -f -`]);
  }

  /**
   * Changes the delay, jitter and loss of a wire of machines from {@linkcode Machines.start}. For
   * loss of single packets, disable the offloads.
   */
  async rewire(from: number, to: number, wire: Omit<Wire, "bottleneck">): Promise<void> {
    const input = this.#wires.stdin.getWriter();
    await input.write(new TextEncoder().encode(`${from} ${to} ${numbersOf(wire).join(" ")}\n`));
    input.releaseLock();
    await this.#answers.next();
  }

  /** From now on a machine hears nobody, and nobody hears it. */
  async unplug(machine: number): Promise<void> {
    await this.run(machine, "ip", ["link", "set", "eth0", "down"]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#programs, this.#wires, ...this.#machines].map(end));
  }

  #command(
    machine: number,
    command: string,
    args: readonly string[],
    stdin: "piped" | "null",
  ): Deno.Command {
    const { pid } = this.#machines[machine - 1]!;
    return new Deno.Command("nsenter", {
      args: ["--target", String(pid), "--mount", "--net", "--uts", command, ...args],
      stdin,
      stdout: "piped",
    });
  }
}

/** DELAY_US, JITTER_US and LOSS_PPM for `wires.c`. */
function numbersOf({ delayMs = 0, jitterMs = 0, lossRate = 0 }: Wire): number[] {
  return [delayMs * 1000, jitterMs * 1000, lossRate * 1e6].map(Math.round);
}

/** Starts processes that each hold namespaces of their own, but share the network of a `host`. */
async function boot(count: number, host?: Deno.ChildProcess): Promise<Deno.ChildProcess[]> {
  const network = host === undefined ? ["--net"] : ["nsenter", "--target", `${host.pid}`, "--net"];
  const machines = Array.from({ length: count }, () =>
    new Deno.Command("unshare", {
      args: ["--mount", "--uts", ...network, "sh", "-c", BOOT],
      stdin: "piped",
      stdout: "piped",
    }).spawn());
  await Promise.all(machines.map(firstOutput));
  return machines;
}

/** Runs shell commands in the network namespace of a process. */
async function configure({ pid }: Deno.ChildProcess, commands: readonly string[]): Promise<void> {
  await runTool("nsenter", ["--target", String(pid), "--net", "sh", "-ec", commands.join("\n")]);
}

/** A machine's address. */
export function addressOf(machine: number): string {
  return `10.77.0.${machine}`;
}

/** Kills a process, if it still runs. */
export async function end(process: Deno.ChildProcess): Promise<void> {
  try {
    process.kill("SIGKILL");
  } catch { /* It has ended before. */ }
  await process.status;
}

async function firstOutput({ stdout }: Deno.ChildProcess): Promise<void> {
  const reader = stdout.getReader();
  const { done } = await reader.read();
  reader.releaseLock();
  if (done) throw new Error("a machine or its network did not start");
}
