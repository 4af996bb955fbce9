/**
 * The checkers of persistent multicast: a history in which all is well, and one for each thing that
 * may be wrong with it.
 */

import assert from "node:assert/strict";
import { judgePersistent } from "../../../src/persistent/checkers/judge_persistent.ts";
import type { Wait } from "../../../src/persistent/history/persistent_history.ts";
import { A, B, Story, TD_MS } from "./story.ts";

/** B registers, goes at 10 after nothing, messages are sent at these times, B is back and gets these
 * numbers. */
function away(sentAt: readonly number[], backAt: number, gets: readonly number[]): string[] {
  const story = new Story();
  story.change("register", B, 0);
  story.change("disconnect", B, 10);
  for (const at of sentAt) story.store(at);
  story.change("reconnect", B, backAt);
  for (const seq of gets) story.log(B, seq);
  return story.judge();
}

Deno.test("a story in which all is well", () => {
  const story = new Story();
  story.change("register", A, 0);
  const seq = story.store(5);
  story.events.push({ event: "acknowledged", member: A, request: "m1", seq });
  story.log(A, seq);
  story.change("register", B, 6);
  story.log(A, story.store(7));
  story.log(B, 2);
  assert.deepEqual(story.judge(), []);
});

Deno.test("acknowledged, but not stored; or something else is", () => {
  const story = new Story();
  story.events.push({ event: "acknowledged", member: A, request: "m1", seq: 1 });
  assert.deepEqual(story.judge(), [
    "durable: A was told that its message is number 1, which is not stored",
  ]);
  story.store(5, { request: "other" });
  assert.deepEqual(story.judge(), [
    "durable: A was told that its message is number 1, which is a different one",
  ]);
});

Deno.test("in a log, but not stored", () => {
  const story = new Story();
  story.change("register", A, 0);
  story.log(A, 1);
  assert.deepEqual(story.judge(), ["durable: the log of A has message 1 which is not stored"]);
});

Deno.test("a request that is stored twice", () => {
  const story = new Story();
  story.store(5);
  story.store(6, { request: "m1" });
  assert.deepEqual(story.judge(), ["once: message 2 of A is also stored as message 1"]);
});

Deno.test("a message that is in a log twice, also far apart", () => {
  const story = new Story();
  story.change("register", A, 0);
  for (const at of [1, 2]) story.log(A, story.store(at));
  story.log(A, 1);
  assert.deepEqual(story.judge(), ["once: the log of A has message 1 twice"]);
});

Deno.test("a violation says which message it is about, and who got it or didn't", () => {
  const story = new Story();
  story.store(1);
  story.change("register", B, 2);
  story.log(B, 1);
  story.store(3);
  story.store(4, { request: "m2" });
  const places = story.violations().map(({ property, place }) => [property, place]);
  assert.deepEqual(places, [
    ["once", { message: "3", processes: [], at: null }],
    ["forbidden", { message: "1", processes: [B], at: null }],
    ["promised", { message: "2", processes: [B], at: null }],
  ]);
});

Deno.test("messages out of order, changed, or with another time", () => {
  const swapped = new Story();
  swapped.change("register", A, 0);
  for (const at of [1, 2]) swapped.store(at);
  swapped.log(A, 2);
  swapped.log(A, 1);
  assert.deepEqual(swapped.judge(), ["order: the log of A has message 1 after message 2"]);
  for (const change of [{ text: "x" }, { at: 2 }]) {
    const story = new Story();
    story.change("register", A, 0);
    story.store(1);
    story.log(A, 1, change);
    assert.deepEqual(story.judge(), [
      "order: the log of A has message 1 that differs from the stored one",
    ]);
  }
});

Deno.test("times that go back, or are not those of the clock; numbers with a gap", () => {
  const back = new Story();
  back.store(5);
  back.store(4);
  assert.match(back.judge()[0]!, /^order: message 2 of A has time 4, and the one before it 5$/);
  const wrong = new Story();
  wrong.store(5, { handledAt: 6 });
  assert.match(wrong.judge()[0]!, /^order: .* has time 5, but the clock showed 6$/);
  const gap = new Story();
  gap.store(5, { seq: 2 });
  assert.match(gap.judge()[0]!, /^order: message 2 of A follows message 0$/);
});

Deno.test("who was away for exactly td must get everything", () => {
  assert.deepEqual(away([10, 60], 10 + TD_MS, [1, 2]), []);
  assert.deepEqual(away([10, 60], 10 + TD_MS, [2]), [
    "promised: B is online and never got message 1",
  ]);
});

Deno.test("who was away for a millisecond more must get what is td old, and nothing older", () => {
  const backAt = 10 + TD_MS + 1;
  assert.deepEqual(away([10, 11, 12], backAt, [2, 3]), []);
  assert.deepEqual(away([10, 11, 12], backAt, [1, 2, 3]), [
    "forbidden: B got message 1, which it shouldn't get",
  ]);
  assert.deepEqual(away([10, 11, 12], backAt, [3]), [
    "promised: B is online and never got message 2",
  ]);
});

