/**
 * Performs a script, one step after the other. The caller calls `tick` at the `deadline`.
 *
 * Programs don't say when they have finished a command, and a fixed pause is too short on a busy
 * machine. So a step waits for what it expects: a typed line until it has been read and the
 * programs are quiet again, and a check until its words are there. Each wait has a limit.
 */

import { briefJson } from "../../../base/json_text.ts";
import type { Millis } from "../../../base/process.ts";
import { hasException } from "../crash_output.ts";
import type { Diagnostic } from "../replies.ts";
import {
  type CheckOutcome,
  type CheckStep,
  findMismatches,
  isDoubled,
  type Mismatch,
  type NetworkRequest,
  type ProgramText,
  type Step,
  type TextSource,
  type TypedLine,
  type TypeStep,
} from "./script.ts";
import { MAX_REPEATS, type Sighting } from "./word_watch.ts";

export interface ScriptRules {
  /** How long a program may take to read a line, or to meet a check. */
  readonly timeoutMs: Millis;
  /** How long a role may take to get ready, and a program to read its first line. */
  readonly readyTimeoutMs: Millis;
  /** The longest delay of a link. */
  readonly delayMs: Millis;
  /** Whether the logs are compared. If not, the run ends with its script. */
  readonly comparesLogs: boolean;
}

/** What a script does to the programs, and what it sees of them. */
export interface ScriptedPrograms {
  type(program: number, line: string): void;
  stop(program: number): void;
  /** Ends the run, because the script doesn't fit this program. */
  reject(program: number, diagnostic: Diagnostic): void;
  /** Ends the run if an uncaught exception in some program may explain that the logs are empty. */
  blameException(): void;
  /** Whether its log is a file, or is selected by a pattern. Either may be the wrong one. */
  hasIndirectLog(program: number): boolean;
  logsToStderr(program: number): boolean;
  hasUnreadInput(program: number): boolean;
  /** Whether it has exited with code 0. */
  hasExited(program: number): boolean;
  /** When any program's log last grew. */
  lastGrowthAt(): Millis;
  read(program: number, source: TextSource): string;
  stderrTail(program: number): string;
  /** Whether its host has a UDP socket or a TCP listener on the port. */
  isPortOpen(program: number, port: number): boolean;
  /** Whether its host has any socket with the port, at either end. */
  isPortUsed(program: number, port: number): boolean;
  /** A number that changes whenever a host sends or receives a packet. */
  countPackets(): number;
  /** Whether some program is running on a processor, or waiting for one. */
  isAnyRunnable(): boolean;
  /** The number of the first host with its address, for which its packets count. */
  machineOf(program: number): number;
  request(request: NetworkRequest): void;
  /** The packets that had a watched word. The list grows. */
  readonly sightings: readonly Sighting[];
}

/** Each `yield` waits for the next poll. */
type Waiting<Result = void> = Generator<void, Result, void>;

const POLL_INTERVAL_MS = 50;

/** A program may sleep before it sends. After this time, a line is taken to cause no packet. */
const MAX_REACTION_MS = 3000;

/** The programs are quiet after this time plus a round trip without a packet or a computation. */
const QUIET_MS = 500;

/**
 * Programs with heartbeats or busy loops are never quiet, so a step waits at most this long, plus
 * `MAX_SETTLING_DELAYS` link delays. A higher limit makes their runs slower.
 */
const MAX_SETTLING_MS = 1200;
const MAX_SETTLING_DELAYS = 8;

/** "once" and "pauses" watch for this share of the timeout, which covers a round of a ring. */
const WATCH_SHARE = 1 / 3;

/**
 * A program may print a line when it arrives, and again when it is delivered. So logs that differ in
 * their order are final only after this time without a packet or any growth. The same goes for words
 * that were missed before, and for those of a check that has already failed.
 */
const IDLE_MS = 5000;

/** Programs have stopped sending a word after this time without it. They get the longer one to stop. */
const SILENCE_MS = 15_000;
const MAX_SENDING_MS = 180_000;

const STDERR_ADVICE = `If that is its log, set the role's "log" to "stderr" in the scenario`;
const LOCALHOST_ADVICE = "Programs that use localhost need --one-host";

