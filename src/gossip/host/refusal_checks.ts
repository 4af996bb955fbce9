/**
 * Checks whether other nodes' TCP ports accept connections.
 *
 * The machine of a killed process refuses them, while that of a busy or stopped process accepts
 * them. A firewall may refuse them too, so `protocol/refusals.ts` decides what a refusal means.
 */

import { type Address, formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { openTcp } from "../../net/tcp_client.ts";

/** The maximum number of concurrent checks. Further ones are skipped. */
const MAX_CHECKS = 64;

const TIMEOUT_MS: Millis = 2000;

/** Receives the results. A check that times out reports nothing. */
export interface CheckHandler {
  accepted(address: string): void;
  refused(address: string): void;
}

export class RefusalChecks {
  readonly #handler: CheckHandler;
  readonly #inFlight = new Map<string, AbortController>();

  constructor(handler: CheckHandler) {
    this.#handler = handler;
  }

  /** Checks an address, unless a check of it is in flight. */
  check(address: Address): void {
    const key = formatAddress(address);
    if (this.#inFlight.has(key) || this.#inFlight.size >= MAX_CHECKS) return;
    const abort = new AbortController();
    this.#inFlight.set(key, abort);
    void this.#check(key, address, abort.signal);
  }

  /** Aborts all checks. */
  close(): void {
    for (const abort of this.#inFlight.values()) abort.abort();
  }

  async #check(key: string, address: Address, signal: AbortSignal): Promise<void> {
    const result = await this.#connect(address, signal);
    this.#inFlight.delete(key);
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
