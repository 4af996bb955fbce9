/**
 * A private network of hosts, which needs no root. This is the tester's handle on it: the
 * namespaces belong to a child process, the switch (`switch/switch_process.ts`).
 */

import { resolve } from "node:path";
import type { PlannedPartition } from "../../../base/fault_plan.ts";
import { libc } from "../../../os/libc.ts";
import { listInheritableDescriptors } from "../../../os/open_files.ts";
import { signalGroup } from "../../../os/process_groups.ts";
import { spawnSelf } from "../../../os/self_command.ts";
import type { Flight } from "../../protocol/run_record.ts";
import { describeInvalidHosts } from "../../protocol/sockets/addresses.ts";
import type { NetworkRecord } from "../../protocol/sockets/network_record.ts";
import type { NetworkRequest } from "../../protocol/sockets/script.ts";
import type { Sighting } from "../../protocol/sockets/word_watch.ts";
import { findNetworkTools, type NetworkTools, setUpError } from "./network_support.ts";
import {
  ControlReader,
  encodeControl,
  type FinalRecord,
  type NetworkSettings,
  type Opened,
  type SwitchCommand,
  type SwitchReply,
} from "./switch/control_messages.ts";
import { SWITCH_OPTION } from "./switch/switch_entry.ts";
import { mapAllIds, mapsAllIds, userNamespaceArgs } from "./user_namespace.ts";

export type { NetworkSettings };

/** The switch keeps the user's id, and has all capabilities within its namespaces. */
const UNSHARE_OPTIONS = ["--keep-caps", "--net", "--mount", "--pid", "--ipc", "--kill-child"];

const SWITCH_VARIABLES = {
  // The advice depends on the text of errors.
  LC_ALL: "C",
  // A small young generation saves memory, and keeps the garbage collector's pauses short. Slow
  // growth of the old one limits the garbage that a flood leaves.
  DENO_V8_FLAGS: "--max-semi-space-size=4,--heap-growing-percent=30",
};

/**
 * The kernel completes the switch's exit once all programs are reaped. In a container whose init
 * process doesn't reap orphans, that may never happen.
 */
const EXIT_TIMEOUT_MS = 2000;

/**
 * Runs a program in the folder `$1`. Only a child can enter a PID namespace, so this shell stays
 * outside and waits. It survives a program's `kill 0`, and doesn't print "Killed" to its stderr.
 *
 * No other parent works in every version: `nsenter` stops itself when its child stops, `unshare`
 * turns SIGKILL into exit code 1, and the child of GNU `timeout` exits if it can't see its parent.
 */
const PARENT_SCRIPT = `
cd "$1" && shift || exit
trap : HUP INT TERM
exec 3>&2 2>/dev/null
(exec "$@" 2>&3 3>&-)
exit $?`;

/**
 * Keeps root's programs from getting capabilities, with which they could undo a sandbox's mounts.
 * It still has those itself, so it isn't looked up on the PATH.
 */
const DROP_ROOT = ["/usr/bin/setpriv", "--securebits=+noroot,+noroot_locked"];

const FIOCLEX = 0x5451n;

export class VirtualNetwork implements AsyncDisposable {
  /** Resolves if the switch fails. Its programs are killed, possibly before that. */
  readonly failed: Promise<Error>;
  /** The packets that had a watched word. */
  readonly sightings: Sighting[] = [];
  readonly isSandbox: boolean;
  readonly #tools: NetworkTools;
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #ready = Promise.withResolvers<void>();
  /** Settles when the switch has exited. */
  readonly #record: Promise<NetworkRecord>;
  readonly #flights: Flight[] = [];
  #opened: Opened | null = null;

