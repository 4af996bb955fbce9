/**
 * Performs a script, one step after the other. The caller calls `tick` at the `deadline`.
 *
 * Programs don't say when they have finished a command, and a fixed pause is too short on a busy
 * machine. So a step waits for what it expects: a typed line until it has been read and the
 * programs are quiet again, and a check until its words are there. Each wait has a limit.
 */

import { briefJson } from "../../../base/json_text.ts";
import type { Millis } from "../../../base/process.ts";
import type { CheckOutcome, CheckStep, DelayStep, Step, TypedLine, TypeStep } from "./script.ts";
import { ScriptChecks, WATCH_SHARE } from "./script_checks.ts";
import { ScriptTimer, type Waiting } from "./script_timer.ts";
import type { ScriptedPrograms, ScriptRules } from "./scripted_programs.ts";

const POLL_INTERVAL_MS = 50;

/** A program may sleep before it sends. After this time, a line is taken to cause no packet. */
const MAX_REACTION_MS = 3000;

export class ScriptRun {
  readonly typed: TypedLine[] = [];
  unread: readonly number[] = [];
  /** Infinity until the last step is over. */
  endedAt: Millis = Infinity;
  deadline: Millis = 0;
  /** Whether a link has been slowed for checks that need no words. A program may then even exit. */
  mayGiveUp = false;
  readonly #rules: ScriptRules;
  readonly #programs: ScriptedPrograms;
  readonly #timer: ScriptTimer;
  readonly #checks: ScriptChecks;
  /** The steps that `prepare` performs. */
  readonly #initialDelays: readonly DelayStep[];
  readonly #remainingSteps: Waiting;
  /** The programs that have read a line. */
  readonly #readers = new Set<number>();

  constructor(steps: readonly Step[], rules: ScriptRules, programs: ScriptedPrograms) {
    this.#rules = rules;
    this.#programs = programs;
    this.#timer = new ScriptTimer(rules, programs);
    this.#checks = new ScriptChecks(rules, programs, this.#timer, this.typed);
    this.#initialDelays = listInitialDelays(steps);
    this.#remainingSteps = this.#perform(steps);
  }

  get outcomes(): CheckOutcome[] {
    return this.#checks.outcomes;
  }

  /** Call it before the last role starts, whose programs may send before the first `tick`. */
  prepare(): void {
    for (const step of this.#initialDelays) this.#setDelay(step);
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#timer.poll(now);
    if (this.#remainingSteps.next().done) this.endedAt = now;
    this.deadline = this.endedAt === Infinity ? now + POLL_INTERVAL_MS : Infinity;
  }

  *#perform(steps: readonly Step[]): Waiting {
    if (this.#initialDelays.length === 0) yield* this.#timer.settle();
    this.#timer.expectedSince = this.#timer.now;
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
          yield* this.#timer.until(() => false, this.#timer.now + step.durationMs);
          this.#timer.expectedSince = this.#timer.now;
          break;
        case "stop":
          for (const program of step.programs) this.#programs.stop(program);
          break;
        case "delay":
          this.mayGiveUp ||= hasOnlyLenientChecks(steps.slice(index));
          if (index >= this.#initialDelays.length) this.#setDelay(step);
          break;
        case "check":
          yield* this.#checks.perform(step, index, steps[index + 1]);
          if (this.#checks.isDecided(steps.slice(index + 1))) return;
          break;
      }
    }
    const findUnread = (): number[] =>
      [...this.#readers].filter((program) => this.#programs.hasUnreadInput(program));
    const isOver = (): boolean => findUnread().every(this.#programs.hasExited);
    yield* this.#timer.until(isOver, this.#timer.expectedSince + this.#rules.timeoutMs);
    this.unread = findUnread();
  }

  #setDelay(step: DelayStep): void {
    const { machineOf } = this.#programs;
    this.#timer.extraDelayMs = step.delayMs;
    this.#programs.request({ ...step, from: step.from.map(machineOf), to: step.to.map(machineOf) });
  }

  *#type({ lines, awaitsQuiet, mayExit }: TypeStep, step: number, checks: CheckStep[]): Waiting {
    // The line's packets must not reach the switch before a delay that was set for them.
    yield* this.#timer.until(() => !this.#programs.hasPendingRequests(), Infinity);
    const isWatched = checks[0]?.grows === "once";
    // On a busy machine, a line may have had its effect by the time that the check begins.
    const watchers = checks.filter(({ grows }, i) => grows === "alike" || isWatched && i === 0);
    for (const check of watchers) this.#checks.recordBaseline(check);
    const timeoutMs = this.#rules.timeoutMs * (isWatched ? WATCH_SHARE : 1);
    const hasRead = (program: number): boolean => !this.#programs.hasUnreadInput(program);
    const hasExited = (program: number): boolean => this.#programs.hasExited(program);
    const programs = lines.map(({ program }) => program);
    const starting = programs.filter((program) => !this.#readers.has(program));
    // A program that hangs has already been waited for.
    const awaited = programs.filter((program) => starting.includes(program) || hasRead(program));
    const typedAt = this.#timer.now;
    const waitMs = starting.length > 0 ? this.#rules.readyTimeoutMs : timeoutMs;
    for (const { program, text } of lines) this.#programs.type(program, text);
    yield* this.#timer.until(
      () => awaited.every((id) => hasRead(id) || hasExited(id)),
      typedAt + waitMs,
    );
    for (const { program, text } of lines.filter(({ program }) => !this.#checks.hasLeft(program))) {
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
    for (const program of mayExit ? programs.filter(hasRead) : []) {
      this.#checks.leavers.add(program);
    }
    this.#timer.expectedSince = this.#timer.now;
    if (!awaitsQuiet) return;
    const hasReacted = (): boolean => this.#timer.lastPacketAt > typedAt || !programs.some(hasRead);
    yield* this.#timer.until(hasReacted, this.#timer.now + MAX_REACTION_MS);
    yield* this.#timer.settle();
  }
}

/** Without typed lines, programs start by themselves, and must meet the first delays at once. */
function listInitialDelays(steps: readonly Step[]): DelayStep[] {
  if (steps.some(({ kind }) => kind === "type")) return [];
  const delays: DelayStep[] = [];
  for (const step of steps) {
    if (step.kind !== "delay") break;
    delays.push(step);
  }
  return delays;
}

function hasOnlyLenientChecks(steps: readonly Step[]): boolean {
  const checks = steps.filter((step) => step.kind === "check");
  return checks.length > 0 && checks.every(({ mayLack }) => mayLack);
}
