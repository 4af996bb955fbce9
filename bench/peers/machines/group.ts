/** A group of any system, with a member on each machine. */

/** How its members multicast. */
export interface Load {
  readonly members: number;
  readonly payloadBytes: number;
  /** How long everybody multicasts. */
  readonly seconds: number;
  /** Between a member's multicasts; 0 for as fast as flow control allows. */
  readonly intervalMs: number;
}

/** What a member of any system says at the end. */
export interface MemberReport {
  readonly node: number;
  readonly perSecond: number;
  /** A fingerprint of all deliveries. */
  readonly order: string;
  /** Messages that didn't follow the one before from the same sender: some are lost or doubled. */
  readonly misplaced: number;
  /** Who left the group without a last word. */
  readonly left: readonly number[];
  /** Longer times without a delivery: when each began, in milliseconds since the epoch, and its length. */
  readonly gaps: readonly (readonly [beganMs: number, tookMs: number])[];
}

/** A group of which all members multicast. */
export interface Group {
  /** Kills a member with -9. */
  kill(member: number): void;
  /** Resolves when all who are left have delivered the last message. */
  reports(victim?: number): Promise<readonly MemberReport[]>;
}
