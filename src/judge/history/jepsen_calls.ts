/**
 * Pairs the events of a Jepsen history into calls. As in Elle's examples, transactions may omit
 * their process, and a history of transactions may omit all invocations.
 */

import { briefJson, canonicalJson } from "../../base/json_text.ts";
import { toJepsenSteps, withoutResults } from "./values.ts";

export interface CallEvent {
  /** Null if a transaction doesn't name it. */
  readonly process: string | null;
  /** The name of the function; Elle's examples omit it for transactions. */
  readonly f: string | null;
  /** The `:key` of Porcupine's key-value histories. */
  readonly key: unknown;
  readonly value: unknown;
  readonly error: unknown;
  readonly position: number;
  readonly line: number;
}

/** An invocation and its completion. */
export interface Call extends Pick<CallEvent, "process" | "f" | "key"> {
  argument: unknown;
  /** The position of the first event. */
  readonly start: number;
  /** The line of the last event, for error messages. */
  line: number;
  /** `info` means that the outcome is unknown, also if there is no completion. */
  outcome: "ok" | "fail" | "info";
  /** Undefined if the completion has no `:value`. */
  result: unknown;
  error: unknown;
  end: number;
}

export function isTransaction(f: string | null): boolean {
  return f === null || f === "txn";
}

export class CallMatcher {
  /** In the order of their first events. */
  readonly calls: Call[] = [];
  hasInvocations = false;
  readonly #onProblem: (line: number, reason: string) => void;
  /** By `pairingKey`: the latest call, while it is open. */
  readonly #openCalls = new Map<string, Call>();
  /** By `pairingKey`: the calls that were still open at the next one, which was reported. */
  readonly #overlappedCalls = new Map<string, Call[]>();

  constructor(onProblem: (line: number, reason: string) => void) {
    this.#onProblem = onProblem;
  }

  get hasOpenCalls(): boolean {
    return this.#openCalls.size > 0;
  }

  /** @throws {SyntaxError} if the event doesn't fit the events before it. */
  invoke(event: CallEvent): void {
    if (!this.hasInvocations) {
      // This is a full history after all, so the completions so far have lost their invocations.
      for (const call of this.calls.splice(0)) this.#onProblem(call.line, describeUninvoked(call));
      this.hasInvocations = true;
    }
    const key = pairingKey(event);
    const open = this.#openCalls.get(key);
    this.#openCalls.set(key, this.#addCall(event));
    if (open === undefined) return;
    this.#overlappedCalls.getOrInsert(key, []).push(open);
    throw new SyntaxError(describeOverlap(open));
  }

  /** @throws {SyntaxError} if the event doesn't fit the events before it. */
  complete(event: CallEvent, outcome: Call["outcome"]): void {
    const standsAlone = !this.hasInvocations && isTransaction(event.f);
    const call = standsAlone ? this.#addCall(event) : this.#takeOpenCall(event);
    call.line = event.line;
    call.outcome = outcome;
    call.result = event.value;
    call.error = event.error;
    call.end = event.position;
  }

  #addCall({ process, f, key, value, position, line }: CallEvent): Call {
    const call: Call = {
      process,
      f,
      key,
      argument: value ?? null,
      start: position,
      line,
      outcome: "info",
      result: undefined,
      error: undefined,
      end: Infinity,
    };
    this.calls.push(call);
    return call;
  }

  #takeOpenCall(event: CallEvent): Call {
    const key = pairingKey(event);
    const overlapped = this.#overlappedCalls.get(key);
    const call = this.#openCalls.get(key) ?? overlapped?.pop();
    if (call === undefined) throw new SyntaxError(describeUninvoked(event));
    this.#openCalls.delete(key);
    const hasOtherKey = event.key !== undefined && briefJson(event.key) !== briefJson(call.key);
    if (event.f !== call.f || hasOtherKey) {
      throw new SyntaxError(`The completion doesn't match the invocation on line ${call.line}`);
    }
    // After an overlap, this may be another call's completion: different steps are no new problem.
    if (overlapped && isTransaction(call.f)) call.argument = event.value ?? call.argument;
    return call;
  }
}

/** Returns what a call's two events share: the process, or else the requested steps. */
function pairingKey({ process, value }: CallEvent): string {
  if (process !== null) return `:${process}`;
  return canonicalJson(withoutResults(toJepsenSteps(value ?? null)));
}

function describeUninvoked({ process, f }: Pick<Call, "process" | "f">): string {
  const problem = process === null
    ? "The event's process is missing, and no open call without a process has the same steps"
    : `Process ${process} completes a call that it didn't invoke`;
  return isTransaction(f) ? `${problem}: a history must have all invocations, or none` : problem;
}

function describeOverlap({ process, line }: Call): string {
  return process === null
    ? `The open call on line ${line} has the same steps: give each a process to tell them apart`
    : `Process ${process} makes a call, but its call on line ${line} hasn't completed: ` +
      "a process may have only one open call";
}
