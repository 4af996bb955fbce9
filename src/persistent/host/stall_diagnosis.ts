/**
 * Finds out why a request is stalled.
 *
 * A coordinator that can't use its store doesn't reply to requests: an error reply promises that
 * the request had no effect, which the coordinator can't guarantee. Only its reply to `status`
 * gives the cause. The client therefore requests the status while the stalled request is still
 * pending, so the diagnosis doesn't extend the client's timeout.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { NoLeaderError, NoReplyError } from "./coordinator_errors.ts";

/**
 * A request counts as stalled after this time, or sooner with a short timeout. This exceeds a
 * typical failover, so that the members of a large group don't all query the new leader.
 */
const STALL_THRESHOLD_MS: Millis = 3000;
const MIN_STALL_THRESHOLD_MS: Millis = 100;

/** Within this time, a coordinator returns its status or explains why it can't. */
const STATUS_TIMEOUT_MS: Millis = 2500;

/**
 * The delay before a coordinator is probed again. A coordinator that returned its status is merely
 * busy, so the longer delay applies to it.
 */
const RETRY_MS: Millis = 500;
const BUSY_RETRY_MS: Millis = 5000;

export interface StallOptions {
  /** The client's timeout. */
  readonly timeoutMs: Millis;
  /**
   * Returns the time (by `performance.now`) at which the client started waiting for a reply, or
   * null if it isn't waiting.
   */
  readonly waitingSince: () => Millis | null;
  /** Called once for each cause of a stall. */
  readonly onCause?: ((cause: string) => void) | undefined;
}

/** Requests one coordinator's status, without retrying. */
export type StatusProbe = (address: Address, signal: AbortSignal) => Promise<unknown>;

/** The state of one stalled wait. */
interface Stall {
  readonly since: Millis;
  /** The latest cause that each coordinator has reported. */
  readonly causes: Map<Address, string>;
  /** When each coordinator may be probed again. Infinity while a probe is in flight. */
  readonly nextProbeAt: Map<Address, Millis>;
  readonly reportedCauses: Set<string>;
}

/** Probes all coordinators while a client's request is stalled. */
export class StallDiagnosis implements Disposable {
  readonly #addresses: readonly Address[];
  readonly #probe: StatusProbe;
  readonly #options: StallOptions;
  readonly #stallThresholdMs: Millis;
  #timer: ReturnType<typeof setTimeout>;
  #stall: Stall | null = null;
  /** Null until the first probe, since most requests never need one. */
  #abortController: AbortController | null = null;

  constructor(addresses: readonly Address[], probe: StatusProbe, options: StallOptions) {
    this.#addresses = addresses;
    this.#probe = probe;
    this.#options = options;
    this.#stallThresholdMs = Math.max(
      MIN_STALL_THRESHOLD_MS,
      Math.min(STALL_THRESHOLD_MS, options.timeoutMs - STATUS_TIMEOUT_MS),
    );
    this.#timer = setTimeout(() => this.#probeIfStalled(), this.#stallThresholdMs);
  }

  /**
   * Returns the client's timeout error, extended with the causes that coordinators have reported.
   */
  explain(error: Error): Error {
    const causes = new Set(this.#currentStall?.causes.values());
    if (causes.size === 0) return error;
    const messageParts = [`${error.message}, so the outcome is unknown`, ...causes];
    return new Error(messageParts.join(". "), { cause: error });
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#abortController?.abort();
  }

  get #currentStall(): Stall | null {
    return this.#stall?.since === this.#options.waitingSince() ? this.#stall : null;
  }

  #probeIfStalled(): void {
    const now = performance.now();
    const since = this.#options.waitingSince() ?? now;
    const remainingMs = since + this.#stallThresholdMs - now;
    this.#timer = setTimeout(
      () => this.#probeIfStalled(),
      remainingMs > 0 ? Math.ceil(remainingMs) : RETRY_MS,
    );
    if (remainingMs > 0) return;
    const stall = this.#stall = this.#currentStall ??
      { since, causes: new Map(), nextProbeAt: new Map(), reportedCauses: new Set() };
    for (const address of this.#addresses) {
      if (now >= (stall.nextProbeAt.get(address) ?? now)) void this.#runProbe(address, stall);
    }
  }

  async #runProbe(address: Address, stall: Stall): Promise<void> {
    const { signal } = this.#abortController ??= new AbortController();
    stall.nextProbeAt.set(address, Infinity);
    const error = await this.#probe(address, signal).then(() => null, (error: Error) => error);
    if (signal.aborted || stall !== this.#currentStall) return;
    stall.nextProbeAt.set(address, performance.now() + (error === null ? BUSY_RETRY_MS : 0));
    // A coordinator closes its connections when its term ends, which doesn't mean that the cause is
    // gone.
    if (error instanceof NoReplyError) return;
    if (!(error instanceof NoLeaderError)) return void stall.causes.delete(address);
    stall.causes.set(address, error.message);
    if (!stall.reportedCauses.has(error.message)) this.#options.onCause?.(error.message);
    stall.reportedCauses.add(error.message);
  }
}
