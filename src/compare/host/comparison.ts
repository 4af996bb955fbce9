/**
 * The comparison server: starts runs at all processes of a group, and collects their journals.
 *
 * Every wait is bounded. When a run times out, every process is asked for its partial results, and
 * a process that then stays silent is abandoned and reported.
 */

import { MAX_GROUP_SIZE, type Millis, type ProcessId } from "../../base/process.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { pause } from "../../os/pause.ts";
import { collectRun, type ComparedRun } from "./compared_run.ts";
import { GroupRun } from "./group_run.ts";
import {
  chooseUdpHosts,
  connectToMember,
  type MemberConnection,
  reconnectToMember,
} from "./member_connection.ts";
import { DEFAULT_WAIT_MS } from "./run_deadline.ts";
import type { RunObserver, RunProgress, RunSpec } from "./run_spec.ts";

export type { ComparedRun, RunProgress, RunSpec };

/** The interval for polling the manager for restarted processes. */
const POLL_INTERVAL_MS: Millis = 150;

/** The processes of a group, with a control connection to each. */
export class Comparison {
  #memberConnections: readonly MemberConnection[];
  readonly #authenticator: Authenticator | undefined;
  /**
   * The names of the processes that crashed as planned, and are expected to restart before the next
   * run.
   */
  #awaitedNames: ReadonlySet<string> = new Set();

  private constructor(
    memberConnections: readonly MemberConnection[],
    authenticator: Authenticator | undefined,
  ) {
    this.#memberConnections = memberConnections;
    this.#authenticator = authenticator;
  }

  /**
   * Connects to at most `maxCount` members, preferring reachable ones and then earlier
   * registrations. They are numbered in the order of `names`, or else by name, so that a name gets
   * the same number in each run. An unreachable member is reported as a problem of each run.
   *
   * @throws {RangeError} if the group would exceed the maximum size.
   */
  static async connect(
    members: readonly Member[],
    maxCount: number,
    signal: AbortSignal,
    names: readonly string[] = [],
    authenticator?: Authenticator,
  ): Promise<Comparison> {
    if (Math.min(members.length, maxCount) > MAX_GROUP_SIZE) {
      throw new RangeError(
        `${members.length} processes are registered, and a group has at most ${MAX_GROUP_SIZE}`,
      );
    }
    const context = { signal, authenticator };
    const memberConnections = await Promise.all(
      members.map((each) => connectToMember(each, context)),
    );
    const reachable = memberConnections.filter(({ connection }) => connection !== null);
    const unreachable = memberConnections.filter(({ connection }) => connection === null);
    const chosen = [...reachable, ...unreachable].slice(0, maxCount);
    for (const { connection } of reachable.slice(maxCount)) connection!.close();
    const rank = ({ member }: MemberConnection) => names.indexOf(member.name);
    chosen.sort((a, b) => rank(a) - rank(b) || COLLATOR.compare(a.member.name, b.member.name));
    return new Comparison(await chooseUdpHosts(chosen, context), authenticator);
  }

  get size(): number {
    return this.#memberConnections.length;
  }

  /** The processes, indexed by process number. */
  get members(): readonly Member[] {
    return this.#memberConnections.map(({ member }) => member);
  }

  /** The connection errors of the processes that were never reached, by process number. */
  get unreachable(): ReadonlyMap<ProcessId, string> {
    return new Map(
      this.#memberConnections.flatMap(({ failure }, process) =>
        failure === null ? [] : [[process, failure] as const]
      ),
    );
  }

  /** Runs one order and collects the results. */
  async run(spec: RunSpec, observer: RunObserver): Promise<ComparedRun> {
    await this.#reconnect(spec.timeoutMs ?? DEFAULT_WAIT_MS, observer);
    const run = new GroupRun(this.#memberConnections, spec, {
      ...observer,
      authenticator: this.#authenticator,
    });
    await run.run();
    this.#memberConnections = run.memberConnections;
    const crashedLinks = run.links.filter(({ isCrashPlanned }) => isCrashPlanned);
    this.#awaitedNames = new Set(crashedLinks.map((link) => link.memberConnection.member.name));
    return collectRun(run, spec.log);
  }

  /**
   * Reconnects to processes that were restarted since the last run. Waits only for those that
   * crashed as planned.
   */
  async #reconnect(timeoutMs: Millis, { listRegistered, signal }: RunObserver): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    const context = { signal, authenticator: this.#authenticator };
    while (
      listRegistered !== undefined && !signal.aborted &&
      this.#memberConnections.some(isDisconnected)
    ) {
      const members = await listRegistered().catch(() => []);
      this.#memberConnections = await Promise.all(this.#memberConnections.map(async (current) => {
        const member = members.find(({ name }) => name === current.member.name);
        if (!isDisconnected(current) || member === undefined) return current;
        const reconnected = await reconnectToMember(member, current, context);
        return reconnected.connection === null ? current : reconnected;
      }));
      const isAwaitingRestart = this.#memberConnections.some((candidate) =>
        isDisconnected(candidate) && this.#awaitedNames.has(candidate.member.name)
      );
      if (!isAwaitingRestart || performance.now() >= deadline) return;
      await pause(POLL_INTERVAL_MS, signal);
    }
  }

  /** Asks all processes to exit. */
  async quit(): Promise<void> {
    for (const { connection } of this.#memberConnections) void connection?.send({ type: "quit" });
    await this.close();
  }

  /** Disconnects, leaving the processes running. */
  async close(): Promise<void> {
    await Promise.all(this.#memberConnections.map(({ connection }) => connection?.finish()));
  }
}

function isDisconnected({ connection }: MemberConnection): boolean {
  return connection !== null && connection.closeReason !== null;
}

/** Names containing numbers sort naturally: p2 before p10. */
const COLLATOR = new Intl.Collator("en", { numeric: true });
