/**
 * The options and status of a token ring node, the timeouts derived from the lease, and the rules
 * that the ring's safety depends on.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { SIGTERM_LEASE_FRACTION } from "./guard_deadline.ts";
import type { RingView, Vote } from "./messages.ts";
import type { TokenRingOutbox } from "./outbox.ts";
import type { Lines, ListState } from "./state_file.ts";

/** What a node needs to know in order to start or join a ring with its list of machines. */
export interface ListHistory {
  /** The machines file, by node. */
  readonly lines: Lines;
  /** The state last passed to `storeListState`. */
  readonly state: ListState;
  /** The names of the machines of earlier lists that an operator has declared dead. */
  readonly deadNames: readonly string[];
  /** Returns the time of day. It only matters for fencing numbers if state files are lost. */
  readonly unixTimeMs: () => Millis;
}

/** `leaseMs` and `idleHoldMs` must be the same on all nodes. */
export interface TokenRingOptions {
  /** The node's index in the machines file. */
  readonly self: ProcessId;
  /** The number of machines. */
  readonly size: number;
  /** Differs between processes of this node; never 0. */
  readonly incarnation: number;
  /** The preferred successor; null for the next machine in the file. */
  readonly next: ProcessId | null;
  /**
   * How long a promise of support lasts. A longer lease tolerates longer pauses and slower
   * networks, but a crashed holder blocks the lock for slightly more than this.
   */
  readonly leaseMs: Millis;
  /** How long each node keeps the token while no other node is waiting. */
  readonly idleHoldMs: Millis;
  /** The vote last passed to `storeVote`; epoch 0 at the first start. */
  readonly vote: Vote;
  /** Whether a previous process may have promised support in the last `leaseMs`. */
  readonly isQuarantined: boolean;
  /** The limit last passed to `storeFenceLimit`; 0 by default. */
  readonly fenceLimit?: number;
  /** Omit it if the list of machines never changes, and no state is ever lost. */
  readonly history?: ListHistory;
  /** The machines that a start of the ring needs; all by default. See `start_rule.ts`. */
  readonly startQuorum?: "majority" | "all";
  /**
   * Returns how many fencing numbers a lease reserves. `FENCE_BLOCK` is the default; the simulator
   * lowers it for a part of a run.
   */
  readonly fenceBlock?: () => number;
}

/** A node's options, and the environment in which all its parts run. */
export interface RingContext extends TokenRingOptions {
  readonly outbox: TokenRingOutbox;
  readonly random: Random;
  readonly timing: RingTiming;
  readonly rules: RingRules;
}

export interface TokenRingStatus {
  /** Whether a token is known to exist or has been requested. */
  readonly isStarted: boolean;
  /** The epoch, sequence number and view of the last token seen. */
  readonly epoch: number;
  readonly sequence: number;
  readonly view: RingView;
  /** The last known owner of the token; null if unknown, or if it has been silent for a lease. */
  readonly owner: ProcessId | null;
  /** The fencing number of the owner's current grant; null if no grant is known. */
  readonly fence: number | null;
  /** Whether a majority replies to this node; null if unknown. */
  readonly hasQuorum: boolean | null;
  /** The number of lock requests waiting here. */
  readonly waiting: number;
  /** When this node's promises of support expire. */
  readonly supportsUntil: Millis;
}

/** A node's status with its internal state, for visualizations. */
export interface TokenRingDetails extends TokenRingStatus {
  readonly hasToken: boolean;
  /** The member that has yet to acknowledge the token; null if no token is in transit from here. */
  readonly handoverTo: ProcessId | null;
  /** When the lease of this node's grant expires; null without a grant. */
  readonly leaseUntil: Millis | null;
  readonly isMember: boolean;
  readonly isCandidate: boolean;
}

/**
 * The maximum difference between the rates of two clocks; each may be off by half of this.
 *
 * Time daemons correct a clock by slewing it, which also affects `CLOCK_MONOTONIC`: by up to 0.05 %
 * with ntpd, and 8.3 % with chrony (`maxslewrate`). Linux allows 10 % (`ADJ_TICK` in adjtimex(2)).
 */
export const MAX_DRIFT = 0.2;

/**
 * Returns the part of a lease that its holder can rely on under maximum clock drift. The holder
 * applies the whole margin, so the supporting nodes don't need one.
 */
export function safeLeaseMs(leaseMs: Millis): Millis {
  return leaseMs * (1 - MAX_DRIFT);
}

/**
 * In a larger ring, the token skips the members before the next waiting one, and nodes check their
 * quorum less often. Neither the wait for a free lock nor a node's traffic then grows with the ring.
 */
export const SMALL_RING_SIZE = 8;

