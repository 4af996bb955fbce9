/**
 * Finds out why a request has no answer.
 *
 * A coordinator that can't use its store leaves requests unanswered, because an error would say that
 * nothing was done. Only its answer to `status` names the cause. So a client asks for that while it
 * still waits, and its timeout gets no longer.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { NoAnswer, NoLeader } from "./coordinator_choice.ts";

/** A request is stalled after this time: later than a leader is usually replaced, so that the members of
 * a large group don't all ask the new one. With a short timeout, it is stalled sooner. */
const STALLED_MS: Millis = 3000;
const STALLED_MIN_MS: Millis = 100;

/** Within this time, a coordinator gives its status or says why it can't. */
const STATUS_MS: Millis = 2500;

/** The pause before a coordinator is asked again. One that gave its status is merely busy, and gets the
 * longer pause. */
const RETRY_MS: Millis = 500;
const BUSY_RETRY_MS: Millis = 5000;

/** What a diagnosis needs of its client. */
export interface StallOptions {
  /** After how long the client gives up. */
  readonly timeoutMs: Millis;
  /** Since when it has waited for an answer, by `performance.now`; null if it waits for none. */
  readonly waitingSince: () => Millis | null;
  /** Called once for each cause of a stall. */
  readonly onCause?: ((cause: string) => void) | undefined;
}

/** Asks one coordinator for its status, once. */
export type StatusProbe = (address: Address, signal: AbortSignal) => Promise<unknown>;

/** What is known of one wait for an answer. */
interface Stall {
  readonly since: Millis;
  /** What each coordinator has said last. */
  readonly causes: Map<Address, string>;
  /** When each may be asked again; Infinity while it is being asked. */
  readonly askAt: Map<Address, Millis>;
  readonly reported: Set<string>;
}

/** Asks all coordinators for their status while a client's request is stalled. */
export class StallDiagnosis implements Disposable {
  readonly #addresses: readonly Address[];
  readonly #probe: StatusProbe;
  readonly #options: StallOptions;
  readonly #stalledMs: Millis;
  #timer: ReturnType<typeof setTimeout>;
  #stall: Stall | null = null;
  /** Null until a coordinator is asked: most requests never need it. */
  #closing: AbortController | null = null;

  constructor(addresses: readonly Address[], probe: StatusProbe, options: StallOptions) {
    this.#addresses = addresses;
    this.#probe = probe;
    this.#options = options;
    this.#stalledMs = Math.max(STALLED_MIN_MS, Math.min(STALLED_MS, options.timeoutMs - STATUS_MS));
    this.#timer = setTimeout(() => this.#check(), this.#stalledMs);
  }

  /** The error with which the client gives up, with the causes that coordinators have named. */
  explain(error: Error): Error {
    const causes = new Set(this.#currentStall?.causes.values());
    if (causes.size === 0) return error;
    const sentences = [`${error.message}, so the outcome is unknown`, ...causes];
    return new Error(sentences.join(". "), { cause: error });
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#closing?.abort();
  }

  get #currentStall(): Stall | null {
    return this.#stall?.since === this.#options.waitingSince() ? this.#stall : null;
  }

  #check(): void {
    const now = performance.now();
    const since = this.#options.waitingSince() ?? now;
    const restMs = since + this.#stalledMs - now;
    this.#timer = setTimeout(() => this.#check(), restMs > 0 ? Math.ceil(restMs) : RETRY_MS);
    if (restMs > 0) return;
    const stall = this.#stall = this.#currentStall ??
      { since, causes: new Map(), askAt: new Map(), reported: new Set() };
    for (const address of this.#addresses) {
      if (now >= (stall.askAt.get(address) ?? now)) void this.#ask(address, stall);
    }
  }

  async #ask(address: Address, stall: Stall): Promise<void> {
    const { signal } = this.#closing ??= new AbortController();
    stall.askAt.set(address, Infinity);
    const error = await this.#probe(address, signal).then(() => null, (error: Error) => error);
    if (signal.aborted || stall !== this.#currentStall) return;
    stall.askAt.set(address, performance.now() + (error === null ? BUSY_RETRY_MS : 0));
    // A coordinator closes its connections when its term ends, which doesn't remove the cause.
    if (error instanceof NoAnswer) return;
    if (!(error instanceof NoLeader)) return void stall.causes.delete(address);
    stall.causes.set(address, error.message);
    if (!stall.reported.has(error.message)) this.#options.onCause?.(error.message);
    stall.reported.add(error.message);
  }
}
