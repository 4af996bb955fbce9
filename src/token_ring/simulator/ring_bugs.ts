/**
 * Deliberate mistakes in a token ring: small variations of the real protocol, each wrong in one
 * way.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { GRANTS_PER_EPOCH, type RingMessage, type Token, type Vote } from "../protocol/messages.ts";
import type { LockRequest, TokenRingOutbox } from "../protocol/outbox.ts";
import { TokenRing } from "../protocol/token_ring.ts";
import type { RingMaker } from "./ring_simulation_options.ts";
import {
  MAX_DRIFT,
  RING_RULES,
  type RingRules,
  type TokenRingOptions,
  type TokenRingStatus,
} from "../protocol/ring_options.ts";

/** A small, wrong variation of the real protocol. */
export interface RingBug {
  /** Its name on the command line. */
  readonly name: string;
  /** One sentence without a full stop: what the mistake is, and what goes wrong. */
  readonly explanation: string;
  /** The property it violates, or `liveness`. */
  readonly caughtBy: string;
  /** Makes nodes with the mistake. */
  readonly makeRing: RingMaker;
}

/** The mistakes, each with what the real protocol does at that point and what happens here. */
const BUGS: readonly RingBug[] = [
  {
    // right:  start: ask a majority for its votes in a new epoch; with them, make the token
    // here:   start: make a token
    name: "start-twice",
    explanation:
      "each start makes a token at once, without asking the other nodes, so a second start makes " +
      "a second token",
    caughtBy: "one-token",
    makeRing: (...node) => new HastyStarter(...node),
  },
  {
    // right:  unlock without the lock: nothing
    // here:   unlock without the lock: the token goes on, from here
    name: "unlock-forges",
    explanation:
      "unlock passes the token on even if the node doesn't have it, so a node that stops " +
      "waiting, or has lost its lease, makes a second token",
    caughtBy: "one-token",
    makeRing: (...node) => new CarelessUnlocker(...node),
  },
  {
    // right:  a token is made with the votes of a majority of all machines
    // here:   a token is made with the candidate's own vote
    name: "regenerate-without-quorum",
    explanation:
      "a node that misses the token makes a new one with its own vote alone, so two such nodes " +
      "make two tokens with the same epoch",
    caughtBy: "one-token",
    makeRing: withRules({ votesNeeded: () => 1 }),
  },
  {
    // right:  a token of a lower epoch is dead
    // here:   a token is a token
    name: "no-epoch",
    explanation:
      "nodes ignore the epoch of a token, so a token that was given up as lost keeps going " +
      "around next to its replacement",
    caughtBy: "exclusion",
    makeRing: withRules({ isDead: () => false }),
  },
  {
    // right:  the next member is silent: have a token of a higher epoch made
    // here:   the next member is silent: send the token to the one after
    name: "skip-silent-successor",
    explanation:
      "if the next member doesn't acknowledge the token, it is sent to the one after that, so " +
      "there are two tokens if only the acknowledgements were lost",
    caughtBy: "one-token",
    makeRing: withRules({ afterSilence: "skip" }),
  },
  {
    // right:  a token no newer than the last one seen is acknowledged and dropped
    // here:   it is taken
    name: "duplicate-token-taken",
    explanation:
      "a token that arrives again, because the network duplicated it or its acknowledgement was " +
      "lost, is accepted again, so there are two",
    caughtBy: "one-token",
    makeRing: (...node) => new Collector(...node),
  },
  {
    // right:  only the process that a token was sent to takes it
    // here:   the process that replaces it takes it, too
    name: "token-to-anybody",
    explanation:
      "a restarted node accepts a token that was sent to its previous process, which may have " +
      "passed it on before it crashed, so there are two",
    caughtBy: "one-token",
    makeRing: (...node) => new Heir(...node),
  },
  {
    // right:  make the vote durable; then send it
    // here:   send it
    name: "vote-forgotten",
    explanation:
      "votes don't survive a restart, so a node can vote for two candidates in the same epoch, " +
      "and both make a token",
    caughtBy: "one-token",
    makeRing: withOutbox(() => ({ store: () => {} })),
  },
  {
    // right:  make the vote durable; then send it
    // here:   send it; then make it durable
    name: "promise-before-vote",
    explanation:
      "votes are stored only after they were sent, so a node that crashes in between can vote for " +
      "another candidate in the same epoch, and both make a token",
    caughtBy: "one-token",
    makeRing: withOutbox(({ send, store }) => {
      let cast: Vote | null = null;
      return {
        store: (vote) => cast = vote,
        send(to, message) {
          send(to, message);
          if (cast !== null) store(cast);
          cast = null;
        },
      };
    }),
  },
  {
    // right:  after a crash: vote for nobody for the time of a lease
    // here:   after a crash: vote at once
    name: "no-quarantine",
    explanation:
      "a node that was killed votes as soon as it is back, though it may have just promised to " +
      "support the holder, so a new token is made while the holder's lease lasts",
    caughtBy: "exclusion",
    makeRing: (options, ...world) => new TokenRing({ ...options, isQuarantined: false }, ...world),
  },
  {
    // right:  after leaving: vote for nobody until all earlier support has run out
    // here:   after leaving: vote at once
    name: "leave-forgets-support",
    explanation:
      "a node that left properly votes as soon as it is back, though it promised to support the " +
      "holder just before it left, so a new token is made while the holder's lease lasts",
    caughtBy: "exclusion",
    makeRing: (...node) => new ForgetfulLeaver(...node),
  },
  {
    // right:  the holder uses the lock while its lease lasts
    // here:   the holder uses the lock until done, as with locks by ephemeral keys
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
    // right:  the lease runs from when the request was sent
    // here:   the lease runs from when answers arrive
    name: "lease-from-answer",
    explanation:
      "a lease is counted from the time of the answers instead of the request, so when answers " +
      "are late, it outlasts the majority's promise",
    caughtBy: "exclusion",
    makeRing: (...node) => new LateCounter(...node),
  },
  {
    // right:  a lease is counted two hundredths shorter than the support behind it
    // here:   it is counted as long
    name: "lease-without-drift",
    explanation:
      "a lease is counted as long as the majority's promise, without a margin, so it outlasts " +
      "the promise if the holder's clock is slower than the others",
    caughtBy: "exclusion",
    makeRing: (...node) => new TrustingRing(...node),
  },
  {
    // right:  after a sleep: answers to earlier questions don't count
    // here:   after a sleep: they count from now on
    name: "lease-after-sleep",
    explanation:
      "a machine that has slept takes answers that had been waiting for it for new ones, so it " +
      "grants the lock by a lease that was over long ago",
    caughtBy: "fencing",
    makeRing: (...node) => new Dreamer(...node),
  },
  {
    // right:  fencing number = epoch, then grants within it
    // here:   fencing number = grants within the epoch
    name: "fence-restarts",
    explanation:
      "fencing numbers count the grants of one token, and start again with the next token, so a " +
      "resource accepts late writes from a paused holder",
    caughtBy: "fencing",
    makeRing: withOutbox(({ granted }) => ({
      granted: (request, fence, until) => granted(request, fence % GRANTS_PER_EPOCH, until),
    })),
  },
  {
    // right:  a candidate asks for votes once a majority says that it would vote
    // here:   it asks at once, and each request makes a voter wait for it again
    name: "no-pre-vote",
    explanation:
      "a candidate gets votes although it can't hear them, and its voters wait for it each time " +
      "it asks again, so a node that can send but not receive stops the lock",
    caughtBy: "majority",
    makeRing: withRules({ hasPreVote: false }),
  },
  {
    // right:  a node that no majority answers gives up the token
    // here:   it keeps the token, and goes on asking for a lease
    name: "no-check-quorum",
    explanation:
      "a node keeps the token although no majority answers it, so one that can send but not " +
      "receive keeps the others from making a new token",
    caughtBy: "majority",
    makeRing: withRules({ hasCheckQuorum: false }),
  },
  {
    // right:  the token goes to the next member that answers
    // here:   the token goes to the next member
    name: "token-to-deaf",
    explanation:
      "the token is passed to the next member even if that doesn't answer, so it is lost again " +
      "and again over the same broken link",
    caughtBy: "majority",
    makeRing: withRules({ checksSuccessor: false }),
  },
  {
    // right:  a node has a quorum if a majority answers it
    // here:   a node has a quorum if the token's owner says that it has one
    name: "one-way-quorum",
    explanation:
      "a node takes the quorum of the token's owner for its own, so one that nobody hears " +
      "reports that it could get the lock",
    caughtBy: "majority",
    makeRing: (...node) => new Listener(...node),
  },
  {
    // right:  a rejected datagram is a lost one
    // here:   a machine that rejects a datagram is dead, and needn't agree
    name: "rejected-means-dead",
    explanation:
      "a machine whose port rejects datagrams is taken for dead and left out of the majority, so " +
      "both sides of a rejecting firewall grant the lock",
    caughtBy: "exclusion",
    makeRing: (...node) => new Undertaker(...node),
  },
  {
    // right:  with a new list: wait until a majority of the previous one has it too
    // here:   with a new list: take part at once
    name: "previous-list-ignored",
    explanation:
      "a node with a new machines file doesn't wait for a majority of the previous one, so " +
      "during a rolling change each list has a holder",
    caughtBy: "exclusion",
    makeRing: withChangedList(({ history }) => ({ history: { ...history!, previous: [] } })),
  },
  {
    // right:  with a new list: epochs go on above those of the previous one
    // here:   with a new list: epochs begin again
    name: "new-list-forgets-epochs",
    explanation:
      "a node with a new machines file forgets its votes, so fencing numbers start again when a " +
      "machine is added or removed",
    caughtBy: "fencing",
    makeRing: withChangedList(({ history }) => ({
      vote: { epoch: 0, candidate: 0 },
      history: { ...history!, floor: 0 },
    })),
  },
  {
    // right:  report from the new list once the support of the old one's token has expired
    // here:   report at once
    name: "new-list-forgets-support",
    explanation:
      "a node with a new machines file doesn't wait until its support of the previous holder " +
      "has expired, so the new list grants the lock while that holder's lease lasts",
    caughtBy: "exclusion",
    makeRing: withChangedList(() => ({ isQuarantined: false })),
  },
];

