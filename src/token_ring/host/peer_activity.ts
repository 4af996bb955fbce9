/**
 * Tracks what a node has recently received from the other machines, for its status. The protocol's
 * view can't tell that: it only changes while there is a token.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { RingConfig } from "../wire/list_datagrams.ts";
import { describeDifferences } from "./ring_differences.ts";

/** A node outside the view sends three join requests in this time, whatever its lease. */
const MIN_TIMEOUT_MS: Millis = 1500;

export class PeerActivity {
  readonly #config: RingConfig;
  readonly #timeoutMs: Millis;
  readonly #heardAt: Millis[];
  readonly #mismatches = new Map<ProcessId, { readonly config: RingConfig; readonly at: Millis }>();
  #otherVersion: { readonly reason: string; readonly at: Millis } | null = null;

  constructor(config: RingConfig) {
    this.#config = config;
    this.#timeoutMs = Math.max(MIN_TIMEOUT_MS, config.leaseMs);
    this.#heardAt = config.machines.map(() => -Infinity);
  }

  recordMessage(node: ProcessId, now: Millis): void {
    this.#heardAt[node] = now;
  }

  /** Records that a machine uses another list or lease. Machines that aren't listed are ignored. */
  recordMismatch(name: string, config: RingConfig, now: Millis): void {
    const node = this.#config.machines.findIndex((machine) => machine.name === name);
    if (node < 0) return;
    this.#heardAt[node] = -Infinity;
    this.#mismatches.set(node, { config, at: now });
  }

  recordOtherVersion(reason: string, now: Millis): void {
    this.#otherVersion = { reason, at: now };
  }

  /** Returns whether the machine has recently sent a message as a node of this ring. */
  isActive(node: ProcessId, now: Millis): boolean {
    return now < this.#heardAt[node]! + this.#timeoutMs;
  }

  /** Describes a listed machine that is running with another version, list or lease, if any. */
  describeMismatch(now: Millis): string | undefined {
    if (this.#otherVersion !== null && now < this.#otherVersion.at + this.#timeoutMs) {
      return this.#otherVersion.reason;
    }
    for (const [node, { config, at }] of this.#mismatches) {
      if (this.isActive(node, now) || now >= at + this.#timeoutMs) continue;
      const { name } = this.#config.machines[node]!;
      return `${name} is in another ring: ${describeDifferences(config, this.#config)}`;
    }
    return undefined;
  }
}
