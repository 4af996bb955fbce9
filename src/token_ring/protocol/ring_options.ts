/**
 * The options and status of a token ring node, the times derived from the lease, and the rules that
 * the ring's safety rests on.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { ListState, MachineId, RingView, Vote } from "./messages.ts";

/** What a node knows of its lists of machines when it starts. */
export interface ListHistory extends ListState {
  /** Its own ID in the current list, and in earlier ones. */
  readonly ids: readonly MachineId[];
  /** Machines of previous lists that an operator has declared dead. */
  readonly dead: readonly MachineId[];
  /** Machines of previous lists, each with the machine of the current list that has its address. */
  readonly successors?: ReadonlyMap<MachineId, MachineId>;
}

/** How a node takes part. Lease and pace must be the same on all nodes. */
export interface TokenRingOptions {
  /** Its place in the machines file, from 0. */
  readonly self: ProcessId;
  /** How many machines there are. */
  readonly size: number;
  /** Different in each process of this node; not 0. */
  readonly incarnation: number;
  /** Its preferred successor; null for the next in the file. */
  readonly next: ProcessId | null;
  /** How long support lasts. Longer tolerates longer pauses and slower networks; a crashed holder's
   * lock stays taken this long, and a little more. */
  readonly leaseMs: Millis;
  /** How long the token rests at each node while nobody waits. */
  readonly paceMs: Millis;
  /** What this node last passed to `store`; epoch 0 at its first start. */
  readonly vote: Vote;
  /** Whether a previous process may have promised support in the last `leaseMs`. */
  readonly isQuarantined: boolean;
  /** Omit it if the list of machines never changes. */
  readonly history?: ListHistory;
  /** Tokens that this node makes have a higher epoch than this. It doesn't affect other tokens. */
  readonly otherFloor?: number;
  /** A node that has never voted makes no token this soon after its start while it hasn't heard all
   * machines: the silent ones may run with another list. 0 by default. */
  readonly silentStartMs?: Millis;
  /** After this many grants, a new epoch begins; `GRANTS_PER_EPOCH` by default, and never
   * more. */
  readonly grantsPerEpoch?: number;
}

/** What a node knows. */
export interface TokenRingStatus {
  /** Whether a token is known to exist, or is to be made. */
  readonly isStarted: boolean;
  /** The token as last seen. */
  readonly epoch: number;
  readonly sequence: number;
  readonly view: RingView;
  /** Where the token was last known to be; null if unknown. */
  readonly owner: ProcessId | null;
  /** The current grant's fencing number there; null if none is known. */
  readonly fence: number | null;
  /** Whether a majority answers this node, so that it could get the lock; null if unknown. */
  readonly hasQuorum: boolean | null;
  /** How many requests wait here. */
  readonly waiting: number;
  /** When its promises of support end. */
  readonly supportsUntil: Millis;
}

/**
 * The rates of two clocks differ by at most this; each may be off by half of it.
 *
 * A clock that is wrong is corrected by letting it run fast or slow, and `CLOCK_MONOTONIC` with it:
 * by up to 0.05 % with ntpd, and 8.3 % with chrony (`maxslewrate`). Linux allows 10 % (`ADJ_TICK` in
 * adjtimex(2)).
 */
export const MAX_DRIFT = 0.2;

/** How much of a lease its holder may count on, whatever the clocks do. Only the holder allows for
 * them: so it may rely on nodes that don't. */
export function heldMs(leaseMs: Millis): Millis {
  return leaseMs * (1 - MAX_DRIFT);
}

/** All times of a ring, mostly fractions of the lease. */
export type RingTimes = Readonly<ReturnType<typeof ringTimes>>;

/** Derives the times from the length of the lease. */
export function ringTimes(leaseMs: Millis) {
  return {
    /** A grant needs this much of the lease, so that the lock's user hears of its end in time. */
    leaseNeededMs: leaseMs / 4,
    /** With less than this left of a lease in use, its holder asks for more without a pause. */
    leaseLowMs: heldMs(leaseMs) / 2,
    /** The token's owner gives a sign this often. Three signs fit into a lease, so two may be
     * lost. */
    renewMs: heldMs(leaseMs) / 3,
    /** The first sign after the token has come. */
    firstSignMs: leaseMs / 6,
    /** How often to ask for a lease that is needed now. */
    askAgainMs: leaseMs / 15,
    /** A node that has heard no sign of the token for this long has a new one made. */
    lossMs: leaseMs * 0.8,
    /** For this long after one, it refuses less informed candidates. */
    freshMs: leaseMs * 0.4,
    /** The next member must acknowledge the token within this time. */
    handoverMs: leaseMs * 0.4,
    /** Candidates pause between these two times before trying again. */
    campaignMinMs: leaseMs / 10,
    campaignMaxMs: leaseMs * 0.3,
    /** A node checks this often that a majority answers it. */
    quorumMs: leaseMs,
    /** A machine that hasn't answered is asked again after this time. */
    retryMs: leaseMs / 10,
    /** A leaving node is gone after this time, whether the others have noticed or not. */
    leaveMs: leaseMs * 0.6,
    /** A node that has never voted makes no token this soon after its start, so that it can hear of
     * a ring that runs with another list. */
    firstStartMs: 80,
    /** Pauses between repeated `want` and `hello`. */
    wantFirstMs: 50,
    wantLastMs: 400,
    helloMs: 500,
    /** The same during `silentStartMs`. */
    firstHelloMs: 100,
    /** A token that is wanted goes round within this time, unless the lock is held or paths are
     * long. */
    flightMs: 10,
    /** A waiting node must say so again within this time. */
    waitingMs: 600,
  };
}

/** The rules that safety and progress rest on. A simulated mistake replaces one of them. */
export interface RingRules {
  /** How many votes make a token. */
  votesNeeded(nodes: number): number;
  /** Whether a token is dead to a node that heard of, or voted in, `highest`. */
  isDead(epoch: number, highest: number): boolean;
  /** What to do if the next member doesn't acknowledge the token: have a new one made, or send it
   * to the member after. */
  readonly afterSilence: "campaign" | "skip";
  /** Whether a candidate needs a majority of pre-votes, and can delay a voter's own campaign only
   * once in each epoch. */
  readonly hasPreVote: boolean;
  /** Whether a node that no majority answers gives up the token. */
  readonly hasCheckQuorum: boolean;
  /** Whether the token is only passed to a member that answers. */
  readonly checksSuccessor: boolean;
}

/** More than half of the machines: any two majorities share a machine. */
export function majorityOf(nodes: number): number {
  return Math.floor(nodes / 2) + 1;
}

/** The real rules. */
export const RING_RULES: RingRules = {
  votesNeeded: majorityOf,
  isDead: (epoch, highest) => epoch < highest,
  afterSilence: "campaign",
  hasPreVote: true,
  hasCheckQuorum: true,
  checksSuccessor: true,
};