/** A ring's timeouts and intervals, mostly fractions of the lease. */
export type RingTiming = Readonly<ReturnType<typeof computeRingTiming>>;

export function computeRingTiming(leaseMs: Millis) {
  const leaseRetryMs = leaseMs / 30;
  return {
    /**
     * Returns the remaining lease that a grant needs, so that the next renewal is answered before
     * the command gets SIGTERM. It is never more than a new lease has left when it is confirmed.
     */
    leaseNeededMs(roundTripMs: Millis): Millis {
      const renewalMs = roundTripMs + 2 * leaseRetryMs;
      const neededMs = SIGTERM_LEASE_FRACTION * leaseMs + renewalMs;
      return Math.max(leaseMs / 4, Math.min(neededMs, safeLeaseMs(leaseMs) - renewalMs));
    },
    /** The owner's heartbeat interval. Three heartbeats fit into a lease, so two may be lost. */
    heartbeatIntervalMs: safeLeaseMs(leaseMs) / 3,
    /** The delay of the first heartbeat after the token arrives. */
    firstHeartbeatMs: leaseMs / 6,
    /**
     * The interval between lease requests while the lock is requested or in use. A command gets
     * SIGTERM 0.6 leases after the last request that succeeded. An outage and a round trip may take
     * half a lease, and one interval is lost on each side of it, which leaves one for late timers.
     */
    leaseRetryMs,
    /** After a longer gap between lease requests, a command waits for a new lease. */
    leaseGapMs: leaseMs / 20,
    /** How long a node retransmits its support after the last renewal. */
    supportRetransmitMs: leaseMs * 0.6,
    /** The election timeout: a node campaigns after this long without a heartbeat or token. */
    electionTimeoutMs: leaseMs * 0.8,
    /** For this long after a heartbeat, a node refuses candidates with an older token version. */
    heartbeatFreshMs: leaseMs * 0.4,
    /** The next member must acknowledge the token within this time. */
    handoverTimeoutMs: leaseMs * 0.4,
    /** With a longer round trip, no lease is confirmed in time for a grant. */
    roundTripMaxMs: leaseMs * 0.55,
    /** The range of a candidate's random delay before a retry, on top of a round trip. */
    campaignMinMs: leaseMs / 10,
    campaignMaxMs: leaseMs * 0.3,
    /** The interval between quorum checks. */
    quorumCheckIntervalMs: leaseMs,
    /** A request that gets no reply is repeated after this time. */
    retryMs: leaseMs / 10,
    /** A leaving node exits after this time even if the others haven't noticed. */
    leaveTimeoutMs: leaseMs * 0.6,
    /** Nodes that complete a start at the same moment spread their campaigns over this time. */
    startSpreadMs: 160,
    /** A node that has waited this long for a start reports that it has no quorum. */
    startWaitMs: 1500,
    /** Retransmission intervals for token requests (`want`) and join requests (`hello`). */
    wantFirstMs: 50,
    wantMaxMs: 400,
    helloMs: 500,
    /**
     * A requested token circles the ring within this time, unless the lock is held or latency is
     * high.
     */
    rotationMs: 10,
    /** A request within this time of a release suggests that the user locks in a loop. */
    repeatMs: 50,
    /** A token request (`want`) expires unless it is repeated within this time. */
    wantExpiryMs: 600,
  };
}

/** Returns the size of a majority. Any two majorities share a machine. */
export function majoritySize(nodeCount: number): number {
  return Math.floor(nodeCount / 2) + 1;
}

export type RingRules = Readonly<typeof RING_RULES>;

/** The rules that safety and liveness depend on. */
export const RING_RULES = {
  /** How many votes are needed to create a token. */
  votesNeeded: majoritySize,
  /** Whether `epoch` is superseded, given the highest epoch that a node has seen or voted in. */
  isSuperseded: (epoch: number, highestEpoch: number): boolean => epoch < highestEpoch,
  /** Before the first epoch there is no token to disturb. */
  needsPreVotes: (lastEpoch: number, votesNeeded: number): boolean =>
    votesNeeded > 1 && lastEpoch > 0,
  /**
   * Only the first vote in an epoch postpones the voter's own campaign. A candidate that can't
   * receive the vote retries forever, and would otherwise keep the voter from campaigning.
   */
  postponesCampaign: (epoch: number, lastVote: Vote): boolean => epoch > lastVote.epoch,
  /** An owner without a quorum hands the token over, but a grant lasts until its lease expires. */
  mustStepDown: (hasQuorum: boolean, isLockHeld: boolean): boolean => !hasQuorum && !isLockHeld,
  /** The token is only passed to a member that replies. */
  mayPassTo: (isSuspected: boolean): boolean => !isSuspected,
};
