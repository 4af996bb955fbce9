/**
 * Tries TCP connections to other nodes' ports.
 *
 * The machine of a killed process refuses them, and that of a busy or stopped one accepts them. A
 * firewall may refuse them too, so `protocol/refusals.ts` decides what a refusal means.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { type Address, formatAddress } from "../../core/protocol/address.ts";
import { openTcp } from "../../core/host/tcp_client.ts";

/** The most checks at a time; any beyond are skipped. */
const MAX_CHECKS = 64;

/** After this time, no answer is expected any more. */
const TIMEOUT_MS: Millis = 2000;

/** Gets the results. A check without an answer has none. */
export interface CheckHandler {
  accepted(address: string): void;
  refused(address: string): void;
}

/** Checks of addresses. */
export class RefusalChecks {
  readonly #handler: CheckHandler;
  readonly #underWay = new Map<string, AbortController>();

  constructor(handler: CheckHandler) {
    this.#handler = handler;
  }

  /** Checks an address, unless a check is running. */
  check(address: Address): void {
    const key = formatAddress(address);
    if (this.#underWay.has(key) || this.#underWay.size >= MAX_CHECKS) return;
    const giveUp = new AbortController();
    this.#underWay.set(key, giveUp);
    void this.#check(key, address, giveUp.signal);
  }

  /** Aborts all. */
  close(): void {
    for (const giveUp of this.#underWay.values()) giveUp.abort();
  }

  async #check(key: string, address: Address, signal: AbortSignal): Promise<void> {
    const result = await this.#connect(address, signal);
    this.#underWay.delete(key);
    if (result !== null && !signal.aborted) this.#handler[result](key);
  }

  async #connect(address: Address, signal: AbortSignal): Promise<keyof CheckHandler | null> {
    try {
      const connection = await openTcp("node", address, { timeoutMs: TIMEOUT_MS, signal });
      connection.close();
      return "accepted";
    } catch (error) {
      return (error as Error).cause instanceof Deno.errors.ConnectionRefused ? "refused" : null;
    }
  }
}
