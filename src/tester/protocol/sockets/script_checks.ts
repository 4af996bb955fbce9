/** Performs the checks of a script. Each waits for what it expects, up to a limit. */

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
  type ProgramText,
  type Step,
  type TypedLine,
} from "./script.ts";
import type { ScriptTimer, Waiting } from "./script_timer.ts";
import type { ScriptedPrograms, ScriptRules } from "./scripted_programs.ts";
import { MAX_REPEATS } from "./word_watch.ts";

/** "once" and "pauses" watch for this share of the timeout, which covers a round of a ring. */
export const WATCH_SHARE = 1 / 3;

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

export class ScriptChecks {
  readonly outcomes: CheckOutcome[] = [];
  /** The programs that have been typed a line after which they may exit. */
  readonly leavers = new Set<number>();
  readonly #rules: ScriptRules;
  readonly #programs: ScriptedPrograms;
  readonly #timer: ScriptTimer;
  readonly #typed: readonly TypedLine[];
  /** For the checks that look back, their texts before the last line was typed. */
  readonly #baselines = new Map<CheckStep, ProgramText[]>();
  /** What each program's text had gained at its first check with `grows: "alike"`. */
  readonly #firstGains = new Map<number, string>();
  /** The program whose text has grown in the current series of checks with `grows: "once"`. */
  #firstGrown: ProgramText | undefined;
  /** The names of the checks that have failed. */
  readonly #failedChecks = new Set<string>();

  /** @param typed The lines that the script has typed. The list grows. */
  constructor(
    rules: ScriptRules,
    programs: ScriptedPrograms,
    timer: ScriptTimer,
    typed: readonly TypedLine[],
  ) {
    this.#rules = rules;
    this.#programs = programs;
    this.#timer = timer;
    this.#typed = typed;
  }

