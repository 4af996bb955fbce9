/** A program's own messages: those that wait to be sent, and the calls that wait for a result. */

import type { RequestKey } from "./envelope.ts";
import type { MemberProcess } from "./member_process.ts";
import type { Outcome, RequestTable } from "./request_table.ts";

/**
 * Until the member is ready, only its stamp can tell whether a snapshot is newer than a call. So this
 * many characters are sent despite a pause.
 */
const MAX_EARLY_CHARS = 16 * 2 ** 20;

interface Call {
  readonly key: RequestKey | null;
  /** That of the table when the call was made. */
  readonly addedCount: number;
  readonly signal: AbortSignal | undefined;
}

interface PendingCall extends Call {
  /** Puts the call's message back among the unsent ones. */
  readonly requeue: () => void;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (reason: unknown) => void;
}

interface UnsentMessage {
  readonly line: string;
  readonly call: PendingCall | null;
  /** Whether `apply` may be waiting for it, so that it can't wait for `apply` in turn. */
  readonly mayBlockApply: boolean;
  readonly onSent: (seq: number) => void;
  readonly reject: (reason: unknown) => void;
}

export class Outbox {
  readonly #member: MemberProcess;
  /** In the program's order. */
  readonly #unsent = new Set<UnsentMessage>();
  readonly #unsentById = new Map<string, Set<UnsentMessage>>();
  /** By the `seq` of their message. */
  readonly #sentCalls = new Map<number, PendingCall>();
  #sentCount = 0;
  /** The messages up to here are delivered, or have been dealt with after their expiry. */
  #finishedSeq = 0;
  /** The later calls that have expired. */
  readonly #expiredSeqs = new Set<number>();
  #isPaused = false;
  #hasBeenReady = false;
  #earlyChars = 0;
  /** The number of `resume` and `expired` events that the program has yet to catch up with. */
  #holdCount = 0;

  constructor(member: MemberProcess) {
    this.#member = member;
  }

  /** Whether a message waits because of the member's backpressure. */
  get isBlocked(): boolean {
    return this.#unsent.size > 0 && this.#hasBackpressure;
  }

  get hasUnsentIds(): boolean {
    return this.#unsentById.size > 0;
  }

  /** Whether calls may have had to wait here, without a stamp, before the member was ready. */
  get hasReachedEarlyLimit(): boolean {
    return this.#earlyChars >= MAX_EARLY_CHARS;
  }

