import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { DeadMemberRetries } from "../../../src/gossip/protocol/dead_member_retries.ts";
import { isNewer, MemberTable } from "../../../src/gossip/protocol/member_table.ts";
import type { MemberState } from "../../../src/gossip/protocol/messages.ts";
import { record } from "../wire/gossip_fixture.ts";

Deno.test("of two records the higher incarnation is newer, and then the higher state", () => {
  const states: MemberState[] = ["alive", "suspect", "dead", "left"];
  const ordered = [1, 2].flatMap((incarnation) =>
    states.map((state) => record("ada", state, incarnation))
  );
  for (const [i, a] of ordered.entries()) {
    for (const [j, b] of ordered.entries()) {
      assert.equal(isNewer(a, b), i > j, `${JSON.stringify(a)} and ${JSON.stringify(b)}`);
    }
  }
});

Deno.test("of two processes of one name and incarnation, all prefer the same one", () => {
  const a = record("ada", "alive", 1, "a:1");
  const b = record("ada", "alive", 1, "b:1");
  assert.equal(isNewer(b, a), true);
  assert.equal(isNewer(a, b), false);
});

Deno.test("each change is reported once: up, down, or neither", () => {
  const table = new MemberTable(new Random(1));
  assert.equal(table.put(record("ada"), 0), "up");
  assert.equal(table.put(record("ada"), 0), "nothing");
  assert.equal(table.put(record("ada", "suspect"), 0), "changed");
  assert.equal(table.isUp("ada"), true);
  assert.equal(table.put(record("ada", "alive", 1), 0), "nothing");
  assert.equal(table.put(record("ada", "dead"), 0), "down");
  assert.equal(table.isUp("ada"), false);
  assert.deepEqual(table.dead, [record("ada", "dead")]);
  assert.equal(table.put(record("ada", "left"), 0), "changed");
  assert.deepEqual(table.dead, []);
  assert.equal(table.put(record("ada", "suspect", 2), 0), "up");
  assert.equal(table.upCount, 1);
  assert.deepEqual(table.get("ada"), record("ada", "suspect", 2));
});

Deno.test("an unknown member that is already down is stored without an up or down change", () => {
  const table = new MemberTable(new Random(1));
  assert.equal(table.put(record("ada", "dead"), 0), "changed");
  assert.equal(table.upCount, 0);
  assert.deepEqual(table.records, [record("ada", "dead")]);
});

Deno.test("sampled members are up and distinct, and never the excluded one", () => {
  const table = new MemberTable(new Random(7));
  for (let i = 0; i < 10; i++) table.put(record(`n${i}`, i < 7 ? "alive" : "dead"), 0);
  table.put(record("n6", "suspect"), 0);
  const counts = new Map<string, number>();
  for (let i = 0; i < 6000; i++) {
    const names = table.sample(2, "n0").map(({ name }) => name);
    assert.equal(new Set(names).size, 2);
    for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  assert.deepEqual([...counts.keys()].toSorted(), ["n1", "n2", "n3", "n4", "n5", "n6"]);
  for (const count of counts.values()) assert.ok(Math.abs(count - 2000) < 200, `${count} of 12000`);
  assert.equal(table.sample(100).length, 7);
  assert.equal(table.sample(100, "n0").length, 6);
});

Deno.test("sampling works while members come up and go down", () => {
  const table = new MemberTable(new Random(3));
  const random = new Random(4);
  const up = new Set<string>();
  for (let incarnation = 1; incarnation <= 2000; incarnation++) {
    const name = `n${random.below(20)}`;
    const isUp = random.chance(0.5);
    table.put(record(name, isUp ? "alive" : "dead", incarnation), 0);
    if (isUp) up.add(name);
    else up.delete(name);
    const drawn = table.sample(20).map((member) => member.name);
    assert.deepEqual(drawn.toSorted(), [...up].toSorted());
    assert.deepEqual(table.upNames.toSorted(), [...up].toSorted());
  }
});

Deno.test("in a full table, a new member evicts the one that has been down longest", () => {
  const table = new MemberTable(new Random(1), 3);
  for (const name of ["ada", "ben", "cyd"]) table.put(record(name), 0);
  assert.equal(table.put(record("dan"), 0), "nothing", "all of them are up");
  table.put(record("ben", "dead"), 0);
  table.put(record("ada", "left"), 0);
  assert.equal(table.put(record("dan", "dead"), 0), "nothing", "nobody makes place for the dead");
  assert.equal(table.put(record("dan"), 0), "up");
  assert.deepEqual(table.records.map(({ name }) => name).toSorted(), ["ada", "cyd", "dan"]);
  assert.equal(table.put(record("eve"), 0), "up");
  assert.equal(table.get("ada"), undefined);
});

Deno.test("the dead are tried in turn, the latest first, and each of ten within a quarter of a minute", () => {
  const table = { dead: [..."abcdefghij"].map((name) => record(name, "dead")) };
  const lost = new DeadMemberRetries(table as unknown as MemberTable, new Random(1), 0);
  const tried: string[] = [];
  let now = 0;
  while (new Set(tried).size < 10) {
    now = lost.deadline;
    tried.push(...lost.takeDue(now).map(({ name }) => name));
  }
  assert.equal(tried.slice(0, 10).join(""), "jihgfedcba");
  assert.ok(now <= 15_000, `${now}`);
  // The member that has just died is next.
  table.dead = [...table.dead, record("k", "dead")];
  assert.equal(lost.takeDue(lost.deadline)[0]!.name, "k");
});