export class ScriptRun {
  readonly typed: TypedLine[] = [];
  readonly outcomes: CheckOutcome[] = [];
  unread: readonly number[] = [];
  /** Infinity until the last step is over. */
  endedAt: Millis = Infinity;
  deadline: Millis = 0;
  /** Whether a link has been slowed for checks that need no words. A program may then even exit. */
  mayGiveUp = false;
  readonly #rules: ScriptRules;
  readonly #programs: ScriptedPrograms;
  readonly #remainingSteps: Waiting;
  /** The programs that have read a line. */
  readonly #readers = new Set<number>();
  /** The programs that have been typed a line after which they may exit. */
  readonly #leavers = new Set<number>();
  /** For the checks that look back, their texts before the last line was typed. */
  readonly #baselines = new Map<CheckStep, ProgramText[]>();
  /** What each program's text had gained at its first check with `grows: "alike"`. */
  readonly #firstGains = new Map<number, string>();
  /** The program whose text has grown in the current series of checks with `grows: "once"`. */
  #firstGrown: ProgramText | undefined;
  /** The names of the checks that have failed. */
  readonly #failedChecks = new Set<string>();
  /** The delay of the last step that set one. */
  #extraDelayMs: Millis = 0;
  #now: Millis = 0;
  #packetCount = 0;
  #lastPacketAt: Millis = -Infinity;
  /** From when the next check's timeout counts. Failed checks share one, if no step between them waits. */
  #expectedSince: Millis = 0;