  /**
   * @throws {RangeError} if the hosts are invalid.
   * @throws {Error} with one line of advice, if this machine can't run a virtual network.
   */
  static async open(settings: NetworkSettings): Promise<VirtualNetwork> {
    const problem = describeInvalidHosts(settings.hosts);
    if (problem !== null) throw new RangeError(problem);
    const tools = await findNetworkTools();
    // A descriptor that the user's shell left open would lead out of the sandbox.
    for (const fd of settings.sandbox ? listInheritableDescriptors() : []) {
      libc("ioctl")(fd, FIOCLEX, null);
    }
    const network = new VirtualNetwork(tools, await spawnSwitch(tools), Boolean(settings.sandbox));
    await network.#send({ kind: "open", settings });
    await Promise.race([network.#ready.promise, network.#record]);
    return network;
  }

  private constructor(tools: NetworkTools, child: Deno.ChildProcess, isSandbox: boolean) {
    this.#tools = tools;
    this.isSandbox = isSandbox;
    this.#child = child;
    this.#input = this.#child.stdin.getWriter();
    this.#record = this.#supervise();
    this.failed = new Promise((resolve) => this.#record.catch(resolve));
  }

  /** For tests that pause or kill the switch, and the benchmark that measures its memory. */
  get switchPid(): number {
    return this.#opened!.pid;
  }

  /** What to put before one of the hosts' absolute paths, in order to reach it from outside. */
  get root(): string {
    return this.isSandbox ? `/proc/${this.switchPid}/root` : "";
  }

  /**
   * Returns a command line that runs `command` on a host. Start it in its own process group, and
   * send signals to the group. If a signal kills the program, the exit code tells `signalOf` which.
   */
  wrap(host: number, command: readonly string[], cwd: string): string[] {
    const { pid, namespaces } = this.#opened!;
    const { net, uts } = namespaces[host]!;
    const enter = [
      this.#tools.nsenter,
      `--target=${pid}`,
      "--user",
      "--preserve-credentials",
      "--mount",
      "--pid",
      "--ipc",
      "--no-fork",
      `--net=/proc/${pid}/fd/${net}`,
      `--uts=/proc/${pid}/fd/${uts}`,
      ...this.isSandbox && Deno.uid() === 0 ? DROP_ROOT : [],
    ];
    return [...enter, "/bin/sh", "-c", PARENT_SCRIPT, "sh", resolve(cwd), ...command];
  }

  /** Makes this moment the origin of the times of partitions and flights. Call it once. */
  startClock(cuts: readonly PlannedPartition[]): Promise<void> {
    return this.#send({ kind: "startClock", cuts });
  }

  request(request: NetworkRequest): Promise<void> {
    return this.#send(request);
  }

  /**
   * Kills all programs that are left, and returns the record.
   *
   * @throws {Error} if the switch has failed. The run then says nothing about the programs.
   */
  async close(): Promise<NetworkRecord> {
    await this.#endInput();
    return await this.#record;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close().catch(() => {}); // Only a caller that needs the record needs the error.
  }

  async #send(command: SwitchCommand): Promise<void> {
    await this.#input.write(encodeControl(command)).catch(() => {}); // `#record` has the cause.
  }

  async #endInput(): Promise<void> {
    await this.#input.close().catch(() => {}); // It is already closed or broken.
  }

  async #supervise(): Promise<NetworkRecord> {
    const stderr = this.#child.stderr.text();
    const reply = await this.#readLastReply();
    await this.#endInput();
    const timer = setTimeout(() => signalGroup(this.#child.pid, "SIGKILL"), EXIT_TIMEOUT_MS);
    const { signal, code } = await this.#child.status;
    clearTimeout(timer);
    const cause = (await stderr).trim().split("\n")[0] || (signal ?? `exit code ${code}`);
    if (reply?.kind === "closed") return completeRecord(reply.record, this.#flights);
    if (reply?.kind === "failed") throw new Error(reply.message);
    // After a SIGKILL, some versions of unshare print an unrelated error.
    const wasKilled = signal === "SIGKILL" || cause.includes("sigprocmask");
    if (this.#opened === null && !wasKilled) throw setUpError(cause);
    const detail = wasKilled ? "SIGKILL" : cause;
    throw new Error(`mpcomm's switch was killed or crashed, so there is no verdict (${detail})`);
  }

  /** Returns null if the switch ends without a last reply. */
  async #readLastReply(): Promise<SwitchReply | null> {
    const reader = new ControlReader<SwitchReply>();
    for await (const chunk of this.#child.stdout) {
      for (const reply of reader.push(chunk)) {
        if (reply.kind === "opened") {
          this.#opened = reply;
          this.#ready.resolve();
        } else if (reply.kind === "sighting") {
          this.sightings.push(reply.sighting);
        } else if (reply.kind === "flights") {
          this.#flights.push(...reply.flights);
        } else {
          return reply;
        }
      }
    }
    return null;
  }
}

async function spawnSwitch(tools: NetworkTools): Promise<Deno.ChildProcess> {
  const child = spawnSelf([SWITCH_OPTION], {
    wrapper: [tools.unshare, ...UNSHARE_OPTIONS, ...userNamespaceArgs()],
    env: SWITCH_VARIABLES,
    // The terminal's signals are for the tester, which then closes the network.
    detached: true,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  });
  try {
    if (mapsAllIds()) await mapAllIds(child);
    return child;
  } catch (error) {
    signalGroup(child.pid, "SIGKILL");
    await child.output();
    throw setUpError((error as Error).message);
  }
}

function completeRecord(
  { clockStartedAt, ...record }: FinalRecord,
  flights: readonly Flight[],
): NetworkRecord {
  return {
    ...record,
    flights: flights.map((flight) => ({
      ...flight,
      sentAt: flight.sentAt - clockStartedAt,
      endedAt: flight.endedAt - clockStartedAt,
    })),
  };
}
