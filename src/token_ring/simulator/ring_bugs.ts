/** Planted bugs for the token ring: small variants of the real protocol, each wrong in one way. */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { FENCE_BLOCK } from "../protocol/fencing.ts";
import type { RingMessage, Token, Vote } from "../protocol/messages.ts";
import type { LockRequestId, TokenRingOutbox } from "../protocol/outbox.ts";
import {
  type ListHistory,
  MAX_DRIFT,
  RING_RULES,
  type RingRules,
  type TokenRingOptions,
  type TokenRingStatus,
} from "../protocol/ring_options.ts";
import { machineIdOf } from "../protocol/start_rule.ts";
import { isSameList, lineName } from "../protocol/state_file.ts";
import type { Handover } from "../protocol/token_location.ts";
import { TokenRing } from "../protocol/token_ring.ts";
import type { RingFactory } from "./ring_simulation_options.ts";

export interface RingBug {
  /** The value of `--bug`. */
  readonly name: string;
  /** Describes the bug and its effect, in one sentence without a full stop. */
  readonly explanation: string;
  /** The property that the bug violates, or `liveness`. */
  readonly caughtBy: string;
  /** Creates a node with the bug. */
  readonly makeRing: RingFactory;
}

/** The comment on each bug states what the real protocol does instead. */
const BUGS: readonly RingBug[] = [
  {
    // correct: `start` creates a token only with the votes of a majority in a new epoch.
    name: "start-twice",
    explanation:
      "each start creates a token immediately, without asking the other nodes, so a second start " +
      "creates a second token",
    caughtBy: "one-token",
    makeRing: (...args) => new StartsWithoutElection(...args),
  },
  {
    // correct: `unlock` does nothing at a node that doesn't hold the lock.
    name: "unlock-forges",
    explanation:
      "unlock passes the token on even if the node doesn't have it, so a node that stops " +
      "waiting, or has lost its lease, creates a second token",
    caughtBy: "one-token",
    makeRing: (...args) => new UnlockForgesToken(...args),
  },
  {
    // correct: a new token needs the votes of a majority of all machines.
    name: "regenerate-without-quorum",
    explanation:
      "a node that suspects a lost token creates a new one with only its own vote, so two such " +
      "nodes create two tokens with the same epoch",
    caughtBy: "one-token",
    makeRing: withRules({ votesNeeded: () => 1 }),
  },
  {
    // correct: a token of a lower epoch is discarded.
    name: "no-epoch",
    explanation:
      "nodes ignore the epoch of a token, so a token that was presumed lost keeps circulating " +
      "next to its replacement",
    caughtBy: "exclusion",
    makeRing: withRules({ isSuperseded: () => false }),
  },
  {
    // correct: if the successor is silent, a token of a higher epoch is created.
    name: "skip-silent-successor",
    explanation:
      "if the next member doesn't acknowledge the token, it is sent to the one after that, so " +
      "there are two tokens if only the acknowledgements were lost",
    caughtBy: "one-token",
    makeRing: (...args) => new SkipsSilentMember(...args),
  },
  {
    // correct: a token that is no newer than the last one is acknowledged and dropped.
    name: "duplicate-token-taken",
    explanation:
      "a token that arrives again, because the network duplicated it or its acknowledgement was " +
      "lost, is accepted again, so there are two",
    caughtBy: "one-token",
    makeRing: (...args) => new AcceptsDuplicateToken(...args),
  },
  {
    // correct: only the incarnation to which a token was sent accepts it.
    name: "token-to-anybody",
    explanation:
      "a restarted node accepts a token that was sent to its previous process, which may have " +
      "passed it on before it crashed, so there are two",
    caughtBy: "one-token",
    makeRing: (...args) => new AcceptsPredecessorsToken(...args),
  },
  {
    // correct: a vote is made durable before it is sent.
    name: "vote-forgotten",
    explanation:
      "votes don't survive a restart, so a node can vote for two candidates in the same epoch, " +
      "and both create a token",
    caughtBy: "one-token",
    makeRing: withOutbox(() => ({ storeVote: () => {} })),
  },
  {
    // correct: a vote is made durable before it is sent.
    name: "promise-before-vote",
    explanation:
      "votes are stored only after they were sent, so a node that crashes in between can vote " +
      "for another candidate in the same epoch, and both create a token",
    caughtBy: "one-token",
    makeRing: withOutbox(({ send, storeVote }) => {
      let pendingVote: Vote | null = null;
      return {
        storeVote: (vote) => pendingVote = vote,
        send(to, message) {
          send(to, message);
          if (pendingVote !== null) storeVote(pendingVote);
          pendingVote = null;
        },
      };
    }),
  },
  {
    // correct: after a crash, a node doesn't vote for the length of a lease.
    name: "no-quarantine",
    explanation:
      "a node that was killed votes as soon as it restarts, though it may have just promised to " +
      "support the holder, so a new token is created while the holder's lease is valid",
    caughtBy: "exclusion",
    makeRing: (options, ...rest) => new TokenRing({ ...options, isQuarantined: false }, ...rest),
  },
  {
    // correct: after leaving gracefully, a node doesn't vote until all its earlier promises have
    // expired.
    name: "leave-forgets-support",
    explanation:
      "a node that left gracefully votes as soon as it restarts, though it promised to support " +
      "the holder just before it left, so a new token is created while the holder's lease is " +
      "valid",
    caughtBy: "exclusion",
    makeRing: (...args) => new ForgetsSupportOnLeave(...args),
  },
  {
    // correct: the holder uses the lock only while its lease is valid. The bug resembles locks that
    // are built on ephemeral keys.
    name: "no-lease",
    explanation:
      "the holder isn't stopped when its lease expires, so after a pause, a crash or a partition " +
      "it keeps using the lock alongside the new holder",
    caughtBy: "exclusion",
    makeRing: withOutbox(({ granted }) => ({
      granted: (request, fence) => granted(request, fence, FOREVER_MS),
      extended: () => {},
      lost: () => {},
    })),
  },
  {
    // correct: the lease is counted from the time when the request was sent.
    name: "lease-from-answer",
    explanation:
      "a lease is counted from the time of the answers instead of the request, so when answers " +
      "are late, it outlasts the majority's promise",
    caughtBy: "exclusion",
    makeRing: (...args) => new CountsLeaseFromReply(...args),
  },
  {
    // correct: the holder treats its lease as 20 % shorter than the majority's promise.
    name: "lease-without-drift",
    explanation:
      "a lease lasts as long as the majority's promise, without a margin, so it outlasts the " +
      "promise if the holder's clock is slower than the others",
    caughtBy: "exclusion",
    makeRing: (...args) => new IgnoresClockDrift(...args),
  },
  {
    // correct: after a sleep, replies to earlier requests are ignored.
    name: "lease-after-sleep",
    explanation:
      "a machine that has slept treats the answers that arrived meanwhile as new, so it grants " +
      "the lock under a lease that expired long ago",
    caughtBy: "fencing",
    makeRing: (...args) => new TrustsRepliesAfterSleep(...args),
  },
  {
    // correct: a new token continues above all numbers that its voters have reserved.
    name: "fence-restarts",
    explanation:
      "fencing numbers count the grants of one token, and start again with the next token, so a " +
      "resource accepts late writes from a paused holder",
    caughtBy: "fencing",
    makeRing: withOutbox(({ granted }) => ({
      granted: (request, fence, until) => granted(request, fence % FENCE_BLOCK, until),
    })),
  },
  {
    // correct: a candidate requests votes only after a majority has agreed in a pre-vote.
    name: "no-pre-vote",
    explanation:
      "a candidate gets votes although it can't receive them, and its voters wait for it each " +
      "time it asks again, so a node that can send but not receive blocks the lock",
    caughtBy: "majority",
    makeRing: withRules({
      needsPreVotes: () => false,
      postponesCampaign: () => true,
    }),
  },
  {
    // correct: a node that gets no replies from a majority releases the token.
    name: "no-check-quorum",
    explanation:
      "a node keeps the token although no majority answers it, so a node that can send but not " +
      "receive keeps the others from creating a new token",
    caughtBy: "majority",
    makeRing: withRules({ mustStepDown: () => false }),
  },
  {
    // correct: the token goes to the next member that replies.
    name: "token-to-deaf",
    explanation:
      "the token is passed to the next member even if that member doesn't answer, so it is lost " +
      "repeatedly over the same broken link",
    caughtBy: "majority",
    makeRing: withRules({ mayPassTo: () => true }),
  },
  {
    // correct: a node has a quorum only if a majority replies to it.
    name: "one-way-quorum",
    explanation:
      "a node treats the quorum of the token's owner as its own, so a node whose messages reach " +
      "no other node reports that it could get the lock",
    caughtBy: "majority",
    makeRing: (...args) => new TrustsOwnersQuorum(...args),
  },
  {
    // correct: a rejected datagram is treated like a lost one.
    name: "rejected-means-dead",
    explanation:
      "a machine whose port rejects datagrams is presumed dead and excluded from the majority, " +
      "so both sides of a rejecting firewall grant the lock",
    caughtBy: "exclusion",
    makeRing: (...args) => new PresumesRejectingDead(...args),
  },
  {
    // correct: a list only starts if it includes a majority of each earlier list.
    name: "previous-list-ignored",
    explanation:
      "a node with a new machines file doesn't wait for a majority of the previous one, so " +
      "during a rolling change each list has a holder",
    caughtBy: "exclusion",
    makeRing: withHistory((history) => {
      const { state, lines } = history;
      const list = isSameList(state.list, lines) ? state.list : [];
      return { ...history, state: { ...state, list, previous: [] } };
    }),
  },
  {
    // correct: a start continues above the fencing numbers of all machines, and above the clock.
    name: "new-list-forgets-epochs",
    explanation:
      "a node with a new machines file starts its fencing numbers from the beginning, so they " +
      "fall when a machine is added or removed",
    caughtBy: "fencing",
    makeRing: (options, ...rest) => {
      const history = { ...options.history!, unixTimeMs: () => 0 };
      const isChanged = !isSameList(history.state.list, history.lines);
      return new TokenRing(isChanged ? { ...options, history, fenceLimit: 0 } : options, ...rest);
    },
  },
  {
    // correct: a start waits until the leases of earlier lists have expired.
    name: "new-list-forgets-support",
    explanation:
      "a new machines file takes effect before the previous holder's lease has expired, so the " +
      "new list grants the lock while that lease is valid",
    caughtBy: "exclusion",
    makeRing: (...args) => new StartsBeforeExpiry(...args),
  },
  {
    // correct: a node stores that it has left its earlier lists before it confirms a new one.
    name: "other-ring-forgotten",
    explanation:
      "a node doesn't store that it has confirmed a new machines file, so after an undone change " +
      "it helps the previous list to grant the lock, although the new list counts on it",
    caughtBy: "exclusion",
    makeRing: withOutbox(({ storeListState }) => ({
      storeListState: (state) => state.start !== null && storeListState(state),
    })),
  },
  {
    // correct: only the operator can declare a machine dead.
    name: "silent-ring-is-gone",
    explanation:
      "a node takes the machines of the previous file for dead after waiting for a lease, so " +
      "during a partition each list has a holder",
    caughtBy: "exclusion",
    makeRing: (...args) => new PresumesSilentRingGone(...args),
  },
  {
    // correct: by default, a start needs every machine.
    name: "start-quorum-ignored",
    explanation:
      "new machines that are a majority of their file start without hearing from the others, so " +
      "a ring that grows has two holders",
    caughtBy: "exclusion",
    makeRing: (options, ...rest) => new TokenRing({ ...options, startQuorum: "majority" }, ...rest),
  },
  {
    // correct: a node only takes part in a start that has counted its state file.
    name: "counted-by-name",
    explanation:
      "a machine that has lost its state file rejoins at once under its name, so it votes for a " +
      "new token although it has just supported the holder",
    caughtBy: "exclusion",
    makeRing: (...args) => new JoinsByName(...args),
  },
  {
    // correct: a start moves the fencing numbers up to the time of day.
    name: "fence-without-clock",
    explanation:
      "a new ring counts its fencing numbers from 1, so they fall when all state files are lost",
    caughtBy: "fencing",
    makeRing: withHistory((history) => ({ ...history, unixTimeMs: () => 0 })),
  },
  {
    // correct: the holder renews its lease thirty times in each lease period.
    name: "late-renewal",
    explanation:
      "the holder renews its lease only a few times before it expires, so a short outage kills " +
      "its command",
    caughtBy: "renewal",
    makeRing: (...args) => new RenewsRarely(...args),
  },
];

