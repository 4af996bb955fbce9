/** Tracks where the token is: here, in transit to the next member, or elsewhere. */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { RingMember, Token, TokenVersion } from "./messages.ts";
import type { TokenPassing } from "./token_passing.ts";

/** The first retransmission timeout of a token. It doubles up to `RESEND_MAX_MS`. */
export const RESEND_FIRST_MS: Millis = 20;
const RESEND_MAX_MS: Millis = 200;

/**
 * A token in transit. It is retransmitted until acknowledged, always to the same member: that
 * member may already have it, so sending it elsewhere could duplicate the token.
 */
export class Handover {
  readonly token: Token;
  readonly to: RingMember;
  readonly timeoutAt: Millis;
  #resendAt: Millis;
  #backoffMs = RESEND_FIRST_MS;

  constructor(token: Token, to: RingMember, timeoutMs: Millis, now: Millis) {
    this.token = token;
    this.to = to;
    this.timeoutAt = now + timeoutMs;
    this.#resendAt = now + this.#backoffMs;
  }

  /** The time of the next retransmission or of the timeout, whichever is earlier. */
  get deadline(): Millis {
    return Math.min(this.#resendAt, this.timeoutAt);
  }

  /** Returns whether a retransmission is due, and if so schedules the next one. */
  claimDueResend(now: Millis): boolean {
    if (now < this.#resendAt) return false;
    this.#backoffMs = Math.min(2 * this.#backoffMs, RESEND_MAX_MS);
    this.#resendAt = now + this.#backoffMs;
    return true;
  }
}

/** The token is never both here and in transit. */
export class TokenLocation {
  readonly #self: ProcessId;
  readonly #ring: TokenPassing;
  #handover: Handover | null = null;
  /** Never decreases, so an older token is never accepted. */
  #latestVersion: TokenVersion = { epoch: 0, sequence: 0 };
  #owner: ProcessId | null = null;
  #fence: number | null = null;
  #retiredEpoch = 0;

  constructor(self: ProcessId, ring: TokenPassing) {
    this.#self = self;
    this.#ring = ring;
  }

  /** The token in transit from here, until it is known to have arrived. */
  get handover(): Handover | null {
    return this.#handover;
  }

  /** The epoch of the token this node is responsible for, here or in transit; null if none. */
  get epoch(): number | null {
    return this.#ring.token?.epoch ?? this.#handover?.token.epoch ?? null;
  }

  /** The latest token version seen, here or elsewhere. */
  get latestVersion(): TokenVersion {
    return this.#latestVersion;
  }

  /** The last known owner; null if unknown. */
  get owner(): ProcessId | null {
    return this.#owner;
  }

  /** The fencing number of the owner's current grant; null if no grant is known. */
  get fence(): number | null {
    return this.#fence;
  }

  /** Returns whether this version is later than all seen so far. */
  isNew(version: TokenVersion): boolean {
    return isNewer(version, this.#latestVersion);
  }

  /** Returns whether a later version has been seen. */
  isOutdated(version: TokenVersion): boolean {
    return isNewer(this.#latestVersion, version);
  }

  /** Records that the token was received or created here. */
  recordArrival(token: Token): void {
    this.#handover = null;
    this.#latestVersion = { epoch: token.epoch, sequence: token.sequence };
    this.#owner = this.#self;
    this.#fence = null;
  }

  /** Records that the token was sent to the next member. */
  recordHandover(handover: Handover): void {
    const { epoch, sequence } = handover.token;
    this.#handover = handover;
    this.#latestVersion = { epoch, sequence };
    this.#owner = handover.to.node;
  }

  /**
   * Records a token version that another node reported.
   *
   * @returns whether the version proves that the token in transit has arrived.
   */
  observeVersion(version: TokenVersion): boolean {
    const hasArrived = this.#handover !== null && !isNewer(this.#handover.token, version);
    if (hasArrived) this.#handover = null;
    if (this.isNew(version)) this.#latestVersion = version;
    return hasArrived;
  }

  /** Records another node's heartbeat, with the fencing number of its grant. */
  recordOwner(node: ProcessId, fence: number | null): void {
    this.#owner = node;
    this.#fence = fence;
  }

  /** Marks this epoch's token to be discarded as soon as the lock is no longer in use. */
  retire(epoch: number): void {
    this.#retiredEpoch = Math.max(this.#retiredEpoch, epoch);
  }

  isRetired(epoch: number): boolean {
    return epoch <= this.#retiredEpoch;
  }

  /** Drops the token, whether it is here or in transit. */
  dropToken(): void {
    this.#ring.replaceToken(null);
    this.#handover = null;
  }

  /** Drops the token and forgets its owner. */
  markLost(): void {
    this.dropToken();
    this.#owner = null;
    this.#fence = null;
  }
}

function isNewer(a: TokenVersion, b: TokenVersion): boolean {
  return a.epoch > b.epoch || (a.epoch === b.epoch && a.sequence > b.sequence);
}
