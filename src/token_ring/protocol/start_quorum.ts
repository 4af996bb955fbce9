/**
 * The start quorum `all`: a node neither campaigns nor votes for a ring's first token until every
 * listed machine has reported that it uses this list.
 *
 * New machines can't tell a new ring from a running one that they are being added to. If they are a
 * majority of the list, only the silent machines know the difference. One report from an
 * established node also ends the wait, because the ring has then been started with this list.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { ListReport, Propose } from "./messages.ts";
import { broadcast, type TokenRingOutbox } from "./outbox.ts";
import type { TokenRingOptions } from "./ring_options.ts";

const QUERY_INTERVAL_MS: Millis = 250;

interface DeferredProposal {
  readonly from: ProcessId;
  readonly message: Propose;
}

export class StartQuorum {
  readonly #options: TokenRingOptions;
  readonly #outbox: TokenRingOutbox;
  readonly #unreportedNodes = new Set<ProcessId>();
  #isRequired: boolean;
  #nextQueryAt: Millis;
  #deferredProposal: DeferredProposal | null = null;

  constructor(options: TokenRingOptions, outbox: TokenRingOutbox, now: Millis) {
    const { self, size, startQuorum } = options;
    this.#options = options;
    this.#outbox = outbox;
    this.#isRequired = startQuorum === "all";
    this.#nextQueryAt = now;
    for (let node = 0; node < size; node++) if (node !== self) this.#unreportedNodes.add(node);
  }

  /** Whether the node must neither campaign nor vote. */
  get isWaiting(): boolean {
    return this.#isRequired && this.#unreportedNodes.size > 0;
  }

  /** The nodes whose reports are still needed. */
  get missing(): ProcessId[] {
    return this.#isRequired ? [...this.#unreportedNodes] : [];
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    return this.isWaiting ? this.#nextQueryAt : Infinity;
  }

  /** Requires all machines from now on, whatever the options say. */
  require(): void {
    this.#isRequired = true;
  }

  /** Ends the wait for good, because the ring has been started. */
  end(): void {
    this.#unreportedNodes.clear();
  }

  /** Queries all nodes if that is due, so that the status shows which of them still answer. */
  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#nextQueryAt = now + QUERY_INTERVAL_MS;
    const { incarnation } = this.#options;
    broadcast({ type: "query", incarnation, isChanging: false }, this.#options, this.#outbox);
  }

  /** Keeps the latest vote request, since its candidate may not repeat it for a third of a lease. */
  defer(proposal: DeferredProposal): void {
    this.#deferredProposal = proposal;
  }

  /** Returns the deferred vote request if this report ends the wait; otherwise null. */
  receiveReport(
    from: ProcessId,
    { toIncarnation, isEstablished, previous }: ListReport,
  ): DeferredProposal | null {
    if (!this.isWaiting || toIncarnation !== this.#options.incarnation) return null;
    if (previous.length > 0) return null; // One of those lists may still be granting the lock.
    if (isEstablished) this.end();
    else this.#unreportedNodes.delete(from);
    return this.isWaiting ? null : this.#deferredProposal;
  }
}
