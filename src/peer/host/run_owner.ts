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

/** If this process was suspended, a heartbeat may have arrived that hasn't been read yet. */
const MIN_WAIT_MS: Millis = 200;

export class RunOwner {
  readonly connection: TcpConnection;
  readonly #silenceMs: Millis | undefined;
  #heardAt = performance.now();
  #nextMessage = Promise.withResolvers<void>();

  /**
   * @param silenceMs The heartbeat timeout; undefined for a released comparison server, which sends
   * no heartbeats.
   */
  constructor(connection: TcpConnection, silenceMs: Millis | undefined) {
    this.connection = connection;
    this.#silenceMs = silenceMs;
    if (silenceMs !== undefined) connection.setDeadline(ABANDON_TIMEOUT_MS);
  }

  /** Records a message from the owner. */
  heard(): void {
    this.#heardAt = performance.now();
    this.#nextMessage.resolve();
    this.#nextMessage = Promise.withResolvers();
  }

  /** Waits for the owner's next message, and returns true if it times out. */
  async isGone(): Promise<boolean> {
    if (this.#silenceMs === undefined) return false;
    const heardAt = this.#heardAt;
    const restMs = heardAt + this.#silenceMs - performance.now();
    await waitAtMost(Math.max(restMs, MIN_WAIT_MS), this.#nextMessage.promise);
    return this.#heardAt === heardAt;
  }

  /** Ends the run; the owner no longer has to send heartbeats. */
  release(): void {
    this.connection.setDeadline(Infinity);
  }
}