Deno.test("what was in the log before the absence is neither missing nor forbidden", () => {
  const story = new Story();
  story.change("register", B, 0);
  story.log(B, story.store(1));
  story.change("disconnect", B, 2);
  story.change("reconnect", B, 1000);
  assert.deepEqual(story.judge(), []);
});

Deno.test("nothing from before the registration, nor from after the deregistration", () => {
  const early = new Story();
  early.store(1);
  early.change("register", B, 2);
  early.log(B, 1);
  assert.deepEqual(early.judge(), ["forbidden: B got message 1, which it shouldn't get"]);
  const late = new Story();
  late.change("register", B, 0);
  late.change("deregister", B, 1);
  late.store(2);
  late.change("register", B, 3);
  late.log(B, 1);
  assert.deepEqual(late.judge(), ["forbidden: B got message 1, which it shouldn't get"]);
});

Deno.test("who died counts from the last sign of life of its session", () => {
  for (
    const [aliveAt, own, expected] of [
      [20, true, []],
      [19, true, ["forbidden: B got message 1, which it shouldn't get"]],
      [20, false, ["forbidden: B got message 1, which it shouldn't get"]],
    ] as const
  ) {
    const story = new Story();
    const session = story.change("register", B, 0);
    story.alive(B, own ? session : "another", aliveAt);
    story.store(19);
    story.change("reconnect", B, 20 + TD_MS);
    story.log(B, 1);
    assert.deepEqual(story.judge(), expected);
  }
});

Deno.test("who may have counted as alive when the coordinator came back may get it, or not", () => {
  for (const gets of [true, false]) {
    const story = new Story();
    story.change("register", B, 0);
    story.store(1);
    story.events.push({ event: "restart", at: 80 });
    story.change("reconnect", B, 80 + TD_MS);
    if (gets) story.log(B, 1);
    assert.deepEqual(story.judge(), []);
  }
});

Deno.test("what is missing counts only for who is online, and only if there was time enough", () => {
  const story = new Story();
  story.change("register", B, 0);
  story.store(1);
  assert.deepEqual(story.judge(), ["promised: B is online and never got message 1"]);
  assert.deepEqual(story.judge(false), []);
  story.change("disconnect", B, 2);
  assert.deepEqual(story.judge(), []);
});

Deno.test("who has been replaced can't act for a member", () => {
  const story = new Story();
  const first = story.change("register", A, 0);
  story.store(5, { session: first });
  const second = story.change("reconnect", A, 10);
  story.store(11, { session: second });
  assert.deepEqual(story.judge(false), []);
  story.store(12, { session: first });
  assert.deepEqual(story.judge(false), [
    "place: a process of A that had been replaced was granted message 3",
  ]);
});

for (
  const [what, isWrong, happens] of [
    ["was alive", true, () => {}],
    ["couldn't be reached", false, (story, session) => {
      story.events.push({ event: "lost", member: A, session });
    }],
    ["was silent for long", false, (story) => void story.store(99)],
  ] satisfies [string, boolean, (story: Story, session: string) => void][]
) {
  Deno.test(`another process takes the place of one that ${what}`, () => {
    const story = new Story();
    const session = story.change("register", A, 0);
    story.alive(A, session, 50);
    happens(story, session);
    const at = story.events.at(-1)!.event === "stored" ? 99 : 60;
    const change = { event: "reconnect", member: A, request: "r9", lastSeq: 0, at } as const;
    story.events.push({ ...change, log: B, takeOver: false });
    const expected = ["place: another process took the place of A, which was alive"];
    assert.deepEqual(story.judge(false), isWrong ? expected : []);
  });
}

Deno.test("waits are compared with what the run explains", () => {
  const judge = (...waits: Wait[]) =>
    judgePersistent({
      ...{ members: ["A", "B"], tdMs: TD_MS, silenceMs: 30, events: [], isSettled: false },
      waits,
    }).map(({ property, witness }) => `${property}: ${witness}`);
  const wait = { member: B, at: 7 };
  const message = { ...wait, what: "message", tookMs: 30, boundMs: 30 } as const;
  const pause = { ...wait, what: "pause", tookMs: 400, boundMs: 400 } as const;
  assert.deepEqual(judge(message, pause), []);
  assert.deepEqual(judge({ ...message, tookMs: 31 }, pause), [
    "pace: B waited 31 ms for the next message, which takes 30 ms at most",
  ]);
  assert.deepEqual(judge(message, { ...pause, tookMs: 50 }), [
    "pace: the coordinator tried to connect to B again after 50 ms, but should wait for at least " +
    "400 ms",
  ]);
});
