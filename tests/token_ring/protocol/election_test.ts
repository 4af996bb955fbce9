import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { Acceptor } from "../../../src/token_ring/protocol/acceptor.ts";
import { Campaign, Election } from "../../../src/token_ring/protocol/election.ts";
import {
  MAX_EPOCH,
  type PreVoteReply,
  type PromiseMessage,
  type Refuse,
} from "../../../src/token_ring/protocol/messages.ts";
import { computeRingTiming } from "../../../src/token_ring/protocol/ring_options.ts";
import { RoundTrips } from "../../../src/token_ring/protocol/round_trips.ts";
import { ringContext } from "./ring_context.ts";

const LEASE_MS = 1000;
const timing = computeRingTiming(LEASE_MS);
const NOTHING = { epoch: 0, sequence: 0 };

/** Node 0 of five, at its first start unless it has voted. */
function election(epoch = 0, seed = 1): { election: Election; acceptor: Acceptor } {
  const vote = { epoch, candidate: 0 };
  const context = ringContext(LEASE_MS, { size: 5, vote, random: new Random(seed) });
  const acceptor = new Acceptor(context, 0);
  const roundTrips = new RoundTrips(5, LEASE_MS);
  return { election: new Election(context, acceptor, roundTrips, () => 0, 0), acceptor };
}

/** The same, when it has asked the others for their votes in epoch 1. */
function candidate(): Election {
  const { election: one } = election();
  one.start(0);
  assert.equal(one.advance(NOTHING, 0, 0)?.epoch, 1);
  return one;
}

function promise(
  epoch: number,
  incarnation = 1,
  lastToken = NOTHING,
  viewNumber = 0,
): PromiseMessage {
  return {
    type: "promise",
    toIncarnation: 1,
    epoch,
    incarnation,
    next: null,
    lastToken,
    viewNumber,
    fenceLimit: 0,
  };
}

function refusal(epoch: number, highestEpoch: number, waitMs: number): Refuse {
  return { type: "refuse", epoch, highestEpoch, waitMs };
}

function preVote(highestEpoch: number, waitMs: number): PreVoteReply {
  return { type: "prevoteReply", highestEpoch, waitMs };
}

/** Makes a node ask for pre-votes and get them. Returns the epoch that it then proposes. */
function proposed(one: Election, now: number): number | null | undefined {
  assert.equal(one.advance(NOTHING, 0, now)?.epoch, null);
  for (const node of [1, 2]) one.receivePreVote(node, preVote(0, 0), now);
  return one.advance(NOTHING, 0, now)?.epoch;
}

Deno.test("without a majority of pre-votes, a node asks for no votes", () => {
  const { election: one } = election(4);
  for (let round = 0; round < 3; round++) {
    const now = one.deadline;
    assert.equal(one.advance(NOTHING, 0, now)?.epoch, null);
    // Pre-votes of different rounds don't add up.
    one.receivePreVote(1 + round, preVote(4, 0), now);
    one.receivePreVote(4, preVote(4, 500), now);
    assert.equal(one.advance(NOTHING, 0, now), null);
  }
});

Deno.test("the answers to a pre-vote give the candidate the epoch to ask for", () => {
  const { election: one } = election(4);
  const now = one.deadline;
  one.advance(NOTHING, 0, now);
  one.receivePreVote(1, preVote(8, 0), now);
  one.receivePreVote(2, preVote(4, 0), now);
  assert.equal(one.advance(NOTHING, 0, now)?.epoch, 9);
});

Deno.test("a late vote or refusal doesn't count as a pre-vote", () => {
  const { election: one } = election(4);
  const now = one.deadline;
  one.advance(NOTHING, 0, now);
  one.receivePreVote(1, preVote(4, 0), now);
  one.receiveRefusal(2, refusal(1, 4, 0), now);
  one.receivePromise(3, promise(1));
  assert.equal(one.advance(NOTHING, 0, now), null);
});

Deno.test("a node that has just seen the token gives a pre-vote only to a better-informed candidate", () => {
  const { election: one } = election(4);
  one.resetTimer(100);
  assert.equal(one.preVoteWaitMs(1, false, 100), timing.heartbeatFreshMs);
  assert.equal(one.preVoteWaitMs(1, true, 100), 0);
  assert.equal(one.preVoteWaitMs(1, false, 100 + timing.heartbeatFreshMs), 0);
});

