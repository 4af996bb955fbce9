/** The checkers of persistent multicast: a valid history, and one for each kind of violation. */

import assert from "node:assert/strict";
import { checkPersistent } from "../../../src/persistent/checkers/check_persistent.ts";
import type { Wait } from "../../../src/persistent/history/persistent_history.ts";
import { A, B, HistoryBuilder, TD_MS } from "./history_builder.ts";

/**
 * B registers and disconnects at 10, messages are sent at `sentAt`, and B reconnects at `backAt`
 * and logs `gets`.
 */
function away(sentAt: readonly number[], backAt: number, gets: readonly number[]): string[] {
  const run = new HistoryBuilder();
  run.change("register", B, 0);
  run.change("disconnect", B, 10);
  for (const at of sentAt) run.store(at);
  run.change("reconnect", B, backAt);
  for (const seq of gets) run.log(B, seq);
  return run.check();
}

Deno.test("a valid history", () => {
  const run = new HistoryBuilder();
  run.change("register", A, 0);
  const seq = run.store(5);
  run.events.push({ event: "acknowledged", member: A, request: "m1", seq });
  run.log(A, seq);
  run.change("register", B, 6);
  run.log(A, run.store(7));
  run.log(B, 2);
  assert.deepEqual(run.check(), []);
});

Deno.test("an acknowledged message is missing or different in the store", () => {
  const run = new HistoryBuilder();
  run.events.push({ event: "acknowledged", member: A, request: "m1", seq: 1 });
  assert.deepEqual(run.check(), [
    "durable: A got an acknowledgement for message 1, which is not stored",
  ]);
  run.store(5, { request: "other" });
  assert.deepEqual(run.check(), [
    "durable: A got an acknowledgement for message 1, which is a different one",
  ]);
});

Deno.test("in a log, but not stored", () => {
  const run = new HistoryBuilder();
  run.change("register", A, 0);
  run.log(A, 1);
  assert.deepEqual(run.check(), ["durable: the log of A has message 1 which is not stored"]);
});

Deno.test("a request that is stored twice", () => {
  const run = new HistoryBuilder();
  run.store(5);
  run.store(6, { request: "m1" });
  assert.deepEqual(run.check(), ["once: message 2 of A is also stored as message 1"]);
});

Deno.test("a message that is in a log twice, also far apart", () => {
  const run = new HistoryBuilder();
  run.change("register", A, 0);
  for (const at of [1, 2]) run.log(A, run.store(at));
  run.log(A, 1);
  assert.deepEqual(run.check(), ["once: the log of A has message 1 twice"]);
});

Deno.test("a violation names its message and the affected member", () => {
  const run = new HistoryBuilder();
  run.store(1);
  run.change("register", B, 2);
  run.log(B, 1);
  run.store(3);
  run.store(4, { request: "m2" });
  const locations = run.violations().map(({ property, place }) => [property, place]);
  assert.deepEqual(locations, [
    ["once", { message: "3", processes: [], at: null }],
    ["forbidden", { message: "1", processes: [B], at: null }],
    ["promised", { message: "2", processes: [B], at: null }],
  ]);
});

Deno.test("messages out of order, changed, or with another time", () => {
  const swapped = new HistoryBuilder();
  swapped.change("register", A, 0);
  for (const at of [1, 2]) swapped.store(at);
  swapped.log(A, 2);
  swapped.log(A, 1);
  assert.deepEqual(swapped.check(), ["order: the log of A has message 1 after message 2"]);
  for (const change of [{ text: "x" }, { at: 2 }]) {
    const run = new HistoryBuilder();
    run.change("register", A, 0);
    run.store(1);
    run.log(A, 1, change);
    assert.deepEqual(run.check(), [
      "order: the log of A has message 1 that differs from the stored one",
    ]);
  }
});

Deno.test("times that decrease or differ from the clock, and numbers with a gap", () => {
  const back = new HistoryBuilder();
  back.store(5);
  back.store(4);
  assert.match(
    back.check()[0]!,
    /^order: message 2 of A has time 4, but the previous message has time 5$/,
  );
  const wrong = new HistoryBuilder();
  wrong.store(5, { handledAt: 6 });
  assert.match(wrong.check()[0]!, /^order: .* has time 5, but the clock showed 6$/);
  const gap = new HistoryBuilder();
  gap.store(5, { seq: 2 });
  assert.match(gap.check()[0]!, /^order: message 2 of A follows message 0$/);
});

Deno.test("a member that was away for exactly td must get everything", () => {
  assert.deepEqual(away([10, 60], 10 + TD_MS, [1, 2]), []);
  assert.deepEqual(away([10, 60], 10 + TD_MS, [2]), [
    "promised: B is online and never got message 1",
  ]);
});

Deno.test("a member that was away a millisecond longer must get the last td, and nothing older", () => {
  const backAt = 10 + TD_MS + 1;
  assert.deepEqual(away([10, 11, 12], backAt, [2, 3]), []);
  assert.deepEqual(away([10, 11, 12], backAt, [1, 2, 3]), [
    "forbidden: B got message 1, which it shouldn't get",
  ]);
  assert.deepEqual(away([10, 11, 12], backAt, [3]), [
    "promised: B is online and never got message 2",
  ]);
});