export const RING_BUGS: ReadonlyMap<string, RingBug> = new Map(BUGS.map((bug) => [bug.name, bug]));

/** Later than the end of any run, on any clock. */
const FOREVER_MS = 1e12;

/** Returns a factory for the real protocol with some rules replaced. */
function withRules(rules: Partial<RingRules>): RingFactory {
  return (...args) => new TokenRing(...args, { ...RING_RULES, ...rules });
}

/** Returns a factory for the real protocol with its history replaced. */
function withHistory(replace: (history: ListHistory) => ListHistory): RingFactory {
  return (options, ...rest) =>
    new TokenRing({ ...options, history: replace(options.history!) }, ...rest);
}

/** Returns a factory for the real protocol with some of its outputs replaced. */
function withOutbox(
  overrideOutputs: (outbox: TokenRingOutbox) => Partial<TokenRingOutbox>,
): RingFactory {
  return (options, outbox, ...rest) =>
    new TokenRing(options, { ...outbox, ...overrideOutputs(outbox) }, ...rest);
}

/** The base class for bugs that need the node's options or forge tokens. */
class BuggyRing extends TokenRing {
  protected readonly options: TokenRingOptions;

  constructor(...args: Parameters<RingFactory>) {
    super(...args);
    this.options = args[0];
  }

