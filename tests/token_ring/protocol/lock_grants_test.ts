import assert from "node:assert/strict";
import fc from "fast-check";
import { LockGrants, LockQueue } from "../../../src/token_ring/protocol/lock_grants.ts";
import { fencingNumber, type Token } from "../../../src/token_ring/protocol/messages.ts";
import type { TokenRingOutbox } from "../../../src/token_ring/protocol/outbox.ts";
import {
  safeLeaseMs,
  type TokenRingOptions,
} from "../../../src/token_ring/protocol/ring_options.ts";

const LEASE_MS = 1000;
const NEEDED_MS = 250;
const SPAN_MS = safeLeaseMs(LEASE_MS);
const OPTIONS: TokenRingOptions = {
  self: 0,
  size: 3,
  incarnation: 1,
  next: null,
  leaseMs: LEASE_MS,
  idleHoldMs: 1000,
  vote: { epoch: 0, candidate: 0 },
  isQuarantined: false,
};
const TOKEN: Token = {
  epoch: 2,
  sequence: 5,
  grants: 8,
  waiting: [],
  view: { number: 1, members: [] },
};

/** The lock at a node, and its outputs. */
function lockAtNode(): { grants: LockGrants; outputs: unknown[][] } {
  const outputs: unknown[][] = [];
  const record = (method: string) => (...args: unknown[]) => void outputs.push([method, ...args]);
  const outbox: TokenRingOutbox = {
    send: record("send"),
    storeVote: record("store"),
    storeList: record("storeList"),
    tokenArrived: record("arrived"),
    viewChanged: record("viewed"),
    quorumChanged: record("quorum"),
    granted: record("granted"),
    extended: record("extended"),
    lost: record("lost"),
    busy: record("busy"),
    left: record("left"),
  };
  return { grants: new LockGrants(OPTIONS, outbox, () => NEEDED_MS), outputs };
}

/** Two of three support the token since then. */
function support(grants: LockGrants, sentAt: number): void {
  for (const node of [0, 1]) grants.recordSupport(TOKEN.epoch, node, sentAt);
}

Deno.test("a grant needs enough lease for its user to be warned of the expiry", () => {
  const { grants, outputs } = lockAtNode();
  grants.queue.add(7);
  assert.deepEqual(
    [grants.hasWaitingRequests, grants.isGrantDue],
    [true, false],
    "the token hasn't come",
  );
  grants.queue.scheduleAll();
  assert.ok(grants.isGrantDue);
  assert.equal(grants.mayGrant(TOKEN, 0), false);
  support(grants, 0);
  assert.equal(grants.mayGrant(TOKEN, SPAN_MS - NEEDED_MS + 1), false);
  assert.equal(grants.mayGrant(TOKEN, SPAN_MS - NEEDED_MS), true);
  assert.equal(grants.mayGrant({ ...TOKEN, epoch: 3 }, 0), false, "that is another token's lease");
  const granted = grants.grant(TOKEN);
  assert.equal(granted.grants, TOKEN.grants + 1);
  assert.deepEqual(outputs, [["granted", 7, fencingNumber(granted), SPAN_MS]]);
  assert.deepEqual([grants.isInUse, grants.needsToken, grants.hasWaitingRequests], [
    true,
    true,
    false,
  ]);
});

Deno.test("more support extends the grant in use, and without it the grant is lost", () => {
  const { grants, outputs } = lockAtNode();
  grants.queue.add(7);
  grants.queue.scheduleAll();
  support(grants, 0);
  grants.grant(TOKEN);
  outputs.length = 0;
  support(grants, 300);
  assert.deepEqual(outputs, [["extended", 7, 300 + SPAN_MS]]);
  assert.equal(grants.deadline, 300 + SPAN_MS);
  grants.revokeIfExpired(300 + SPAN_MS - 1);
  assert.ok(grants.isInUse);
  grants.revokeIfExpired(300 + SPAN_MS);
  grants.revokeIfExpired(300 + SPAN_MS);
  assert.deepEqual(outputs.slice(1), [["lost", 7]]);
  assert.deepEqual([grants.isInUse, grants.fence, grants.deadline], [false, null, Infinity]);
});

