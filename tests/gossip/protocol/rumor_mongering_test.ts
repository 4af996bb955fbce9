import assert from "node:assert/strict";
import fc from "fast-check";
import { Random } from "../../../src/base/random.ts";
import type { MongeringOptions } from "../../../src/gossip/protocol/gossip_options.ts";
import { RumorMongering } from "../../../src/gossip/protocol/rumor_mongering.ts";

const KNOWN = true;
const FRESH = false;

function makeMongering(
  options: Partial<MongeringOptions>,
  ...rumors: string[]
): RumorMongering<string> {
  const all = { mode: "push", reaction: "feedback", stop: "counter", k: 3, ...options } as const;
  const mongering = new RumorMongering<string>(all, new Random(1));
  for (const rumor of rumors) mongering.learn(rumor);
  return mongering;
}

/** Returns the mean number of contacts after which a rumor cools. */
function meanContacts(options: Partial<MongeringOptions>, contact: "sent" | "answered"): number {
  const mongering = makeMongering(options);
  const rumors = 4000;
  let times = 0;
  for (let i = 0; i < rumors; i++) {
    mongering.learn(`${i}`);
    for (; mongering.isHot(`${i}`); times++) {
      if (contact === "sent") mongering.recordSent(`${i}`);
      else mongering.recordFeedback(`${i}`, KNOWN);
    }
  }
  return times / rumors;
}

Deno.test("nothing is hot at first", () => {
  const mongering = makeMongering({});
  assert.ok(mongering.isIdle);
  assert.deepEqual([...mongering.hot], []);
  assert.ok(!mongering.isHot("a"));
});

Deno.test("learned rumors are hot, in the order in which they were learned", () => {
  const mongering = makeMongering({}, "b", "a", "c", "a");
  assert.ok(!mongering.isIdle);
  assert.ok(mongering.isHot("a") && !mongering.isHot("d"));
  assert.deepEqual([...mongering.hot], ["b", "a", "c"]);
});

Deno.test("feedback, counter: k consecutive partners that know a rumor cool it", () => {
  const mongering = makeMongering({ k: 3 }, "a", "b");
  for (let i = 0; i < 2; i++) mongering.recordFeedback("a", KNOWN);
  assert.ok(mongering.isHot("a"));
  mongering.recordFeedback("a", KNOWN);
  assert.ok(!mongering.isHot("a"));
  assert.deepEqual([...mongering.hot], ["b"], "each rumor counts for itself");
});

Deno.test("feedback, counter: a partner that didn't know the rumor restarts the count", () => {
  const mongering = makeMongering({ k: 2 }, "a");
  for (let i = 0; i < 5; i++) {
    mongering.recordFeedback("a", KNOWN);
    mongering.recordFeedback("a", FRESH);
  }
  mongering.recordFeedback("a", KNOWN);
  assert.ok(mongering.isHot("a"));
  mongering.recordFeedback("a", KNOWN);
  assert.ok(mongering.isIdle);
});

Deno.test("feedback: sending a rumor doesn't cool it", () => {
  for (const stop of ["counter", "coin"] as const) {
    const mongering = makeMongering({ stop, k: 1 }, "a");
    for (let i = 0; i < 100; i++) mongering.recordSent("a");
    assert.ok(mongering.isHot("a"));
  }
});

Deno.test("feedback, coin: only a partner that knows a rumor cools it, immediately if k is 1", () => {
  const mongering = makeMongering({ stop: "coin", k: 1 }, "a");
  for (let i = 0; i < 100; i++) mongering.recordFeedback("a", FRESH);
  assert.ok(mongering.isHot("a"));
  mongering.recordFeedback("a", KNOWN);
  assert.ok(mongering.isIdle);
});

Deno.test("blind, counter: a rumor is sent k times, whatever the answers are", () => {
  const mongering = makeMongering({ reaction: "blind", k: 3 }, "a");
  for (let i = 0; i < 2; i++) {
    mongering.recordSent("a");
    mongering.recordFeedback("a", KNOWN);
    mongering.recordFeedback("a", FRESH);
  }
  assert.ok(mongering.isHot("a"));
  mongering.recordSent("a");
  assert.ok(mongering.isIdle);
});