  constructor(steps: readonly Step[], rules: ScriptRules, programs: ScriptedPrograms) {
    this.#rules = rules;
    this.#programs = programs;
    this.#remainingSteps = this.#perform(steps);
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#now = now;
    const packetCount = this.#programs.countPackets();
    if (packetCount !== this.#packetCount) this.#lastPacketAt = now;
    this.#packetCount = packetCount;
    if (this.#remainingSteps.next().done) this.endedAt = now;
    this.deadline = this.endedAt === Infinity ? now + POLL_INTERVAL_MS : Infinity;
  }

  *#perform(steps: readonly Step[]): Waiting {
    // Programs that start by themselves must meet a delay at once.
    const isUrgent = steps[0]?.kind === "delay" && steps.every(({ kind }) => kind !== "type");
    if (!isUrgent) yield* this.#settle();
    this.#expectedSince = this.#now;
    for (const [index, step] of steps.entries()) {
      switch (step.kind) {
        case "type":
          yield* this.#type(
            step,
            index,
            steps.slice(index).filter((next) => next.kind === "check"),
          );
          break;
        case "wait":
          yield* this.#until(() => false, this.#now + step.durationMs);
          this.#expectedSince = this.#now;
          break;
        case "stop":
          for (const program of step.programs) this.#programs.stop(program);
          break;
        case "delay":
          this.#extraDelayMs = step.delayMs;
          this.mayGiveUp ||= hasOnlyLenientChecks(steps.slice(index));
          this.#programs.request({
            ...step,
            from: step.from.map(this.#programs.machineOf),
            to: step.to.map(this.#programs.machineOf),
          });
          break;
        case "check":
          yield* this.#check(step, index, steps[index + 1]);
          if (this.#isDecided(steps.slice(index + 1))) return;
          break;
      }
    }
    const findUnread = (): number[] =>
      [...this.#readers].filter((program) => this.#programs.hasUnreadInput(program));
    const isOver = (): boolean => findUnread().every(this.#programs.hasExited);
    yield* this.#until(isOver, this.#expectedSince + this.#rules.timeoutMs);
    this.unread = findUnread();
  }

  /** Whether a check has failed, and the remaining steps can't change the outcome of any. */
  #isDecided(steps: readonly Step[]): boolean {
    return this.#failedChecks.size > 0 && !this.#rules.comparesLogs &&
      steps.every((step) => step.kind !== "check" || this.#failedChecks.has(step.name));
  }

  #hasLeft(program: number): boolean {
    return this.#leavers.has(program) && this.#programs.hasExited(program);
  }

  *#type({ lines, awaitsQuiet, mayExit }: TypeStep, step: number, checks: CheckStep[]): Waiting {
    const isWatched = checks[0]?.grows === "once";
    // On a busy machine, a line may have had its effect by the time that the check begins.
    const watchers = checks.filter(({ grows }, i) => grows === "alike" || isWatched && i === 0);
    for (const check of watchers) this.#baselines.set(check, this.#read(check));
    const timeoutMs = this.#rules.timeoutMs * (isWatched ? WATCH_SHARE : 1);
    const hasRead = (program: number): boolean => !this.#programs.hasUnreadInput(program);
    const hasExited = (program: number): boolean => this.#programs.hasExited(program);
    const programs = lines.map(({ program }) => program);
    const starting = programs.filter((program) => !this.#readers.has(program));
    // A program that hangs has already been waited for.
    const awaited = programs.filter((program) => starting.includes(program) || hasRead(program));
    const typedAt = this.#now;
    const waitMs = starting.length > 0 ? this.#rules.readyTimeoutMs : timeoutMs;
    for (const { program, text } of lines) this.#programs.type(program, text);
    yield* this.#until(() => awaited.every((id) => hasRead(id) || hasExited(id)), typedAt + waitMs);
    for (const { program, text } of lines.filter(({ program }) => !this.#hasLeft(program))) {
      const wasRead = hasRead(program);
      const line = { program, text, step, at: typedAt };
      this.typed.push({ ...line, wasRead, hasExited: !wasRead && hasExited(program) });
      if (wasRead) this.#readers.add(program);
      if (this.#readers.has(program)) continue;
      this.#programs.reject(program, {
        sentence: `didn't read its first typed line, ${briefJson(text)}, ` +
          (hasExited(program) ? "because it had exited" : `within ${waitMs / 1000} s`),
        advice: "Does it take commands on stdin? If the program is just slow, increase --timeout",
      });
    }
    for (const program of mayExit ? programs.filter(hasRead) : []) this.#leavers.add(program);
    this.#expectedSince = this.#now;
    if (!awaitsQuiet) return;
    const hasReacted = (): boolean => this.#lastPacketAt > typedAt || !programs.some(hasRead);
    yield* this.#until(hasReacted, this.#now + MAX_REACTION_MS);
    yield* this.#settle();
  }

  *#check(check: CheckStep, step: number, next?: Step): Waiting {
    const earlierStderr = new Map(check.programs.map((id) => [id, this.#programs.stderrTail(id)]));
    const startedAt = this.#now;
    const limitsGrowth = check.grows !== null && check.grows !== true;
    const earlierStall = this.outcomes.flatMap(({ mismatches }) => mismatches)
      .filter(({ kind }) => kind === "stalled")
      .find(({ program }) => limitsGrowth || check.programs.includes(program));
    // A pause takes long, and would prove nothing after a stall, or if the check has failed.
    const isPointless = limitsGrowth &&
      (earlierStall !== undefined || this.#failedChecks.has(check.name));
    if (check.grows !== "once" && check.grows !== "alike") this.#firstGrown = undefined;
    const mismatches = isPointless ? [] : yield* this.#awaitCondition(check, next);
    const diagnostic = this.#diagnoseEmptyLogs(check, mismatches, earlierStderr) ??
      this.#diagnoseSilence(mismatches);
    if (diagnostic !== null) {
      this.#programs.blameException();
      this.#programs.reject(check.programs[0]!, diagnostic);
      return yield; // The run is over, so this is never resumed.
    }
    const wasBusy = this.#programs.lastGrowthAt() > (startedAt + this.#now) / 2;
    this.outcomes.push({ step, at: this.#now, mismatches, earlierStall, wasBusy });
    if (mismatches.length > 0) this.#failedChecks.add(check.name);
    else if (this.#now > startedAt || this.#failedChecks.size === 0) {
      this.#expectedSince = this.#now;
    }
  }

  /** Returns a diagnostic if a check found only empty logs, and the scenario may be to blame. */
  #diagnoseEmptyLogs(
    { name, source, programs, grows, closedPort, usedPort, stopsSending }: CheckStep,
    mismatches: readonly Mismatch[],
    earlierStderr: ReadonlyMap<number, string>,
  ): Diagnostic | null {
    const emptyLogs = mismatches.filter(({ text }) => text === "");
    const readsLogs = source === "log" && (closedPort ?? usedPort ?? stopsSending) === null;
    if (!readsLogs || emptyLogs.length < programs.length) return null;
    const isOnStderr = emptyLogs.every(({ program, kind, words }) => {
      if (this.#programs.logsToStderr(program)) return false; // The pattern left the lines out.
      const stderr = this.#programs.stderrTail(program);
      if (hasException(stderr)) return false; // It may quote the words.
      if (kind === "stalled") return stderr !== earlierStderr.get(program);
      return words.every((word) => stderr.includes(word));
    });
    if (isOnStderr) {
      // Stderr may also grow because of errors, such as refused connections.
      const activity = grows ? "kept writing" : "wrote the expected output";
      return {
        sentence: `had an empty log at the check ${briefJson(name)}, but ${activity} to stderr`,
        advice: grows ? `${STDERR_ADVICE}. ${LOCALHOST_ADVICE}` : STDERR_ADVICE,
      };
    }
    const areIndirect = programs.every((program) => this.#programs.hasIndirectLog(program));
    if (this.outcomes.length > 0 || !areIndirect) return null;
    return {
      sentence: `had an empty log at the first check, ${briefJson(name)}`,
      advice: `Does it flush each message to the role's "log", and does any --pattern fit? ` +
        LOCALHOST_ADVICE,
    };
  }

  /** If the typed lines haven't set anything in motion, later steps would only wait in vain. */
  #diagnoseSilence(mismatches: readonly Mismatch[]): Diagnostic | null {
    const isSilent = this.#packetCount === 0 && this.typed.length > 0 && this.outcomes.length === 0;
    if (!isSilent || !mismatches.some(({ kind }) => kind === "stalled")) return null;
    return {
      sentence: `and the others sent no packet after ${briefJson(this.typed.at(-1)!.text)}`,
      advice: "If the programs take other commands, adapt the scenario",
    };
  }

  #awaitCondition(check: CheckStep, next?: Step): Waiting<Mismatch[]> {
    if ((check.closedPort ?? check.usedPort) !== null) return this.#awaitPort(check);
    if (check.stopsSending !== null) return this.#awaitSilence(check.programs, check.stopsSending);
    if (check.grows === null) return this.#awaitWords(check, next);
    if (check.grows === "once") return this.#watchGrowth(check);
    if (check.grows === "alike") return this.#compareGrowth(check);
    return check.grows === true ? this.#awaitGrowth(check) : this.#awaitPause(check);
  }

  *#awaitPort({ programs, closedPort, usedPort }: CheckStep): Waiting<Mismatch[]> {
    const isWrong = (program: number): boolean =>
      closedPort === null
        ? !this.#programs.isPortUsed(program, usedPort!)
        : this.#programs.isPortOpen(program, closedPort);
    yield* this.#until(() => !programs.some(isWrong), this.#expectedSince + this.#rules.timeoutMs);
    const kind = closedPort === null ? "unused" : "open";
    return programs.filter(isWrong).map((program) => ({ program, text: "", kind, words: [] }));
  }

  /** Counting the packets judges slow and fast programs alike, and ends a flood at once. */
  *#awaitSilence(programs: readonly number[], word: string): Waiting<Mismatch[]> {
    const { sightings, machineOf } = this.#programs;
    const deadline = this.#now + MAX_SENDING_MS;
    let handled = sightings.length;
    let lastSentAt = this.#now;
    this.#programs.request({ kind: "watch", word });
    while (this.#now < lastSentAt + SILENCE_MS) {
      yield;
      for (const { host, count } of sightings.slice(handled)) {
        const program = programs.find((each) => machineOf(each) === host);
        if (program === undefined) continue;
        lastSentAt = this.#now;
        if (count <= MAX_REPEATS && this.#now < deadline) continue;
        return [{ program, text: "", kind: "resent", words: [word] }];
      }
      handled = sightings.length;
    }
    return [];
  }

  *#awaitWords(check: CheckStep, next?: Step): Waiting<Mismatch[]> {
    const findAll = (): Mismatch[] =>
      findMismatches(check, this.#read(check))
        .filter(({ kind, program }) => kind !== "missing" || !this.#hasLeft(program));
    const activeAt = (): Millis =>
      Math.max(this.#expectedSince, this.#lastPacketAt, this.#programs.lastGrowthAt());
    const isActive = (): boolean => this.#now - activeAt() < IDLE_MS;
    const missed = this.outcomes.flatMap(({ mismatches }) => mismatches)
      .flatMap(({ kind, words }) => kind === "missing" ? words : []);
    const isAwaited = (word: string): boolean =>
      !this.#failedChecks.has(check.name) && !missed.includes(word);
    const mayResolve = ({ kind, words }: Mismatch): boolean =>
      kind === "missing" ? words.some(isAwaited) || isActive() : kind === "sameOrder" && isActive();
    const isDecided = (): boolean => !findAll().some(mayResolve);
    const deadline = this.#expectedSince + this.#rules.timeoutMs;
    const hasWaited = !isDecided() && (yield* this.#until(isDecided, deadline));
    // A duplicate may be right behind the words. But a line with an interval replies to them at once.
    const isReplyDue = next?.kind === "type" && !next.awaitsQuiet &&
      [check.once, check.inOrder, check.sameOrder, check.lacks].flat().length === 0;
    if (hasWaited && isActive() && !isReplyDue) yield* this.#settle();
    return findAll().filter(({ kind }) => kind !== "missing" || !check.mayLack);
  }

  *#awaitGrowth(check: CheckStep): Waiting<Mismatch[]> {
    const before = this.#read(check);
    const findStalled = (): ProgramText[] =>
      this.#read(check).filter(({ text }, i) => text.length <= before[i]!.text.length);
    yield* this.#until(() => findStalled().length === 0, this.#now + this.#rules.timeoutMs);
    return findStalled().map((each) => ({ ...each, kind: "stalled", words: [] }));
  }

  /** Growth that comes too late goes unnoticed, so no timing can make this step fail. */
  *#watchGrowth(check: CheckStep): Waiting<Mismatch[]> {
    const before = this.#baselines.get(check) ?? this.#read(check);
    const findGrown = (): ProgramText[] => this.#findGrown(check, before);
    const deadline = this.#now + WATCH_SHARE * this.#rules.timeoutMs;
    if (!(yield* this.#until(() => findGrown().length > 0, deadline))) return [];
    const other = this.#firstGrown;
    if (other !== undefined) {
      return findGrown().map((each) => ({ ...each, kind: "grewToo", words: [], other }));
    }
    this.#firstGrown = findGrown()[0];
    return [];
  }

  // deno-lint-ignore require-yield
  *#compareGrowth(check: CheckStep): Waiting<Mismatch[]> {
    const before = this.#baselines.get(check);
    return this.#read(check).flatMap(({ program, text }, i): Mismatch[] => {
      const gain = text.slice(before?.[i]?.text.length);
      const firstGain = this.#firstGains.getOrInsert(program, gain);
      return isDoubled(firstGain, gain) ? [{ program, text, kind: "doubled", words: [] }] : [];
    });
  }

  /** Within the timeout, the texts must begin a pause that lasts as long as growth may take. */
  *#awaitPause(check: CheckStep): Waiting<Mismatch[]> {
    const { timeoutMs } = this.#rules;
    const lastGrowthAllowedAt = this.#now + timeoutMs;
    const pauseMs = timeoutMs * (check.grows === "pauses" ? WATCH_SHARE : 1);
    for (;;) {
      const before = this.#read(check);
      const findGrown = (): ProgramText[] => this.#findGrown(check, before);
      if (!(yield* this.#until(() => findGrown().length > 0, this.#now + pauseMs))) return [];
      if (this.#now <= lastGrowthAllowedAt) continue;
      return findGrown().map((each) => ({ ...each, kind: "growing", words: [] }));
    }
  }

  #findGrown(check: CheckStep, before: readonly ProgramText[]): ProgramText[] {
    return this.#read(check).filter(({ text }, i) => text.length > before[i]!.text.length);
  }

  *#settle(): Waiting {
    const delayMs = this.#rules.delayMs + this.#extraDelayMs;
    const startedAt = this.#now;
    let runnableAt = startedAt;
    const isQuiet = (): boolean => {
      if (this.#programs.isAnyRunnable()) runnableAt = this.#now;
      return this.#now - Math.max(runnableAt, this.#lastPacketAt) >= QUIET_MS + 2 * delayMs;
    };
    yield* this.#until(isQuiet, startedAt + MAX_SETTLING_MS + MAX_SETTLING_DELAYS * delayMs);
  }

  /** Returns whether the condition came true by the deadline. */
  *#until(condition: () => boolean, deadline: Millis): Waiting<boolean> {
    while (!condition()) {
      if (this.#now >= deadline) return false;
      yield;
    }
    return true;
  }

  #read({ programs, source }: CheckStep): ProgramText[] {
    return programs.map((program) => ({ program, text: this.#programs.read(program, source) }));
  }
}

function hasOnlyLenientChecks(steps: readonly Step[]): boolean {
  const checks = steps.filter((step) => step.kind === "check");
  return checks.length > 0 && checks.every(({ mayLack }) => mayLack);
}
