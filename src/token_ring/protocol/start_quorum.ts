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
import { broadcast } from "./outbox.ts";
import type { QuorumChecker } from "./quorum.ts";
import type { RingContext } from "./ring_options.ts";

const QUERY_INTERVAL_MS: Millis = 250;

interface DeferredProposal {
  readonly from: ProcessId;
  readonly message: Propose;
}

export class StartQuorum {
  readonly #context: RingContext;
  readonly #quorum: QuorumChecker;
  readonly #unreportedNodes = new Set<ProcessId>();
  #isRequired: boolean;
  #nextQueryAt: Millis;
  /** When the wait is reported as a lack of quorum; null until a token is requested. */
  #reportNoQuorumAt: Millis | null = null;
  #deferredProposal: DeferredProposal | null = null;

  constructor(context: RingContext, quorum: QuorumChecker, now: Millis) {
    const { self, size, startQuorum } = context;
    this.#context = context;
    this.#quorum = quorum;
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

  startRequested(now: Millis): void {
    this.#reportNoQuorumAt ??= now + this.#context.timing.startWaitMs;
  }

  /** Ends the wait for good, because the ring has been started. */
  end(): void {
    // This runs on every hop, and even clearing an empty set allocates.
    if (this.#unreportedNodes.size > 0) this.#unreportedNodes.clear();
  }

  /** While waiting, queries all nodes periodically, so that the status shows which still answer. */
  tick(now: Millis): void {
    if (now >= this.#nextQueryAt) {
      this.#nextQueryAt = now + QUERY_INTERVAL_MS;
      const { incarnation } = this.#context;
      broadcast({ type: "query", incarnation, isChanging: false }, this.#context);
    }
    if (now >= (this.#reportNoQuorumAt ?? Infinity)) this.#quorum.suspend(now);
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
    if (!this.isWaiting || toIncarnation !== this.#context.incarnation) return null;
    if (previous.length > 0) return null; // One of those lists may still be granting the lock.
    if (isEstablished) this.end();
    else this.#unreportedNodes.delete(from);
    return this.isWaiting ? null : this.#deferredProposal;
  }
}