Deno.test("a node started without a known token campaigns immediately, in the first epoch", () => {
  const { election: one } = election();
  one.start(50);
  assert.equal(one.deadline, 50);
  assert.equal(one.advance(NOTHING, 0, 50)?.epoch, 1);
});

Deno.test("a node with an earlier epoch and no heartbeat campaigns immediately, in the next epoch", () => {
  const { election: one } = election(4);
  one.start(50);
  assert.equal(proposed(one, 50), 5);
});

Deno.test("a node that has seen a heartbeat waits for the next one, started or not", () => {
  const { election: one } = election(4);
  one.resetTimer(10);
  one.start(50);
  assert.ok(
    one.deadline >= 10 + timing.electionTimeoutMs &&
      one.deadline <= 10 + 1.25 * timing.electionTimeoutMs,
  );
  assert.equal(one.advance(NOTHING, 0, 10 + timing.electionTimeoutMs - 1), null);
});

Deno.test("each heartbeat postpones the campaign, and nodes have different timeouts", () => {
  const deadlines = [1, 2, 3, 4, 5].map((seed) => {
    const { election: one } = election(4, seed);
    one.resetTimer(700);
    return one.deadline;
  });
  for (const deadline of deadlines) {
    assert.ok(
      deadline >= 700 + timing.electionTimeoutMs &&
        deadline <= 700 + 1.25 * timing.electionTimeoutMs,
    );
  }
  assert.equal(new Set(deadlines).size, deadlines.length);
});

Deno.test("shortly after a heartbeat, a candidate with an older token gets no vote", () => {
  const { election: one } = election();
  one.resetTimer(100);
  assert.deepEqual(one.checkVoteRequest(1, 1, true, false, 100), {
    highestEpoch: 0,
    waitMs: timing.heartbeatFreshMs,
  });
  assert.equal(one.checkVoteRequest(1, 1, false, false, 100), null, "the other knows as much");
  assert.equal(one.checkVoteRequest(1, 1, true, false, 100 + timing.heartbeatFreshMs), null);
});

Deno.test("the candidate's own vote is cast last, when it decides", () => {
  const { election: one, acceptor } = election();
  one.start(0);
  const epoch = one.advance(NOTHING, 0, 0)!.epoch!;
  one.receivePromise(1, promise(epoch));
  assert.equal(one.tryWin(1), null);
  assert.equal(acceptor.vote.epoch, 0, "it has not voted, and refuses no token");
  one.receivePromise(2, promise(epoch));
  assert.deepEqual(one.tryWin(2)?.vote, { epoch, candidate: 0 });
  assert.deepEqual(acceptor.vote, { epoch, candidate: 0 });
});

Deno.test("a vote for another epoch, or twice by one node, makes no majority", () => {
  const one = candidate();
  one.receivePromise(1, promise(1));
  one.receivePromise(1, promise(1));
  one.receivePromise(2, promise(2));
  assert.equal(one.tryWin(1), null);
});

Deno.test("votes received before a heartbeat don't count after it", () => {
  const one = candidate();
  one.receivePromise(1, promise(1));
  one.resetTimer(1);
  one.receivePromise(2, promise(1));
  one.receivePromise(3, promise(1));
  assert.equal(one.tryWin(2), null);
});

Deno.test("no token is made without the candidate's own vote, which a restart remembers", () => {
  const { election: one, acceptor } = election(4);
  const at = one.deadline;
  assert.equal(proposed(one, at), 5);
  for (const node of [1, 2, 3, 4]) one.receivePromise(node, promise(5));
  // It supports a token of epoch 4 by now: a process after it would ask for votes in 5 again.
  acceptor.support(4, false, at + 1);
  const result = one.tryWin(at + 1);
  assert.ok(result === null || result.vote !== null, "nothing would keep 5 from being made twice");
});

Deno.test("the same epoch is asked for again, after pauses, and only of those who haven't voted", () => {
  const one = candidate();
  one.receivePromise(3, promise(1, 77));
  const pauses: number[] = [];
  let last = 0;
  for (let i = 0; i < 10; i++) {
    const now = one.deadline;
    const proposal = one.advance(NOTHING, 0, now)!;
    assert.equal(proposal.epoch, 1);
    assert.deepEqual(proposal.voters, [{ node: 3, incarnation: 77, next: null }]);
    pauses.push(now - last);
    last = now;
  }
  assert.ok(pauses.every((ms) => ms >= timing.campaignMinMs && ms <= timing.campaignMaxMs));
  assert.ok(new Set(pauses).size > 5, "two candidates don't go on disturbing each other");
});

