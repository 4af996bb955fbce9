/**
 * Keeps writes below the limits that the servers don't handle safely.
 *
 * - `max_file_store` in a cluster: a server above it stops replicating and doesn't stand for
 *   election (`outOfResources` in raft.go), so nothing can be deleted any more. Only the monitoring
 *   endpoints show this limit.
 * - An account's limit, for a stream on one server: a refused publication uses up a sequence number
 *   (NATS 2.9.10), or leaves the server expecting the wrong one (2.10.27).
 */

/** An upper bound on a server's overhead per write. */
const RECORD_OVERHEAD_BYTES = 256;

/** The remaining space, and the server's error for the tightest limit. */
export interface FreeSpace {
  readonly bytes: number;
  readonly refusal: string;
}

/** Counts writes against the remaining space. */
export class ServerQuota {
  /** Queries the remaining space, which is Infinity if it is unknown. */
  query: () => Promise<FreeSpace> = () => Promise.resolve({ bytes: Infinity, refusal: "" });
  #refusal = "";
  /** The bytes written so far, and their limit as of the latest query. */
  #writtenBytes = 0;
  #limitBytes = -Infinity;

  /** Counts a write and returns true if it is known to fit. */
  tryReserve(bytes: number): boolean {
    if (this.#writtenBytes + bytes + RECORD_OVERHEAD_BYTES > this.#limitBytes) return false;
    this.#writtenBytes += bytes + RECORD_OVERHEAD_BYTES;
    return true;
  }

  /**
   * Queries the servers and counts a write.
   *
   * @throws {Error} as a server would, if the write doesn't fit.
   */
  async reserve(bytes: number): Promise<void> {
    await this.refresh();
    if (!this.tryReserve(bytes)) throw new Error(this.#refusal);
  }

  /** Queries the servers. Writes during the query count against the result. */
  async refresh(): Promise<void> {
    const writtenBeforeQuery = this.#writtenBytes;
    const { bytes, refusal } = await this.query();
    this.#limitBytes = writtenBeforeQuery + bytes;
    this.#refusal = refusal;
  }
}