/** The mistakes in a token ring, by name. */
export const RING_BUGS: ReadonlyMap<string, RingBug> = new Map(BUGS.map((bug) => [bug.name, bug]));

/** On any clock, after every run. */
const FOREVER_MS = 1e12;

/** The real protocol, other rules. */
function withRules(rules: Partial<RingRules>): RingMaker {
  return (...node) => new TokenRing(...node, { ...RING_RULES, ...rules });
}

/** The real protocol, with other options if the node has a previous list. */
function withChangedList(
  change: (options: TokenRingOptions) => Partial<TokenRingOptions>,
): RingMaker {
  return (options, ...world) => {
    const isChanged = (options.history?.previous.length ?? 0) > 0;
    return new TokenRing(isChanged ? { ...options, ...change(options) } : options, ...world);
  };
}

/** The real protocol, but the host hears something else. */
function withOutbox(change: (outbox: TokenRingOutbox) => Partial<TokenRingOutbox>): RingMaker {
  return (options, outbox, ...world) =>
    new TokenRing(options, { ...outbox, ...change(outbox) }, ...world);
}

/** The real protocol, for mistakes that need its options or make their own tokens. */
class MistakenRing extends TokenRing {
  protected readonly options: TokenRingOptions;

  constructor(...node: Parameters<RingMaker>) {
    super(...node);
    this.options = node[0];
  }