  /** Makes the node believe that it has received this token. */
  protected forgeToken(token: Pick<Token, "epoch" | "sequence">, now: Millis): void {
    const { self, size, incarnation: toIncarnation, next } = this.options;
    const { view } = this.status;
    const members = view.members.length > 0
      ? view.members
      : [{ node: self, incarnation: toIncarnation, next }];
    const forged: Token = {
      ...token,
      fence: 0,
      waiting: [],
      view: { number: Math.max(1, view.number), members },
    };
    this.receive((self + 1) % size, { type: "token", toIncarnation, token: forged }, now);
  }
}

class StartsWithoutElection extends BuggyRing {
  override start(now: Millis): void {
    const { epoch, sequence } = this.status;
    this.forgeToken({ epoch: Math.max(1, epoch), sequence: sequence + 1 }, now);
    super.start(now);
  }
}

class UnlockForgesToken extends BuggyRing {
  override unlock(request: LockRequestId, now: Millis): void {
    const { epoch, sequence, owner } = this.status;
    super.unlock(request, now);
    if (owner !== this.options.self && epoch > 0) {
      this.forgeToken({ epoch, sequence: sequence + 1 }, now);
    }
  }
}

/** Assumes that a silent member can't have received the token. */
class SkipsSilentMember extends TokenRing {
  protected override recoverToken({ token, to }: Handover, now: Millis): void {
    const members = token.view.members.filter(({ node }) => node !== to.node);
    this.takeToken({ ...token, view: { number: token.view.number + 1, members } }, now, 0);
  }
}

