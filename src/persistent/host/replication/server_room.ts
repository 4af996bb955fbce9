/**
 * Keeps writes below the limits that servers don't handle safely.
 *
 * - `max_file_store` in a cluster: a server beyond it stops replicating and stands for no election
 *   (`outOfResources` in raft.go), so nothing can be deleted any more. Only monitoring endpoints tell it.
 * - An account's limit, for a stream on one server: a refused publication uses up a sequence number
 *   (NATS 2.9.10), or leaves the server expecting a wrong one (2.10.27).
 *
 * @module
 */

/** What a server stores with a write, at most. */
const RECORD_BYTES = 256;

/** The room that is left, and the server's error for the limit that leaves least. */
export interface Room {
  readonly bytes: number;
  readonly refusal: string;
}

/** Counts writes against the room that is left. */
export class ServerRoom {
  /** Finds out how much that is; Infinity if it isn't known. */
  ask: () => Promise<Room> = () => Promise.resolve({ bytes: Infinity, refusal: "" });
  #refusal = "";
  /** How much has been written, and how much may be, as of the latest answer. */
  #writtenBytes = 0;
  #limitBytes = -Infinity;

  /** Counts a write, if it is known to fit. */
  take(bytes: number): boolean {
    if (this.#writtenBytes + bytes + RECORD_BYTES > this.#limitBytes) return false;
    this.#writtenBytes += bytes + RECORD_BYTES;
    return true;
  }

  /** Asks the servers, and counts a write.
   *
   * @throws {Error} as a server would, if it doesn't fit. */
  async require(bytes: number): Promise<void> {
    await this.refresh();
    if (!this.take(bytes)) throw new Error(this.#refusal);
  }

  /** Asks the servers. What is written meanwhile counts as well. */
  async refresh(): Promise<void> {
    const before = this.#writtenBytes;
    const { bytes, refusal } = await this.ask();
    this.#limitBytes = before + bytes;
    this.#refusal = refusal;
  }
}
