import assert from "node:assert/strict";
import type { Token } from "../../../src/token_ring/protocol/messages.ts";
import { Handover, TokenLocation } from "../../../src/token_ring/protocol/token_location.ts";
import { TokenPassing } from "../../../src/token_ring/protocol/token_passing.ts";

const TO = { node: 1, incarnation: 11, next: null };

function token(epoch: number, sequence: number): Token {
  return { epoch, sequence, fence: 0, view: { number: 1, members: [TO] }, waiting: [] };
}

/** Node 0, which has the token if one is given. */
function locate(here?: Token) {
  const ring = new TokenPassing(0, 100);
  const location = new TokenLocation(0, ring);
  if (here !== undefined) {
    ring.receive(here, 0);
    location.recordArrival(here);
  }
  return { location, ring };
}

function handover(failureTimeoutMs = 600): Handover {
  return new Handover(token(3, 40), TO, failureTimeoutMs, 1000);
}

/** Returns the retransmission times up to a limit, polling at each deadline. */
function resends(of: Handover, untilMs: number): number[] {
  const times: number[] = [];
  while (of.deadline < Math.min(of.timeoutAt, untilMs)) {
    const at = of.deadline;
    if (of.claimDueResend(at)) times.push(at - 1000);
  }
  return times;
}

Deno.test("a token that is not acknowledged is sent again, at first soon and then less often", () => {
  assert.deepEqual(resends(handover(2000), 2000), [20, 60, 140, 300, 500, 700, 900]);
});

Deno.test("a token is due once for each time, and not before", () => {
  const sent = handover();
  assert.equal(sent.claimDueResend(1019), false);
  assert.equal(sent.claimDueResend(1020), true);
  assert.equal(sent.claimDueResend(1020), false);
});

Deno.test("after a sleep the token is retransmitted once, not for each missed deadline", () => {
  const sent = handover(5000);
  assert.equal(sent.claimDueResend(3000), true);
  assert.equal(sent.claimDueResend(3000), false);
  assert.ok(sent.deadline > 3000);
});

Deno.test("the handover times out, and the timeout is a deadline", () => {
  const sent = handover(30);
  assert.equal(sent.timeoutAt, 1030);
  sent.claimDueResend(1020);
  assert.equal(sent.deadline, 1030);
});

Deno.test("the receiver's ack, or any later version of the token, completes the handover", () => {
  const confirms = (epoch, sequence) => {
    const { location } = locate();
    location.recordHandover(handover());
    return location.observeVersion({ epoch, sequence });
  };
  assert.equal(confirms(3, 39), false);
  assert.equal(confirms(3, 40), true);
  assert.equal(confirms(3, 45), true);
  assert.equal(confirms(4, 1), true, "a new epoch");
  assert.equal(confirms(2, 99), false, "an old one says nothing");
});

Deno.test("a token version is new once, and a higher epoch is new whatever its sequence", () => {
  const { location } = locate();
  assert.ok(location.isNew(token(1, 1)));
  location.recordArrival(token(1, 7));
  assert.deepEqual([1, 7, 8].map((sequence) => location.isNew(token(1, sequence))), [
    false,
    false,
    true,
  ]);
  assert.ok(location.isNew(token(2, 1)));
  assert.deepEqual([6, 7].map((sequence) => location.isOutdated(token(1, sequence))), [
    true,
    false,
  ]);
});

Deno.test("a passed token is in transit until another node reports it or a later version", () => {
  for (const seen of [token(1, 8), token(1, 9), token(2, 1)]) {
    const { location, ring } = locate(token(1, 7));
    assert.deepEqual([location.owner, location.epoch], [0, 1]);
    location.recordHandover(new Handover(ring.pass(), TO, 600, 0));
    assert.deepEqual([ring.token, location.owner, location.epoch], [null, 1, 1]);
    assert.equal(location.observeVersion(token(1, 7)), false, "that was seen before it went on");
    assert.notEqual(location.handover, null);
    assert.equal(location.observeVersion(seen), true);
    assert.deepEqual([location.handover, location.epoch], [null, null]);
    assert.equal(location.observeVersion(seen), false, "it arrives once");
  }
});

Deno.test("a version seen elsewhere is remembered, unless it is older", () => {
  const { location } = locate();
  location.observeVersion({ epoch: 2, sequence: 5 });
  location.observeVersion({ epoch: 1, sequence: 9 });
  assert.deepEqual(location.latestVersion, { epoch: 2, sequence: 5 });
  location.recordOwner(3, 77);
  assert.deepEqual([location.owner, location.fence], [3, 77]);
  location.recordArrival(token(2, 6));
  assert.equal(location.fence, null, "that was a grant of another node");
});

Deno.test("retiring an epoch retires the older ones too, but not the next", () => {
  const { location } = locate();
  assert.equal(location.isRetired(1), false);
  location.retire(4);
  location.retire(2);
  assert.deepEqual([2, 4, 5].map((epoch) => location.isRetired(epoch)), [true, true, false]);
});

Deno.test("a lost token has no owner, but its version is remembered", () => {
  const { location, ring } = locate(token(3, 4));
  location.markLost();
  assert.deepEqual([ring.token, location.epoch, location.owner], [null, null, null]);
  assert.equal(location.isNew(token(3, 4)), false);
});