class AcceptsDuplicateToken extends TokenRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    if (message.type !== "token") return super.receive(from, message, now);
    const { token } = message;
    const { epoch, sequence } = this.status;
    const isDuplicate = token.epoch === epoch && token.sequence <= sequence;
    const acceptedToken = isDuplicate ? { ...token, sequence: sequence + 1 } : token;
    super.receive(from, { ...message, token: acceptedToken }, now);
  }
}

class AcceptsPredecessorsToken extends BuggyRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    const toIncarnation = this.options.incarnation;
    super.receive(from, message.type === "token" ? { ...message, toIncarnation } : message, now);
  }
}

class TrustsOwnersQuorum extends TokenRing {
  #ownerHasQuorum = false;

  override get status(): TokenRingStatus {
    const status = super.status;
    return this.#ownerHasQuorum ? { ...status, hasQuorum: true } : status;
  }

  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    if (message.type === "renew") this.#ownerHasQuorum = message.hasQuorum;
    super.receive(from, message, now);
  }
}

/** Forges replies from the machines that it presumes dead. */
class PresumesRejectingDead extends TokenRing {
  rejected(to: ProcessId, message: RingMessage, now: Millis): void {
    if (message.type === "renew") {
      this.receive(to, { ...message, type: "support" }, now);
    }
  }
}