Deno.test("a node sends no requests before its deadline", () => {
  const one = candidate();
  assert.equal(one.advance(NOTHING, 0, one.deadline - 1), null);
});

Deno.test("a candidate that learns of a higher epoch asks for one above that", () => {
  const one = candidate();
  one.receiveRefusal(1, refusal(1, 6, 0), 1);
  assert.equal(proposed(one, one.deadline), 7);
});

Deno.test("a candidate retries when a supporter's wait ends, and no later than it would have", () => {
  const one = candidate();
  const planned = one.deadline;
  one.receiveRefusal(1, refusal(1, 0, 5), 2);
  assert.ok(one.deadline > 2 && one.deadline <= planned);
  const soon = one.deadline;
  one.receiveRefusal(1, refusal(1, 0, 5000), 2);
  assert.equal(one.deadline, soon);
});

Deno.test("a refusal of another epoch changes nothing", () => {
  const one = candidate();
  const planned = one.deadline;
  one.receiveRefusal(1, refusal(2, 99, 1), 1);
  assert.equal(one.deadline, planned);
  assert.equal(one.advance(NOTHING, 0, planned)?.epoch, 1);
});

Deno.test("a node that supports a token doesn't campaign until its support has expired", () => {
  const { election: one, acceptor } = election(4);
  const now = one.deadline;
  acceptor.support(4, false, now - 10);
  assert.equal(one.advance(NOTHING, 0, now), null);
  // Not exactly then, when all others might campaign too.
  assert.ok(one.deadline > now - 10 + LEASE_MS && one.deadline <= now - 10 + LEASE_MS * 1.1);
  assert.equal(proposed(one, one.deadline), 5);
});

Deno.test("a superseded token is replaced immediately, above the epoch that superseded it", () => {
  const { election: one } = election(4);
  one.resetTimer(100);
  one.tokenSuperseded(9, 150);
  assert.equal(one.deadline, 150);
  assert.equal(proposed(one, 150), 10);
});

Deno.test("a voter gives its candidate less time than the election timeout", () => {
  const { election: one, acceptor } = election(4);
  acceptor.castVote(5, 3, 200);
  one.votedForOther(200);
  assert.ok(one.deadline >= 200 + timing.campaignMaxMs);
  assert.ok(one.deadline <= 200 + 2 * timing.campaignMaxMs);
  one.resetTimer(300);
  assert.ok(
    one.deadline >= 300 + timing.electionTimeoutMs,
    "a heartbeat restores the full timeout",
  );
});

Deno.test("after the last epoch there are no more, and no deadline", () => {
  const { election: last } = election(MAX_EPOCH - 1);
  assert.equal(proposed(last, last.deadline), MAX_EPOCH);
  const { election: over } = election(MAX_EPOCH);
  assert.equal(over.advance(NOTHING, 0, over.deadline), null);
  assert.equal(over.deadline, Infinity);
});

Deno.test("a node that votes twice counts once, with its latest incarnation", () => {
  const campaign = new Campaign(4, { epoch: 3, sequence: 10 }, 2, 0);
  campaign.addVote(1, promise(4, 11));
  campaign.addVote(1, promise(4, 12));
  assert.equal(campaign.voteCount, 1);
  assert.deepEqual(campaign.voters, [{ node: 1, incarnation: 12, next: null }]);
});

Deno.test("the new token continues from the highest sequence and view that any voter has seen", () => {
  const campaign = new Campaign(4, { epoch: 3, sequence: 10 }, 2, 0);
  assert.deepEqual([campaign.sequence, campaign.viewNumber], [10, 2]);
  campaign.addVote(1, promise(4, 11, { epoch: 3, sequence: 15 }, 1));
  campaign.addVote(2, promise(4, 12, { epoch: 2, sequence: 90 }, 7));
  campaign.addVote(3, promise(4, 13, { epoch: 3, sequence: 12 }, 3));
  assert.deepEqual([campaign.sequence, campaign.viewNumber], [90, 7]);
});

Deno.test("voters keep their preferred successors", () => {
  const campaign = new Campaign(1, NOTHING, 0, 0);
  campaign.addVote(2, { ...promise(1, 5), next: 0 });
  assert.deepEqual(campaign.voters, [{ node: 2, incarnation: 5, next: 0 }]);
});