Deno.test("messages logged before the absence are neither missing nor forbidden", () => {
  const run = new HistoryBuilder();
  run.change("register", B, 0);
  run.log(B, run.store(1));
  run.change("disconnect", B, 2);
  run.change("reconnect", B, 1000);
  assert.deepEqual(run.check(), []);
});

Deno.test("nothing from before the registration, nor from after the deregistration", () => {
  const early = new HistoryBuilder();
  early.store(1);
  early.change("register", B, 2);
  early.log(B, 1);
  assert.deepEqual(early.check(), ["forbidden: B got message 1, which it shouldn't get"]);
  const late = new HistoryBuilder();
  late.change("register", B, 0);
  late.change("deregister", B, 1);
  late.store(2);
  late.change("register", B, 3);
  late.log(B, 1);
  assert.deepEqual(late.check(), ["forbidden: B got message 1, which it shouldn't get"]);
});

Deno.test("a dead member is offline since the last heartbeat of its session", () => {
  for (
    const [aliveAt, own, expected] of [
      [20, true, []],
      [19, true, ["forbidden: B got message 1, which it shouldn't get"]],
      [20, false, ["forbidden: B got message 1, which it shouldn't get"]],
    ] as const
  ) {
    const run = new HistoryBuilder();
    const session = run.change("register", B, 0);
    run.alive(B, own ? session : "another", aliveAt);
    run.store(19);
    run.change("reconnect", B, 20 + TD_MS);
    run.log(B, 1);
    assert.deepEqual(run.check(), expected);
  }
});

Deno.test("a member that may have counted as alive at a restart may or may not get the message", () => {
  for (const gets of [true, false]) {
    const run = new HistoryBuilder();
    run.change("register", B, 0);
    run.store(1);
    run.events.push({ event: "restart", at: 80 });
    run.change("reconnect", B, 80 + TD_MS);
    if (gets) run.log(B, 1);
    assert.deepEqual(run.check(), []);
  }
});

Deno.test("a missing message only counts if the member is online and the run has settled", () => {
  const run = new HistoryBuilder();
  run.change("register", B, 0);
  run.store(1);
  assert.deepEqual(run.check(), ["promised: B is online and never got message 1"]);
  assert.deepEqual(run.check(false), []);
  run.change("disconnect", B, 2);
  assert.deepEqual(run.check(), []);
});

Deno.test("a replaced process can't act for a member", () => {
  const run = new HistoryBuilder();
  const first = run.change("register", A, 0);
  run.store(5, { session: first });
  const second = run.change("reconnect", A, 10);
  run.store(11, { session: second });
  assert.deepEqual(run.check(false), []);
  run.store(12, { session: first });
  assert.deepEqual(run.check(false), [
    "place: a process of A that had been replaced was granted message 3",
  ]);
});

for (
  const [what, isViolation, happens] of [
    ["was alive", true, () => {}],
    ["couldn't be reached", false, (run, session) => {
      run.events.push({ event: "lost", member: A, session });
    }],
    ["was silent for a long time", false, (run) => void run.store(99)],
  ] satisfies [string, boolean, (run: HistoryBuilder, session: string) => void][]
) {
  Deno.test(`another process takes the place of one that ${what}`, () => {
    const run = new HistoryBuilder();
    const session = run.change("register", A, 0);
    run.alive(A, session, 50);
    happens(run, session);
    const at = run.events.at(-1)!.event === "stored" ? 99 : 60;
    const change = { event: "reconnect", member: A, request: "r9", lastSeq: 0, at } as const;
    run.events.push({ ...change, log: B, takeOver: false });
    const expected = ["place: another process replaced A, which was still alive"];
    assert.deepEqual(run.check(false), isViolation ? expected : []);
  });
}

Deno.test("waits are compared with what the run explains", () => {
  const check = (...waits: Wait[]) =>
    checkPersistent({
      members: ["A", "B"],
      tdMs: TD_MS,
      heartbeatTimeoutMs: 30,
      events: [],
      isSettled: false,
      waits,
    }).map(({ property, witness }) => `${property}: ${witness}`);
  const wait = { member: B, at: 7 };
  const message = { ...wait, kind: "message", durationMs: 30, boundMs: 30 } as const;
  const pause = { ...wait, kind: "backoff", durationMs: 400, boundMs: 400 } as const;
  assert.deepEqual(check(message, pause), []);
  assert.deepEqual(check({ ...message, durationMs: 31 }, pause), [
    "pace: B waited 31 ms for the next message, which should take at most 30 ms",
  ]);
  assert.deepEqual(check(message, { ...pause, durationMs: 50 }), [
    "pace: the coordinator tried to connect to B again after 50 ms, but should wait for at least " +
    "400 ms",
  ]);
});
