/** A program's own messages: those that wait to be sent, and the calls that wait for a result. */

import type { RequestKey } from "./envelope.ts";
import type { MemberProcess } from "./member_process.ts";
import type { Outcome, RequestTable } from "./request_table.ts";

interface PendingCall {
  readonly key: RequestKey | null;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (reason: unknown) => void;
}

interface UnsentMessage {
  readonly line: string;
  readonly onSent: (seq: number) => void;
  readonly reject: (reason: unknown) => void;
}

export class Outbox {
  readonly #member: MemberProcess;
  /** In the program's order. */
  readonly #unsent = new Set<UnsentMessage>();
  /** By the `seq` of their message. */
  readonly #sentCalls = new Map<number, PendingCall>();
  #sentCount = 0;
  #isPaused = false;

  constructor(member: MemberProcess) {
    this.#member = member;
  }

  /** Whether a message waits because of the member's backpressure. */
  get isBlocked(): boolean {
    return this.#unsent.size > 0 && this.#hasBackpressure;
  }

  get #hasBackpressure(): boolean {
    return this.#isPaused || this.#member.needsDrain;
  }

  multicast(line: string): Promise<number> {
    return new Promise((onSent, reject) => this.#add({ line, onSent, reject }));
  }

  call(line: string, key: RequestKey | null, signal: AbortSignal | undefined): Promise<Outcome> {
    let abort = () => {};
    const outcome = new Promise<Outcome>((resolve, reject) => {
      const onSent = (seq: number) => this.#sentCalls.set(seq, { key, resolve, reject });
      const message = { line, onSent, reject };
      abort = () => {
        this.#unsent.delete(message);
        reject(signal?.reason);
      };
      signal?.addEventListener("abort", abort);
      this.#add(message);
    });
    return signal ? outcome.finally(() => signal.removeEventListener("abort", abort)) : outcome;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.send();
  }

  /** Writes unsent messages until the member applies backpressure. */
  send(): void {
    for (const message of this.#unsent) {
      // Keep reading, or the `resume` event would never arrive.
      if (this.#hasBackpressure) return this.#member.resumeReading();
      this.#write(message);
    }
  }

  /** Writes all unsent messages, regardless of backpressure. */
  flush(): void {
    for (const message of this.#unsent) this.#write(message);
  }

  settle(seq: number, outcome: Outcome): void {
    this.#sentCalls.get(seq)?.resolve(outcome);
    this.#sentCalls.delete(seq);
  }

  /** Settles the calls that a snapshot includes. */
  settleRestored(own: number, requests: RequestTable): void {
    for (const [seq, { key }] of this.#sentCalls) {
      if (seq <= own) this.settle(seq, key === null ? {} : requests.outcome(key));
    }
  }

  rejectUnsent(reason: Error): void {
    for (const { reject } of this.#unsent) reject(reason);
    this.#unsent.clear();
  }

  rejectSent(reason: Error): void {
    for (const { reject } of this.#sentCalls.values()) reject(reason);
  }

  #add(message: UnsentMessage): void {
    if (this.#hasBackpressure) this.#member.resumeReading();
    else if (this.#unsent.size === 0) return this.#write(message);
    this.#unsent.add(message);
  }

  #write(message: UnsentMessage): void {
    this.#unsent.delete(message);
    this.#member.write(message.line);
    message.onSent(++this.#sentCount);
  }
}