  /** Makes the node believe that this token came. */
  protected forge(token: Pick<Token, "epoch" | "sequence">, now: Millis): void {
    const { self, size, incarnation: to, next } = this.options;
    const { view } = this.status;
    const members = view.members.length > 0
      ? view.members
      : [{ node: self, incarnation: to, next }];
    const forged: Token = {
      ...token,
      grants: 0,
      waiting: [],
      view: { number: Math.max(1, view.number), members },
    };
    this.receive((self + 1) % size, { type: "token", to, token: forged }, now);
  }
}

class HastyStarter extends MistakenRing {
  override start(now: Millis): void {
    const { epoch, sequence } = this.status;
    this.forge({ epoch: Math.max(1, epoch), sequence: sequence + 1 }, now);
    super.start(now);
  }
}

class CarelessUnlocker extends MistakenRing {
  override unlock(request: LockRequest, now: Millis): void {
    const { epoch, sequence, owner } = this.status;
    super.unlock(request, now);
    if (owner !== this.options.self && epoch > 0) {
      this.forge({ epoch, sequence: sequence + 1 }, now);
    }
  }
}

class Collector extends TokenRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    if (message.type !== "token") return super.receive(from, message, now);
    const { token } = message;
    const { epoch, sequence } = this.status;
    const isOld = token.epoch === epoch && token.sequence <= sequence;
    const taken = isOld ? { ...token, sequence: sequence + 1 } : token;
    super.receive(from, { ...message, token: taken }, now);
  }
}