  /** Whether a check has failed, and the remaining steps can't change the outcome of any. */
  isDecided(steps: readonly Step[]): boolean {
    return this.#failedChecks.size > 0 && !this.#rules.comparesLogs &&
      steps.every((step) => step.kind !== "check" || this.#failedChecks.has(step.name));
  }

  hasLeft(program: number): boolean {
    return this.leavers.has(program) && this.#programs.hasExited(program);
  }

  /** Makes a check count growth from now, and not from its own start. */
  recordBaseline(check: CheckStep): void {
    this.#baselines.set(check, this.#read(check));
  }

  *perform(check: CheckStep, step: number, next?: Step): Waiting {
    const earlierStderr = new Map(check.programs.map((id) => [id, this.#programs.stderrTail(id)]));
    const startedAt = this.#timer.now;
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
    const wasBusy = this.#programs.lastGrowthAt() > (startedAt + this.#timer.now) / 2;
    this.outcomes.push({ step, at: this.#timer.now, mismatches, earlierStall, wasBusy });
    if (mismatches.length > 0) this.#failedChecks.add(check.name);
    else if (this.#timer.now > startedAt || this.#failedChecks.size === 0) {
      this.#timer.expectedSince = this.#timer.now;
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
    const isSilent = this.#timer.packetCount === 0 && this.#typed.length > 0 &&
      this.outcomes.length === 0;
    if (!isSilent || !mismatches.some(({ kind }) => kind === "stalled")) return null;
    return {
      sentence: `and the others sent no packet after ${briefJson(this.#typed.at(-1)!.text)}`,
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
    yield* this.#timer.until(
      () => !programs.some(isWrong),
      this.#timer.expectedSince + this.#rules.timeoutMs,
    );
    const kind = closedPort === null ? "unused" : "open";
    return programs.filter(isWrong).map((program) => ({ program, text: "", kind, words: [] }));
  }

  /** Counting the packets judges slow and fast programs alike, and ends a flood at once. */
  *#awaitSilence(programs: readonly number[], word: string): Waiting<Mismatch[]> {
    const { sightings, machineOf } = this.#programs;
    const deadline = this.#timer.now + MAX_SENDING_MS;
    let handled = sightings.length;
    let lastSentAt = this.#timer.now;
    this.#programs.request({ kind: "watch", word });
    while (this.#timer.now < lastSentAt + SILENCE_MS) {
      yield;
      for (const { host, count } of sightings.slice(handled)) {
        const program = programs.find((each) => machineOf(each) === host);
        if (program === undefined) continue;
        lastSentAt = this.#timer.now;
        if (count <= MAX_REPEATS && this.#timer.now < deadline) continue;
        return [{ program, text: "", kind: "resent", words: [word] }];
      }
      handled = sightings.length;
    }
    return [];
  }

  *#awaitWords(check: CheckStep, next?: Step): Waiting<Mismatch[]> {
    const findAll = (): Mismatch[] =>
      findMismatches(check, this.#read(check))
        .filter(({ kind, program }) => kind !== "missing" || !this.hasLeft(program));
    const activeAt = (): Millis =>
      Math.max(this.#timer.expectedSince, this.#timer.lastPacketAt, this.#programs.lastGrowthAt());
    const isActive = (): boolean => this.#timer.now - activeAt() < IDLE_MS;
    const missed = this.outcomes.flatMap(({ mismatches }) => mismatches)
      .flatMap(({ kind, words }) => kind === "missing" ? words : []);
    const isAwaited = (word: string): boolean =>
      !this.#failedChecks.has(check.name) && !missed.includes(word);
    const mayResolve = ({ kind, words }: Mismatch): boolean =>
      kind === "missing" ? words.some(isAwaited) || isActive() : kind === "sameOrder" && isActive();
    const isDecided = (): boolean => !findAll().some(mayResolve);
    const deadline = this.#timer.expectedSince + this.#rules.timeoutMs;
    const hasWaited = !isDecided() && (yield* this.#timer.until(isDecided, deadline));
    // A duplicate may be right behind the words. But a line with an interval replies to them at once.
    const isReplyDue = next?.kind === "type" && !next.awaitsQuiet &&
      [check.once, check.inOrder, check.sameOrder, check.lacks].flat().length === 0;
    if (hasWaited && isActive() && !isReplyDue) yield* this.#timer.settle();
    return findAll().filter(({ kind }) => kind !== "missing" || !check.mayLack);
  }

  *#awaitGrowth(check: CheckStep): Waiting<Mismatch[]> {
    const before = this.#read(check);
    const findStalled = (): ProgramText[] =>
      this.#read(check).filter(({ text }, i) => text.length <= before[i]!.text.length);
    yield* this.#timer.until(
      () => findStalled().length === 0,
      this.#timer.now + this.#rules.timeoutMs,
    );
    return findStalled().map((each) => ({ ...each, kind: "stalled", words: [] }));
  }

  /** Growth that comes too late goes unnoticed, so no timing can make this step fail. */
  *#watchGrowth(check: CheckStep): Waiting<Mismatch[]> {
    const before = this.#baselines.get(check) ?? this.#read(check);
    const findGrown = (): ProgramText[] => this.#findGrown(check, before);
    const deadline = this.#timer.now + WATCH_SHARE * this.#rules.timeoutMs;
    if (!(yield* this.#timer.until(() => findGrown().length > 0, deadline))) return [];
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
    const lastGrowthAllowedAt = this.#timer.now + timeoutMs;
    const pauseMs = timeoutMs * (check.grows === "pauses" ? WATCH_SHARE : 1);
    for (;;) {
      const before = this.#read(check);
      const findGrown = (): ProgramText[] => this.#findGrown(check, before);
      if (!(yield* this.#timer.until(() => findGrown().length > 0, this.#timer.now + pauseMs))) {
        return [];
      }
      if (this.#timer.now <= lastGrowthAllowedAt) continue;
      return findGrown().map((each) => ({ ...each, kind: "growing", words: [] }));
    }
  }

  #findGrown(check: CheckStep, before: readonly ProgramText[]): ProgramText[] {
    return this.#read(check).filter(({ text }, i) => text.length > before[i]!.text.length);
  }

  #read({ programs, source }: CheckStep): ProgramText[] {
    return programs.map((program) => ({ program, text: this.#programs.read(program, source) }));
  }
}
