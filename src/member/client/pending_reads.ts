/**
 * The reads that wait for the member's `readable` event.
 *
 * One request is at the member at a time. The reads that are made meanwhile share the next one, since
 * the answer to an earlier request may miss a write that they must see.
 */

import type { MemberProcess } from "./member_process.ts";

interface PendingRead {
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

export class PendingReads {
  readonly #member: MemberProcess;
  #unsent = new Set<PendingRead>();
  /** By request, oldest first. */
  readonly #sent: Set<PendingRead>[] = [];
  #answeredCount = 0;

  constructor(member: MemberProcess) {
    this.#member = member;
  }

  add(signal: AbortSignal | undefined): Promise<void> {
    let read!: PendingRead;
    const promise = new Promise<void>((resolve, reject) => read = { resolve, reject });
    this.#unsent.add(read);
    if (this.#sent.length === 0) this.flush();
    if (signal === undefined) return promise;
    const abort = () => {
      this.#unsent.delete(read);
      read.reject(signal.reason);
    };
    signal.addEventListener("abort", abort);
    return promise.finally(() => signal.removeEventListener("abort", abort));
  }

  /** Sends a request for the reads that have none. */
  flush(): void {
    if (this.#unsent.size === 0) return;
    this.#member.write('{"read":true}');
    this.#sent.push(this.#unsent);
    this.#unsent = new Set();
  }

  /** Resolves the reads of the first `count` requests. */
  answer(count: number): void {
    for (const reads of this.#sent.splice(0, count - this.#answeredCount)) {
      for (const { resolve } of reads) resolve();
    }
    this.#answeredCount = count;
    this.flush();
  }

  rejectAll(reason: Error): void {
    for (const reads of [...this.#sent.splice(0), this.#unsent]) {
      for (const { reject } of reads) reject(reason);
    }
    this.#unsent.clear();
  }
}