class StartsBeforeExpiry extends TokenRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    super.receive(from, message.type === "report" ? { ...message, leaseMs: 0 } : message, now);
  }
}

class JoinsByName extends BuggyRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    if (message.type !== "started") return super.receive(from, message, now);
    super.receive(from, { ...message, absent: this.options.history!.lines.map(machineIdOf) }, now);
  }
}

class PresumesSilentRingGone extends BuggyRing {
  #givesUpAt: Millis | null = null;

  override tick(now: Millis): void {
    super.tick(now);
    this.#givesUpAt ??= now + this.options.leaseMs;
    if (this.listWait === null || now < this.#givesUpAt) return;
    this.#givesUpAt = Infinity;
    this.declareDead(this.removedLines.map(lineName), now);
  }
}

class ForgetsSupportOnLeave extends TokenRing {
  override get status(): TokenRingStatus {
    return { ...super.status, supportsUntil: -Infinity };
  }
}

class CountsLeaseFromReply extends TokenRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    super.receive(from, message.type === "support" ? { ...message, sentAt: now } : message, now);
  }
}

/** Ignores most replies during a grant, as if their requests had never been sent. */
class RenewsRarely extends BuggyRing {
  #renewedAt: Millis = -Infinity;

  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    if (message.type === "support" && message.isLease && message.sentAt > this.#renewedAt) {
      const isDue = message.sentAt > this.#renewedAt + this.options.leaseMs / 4;
      if (!isDue && this.details.leaseUntil !== null) return;
      this.#renewedAt = message.sentAt;
    }
    super.receive(from, message, now);
  }
}

class TrustsRepliesAfterSleep extends TokenRing {
  #wokeAt: Millis = -Infinity;

  override slept(sleptMs: Millis, now: Millis): void {
    this.#wokeAt = now;
    super.slept(sleptMs, now);
  }

  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    const isFromBeforeSleep = message.type === "support" && message.sentAt < this.#wokeAt;
    super.receive(from, isFromBeforeSleep ? { ...message, sentAt: this.#wokeAt } : message, now);
  }
}

/**
 * The latest lease as the buggy node computes it. `pendingLoss` is set once the real protocol has
 * reported that the lease has expired.
 */
interface OverlongLease {
  until: Millis;
  pendingLoss: { readonly request: LockRequestId; readonly until: Millis } | null;
}

/** Reports longer leases than the real protocol computes, and reports their expiry later. */
class IgnoresClockDrift extends TokenRing {
  readonly #outbox: TokenRingOutbox;
  readonly #lease: OverlongLease;

  constructor(options: TokenRingOptions, outbox: TokenRingOutbox, random: Random, now: Millis) {
    const lease: OverlongLease = { until: -Infinity, pendingLoss: null };
    const lengthen = (until: Millis) => lease.until = until + options.leaseMs * MAX_DRIFT;
    const extendingOutbox: TokenRingOutbox = {
      ...outbox,
      granted: (request, fence, until) => outbox.granted(request, fence, lengthen(until)),
      extended: (request, until) => outbox.extended(request, lengthen(until)),
      lost: (request) => lease.pendingLoss = { request, until: lease.until },
    };
    super(options, extendingOutbox, random, now);
    this.#outbox = outbox;
    this.#lease = lease;
  }

  override get deadline(): Millis {
    return Math.min(super.deadline, this.#lease.pendingLoss?.until ?? Infinity);
  }

  override tick(now: Millis): void {
    super.tick(now);
    const { pendingLoss } = this.#lease;
    if (pendingLoss === null || now < pendingLoss.until) return;
    this.#lease.pendingLoss = null;
    this.#outbox.lost(pendingLoss.request);
  }
}