  get #hasBackpressure(): boolean {
    return this.#isPaused || this.#member.needsDrain;
  }

  multicast(line: string, mayBlockApply: boolean): Promise<number> {
    return new Promise((onSent, reject) => {
      this.#add({ line, call: null, mayBlockApply, onSent, reject });
    });
  }

  call(line: string, { key, addedCount, signal }: Call): Promise<Outcome> {
    let abort = () => {};
    const outcome = new Promise<Outcome>((resolve, reject) => {
      const requeue = (): void => this.#enqueue(message);
      const call = { key, addedCount, signal, requeue, resolve, reject };
      const onSent = (seq: number) => this.#sentCalls.set(seq, call);
      const message = { line, call, mayBlockApply: false, onSent, reject };
      abort = () => {
        this.#remove(message);
        reject(signal?.reason);
      };
      signal?.addEventListener("abort", abort);
      this.#add(message);
      if (key !== null && !this.#hasBeenReady && !this.hasReachedEarlyLimit) this.flush();
    });
    return signal ? outcome.finally(() => signal.removeEventListener("abort", abort)) : outcome;
  }

  markReady(): void {
    this.#hasBeenReady = true;
  }

  pause(): void {
    this.#isPaused = true;
  }

  /**
   * Ends a pause. The events before its end may settle calls with an ID, so those are held back
   * until the caller has applied these events and calls the returned function.
   */
  resume(): () => void {
    this.#isPaused = false;
    const release = this.hold();
    this.send();
    return release;
  }

  /** Holds back the unsent calls with an ID until the returned function is called. */
  hold(): () => void {
    this.#holdCount++;
    return () => {
      if (--this.#holdCount === 0) this.send();
    };
  }

  /** Writes unsent messages until the member applies backpressure. */
  send(): void {
    let isHeld = false;
    for (const message of this.#unsent) {
      // Keep reading, or the `resume` event would never arrive.
      if (this.#hasBackpressure) return this.#member.resumeReading();
      if (this.#holdCount > 0 && message.call?.key) isHeld = true;
      if (!isHeld || message.mayBlockApply) this.#write(message);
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

  /** Records that the member will never deliver this call. */
  expire(seq: number): void {
    if (this.#sentCalls.get(seq)?.key) this.#expiredSeqs.add(seq);
  }

  /** Records the delivery of an own message, after which no earlier call may be sent again. */
  markDelivered(seq: number, requests: RequestTable): void {
    while (this.#finishedSeq < seq) this.#finishNext(requests, false);
  }

  /**
   * Once no message is in flight that they would follow, queues the expired calls ahead of the unsent
   * messages. Returns whether it was time for that.
   */
  requeueExpired(requests: RequestTable, canSend: boolean): boolean {
    const expiredCount = this.#expiredSeqs.size;
    if (expiredCount === 0 || this.#finishedSeq + expiredCount < this.#sentCount) return false;
    const later = [...this.#unsent];
    this.#unsent.clear();
    while (this.#finishedSeq < this.#sentCount) this.#finishNext(requests, canSend);
    for (const message of later) this.#unsent.add(message);
    return true;
  }

  /** Settles the unsent calls with this ID, which are then never sent. */
  settleUnsent(id: string, requests: RequestTable): void {
    for (const message of this.#unsentById.get(id) ?? []) {
      const { key, resolve } = message.call!;
      this.#remove(message);
      resolve(outcomeOrExpiry(key!, requests));
    }
  }

  /**
   * Settles the calls that a snapshot includes. After a gap in the IDs, it may include any unsent
   * call that was retried elsewhere.
   */
  settleRestored(own: number, requests: RequestTable, hasGap: boolean): void {
    this.markDelivered(own, requests);
    for (const [seq, { key }] of this.#sentCalls) {
      if (seq <= own) this.settle(seq, key === null ? {} : requests.outcome(key));
    }
    for (const id of this.#unsentById.keys()) {
      if (hasGap || requests.has(id)) this.settleUnsent(id, requests);
    }
  }

  rejectUnsent(reason: Error): void {
    for (const message of this.#unsent) {
      this.#remove(message);
      message.reject(reason);
    }
  }

  rejectSent(reason: Error): void {
    for (const { reject } of this.#sentCalls.values()) reject(reason);
  }

  /** An expired call is queued again only if the table proves that no retry has been applied. */
  #finishNext(requests: RequestTable, canSend: boolean): void {
    const seq = ++this.#finishedSeq;
    if (!this.#expiredSeqs.delete(seq)) return;
    const { key, addedCount, signal, requeue, resolve } = this.#sentCalls.get(seq)!;
    this.#sentCalls.delete(seq);
    const mayBeApplied = requests.has(key!.id) || requests.hasGapAfter(addedCount);
    if (canSend && !mayBeApplied && !signal?.aborted) requeue();
    else resolve(outcomeOrExpiry(key!, requests));
  }

  #add(message: UnsentMessage): void {
    const isNext = this.#unsent.size === 0 || message.mayBlockApply;
    if (this.#hasBackpressure) this.#member.resumeReading();
    else if (isNext) return this.#write(message);
    this.#enqueue(message);
  }

  #enqueue(message: UnsentMessage): void {
    this.#unsent.add(message);
    const id = message.call?.key?.id;
    if (id === undefined) return;
    this.#unsentById.set(id, (this.#unsentById.get(id) ?? new Set<UnsentMessage>()).add(message));
  }

  #remove(message: UnsentMessage): void {
    const id = message.call?.key?.id;
    if (!this.#unsent.delete(message) || id === undefined) return;
    const sameId = this.#unsentById.get(id)!;
    sameId.delete(message);
    if (sameId.size === 0) this.#unsentById.delete(id);
  }

  #write(message: UnsentMessage): void {
    this.#remove(message);
    this.#member.write(message.line);
    if (!this.#hasBeenReady) this.#earlyChars += message.line.length;
    message.onSent(++this.#sentCount);
  }
}

function outcomeOrExpiry(key: RequestKey, requests: RequestTable): Outcome {
  return requests.has(key.id) ? requests.outcome(key) : { isExpired: true };
}
