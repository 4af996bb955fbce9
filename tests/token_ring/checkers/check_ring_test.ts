/**
 * Tests the token ring's checkers with a correct history, one history for each kind of violation,
 * and naive reference checkers for the safety properties that must agree on random histories.
 */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import {
  checkExclusion,
  checkFencing,
  checkOneToken,
  checkRing,
} from "../../../src/token_ring/checkers/check_ring.ts";
import type {
  LockGranted,
  RingEvent,
  RingHistory,
  RingNodeState,
  TokenArrived,
} from "../../../src/token_ring/history/ring_history.ts";
import { effort } from "../../effort.ts";

const NODES = 3;
const NOTICE_MS = 10;

/** Builds a history that by default is settled from time 0. */
class HistoryBuilder {
  readonly events: RingEvent[] = [];
  readonly #asked = new Map<number, number>();

  ask(at: number, node: number, request: number): this {
    this.events.push({ event: "asked", at, node, request });
    this.#asked.set(request, node);
    return this;
  }

  withdraw(at: number, request: number): this {
    this.events.push({ event: "withdrawn", at, node: this.#asked.get(request)!, request });
    return this;
  }

  grant(at: number, request: number, fence: number): this {
    this.events.push({ event: "granted", at, node: this.#asked.get(request)!, request, fence });
    return this;
  }

  end(at: number, request: number): this {
    this.events.push({ event: "ended", at, node: this.#asked.get(request)!, request });
    return this;
  }

  arrive(at: number, node: number, sequence: number, epoch = 1): this {
    this.events.push({ event: "arrived", at, node, epoch, sequence });
    return this;
  }

  history(change: Partial<RingHistory> = {}): RingHistory {
    const known: RingNodeState = { epoch: 1, view: 1, members: [0, 1, 2], hasNoQuorum: false };
    return {
      nodes: NODES,
      events: this.events,
      settledAt: 0,
      quietAt: 900,
      endAt: 1000,
      wantDeliveryMs: NOTICE_MS,
      bounds: { hopMs: 1, grantMs: 100, wantDeliveryMs: 500, recoveryMs: 1000 },
      crashes: [],
      faultFreePeriods: [],
      skipsIdleMembers: false,
      killedJobs: [],
      finalStates: [known, known, known],
      ...change,
    };
  }

  check(change: Partial<RingHistory> = {}): string[] {
    return checkRing(this.history(change)).map(({ property, witness }) =>
      `${property}: ${witness}`
    );
  }
}

/** A token that goes round once. */
function round(): HistoryBuilder {
  return new HistoryBuilder().arrive(1, 0, 1).arrive(2, 1, 2).arrive(3, 2, 3);
}

Deno.test("a correct history has no violations", () => {
  const builder = new HistoryBuilder()
    .arrive(1, 0, 1)
    .ask(2, 0, 1).grant(2, 1, 1).ask(3, 1, 2).ask(4, 2, 3).end(5, 1)
    .arrive(6, 1, 2).grant(6, 2, 2).end(7, 2)
    .arrive(7, 2, 3).withdraw(8, 3).ask(9, 2, 4).grant(9, 4, 3).end(9, 4);
  assert.deepEqual(builder.check(), []);
});

Deno.test("two nodes use the lock at the same time", () => {
  const builder = round().ask(4, 0, 1).ask(4, 1, 2).grant(5, 1, 7).grant(8, 2, 8).end(9, 1).end(
    9,
    2,
  );
  assert.deepEqual(builder.check(), [
    "exclusion: node 1 got the lock at 0.008 s with fencing number 8, while node 0 used it until " +
    "0.009 s with 7",
  ]);
});

Deno.test("a long use overlaps with one that is not the next", () => {
  const builder = round().ask(4, 0, 1).ask(4, 1, 2).ask(4, 2, 3)
    .grant(5, 1, 7).grant(5, 2, 8).end(5, 2).grant(6, 3, 9);
  const [first] = builder.check({ quietAt: Infinity, settledAt: Infinity });
  assert.match(first!, /^exclusion: node 1 got the lock at 0.005 s/);
});

Deno.test("one use may end at the moment the next starts, in either order of events", () => {
  const builder = round().ask(4, 0, 1).ask(4, 1, 2).grant(5, 1, 7).grant(8, 2, 8).end(8, 1).end(
    9,
    2,
  );
  assert.deepEqual(builder.check(), []);
});

Deno.test("a use that never ends", () => {
  const builder = round().ask(4, 0, 1).ask(4, 1, 2).grant(5, 1, 7).grant(8, 2, 8);
  assert.match(builder.check()[0]!, /^exclusion: .* while node 0 used it until the end with 7$/);
});

Deno.test("a fencing number that repeats or decreases", () => {
  for (const fence of [7, 6]) {
    const builder = round().ask(4, 0, 1).ask(4, 1, 2)
      .grant(5, 1, 7).end(6, 1).grant(8, 2, fence).end(9, 2);
    assert.deepEqual(builder.check(), [
      `fencing: node 1 got the lock with fencing number ${fence} at 0.008 s, after node 0 got it ` +
      "with 7",
    ]);
  }
});

Deno.test("a token that arrives twice, too early, or with a lower number", () => {
  for (const [sequence, arrivedAt] of [[3, 2], [5, 2], [2, 0]] as const) {
    const builder = round().arrive(4, arrivedAt, sequence);
    assert.deepEqual(builder.check(), [
      `one-token: in epoch 1 token ${sequence} arrived at node ${arrivedAt} at 0.004 s, after token 3 had ` +
      `arrived at node 2: this one first appeared at node ${arrivedAt}, and the other was created at node 0 at ` +
      "0.001 s",
    ]);
  }
});

Deno.test("an epoch may be used again once after state files were lost", () => {
  const check = (builder, stateLosses) => checkOneToken(builder.history({ stateLosses }))?.property;
  const reused = () => round().arrive(10, 1, 1).arrive(11, 2, 2);
  assert.equal(check(reused(), [5]), undefined);
  assert.equal(check(reused(), []), "one-token");
  assert.equal(check(reused(), [0.5]), "one-token", "lost before the first token");
  assert.equal(check(reused(), [12]), "one-token", "lost after the second token");
  assert.equal(check(reused().arrive(12, 0, 1), [5]), "one-token", "a third token");
});

Deno.test("a superseded token beside a new one is still unique in its epoch", () => {
  const builder = new HistoryBuilder().arrive(1, 0, 1).arrive(2, 1, 9, 2).arrive(3, 1, 2).arrive(
    4,
    2,
    10,
    2,
  );
  const known = { epoch: 2, view: 1, members: [0, 1, 2], hasNoQuorum: false };
  assert.deepEqual(builder.check({ settledAt: 4, finalStates: [known, known, known] }), []);
});

Deno.test("the token is replaced although there are no faults", () => {
  assert.deepEqual(round().arrive(5, 0, 9, 2).check(), [
    "alive: although there were no more faults, a token of epoch 2 arrived at node 0 at 0.005 s, " +
    "after one of epoch 1 had arrived at node 0",
  ]);
  assert.deepEqual(round().arrive(5, 0, 9, 2).arrive(6, 1, 10, 2).check({ settledAt: 6 }), []);
});

Deno.test("no token exists although there are no faults", () => {
  assert.deepEqual(round().check({ settledAt: 4 }), [
    "alive: there was no token, although there were no more faults",
  ]);
  assert.deepEqual(round().check({ settledAt: 4, quietAt: Infinity }), []);
});

Deno.test("at the end a node is down, outside the view, or in a different state", () => {
  const known = { epoch: 1, view: 3, members: [0, 1, 2], hasNoQuorum: false };
  assert.deepEqual(round().check({ finalStates: [known, null, known] }), [
    "alive: node 1 wasn't up at the end",
  ]);
  assert.deepEqual(round().check({ finalStates: [known, known, { ...known, members: [0, 2] }] }), [
    "alive: at the end, node 2 had a view of 2 of 3 nodes",
  ]);
  for (const other of [{ epoch: 2 }, { view: 4 }, { members: [0, 2, 1] }]) {
    const [witness] = round().check({ finalStates: [known, known, { ...known, ...other }] });
    assert.match(
      witness!,
      /^alive: at the end, node 0 had epoch 1 and view 3 \(0, 1, 2\), and node 2 /,
    );
  }
});

Deno.test("a request waits forever, unless the run ended before the ring settled", () => {
  assert.deepEqual(round().ask(5, 1, 1).check(), [
    "served: node 1 asked for the lock at 0.005 s, and was still waiting at the end, at 1 s",
  ]);
  assert.deepEqual(round().ask(5, 1, 1).check({ settledAt: Infinity, quietAt: Infinity }), []);
});

Deno.test("the token passes by a waiter", () => {
  const builder = new HistoryBuilder().arrive(1, 0, 1).ask(2, 2, 1)
    .arrive(3, 1, 2).arrive(4, 0, 3).arrive(5, 1, 4).arrive(6, 2, 5).grant(6, 1, 1).end(7, 1);
  assert.deepEqual(builder.check(), [
    "rotation: the token arrived at node 1 a second time at 0.005 s, while node 2 had been " +
    "waiting for it since 0.002 s",
  ]);
  assert.deepEqual(builder.check({ settledAt: 3.5 }), []);
});

Deno.test("the token's owner serves itself repeatedly while another node waits", () => {
  const wait = (laterMs: number) =>
    round().ask(10, 0, 1).ask(10 + laterMs, 2, 2).grant(30, 2, 1).end(30, 2)
      .arrive(31, 0, 4).grant(31, 1, 2).end(32, 1).check();
  assert.deepEqual(wait(NOTICE_MS), []);
  assert.deepEqual(wait(NOTICE_MS + 1), [
    "rotation: node 2 got the lock at 0.03 s for a request made at 0.021 s, when the token " +
    "was there and node 0 had been waiting for it since 0.01 s",
  ]);
});

Deno.test("a free lock is not granted in time", () => {
  // 500 ms for the `want` to arrive, 100 ms for a lease, and a hop.
  const bounds = { hopMs: 1, grantMs: 100, wantDeliveryMs: 500, recoveryMs: 1000 };
  const waiting = (ms: number) =>
    new HistoryBuilder().arrive(1, 0, 1).ask(2, 1, 1).arrive(3, 1, 2).grant(2 + ms, 1, 1).end(
      900,
      1,
    )
      .arrive(901, 2, 3).check({ bounds });
  assert.deepEqual(waiting(601), []);
  assert.deepEqual(waiting(602), [
    "pace: node 1 asked for the lock at 0.002 s and waited for 0.602 s while it was free; " +
    "network delays account for only 0.601 s",
  ]);
});

Deno.test("time in which others use the lock is no delay", () => {
  const builder = new HistoryBuilder().arrive(1, 0, 1).ask(2, 0, 1).grant(3, 1, 1).ask(4, 1, 2).end(
    890,
    1,
  )
    .arrive(891, 1, 2).grant(892, 2, 2).end(893, 2).arrive(894, 2, 3);
  assert.deepEqual(builder.check(), []);
});

Deno.test("a late replacement of a lost token only counts if there is no other fault", () => {
  const builder = new HistoryBuilder().arrive(1, 0, 1).arrive(1500, 1, 2, 2).arrive(1501, 2, 3, 2);
  const check = (faultFreeUntil: number) =>
    builder.check({
      settledAt: 1501,
      quietAt: 1600,
      endAt: 1700,
      crashes: [{ node: 0, at: 10, faultFreeUntil }],
    });
  assert.deepEqual(check(1009), []);
  assert.deepEqual(check(1010), [
    "pace: node 0 crashed with the token at 0.01 s, and it wasn't replaced until 1.5 s, " +
    "although there was no other fault",
  ]);
});

Deno.test("candidates ask for one epoch after another without backoff", () => {
  const check = (epoch: number) =>
    new HistoryBuilder().arrive(1, 0, 1).arrive(100, 1, 2, epoch).check({
      settledAt: 100,
      quietAt: Infinity,
      bounds: {
        hopMs: 1,
        grantMs: 1,
        wantDeliveryMs: 1,
        recoveryMs: 1,
        campaigns: { processes: 3, backoffMs: 50 },
      },
    }).filter((words) => words.startsWith("pace"));
  // Two for each token, and three for each of three nodes.
  assert.deepEqual(check(13), []);
  assert.deepEqual(check(14), [
    "pace: a token of epoch 14 arrived at node 1 at 0.1 s, but candidates that back off can't have asked " +
    "for more than 13 epochs by then",
  ]);
});

Deno.test("a token is replaced in a period without faults", () => {
  const builder = new HistoryBuilder().arrive(1, 0, 1).arrive(50, 1, 2, 2).arrive(51, 2, 3, 2);
  const check = (since: number) =>
    builder.check({ settledAt: 51, faultFreePeriods: [{ since, until: Infinity }] });
  assert.deepEqual(check(50), []);
  assert.deepEqual(check(20), [
    "alive: at 0.05 s a new token of epoch 2 arrived at node 1, although there had been no faults " +
    "since 0.02 s",
  ]);
});

Deno.test("a ring takes too long to create a token after the faults have ended", () => {
  const builder = new HistoryBuilder().arrive(1, 0, 1).arrive(50, 1, 2, 2).arrive(51, 2, 3, 2);
  assert.deepEqual(builder.check({ settledAt: 50 }), [
    "alive: the last token was seen at 0.001 s, and a new one was created only at 0.05 s, " +
    "long after the last fault",
  ]);
});

Deno.test("a node still reports no quorum at the end", () => {
  const known: RingNodeState = { epoch: 1, view: 1, members: [0, 1, 2], hasNoQuorum: false };
  assert.deepEqual(
    round().check({ finalStates: [known, { ...known, hasNoQuorum: true }, known] }),
    [
      "alive: at the end, node 1 reported no quorum",
    ],
  );
});

/** Three requests of two nodes and hops of two epochs, in any order and with any numbers. */
function randomHistory(random: Random): RingHistory {
  const builder = new HistoryBuilder();
  const open: number[] = [];
  let at = 0;
  let request = 0;
  for (let i = 0; i < 8; i++) {
    at += random.below(2);
    const what = random.below(3);
    if (what === 0) builder.ask(at, random.below(2), ++request).grant(at, request, random.below(4));
    if (what === 0) open.push(request);
    if (what === 1 && open.length > 0) {
      builder.end(at, open.splice(random.below(open.length), 1)[0]!);
    }
    if (what === 2) builder.arrive(at, random.below(2), random.below(4), 1 + random.below(2));
  }
  return builder.history();
}

/** Compares each pair of uses. */
function areApart({ events }: RingHistory): boolean {
  const uses = events.filter((event): event is LockGranted => event.event === "granted")
    .map(({ request, at }) => ({
      from: at,
      to: events.find((event) => event.event === "ended" && event.request === request)?.at ??
        Infinity,
    }));
  return uses.every((one, i) => uses.every((other, j) => j <= i || one.to <= other.from));
}

/** Compares each pair of grants. */
function doFencesGrow({ events }: RingHistory): boolean {
  const grants = events.filter((event): event is LockGranted => event.event === "granted");
  return grants.every((one, i) => grants.every((other, j) => j <= i || one.fence < other.fence));
}

/** Compares an epoch's sequence numbers with the expected ones. */
function isOneToken({ events }: RingHistory): boolean {
  return [1, 2].every((epoch) => {
    const hops = events.filter((event): event is TokenArrived =>
      event.event === "arrived" && event.epoch === epoch
    );
    return hops.every(({ sequence }, i) => sequence === hops[0]!.sequence + i);
  });
}

Deno.test("the checkers agree with naive ones on random histories", () => {
  const random = new Random(1);
  const counts = { exclusion: 0, fencing: 0, token: 0 };
  const runs = effort(3000);
  for (let i = 0; i < runs; i++) {
    const history = randomHistory(random);
    const sentence = JSON.stringify(history.events);
    assert.equal(checkExclusion(history) === null, areApart(history), sentence);
    assert.equal(checkFencing(history) === null, doFencesGrow(history), sentence);
    assert.equal(checkOneToken(history) === null, isOneToken(history), sentence);
    if (checkExclusion(history) !== null) counts.exclusion++;
    if (checkFencing(history) !== null) counts.fencing++;
    if (checkOneToken(history) !== null) counts.token++;
  }
  for (const count of Object.values(counts)) {
    assert.ok(count > runs / 20 && count < 0.95 * runs, JSON.stringify(counts));
  }
});

Deno.test(
  "under a persistent fault, the majority is served and keeps its token, and quorum reports are " +
    "correct",
  () => {
    const hasQuorum = [true, true, false];
    const fault = { since: 100, until: 800, healthy: [0, 1], waitMs: 200, hasQuorum };
    const witness = (builder: HistoryBuilder, reportsQuorum = hasQuorum) =>
      checkRing(builder.history({ persistentFault: { ...fault, reportsQuorum } }))
        .find(({ property }) => property === "majority")?.witness ?? "none";
    // Time before the period doesn't count, nor time in which the lock is used, nor the minority.
    const served = new HistoryBuilder().ask(0, 0, 1).ask(0, 1, 2).ask(0, 2, 3)
      .grant(250, 1, 1).end(600, 1).grant(640, 2, 2).end(650, 2);
    assert.equal(witness(served), "none");
    assert.match(
      witness(new HistoryBuilder().ask(500, 1, 1)),
      /^node 1 asked .* the lock was free/,
    );
    assert.match(
      witness(new HistoryBuilder().arrive(0, 0, 1).arrive(300, 1, 2, 2)),
      /^the token was replaced/,
    );
    assert.match(witness(served, [true, true, true]), /node 2 reported a quorum/);
    assert.match(witness(served, [true, false, false]), /node 1 reported no quorum/);
  },
);

Deno.test("a violation has the node and the time as fields", () => {
  const history = new HistoryBuilder().arrive(0, 0, 1).ask(500, 1, 1).history({});
  const violation = checkRing(history).find(({ property }) => property === "served");
  assert.deepEqual(violation?.place, { message: null, processes: [1], at: 500 });
});
