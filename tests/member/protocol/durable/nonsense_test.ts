/** Input that is well formed but untrue may stop a group, but never trips an assertion. */

import assert from "node:assert/strict";
import { BrokenInvariant } from "../../../../src/base/assert.ts";
import { Random } from "../../../../src/base/random.ts";
import { DurableGroup } from "../../../../src/member/protocol/durable/durable_group.ts";
import { DurableSimulation } from "../../../../src/member/simulator/durable/durable_simulation.ts";
import { drawDurableRun } from "../../../../src/member/simulator/durable/durable_swarm.ts";
import { effort } from "../../../effort.ts";

/** The simulator finds its processes by these fields. */
const KEPT_FIELDS = ["id", "port"];

/** The lists that may lose or repeat an element. The decoder refuses that in a cut. */
const LISTS = ["members", "learners", "roster", "viewStarts", "hears", "entries"];

/** Returns a copy in which this share of the numbers, flags and lists is changed. */
function distort(value, rate: number, random: Random) {
  if (typeof value === "boolean") return value !== random.chance(rate);
  if (typeof value === "number" && value < 2 ** 31 && random.chance(rate)) {
    return Math.max(Math.min(value, 1), value + random.below(9) - 4);
  }
  if (Array.isArray(value)) return value.map((each) => distort(each, rate, random));
  if (value?.constructor !== Object) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, field]) => {
      if (KEPT_FIELDS.includes(key)) return [key, field];
      const isResized = LISTS.includes(key) && Array.isArray(field) && random.chance(rate);
      return [key, distort(isResized ? resize(field, random) : field, rate, random)];
    }),
  );
}

function resize(list, random: Random) {
  if (list.length === 0) return list;
  const index = random.below(list.length);
  return random.chance(0.5) ? list.toSpliced(index, 1) : [...list, list[index]];
}

function findBrokenInvariant(seed: number): string | undefined {
  const random = new Random(seed);
  const rates = new Map<string, number>();
  let stack: string | undefined;
  const distorted = (message) => {
    const type = message?.body?.type ?? message?.type;
    const maxRate = type === "heartbeat" ? 0.01 : 0.3;
    const rate = rates.getOrInsert(type, random.chance(0.5) ? random.between(0, maxRate) : 0);
    return rate === 0 ? message : distort(message, rate, random);
  };
  const watch = (action) => {
    try {
      return action();
    } catch (error) {
      if (error instanceof BrokenInvariant) stack ??= error.stack;
      throw error;
    }
  };
  class MisinformedGroup extends DurableGroup {
    override receive = (message, now) => watch(() => super.receive(distorted(message), now));
    override serve = (request, respond, now) =>
      watch(() => super.serve(distorted(request), respond, now));
    override receiveFetchReply = (id, reply, now) =>
      watch(() => super.receiveFetchReply(id, distorted(reply), now));
    override receiveFrame = (id, frame, now) => watch(() => super.receiveFrame(id, frame, now));
    override acceptSnapshot = (file, digest) => watch(() => super.acceptSnapshot(file, digest));
    override tick = (now) => watch(() => super.tick(now));
    override commit = (now) => watch(() => super.commit(now));
  }
  const makeGroup = (options, program, outbox, now) => {
    const { store } = options;
    if (store.state !== null && seed % 2 === 0) {
      // A real store checks the description of its snapshot against the file.
      store.saveState({ ...distort(store.state, 0.05, random), snapshot: store.state.snapshot });
    }
    return watch(() => new MisinformedGroup(options, program, outbox, now));
  };
  new DurableSimulation({ ...drawDurableRun(seed), parts: { makeGroup } }).advance(5000);
  return stack;
}

Deno.test("wrong numbers, flags and lists in messages or on a disk break no invariant", () => {
  for (let seed = 1; seed <= effort(40); seed++) {
    const stack = findBrokenInvariant(seed);
    assert.equal(stack, undefined, `seed ${seed}: ${stack}`);
  }
});