class Heir extends MistakenRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    const to = this.options.incarnation;
    super.receive(from, message.type === "token" ? { ...message, to } : message, now);
  }
}

class Listener extends TokenRing {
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

/** Answers in the name of the machines that it takes for dead. */
class Undertaker extends TokenRing {
  rejected(to: ProcessId, message: RingMessage, now: Millis): void {
    if (message.type === "renew") {
      const { epoch, incarnation, sentAt, isLease } = message;
      this.receive(to, { type: "support", epoch, incarnation, sentAt, isLease }, now);
    }
  }
}

class ForgetfulLeaver extends TokenRing {
  override get status(): TokenRingStatus {
    return { ...super.status, supportsUntil: -Infinity };
  }
}

class LateCounter extends TokenRing {
  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    super.receive(from, message.type === "support" ? { ...message, sentAt: now } : message, now);
  }
}

class Dreamer extends TokenRing {
  #wokeAt: Millis = -Infinity;

  override slept(sleptMs: Millis, now: Millis): void {
    this.#wokeAt = now;
    super.slept(sleptMs, now);
  }

  override receive(from: ProcessId, message: RingMessage, now: Millis): void {
    const isOld = message.type === "support" && message.sentAt < this.#wokeAt;
    super.receive(from, isOld ? { ...message, sentAt: this.#wokeAt } : message, now);
  }
}

/** The latest lease as the mistaken node counts it, but over for the real protocol. */
interface LongLease {
  until: Millis;
  over: { readonly request: LockRequest; readonly until: Millis } | null;
}

/** Reports longer leases than the real protocol has, and their ends later. */
class TrustingRing extends TokenRing {
  readonly #outbox: TokenRingOutbox;
  readonly #lease: LongLease;

  constructor(...[options, outbox, ...world]: Parameters<RingMaker>) {
    const lease: LongLease = { until: -Infinity, over: null };
    const longer = (until: Millis) => lease.until = until + options.leaseMs * MAX_DRIFT;
    const trusting: TokenRingOutbox = {
      ...outbox,
      granted: (request, fence, until) => outbox.granted(request, fence, longer(until)),
      extended: (request, until) => outbox.extended(request, longer(until)),
      lost: (request) => lease.over = { request, until: lease.until },
    };
    super(options, trusting, ...world);
    this.#outbox = outbox;
    this.#lease = lease;
  }

  override get deadline(): Millis {
    return Math.min(super.deadline, this.#lease.over?.until ?? Infinity);
  }

  override tick(now: Millis): void {
    super.tick(now);
    const { over } = this.#lease;
    if (over === null || now < over.until) return;
    this.#lease.over = null;
    this.#outbox.lost(over.request);
  }
}