Deno.test("releasing returns whether the request held the lock", () => {
  const { grants, outputs } = lockAtNode();
  for (const request of [1, 2, 3]) grants.queue.add(request);
  grants.queue.scheduleAll();
  support(grants, 0);
  const once = grants.grant(TOKEN);
  assert.equal(grants.isGrantDue, false, "the lock is in use");
  assert.deepEqual([grants.release(2), grants.release(1)], [false, true]);
  assert.ok(grants.isGrantDue);
  grants.grant(once);
  assert.deepEqual(outputs.map(([, request]) => request), [1, 3]);
  assert.equal(grants.queue.size, 0);
});

Deno.test("at the end nothing waits, nothing is in use, and there is no lease", () => {
  const { grants, outputs } = lockAtNode();
  for (const request of [1, 2]) grants.queue.add(request);
  grants.queue.scheduleAll();
  support(grants, 0);
  grants.grant(TOKEN);
  outputs.length = 0;
  grants.clear();
  assert.deepEqual([grants.needsToken, grants.hasWaitingRequests, grants.fence], [
    false,
    false,
    null,
  ]);
  assert.equal(grants.mayGrant(TOKEN, 0), false);
  assert.deepEqual(outputs, []);
});

function queueOf(...requests: number[]): LockQueue {
  const queue = new LockQueue();
  for (const request of requests) queue.add(request);
  return queue;
}

Deno.test("no request is served before the token arrives", () => {
  const queue = queueOf(1, 2);
  assert.equal(queue.next, null);
  assert.equal(queue.isEmpty, false);
  assert.equal(queue.size, 2);
});

Deno.test("the requests waiting when the token arrives are served in order, and later ones aren't", () => {
  const queue = queueOf(1, 2);
  queue.scheduleAll();
  queue.add(3);
  assert.equal(queue.take(), 1);
  assert.equal(queue.next, 2);
  assert.equal(queue.take(), 2);
  assert.equal(queue.next, null, "3 waits for the next visit");
  assert.equal(queue.size, 1);
  queue.scheduleAll();
  assert.equal(queue.take(), 3);
  assert.ok(queue.isEmpty);
});

Deno.test("a request that is withdrawn makes room for none that came later", () => {
  const queue = queueOf(1, 2, 3);
  queue.scheduleAll();
  queue.add(4);
  queue.remove(2);
  assert.deepEqual([queue.take(), queue.take()], [1, 3]);
  assert.equal(queue.next, null);
  queue.remove(4);
  assert.ok(queue.isEmpty);
});

Deno.test("withdrawing a later request takes no other request's turn away", () => {
  const queue = queueOf(1, 2);
  queue.scheduleAll();
  queue.add(3);
  queue.remove(3);
  queue.remove(99);
  assert.deepEqual([queue.take(), queue.take(), queue.next], [1, 2, null]);
});

Deno.test("after clearing, no request waits and no turn is left over", () => {
  const queue = queueOf(1, 2);
  queue.scheduleAll();
  queue.add(3);
  queue.clear();
  assert.deepEqual([queue.size, queue.next], [0, null]);
  queue.add(4);
  assert.deepEqual([queue.size, queue.next], [1, null]);
});

Deno.test("for any requests and withdrawals, each visit serves those that were waiting at its start", () => {
  const steps = fc.array(fc.constantFrom("add", "remove", "take", "visit"), { maxLength: 60 });
  fc.assert(fc.property(steps, fc.infiniteStream(fc.nat()), (all, picks) => {
    const queue = new LockQueue();
    const waiting: number[] = [];
    let turns: number[] = [];
    let requests = 0;
    for (const step of all) {
      if (step === "add") {
        waiting.push(++requests);
        queue.add(requests);
      } else if (step === "visit") {
        turns = [...waiting];
        queue.scheduleAll();
      } else if (step === "remove" && waiting.length > 0) {
        const request = waiting[picks.next().value! % waiting.length]!;
        waiting.splice(waiting.indexOf(request), 1);
        turns = turns.filter((each) => each !== request);
        queue.remove(request);
      } else if (step === "take" && turns.length > 0) {
        assert.equal(queue.take(), turns[0]);
        waiting.shift();
        turns.shift();
      }
      assert.equal(queue.next, turns[0] ?? null);
      assert.equal(queue.size, waiting.length);
    }
  }));
});
