/**
 * A peer's view of the comparison server that owns its run.
 *
 * When a machine vanishes, TCP notices nothing for minutes. So a comparison server sends
 * heartbeats, and a silent one loses the run to the next server that asks. Until one asks, it may
 * stay silent for longer, since it may only be suspended.
 */

import type { Millis } from "../../base/process.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { waitAtMost } from "../../os/pause.ts";

/** After this much silence, the run ends even if no other server wants the peer. */
const ABANDON_TIMEOUT_MS: Millis = 60_000;

/**
 * The minimum wait for a heartbeat. If this process was suspended, one may have arrived but not
 * been read yet.
 */
const MIN_WAIT_MS: Millis = 200;

export class RunOwner {
  readonly connection: TcpConnection;
  readonly #heartbeatTimeoutMs: Millis | undefined;
  #lastMessageAt = performance.now();
  #nextMessage = Promise.withResolvers<void>();

  /**
   * @param heartbeatTimeoutMs Undefined for an older comparison server, which sends no heartbeats.
   */
  constructor(connection: TcpConnection, heartbeatTimeoutMs: Millis | undefined) {
    this.connection = connection;
    this.#heartbeatTimeoutMs = heartbeatTimeoutMs;
    if (heartbeatTimeoutMs !== undefined) connection.setDeadline(ABANDON_TIMEOUT_MS);
  }

  recordMessage(): void {
    this.#lastMessageAt = performance.now();
    this.#nextMessage.resolve();
    this.#nextMessage = Promise.withResolvers();
  }

  /** Waits for the owner's next message, and returns true if it times out. */
  async hasTimedOut(): Promise<boolean> {
    if (this.#heartbeatTimeoutMs === undefined) return false;
    const lastMessageAt = this.#lastMessageAt;
    const remainingMs = lastMessageAt + this.#heartbeatTimeoutMs - performance.now();
    await waitAtMost(Math.max(remainingMs, MIN_WAIT_MS), this.#nextMessage.promise);
    return this.#lastMessageAt === lastMessageAt;
  }

  /** Ends the run; the owner no longer has to send heartbeats. */
  release(): void {
    this.connection.setDeadline(Infinity);
  }
}
