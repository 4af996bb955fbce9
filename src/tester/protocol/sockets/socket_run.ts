/**
 * A run of socket programs: when they start, when faults hit them, and when the run ends.
 *
 * The caller reports events to the `handle` methods. It calls `tick` at the start, after each
 * event, and at the `deadline`. Programs are identified by their position in the list of instances.
 *
 * Roles start one after the other. The clock of the faults and of the time limit starts when the
 * last role is ready, so that a slow start doesn't use them up. The script starts then too, and only
 * an error ends the run before it is over.
 */

import { assert } from "../../../base/assert.ts";
import { DueQueue } from "../../../base/due_queue.ts";
import type {
  FaultPlan,
  IntervalFault,
  PlannedFault,
  PointFault,
} from "../../../base/fault_plan.ts";
import { briefJson } from "../../../base/json_text.ts";
import type { Millis } from "../../../base/process.ts";
import { sumBy } from "../../../base/sum.ts";
import { findErrorLine, findExceptions, hasUncaughtException } from "../crash_output.ts";
import { type NodeAction, PauseCounts } from "../node_lifecycle.ts";
import type { Diagnostic } from "../replies.ts";
import type { NodeError } from "../run_record.ts";
import type { Instance, Readiness } from "./scenario.ts";
import type { ScriptRecord, Step } from "./script.ts";
import { ScriptRun } from "./script_run.ts";
import type { ScriptedPrograms, ScriptRules } from "./scripted_programs.ts";
import type { Ending, ProgramRecord, ProgramState } from "./socket_record.ts";

export interface RunRules extends ScriptRules {
  /** Without restarts: a log can't show what a restarted program should deliver. */
  readonly plan: FaultPlan;
  /** The time limit is the sum of these two. A longer script takes the place of the first. */
  readonly timeMs: Millis;
  readonly settleMs: Millis;
  /** The number of entries that completes a log, if it is known. */
  readonly deliveries: number | null;
  /** Whether a pattern selects the logs' entries. */
  readonly hasPattern: boolean;
  /** Whether these unfinished logs have a violation that nothing can undo. */
  readonly hasPermanentViolation?: (logs: readonly string[]) => boolean;
}

export interface EntryCount {
  readonly entries: number;
  /** Whether two entries have the same text. */
  readonly hasRepeats: boolean;
}

/** The effects of a run. They must not call back into it. */
export interface SocketRunOutbox extends
  Pick<
    ScriptedPrograms,
    | "type"
    | "hasUnreadInput"
    | "read"
    | "stderrTail"
    | "isPortOpen"
    | "isPortUsed"
    | "countPackets"
    | "isAnyRunnable"
    | "request"
    | "hasPendingRequests"
    | "sightings"
  > {
  /** Spawns a process that waits for the action `start`, so that all copies start together. */
  spawn(program: number): void;
  control(program: number, action: NodeAction): void;
  /** Starts the clock of the network's partitions. */
  startClock(): void;
  stdoutTail(program: number): string;
}

interface Program extends Instance {
  readonly id: number;
  state: ProgramState;
  isSpawned: boolean;
  isReady: boolean;
  count: EntryCount;
  grewAt: Millis | null;
}

/** A TCP handshake, a request and its reply take this many link delays. */
const EXCHANGE_DELAYS = 4;
/** The next role starts after this time plus one exchange, so that registrations have arrived. */
const ROLE_GAP_MS = 100;
/** A complete run continues for this time plus one exchange, so that late entries are seen. */
const LINGER_MS = 500;
/** After a violation, logs that are nearly complete get this time to show their other properties. */
const VIOLATION_LINGER_MS = 2000;
/** Growing logs are compared this often, and long ones less, so that packets aren't held up. */
const COMPARISON_INTERVAL_MS = 500;
const COMPARED_CHARS_PER_MS = 20;

