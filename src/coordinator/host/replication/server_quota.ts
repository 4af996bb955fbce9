/**
 * Keeps writes below two limits that the servers don't enforce safely.
 *
 * - `max_file_store` in a cluster: a server that exceeds it stops replicating and doesn't stand for
 *   election (`outOfResources` in raft.go), so nothing can be deleted any more. Only the monitoring
 *   endpoints show this limit.
 * - An account's limit, for a stream on one server: a refused publication uses up a sequence number
 *   (NATS 2.9.10), or leaves the server expecting the wrong sequence number (2.10.27).
 */

/** An upper bound on a server's overhead per write. */
const RECORD_OVERHEAD_BYTES = 256;

/**
 * The remaining space, and the error message that the server gives when the tightest limit is
 * reached.
 */
export interface FreeSpace {
  readonly bytes: number;
  readonly refusal: string;
}

/** Counts writes against the remaining space. */
export class ServerQuota {
  /** Queries the remaining space, which is Infinity if it is unknown. */
  query: () => Promise<FreeSpace> = () => Promise.resolve({ bytes: Infinity, refusal: "" });
  #limitErrorMessage = "";
  /** The bytes written so far, and their limit as of the latest query. */
  #writtenBytes = 0;
  #limitBytes = -Infinity;

  /**
   * Reserves space for a write if the write is known to fit. Returns whether the space was
   * reserved.
   */
  tryReserve(bytes: number): boolean {
    if (this.#writtenBytes + bytes + RECORD_OVERHEAD_BYTES > this.#limitBytes) return false;
    this.#writtenBytes += bytes + RECORD_OVERHEAD_BYTES;
    return true;
  }

  /**
   * Queries the servers, and reserves space for a write.
   *
   * @throws {Error} with the message that a server would give, if the write doesn't fit.
   */
  async reserve(bytes: number): Promise<void> {
    await this.refresh();
    if (!this.tryReserve(bytes)) throw new Error(this.#limitErrorMessage);
  }

  /** Queries the remaining space. Writes made during the query are deducted from the result. */
  async refresh(): Promise<void> {
    const writtenBeforeQuery = this.#writtenBytes;
    const { bytes, refusal } = await this.query();
    this.#limitBytes = writtenBeforeQuery + bytes;
    this.#limitErrorMessage = refusal;
  }
}
