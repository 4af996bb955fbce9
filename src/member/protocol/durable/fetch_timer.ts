/**
 * Times one fetch after another, and detects a stalled connection. TCP itself takes minutes to give
 * up on a connection that a firewall has forgotten, and a view change may be waiting for the reply.
 */

import type { Millis } from "../../../base/process.ts";
import { MAX_HEARTBEAT_MS } from "./peers.ts";

/**
 * A fetch may go without a byte for twice as long as the previous one did, within these limits. So
 * the timeout backs off until it suits a distant or busy provider.
 */
const MIN_TIMEOUT_MS: Millis = 1000;
const MAX_TIMEOUT_MS: Millis = 30_000;

/** Updates come with each heartbeat. A longer gap is this process's own pause, and doesn't count. */
const MAX_STEP_MS: Millis = 2 * MAX_HEARTBEAT_MS;

export class FetchTimer {
  #timeoutMs = MIN_TIMEOUT_MS;
  #updatedAt: Millis = 0;
  #receivedBytes = 0;
  #silentMs: Millis = 0;
  #longestSilenceMs: Millis = 0;

  /** How long the reply has been arriving, from its first byte on. */
  transferMs: Millis = 0;

  start(now: Millis): void {
    const timeoutMs = Math.max(2 * this.#longestSilenceMs, MIN_TIMEOUT_MS);
    this.#timeoutMs = Math.min(timeoutMs, MAX_TIMEOUT_MS);
    this.#updatedAt = now;
    this.#receivedBytes =
      this.#silentMs =
      this.#longestSilenceMs =
      this.transferMs =
        0;
  }

  /** Must be called regularly, with the number of bytes of the reply that have arrived. */
  update(receivedBytes: number, now: Millis): void {
    const elapsedMs = Math.min(now - this.#updatedAt, MAX_STEP_MS);
    if (this.#receivedBytes > 0) this.transferMs += elapsedMs;
    this.#silentMs = receivedBytes > this.#receivedBytes ? 0 : this.#silentMs + elapsedMs;
    this.#longestSilenceMs = Math.max(this.#longestSilenceMs, this.#silentMs);
    this.#receivedBytes = receivedBytes;
    this.#updatedAt = now;
  }

  /** @param uploadMs The time that the request itself may take. */
  hasExpired(uploadMs: Millis): boolean {
    return this.#silentMs >= this.#timeoutMs + uploadMs;
  }
}
