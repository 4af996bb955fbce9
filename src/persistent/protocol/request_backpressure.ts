/**
 * Bounds the memory of the requests that wait for a slow store. While they exceed a budget, the
 * coordinator stops reading from each client until all of that client's requests have replies. A
 * client without pending requests is always read, so a busy one can't starve it.
 */

/** Shared by all of a coordinator's clients. Each client may exceed it by one read. */
export interface RequestBudget {
  readonly maxBytes: number;
  usedBytes: number;
}

/** The requests on one connection that have no reply yet. */
export class PendingRequests {
  readonly #budget: RequestBudget;
  #count = 0;
  /** The bytes read since the count was last zero. */
  #bytes = 0;

  constructor(budget: RequestBudget) {
    this.#budget = budget;
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** Whether, after a read, the host must stop reading until {@linkcode isEmpty}. */
  get mustPause(): boolean {
    const { usedBytes, maxBytes } = this.#budget;
    return !this.isEmpty && usedBytes > maxBytes;
  }

  recordRequest(): void {
    this.#count++;
  }

  /** Records the size of a read, after its requests. */
  recordRead(bytes: number): void {
    if (this.isEmpty) return; // They already have their replies.
    this.#bytes += bytes;
    this.#budget.usedBytes += bytes;
  }

  recordReply(): void {
    if (--this.#count === 0) this.release();
  }

  /** Returns the connection's bytes to the budget. The host calls it when the connection ends. */
  release(): void {
    this.#budget.usedBytes -= this.#bytes;
    this.#bytes = 0;
  }
}