export class SocketRun {
  readonly #rules: RunRules;
  readonly #outbox: SocketRunOutbox;
  readonly #programs: readonly Program[];
  readonly #script: ScriptRun | null;
  readonly #schedule = new DueQueue<() => void>();
  readonly #pauses = new PauseCounts();
  readonly #injectedFaults = new Set<PlannedFault>();
  /** The copies of the role that is getting ready. */
  #starting: readonly Program[] = [];
  #now: Millis = 0;
  #clockStartedAt: Millis | null = null;
  /** Since when all logs have been complete; Infinity if they aren't. */
  #completeSince: Millis = Infinity;
  /** When a log last grew, a program exited, or a fault ended. */
  #lastActivityAt: Millis = 0;
  #comparedAt: Millis = 0;
  #nextComparisonAt: Millis = 0;
  #violatedAt: Millis = Infinity;
  #activeCuts = 0;
  #ending: Ending | null = null;
  #nodeError: NodeError | null = null;
  #failedProgram: Program | null = null;

  constructor(
    instances: readonly Instance[],
    steps: readonly Step[],
    rules: RunRules,
    outbox: SocketRunOutbox,
  ) {
    assert(rules.plan.restarts.length === 0, "socket programs are never restarted");
    this.#rules = rules;
    this.#outbox = outbox;
    this.#programs = instances.map((instance, id) => ({
      ...instance,
      id,
      state: "unstarted",
      isSpawned: false,
      isReady: false,
      count: { entries: 0, hasRepeats: false },
      grewAt: null,
    }));
    this.#script = steps.length === 0 ? null : new ScriptRun(steps, rules, {
      ...outbox,
      stop: (id) => {
        this.#pauses.change(instances[id]!.host, 1); // So that no fault's end resumes it.
        outbox.control(id, "stop");
      },
      machineOf: (id) => instances[id]!.machine,
      hasIndirectLog: (id) => rules.hasPattern || instances[id]!.log?.kind === "file",
      logsToStderr: (id) => instances[id]!.log?.kind === "stderr",
      hasExited: (id) => this.#programs[id]!.state === "exited",
      lastGrowthAt: () => Math.max(...this.#programs.map(({ grewAt }) => grewAt ?? 0)),
      blameException: () => this.#blameException(),
      reject: (id, diagnostic) => this.handleError(id, "setUp", diagnostic, this.#now),
    });
    this.#schedule.push(0, () => this.#spawnRole(0));
  }

  /** Null until the run is over. */
  get ending(): Ending | null {
    return this.#ending;
  }

  get nodeError(): NodeError | null {
    return this.#nodeError;
  }

  get clockStartedAt(): Millis | null {
    return this.#clockStartedAt;
  }

  /** The time on the faults' clock or, before that starts, since the start. It stops at the end. */
  get elapsedMs(): Millis {
    return this.#now - (this.#clockStartedAt ?? 0);
  }

  get deadline(): Millis {
    const scriptDueAt = this.#clockStartedAt === null ? null : this.#script?.deadline;
    const endsAt = Math.min(this.#plannedEnd().at, this.#violationEndsAt);
    return Math.min(this.#schedule.nextDueAt, scriptDueAt ?? Infinity, endsAt);
  }

  get scriptRecord(): Omit<ScriptRecord, "steps"> {
    const { typed = [], unread = [], outcomes = [] } = this.#script ?? {};
    return {
      typed: typed.map((line) => ({ ...line, at: line.at - this.#clockStartedAt! })),
      unread,
      outcomes: outcomes.map((outcome) => ({ ...outcome, at: outcome.at - this.#clockStartedAt! })),
    };
  }

  /** Complete only once all output has been read. */
  get programRecords(): ProgramRecord[] {
    return this.#programs.map((program) => {
      const { id, label, role, host, isHelper, ready, endsRun, state } = program;
      const hasStarted = state !== "unstarted";
      const stderr = hasStarted ? this.#outbox.stderrTail(id).split("\n").filter(Boolean) : [];
      return {
        label,
        role,
        host,
        isHelper,
        ready,
        endsRun,
        state: program === this.#failedProgram ? "failed" : state,
        stdoutTail: hasStarted ? this.#outbox.stdoutTail(id) : "",
        exceptions: findExceptions(stderr),
        hasUncaughtException: stderr.some(hasUncaughtException),
        errorLine: findErrorLine(stderr),
      };
    });
  }

  get injectedFaults(): FaultPlan {
    return filterFaults(this.#rules.plan, (fault) => this.#injectedFaults.has(fault));
  }

  get missedFaults(): FaultPlan {
    return filterFaults(this.#rules.plan, (fault) => !this.#injectedFaults.has(fault));
  }

  /** The number of entries in each log. */
  get entryCounts(): number[] {
    return this.#programs.filter(hasLog).map(({ count }) => count.entries);
  }

  logGrewAt(id: number): Millis | null {
    return this.#programs[id]!.grewAt;
  }

  hostState(host: number): ProgramState {
    if (this.#nodeError?.node === host) return "failed";
    const programs = this.#programs.filter((program) => program.host === host);
    return (programs.find(hasLog) ?? programs.at(-1)!).state;
  }

  handleSpawned(id: number): void {
    this.#programs[id]!.isSpawned = true;
    if (this.#ending === null) this.#startSpawned();
  }

  /** Handles a program's ready text or port. */
  handleReady(id: number): void {
    this.#programs[id]!.isReady = true;
  }

  handleLogGrowth(id: number, now: Millis): void {
    this.#lastActivityAt = this.#programs[id]!.grewAt = now;
  }

  handleEntryCount(id: number, count: EntryCount): void {
    this.#programs[id]!.count = count;
  }

  /** Handles an exit with code 0. */
  handleExit(id: number, now: Millis): void {
    const program = this.#programs[id]!;
    if (this.#ending !== null || program.state !== "running") return;
    program.state = "exited";
    program.isReady ||= program.ready.kind === "exit";
    this.#lastActivityAt = now;
    if (program.isReady) return;
    this.handleError(id, "setUp", {
      sentence: `exited with code 0, but didn't ${describeReadiness(program.ready)}`,
      advice: `Check the role's "ready" in the scenario`,
    }, now);
  }

  /** The first error counts even after the end, when the rest of the logs is read. */
  handleError(id: number, kind: NodeError["kind"], diagnostic: Diagnostic, now: Millis): void {
    const { host, label, isHelper } = this.#programs[id]!;
    if (kind === "end" && !isHelper && this.#script?.mayGiveUp) return this.handleExit(id, now);
    if (this.#ending === null) this.#now = now;
    // A changed prompt would be on stdout.
    const tail = isHelper || kind === "setUp" ? this.#outbox.stdoutTail(id) : "";
    const output = tail && `; its stdout ends with ${JSON.stringify(tail)}`;
    this.#failedProgram ??= this.#programs[id]!;
    this.#nodeError ??= {
      kind: isHelper ? "setUp" : kind,
      node: host,
      sentence: `${isHelper ? "the helper " : ""}${label} ${diagnostic.sentence}${output}`,
      advice: diagnostic.advice,
    };
    this.#ending = "error";
  }

  /** Runs the work that is due. */
  tick(now: Millis): void {
    if (this.#ending !== null) return;
    this.#now = now;
    this.#startSpawned();
    this.#advanceRoles();
    while (this.#schedule.nextDueAt <= now) this.#schedule.pop()!();
    if (this.#clockStartedAt !== null) this.#script?.tick(now);
    const liveLogs = this.#liveLogs();
    const isComplete = liveLogs.every(({ count }) =>
      count.entries >= (this.#rules.deliveries ?? Infinity)
    );
    this.#completeSince = isComplete ? Math.min(this.#completeSince, now) : Infinity;
    if (this.#rules.comparesLogs && this.#clockStartedAt !== null) this.#compareLogs();
    const { ending, at } = this.#plannedEnd();
    if (liveLogs.length === 0 && this.#scriptEndedAt < Infinity) this.#ending ??= "exited";
    else if (at <= now) this.#ending ??= ending;
    else if (this.#violationEndsAt <= now) this.#ending ??= "violation";
  }

  #compareLogs(): void {
    const isDue = this.#now >= this.#nextComparisonAt && this.#lastActivityAt > this.#comparedAt;
    if (!isDue || this.#violatedAt < Infinity) return;
    const logs = this.#programs.filter((program) => hasLog(program) && program.state !== "crashed")
      .map(({ id }) => this.#outbox.read(id, "log"));
    if (this.#rules.hasPermanentViolation?.(logs)) this.#violatedAt = this.#now;
    this.#comparedAt = this.#now;
    this.#nextComparisonAt = this.#now + COMPARISON_INTERVAL_MS +
      sumBy(logs, ({ length }) => length) / COMPARED_CHARS_PER_MS;
  }

  get #violationEndsAt(): Millis {
    return Math.max(this.#violatedAt + VIOLATION_LINGER_MS, this.#scriptEndedAt);
  }

  get #exchangeMs(): Millis {
    return EXCHANGE_DELAYS * this.#rules.delayMs;
  }

  /** Infinity while the script isn't over. */
  get #scriptEndedAt(): Millis {
    return this.#script?.endedAt ?? 0;
  }

  #liveLogs(): Program[] {
    return this.#programs.filter(hasLog)
      .filter(({ state }) => state === "unstarted" || state === "running");
  }

  /** Returns how and when the run ends if nothing else happens. */
  #plannedEnd(): { readonly ending: Ending; readonly at: Millis } {
    const { timeMs, settleMs, comparesLogs } = this.#rules;
    const scriptEndedAt = this.#scriptEndedAt;
    if (this.#clockStartedAt === null) return { ending: "timeLimit", at: Infinity };
    if (!comparesLogs) return { ending: "script", at: scriptEndedAt };
    const lingerMs = LINGER_MS + this.#exchangeMs;
    if (this.#completeSince < Infinity) {
      const waitMs = this.#mayDuplicatesFillLogs() ? Math.max(lingerMs, settleMs) : lingerMs;
      return { ending: "deliveries", at: Math.max(this.#completeSince, scriptEndedAt) + waitMs };
    }
    const limitAt = Math.max(this.#clockStartedAt + timeMs, scriptEndedAt) + settleMs;
    const quietAt = Math.max(this.#lastActivityAt, scriptEndedAt) + lingerMs;
    return this.#hasFinalRoleExited() && !this.#isFaultActive() && quietAt <= limitAt
      ? { ending: "role", at: quietAt }
      : { ending: "timeLimit", at: limitAt };
  }

  /** If so, the logs may be only half done. One more entry would prove it. */
  #mayDuplicatesFillLogs(): boolean {
    const counts = this.#liveLogs().map(({ count }) => count);
    return counts.some(({ hasRepeats }) => hasRepeats) &&
      counts.every(({ entries }) => entries === this.#rules.deliveries);
  }

  #hasFinalRoleExited(): boolean {
    const programs = this.#programs.filter(({ endsRun, state }) => endsRun && state !== "crashed");
    return programs.length > 0 && programs.every(({ state }) => state === "exited");
  }

  /** Whether a fault may be the reason why a log isn't growing. */
  #isFaultActive(): boolean {
    return this.#activeCuts > 0 ||
      this.#programs.some(({ host, state }) => state === "running" && this.#pauses.has(host));
  }

  #blameException(): void {
    const program = this.#programs.find(({ id, isHelper }) =>
      !isHelper && hasUncaughtException(this.#outbox.stderrTail(id))
    );
    if (program === undefined) return;
    this.handleError(program.id, "end", {
      sentence: "threw an exception",
      advice: "That may have ended one of its threads: a check found only empty logs",
    }, this.#now);
  }

  #spawnRole(role: number): void {
    const programs = this.#starting = this.#programs.filter((program) => program.role === role);
    if (role === this.#programs.at(-1)!.role) this.#script?.prepare();
    for (const { id } of programs) this.#outbox.spawn(id);
    this.#schedule.push(this.#now + this.#rules.readyTimeoutMs, () => this.#checkReady(programs));
  }

  /** Starts a role's copies together, once the network has the script's first delays. */
  #startSpawned(): void {
    const isWaiting = ({ isSpawned, state }: Program) => isSpawned && state === "unstarted";
    if (!this.#starting.every(isWaiting) || this.#outbox.hasPendingRequests()) return;
    for (const program of this.#starting) {
      program.state = "running";
      program.isReady = program.ready.kind === "start";
      this.#outbox.control(program.id, "start");
    }
  }

  #checkReady(programs: readonly Program[]): void {
    const program = programs.find(({ isReady }) => !isReady);
    if (program === undefined) return;
    const seconds = this.#rules.readyTimeoutMs / 1000;
    this.handleError(program.id, "setUp", {
      sentence: `didn't ${describeReadiness(program.ready)} within ${seconds} s`,
      advice: `Check the role's "ready" in the scenario. If the program is just slow, increase ` +
        "--timeout",
    }, this.#now);
  }

  #advanceRoles(): void {
    const role = this.#starting[0]?.role;
    if (role === undefined || !this.#starting.every(({ isReady }) => isReady)) return;
    this.#starting = [];
    if (role === this.#programs.at(-1)!.role) return this.#startClock();
    const startsAt = this.#now + ROLE_GAP_MS + this.#exchangeMs;
    this.#schedule.push(startsAt, () => this.#spawnRole(role + 1));
  }

  #startClock(): void {
    const { crashes, stops, cuts } = this.#rules.plan;
    const origin = this.#clockStartedAt = this.#now;
    const schedule = this.#schedule;
    this.#outbox.startClock();
    for (const stop of stops) {
      schedule.push(origin + stop.fromMs, () => this.#changePauseCount(stop, 1));
      schedule.push(origin + stop.untilMs, () => this.#changePauseCount(stop, -1));
    }
    for (const crash of crashes) schedule.push(origin + crash.atMs, () => this.#crash(crash));
    for (const cut of cuts) {
      schedule.push(origin + cut.fromMs, () => this.#changeCutCount(cut, 1));
      schedule.push(origin + cut.untilMs, () => this.#changeCutCount(cut, -1));
    }
  }

  /** Once the logs are complete, a fault tests nothing, so it counts as missed. */
  #markInjected(fault: PlannedFault): void {
    if (this.#completeSince === Infinity) this.#injectedFaults.add(fault);
  }

  #crash(crash: PointFault): void {
    if (this.#completeSince < Infinity) return;
    for (const program of this.#runningOn(crash.process)) {
      program.state = "crashed";
      this.#markInjected(crash);
      this.#outbox.control(program.id, "kill");
    }
  }

  #changePauseCount(stop: IntervalFault, delta: 1 | -1): void {
    const action = this.#pauses.change(stop.process, delta);
    for (const { id } of this.#runningOn(stop.process)) {
      this.#markInjected(stop);
      this.#lastActivityAt = this.#now;
      if (action !== null) this.#outbox.control(id, action);
    }
  }

  /** Only keeps track: the network applies the partitions itself. */
  #changeCutCount(cut: PlannedFault, delta: 1 | -1): void {
    this.#markInjected(cut);
    this.#lastActivityAt = this.#now;
    this.#activeCuts += delta;
  }

  #runningOn(host: number): Program[] {
    return this.#programs.filter((program) => program.host === host && program.state === "running");
  }
}

function hasLog({ log }: Instance): boolean {
  return log !== null;
}

function describeReadiness(ready: Readiness): string {
  if (ready.kind === "text") return `print ${briefJson(ready.text)}`;
  if (ready.kind !== "port") return ready.kind;
  return ready.port === "any" ? "listen on any port" : `listen on port ${ready.port}`;
}

function filterFaults(plan: FaultPlan, isKept: (fault: PlannedFault) => boolean): FaultPlan {
  return {
    crashes: plan.crashes.filter(isKept),
    restarts: [],
    stops: plan.stops.filter(isKept),
    cuts: plan.cuts.filter(isKept),
  };
}
