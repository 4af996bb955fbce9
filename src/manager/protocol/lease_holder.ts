/**
 * A process's side of its lease at the manager: which request to send next, and when.
 *
 * The host sends `nextRequest`, passes the outcome to `handleReply` or `handleFailure`, and waits for
 * `delayMs`. It has at most one request in flight.
 */

import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import type { ReportedView } from "./group_record.ts";
import type { LeaseReply, LeaseRequest, Requester } from "./lease_requests.ts";

/**
 * The state of a registration.
 *
 * - `registered`: the process is in the list.
 * - `unreachable`: the manager is down or refuses the requests, and retries continue. The process
 *   may still be listed.
 * - `replaced`: the process named in `by` has taken this process's name or one of its addresses.
 *   This process doesn't register again automatically, but still reports its view.
 */
export type RegistrationState =
  | { readonly type: "registered" }
  | { readonly type: "unreachable"; readonly reason: string }
  | { readonly type: "replaced"; readonly by: string };

/**
 * The retry delay after the first failure. It doubles with each further failure, and has jitter so
 * that the members of a group don't all retry together.
 */
const INITIAL_BACKOFF_MS = 250;

/**
 * The maximum delay, which bounds how long a process is missing from a restarted manager's list.
 */
const MAX_BACKOFF_MS = 3000;

/**
 * Once a manager has been running for this long, every process that can reach it has registered
 * again.
 */
const LIST_COMPLETE_AFTER_MS = MAX_BACKOFF_MS + 500;

/** Returns whether a manager with this uptime lists every process that can reach it. */
export function haveAllRegistered(managerUptimeMs: Millis): boolean {
  return managerUptimeMs >= LIST_COMPLETE_AFTER_MS;
}

/** @param jitter A random number from 0 to 1. */
export function retryDelayMs(failureCount: number, jitter: number): Millis {
  return Math.min(INITIAL_BACKOFF_MS * 2 ** (failureCount - 1), MAX_BACKOFF_MS) *
    (0.5 + jitter / 2);
}

export interface LeaseListener {
  /** Called when the state changes, and on each new registration. */
  onState?(state: RegistrationState): void;
  /** Called when the next request must not wait for `delayMs`. */
  onRequestDue(): void;
}

export class LeaseHolder {
  readonly #self: Requester;
  readonly #listener: LeaseListener;
  #state: RegistrationState = { type: "registered" };
  /** The token of the latest lease; null until one has been granted. */
  #lease: string | null = null;
  #leaseMs: Millis = 0;
  #consecutiveFailures = 0;
  #groupHasExisted: boolean | undefined;
  /**
   * The view to report. After the process leaves a view, that view is kept until one more request
   * has reported it.
   */
  #view: ReportedView | null = null;
  #isInView = false;
  /** Whether to take the name back from a process that replaced this one. */
  #isReclaiming = false;

  constructor({ name, id }: Pick<Requester, "name" | "id">, listener: LeaseListener) {
    this.#self = id === undefined ? { name } : { name, id };
    this.#listener = listener;
  }

  get state(): RegistrationState {
    return this.#state;
  }

  get hasRegistered(): boolean {
    return this.#lease !== null;
  }

  /** Whether the process's program group had installed a view before the first registration. */
  get groupHasExisted(): boolean {
    return this.#groupHasExisted ?? false;
  }

  /**
   * Returns the wait before the next request. A lease survives two lost renewals.
   *
   * @param jitter A random number from 0 to 1.
   */
  delayMs(jitter: number): Millis {
    if (this.#consecutiveFailures > 0) return retryDelayMs(this.#consecutiveFailures, jitter);
    assert(this.#lease !== null, "only a granted lease is renewed");
    return this.#leaseMs / 3;
  }

  /** Sends the view now and with every renewal; null means that the process has left its view. */
  reportView(view: ReportedView | null): void {
    this.#isInView = view !== null;
    if (view === null) return;
    this.#view = view;
    this.#listener.onRequestDue();
  }

  /** Registers again after being replaced. */
  reclaim(): void {
    this.#isReclaiming = true;
    this.#listener.onRequestDue();
  }

  /** @param hasMoved Whether the registered address no longer belongs to this machine. */
  nextRequest(hasMoved: boolean): LeaseRequest | null {
    const isReplaced = this.#state.type === "replaced";
    if (this.#lease === null || (isReplaced ? this.#isReclaiming : hasMoved)) {
      this.#isReclaiming = false;
      return { type: "register", ...this.#requester };
    }
    // A replaced process's lease is invalid, but its report keeps it and its group listed.
    if (isReplaced && this.#view === null) return null;
    return { type: "renew", lease: this.#lease, ...this.#requester };
  }

  /** Returns the request to send before the process exits, if any. */
  finalRequest(): LeaseRequest | null {
    // A member of a program group stays listed even after it was replaced.
    const isListed = this.#state.type !== "replaced" || this.#self.id !== undefined;
    if (this.#lease === null || !isListed) return null;
    return { type: "deregister", lease: this.#lease, ...this.#requester };
  }

  /** Returns the request that must follow immediately, if any. */
  handleReply(request: LeaseRequest, reply: LeaseReply): LeaseRequest | null {
    if (!this.#isInView && this.#view === request.view) this.#view = null;
    if (reply.type === "unknown" && this.#state.type !== "replaced") {
      return { type: "register", ...this.#requester };
    }
    this.#consecutiveFailures = 0;
    if (reply.type === "registered") {
      this.#lease = reply.lease;
      this.#leaseMs = reply.leaseMs;
      this.#groupHasExisted ??= reply.hasExisted ?? false;
      this.#isReclaiming = false;
      this.#state = { type: "registered" };
      this.#listener.onState?.(this.#state);
    } else if (reply.type === "renewed") {
      this.#leaseMs = reply.leaseMs;
      this.#changeState({ type: "registered" });
    } else if (reply.type === "replaced") this.#changeState(reply);
    return null;
  }

  handleFailure(reason: string): void {
    this.#consecutiveFailures++;
    this.#changeState({ type: "unreachable", reason });
  }

  /** Records that this process can't register again, because a live process has its address. */
  handleConflict(holderName: string): void {
    this.#consecutiveFailures = 0;
    this.#changeState({ type: "replaced", by: holderName });
  }

  get #requester(): Requester {
    return this.#view === null ? this.#self : { ...this.#self, view: this.#view };
  }

  /** Only a new registration ends `replaced`: otherwise two processes would evict each other. */
  #changeState(state: RegistrationState): void {
    if (state.type === this.#state.type || this.#state.type === "replaced") return;
    this.#state = state;
    this.#listener.onState?.(state);
  }
}