Deno.test("coin: a rumor cools after k contacts on average, but the number varies", () => {
  for (const k of [1, 2, 5]) {
    const blind = meanContacts({ reaction: "blind", stop: "coin", k }, "sent");
    const feedback = meanContacts({ stop: "coin", k }, "answered");
    // The mean of 4000 such numbers has a standard deviation of less than k/63.
    for (const mean of [blind, feedback]) assert.ok(Math.abs(mean - k) <= k / 15, `${k}: ${mean}`);
    if (k > 1) assert.notEqual(blind, k);
  }
});

Deno.test("feedback for a rumor that has cooled changes nothing", () => {
  for (const reaction of ["feedback", "blind"] as const) {
    const mongering = makeMongering({ reaction, k: 1 }, "a", "b");
    mongering.forget("a");
    mongering.recordSent("a");
    mongering.recordFeedback("a", FRESH);
    mongering.recordFeedback("a", KNOWN);
    assert.deepEqual([...mongering.hot], ["b"]);
    mongering.forget("a");
    mongering.forget("b");
    mongering.forget("b");
    assert.ok(mongering.isIdle);
    mongering.recordFeedback("b", FRESH);
    assert.ok(mongering.isIdle);
  }
});

Deno.test("a rumor that is learned again starts with a count of 0", () => {
  const mongering = makeMongering({ k: 2 }, "a");
  mongering.recordFeedback("a", KNOWN);
  mongering.learn("a");
  mongering.recordFeedback("a", KNOWN);
  assert.ok(mongering.isIdle, "while it is hot, nothing is new about it");
  mongering.learn("a");
  mongering.recordFeedback("a", KNOWN);
  assert.ok(mongering.isHot("a"));
});

Deno.test("rumors may cool during an iteration without others being skipped", () => {
  const mongering = makeMongering({ reaction: "blind", k: 1 }, "a", "b", "c");
  const sent: string[] = [];
  for (const rumor of mongering.hot) {
    sent.push(rumor);
    mongering.recordSent(rumor);
  }
  assert.deepEqual(sent, ["a", "b", "c"]);
  assert.ok(mongering.isIdle);
});

Deno.test("a rumor that is forgotten cools, whatever its count", () => {
  const mongering = makeMongering({ reaction: "blind", stop: "counter", k: 101 });
  mongering.learn("a");
  for (let i = 0; i < 100; i++) mongering.recordSent("a");
  assert.ok(mongering.isHot("a"));
  mongering.forget("a");
  assert.ok(mongering.isIdle);
});

Deno.test("a k that is not a positive integer is refused", () => {
  for (const k of [0, -1, 1.5, NaN, Infinity]) {
    assert.throws(() => makeMongering({ k }), RangeError);
  }
});

Deno.test("for any inputs, a rumor is hot exactly as long as its stopping rule says", () => {
  const rumor = fc.constantFrom("a", "b", "c");
  const what = fc.constantFrom("learn", "sent", "known", "fresh", "forget");
  const step = fc.record({ what, rumor });
  const k = fc.integer({ min: 1, max: 4 });
  const reaction = fc.constantFrom("feedback" as const, "blind" as const);
  fc.assert(fc.property(fc.array(step, { maxLength: 60 }), k, reaction, (steps, k, reaction) => {
    const mongering = makeMongering({ k, reaction });
    // The reference model: the whole history of each hot rumor.
    const hot = new Map<string, string[]>();
    for (const { what, rumor } of steps) {
      if (what === "learn") mongering.learn(rumor);
      else if (what === "sent") mongering.recordSent(rumor);
      else if (what === "forget") mongering.forget(rumor);
      else mongering.recordFeedback(rumor, what === "known");
      if (what === "learn" && !hot.has(rumor)) hot.set(rumor, []);
      hot.get(rumor)?.push(what);
      if (what === "forget" || isEnough(hot.get(rumor) ?? [], k, reaction)) hot.delete(rumor);
      assert.deepEqual([...mongering.hot], [...hot.keys()]);
      assert.equal(mongering.isIdle, hot.size === 0);
    }
  }));
});

function isEnough(happened: string[], k: number, reaction: "feedback" | "blind"): boolean {
  if (reaction === "blind") return happened.filter((what) => what === "sent").length >= k;
  return happened.slice(happened.lastIndexOf("fresh") + 1).filter((what) => what === "known")
    .length >= k;
}
