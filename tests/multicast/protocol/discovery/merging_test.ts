/** Two program groups with one name find each other, and the losing side reports its loss. */

import assert from "node:assert/strict";
import { areTogether } from "../../../member/protocol/scenes.ts";
import type { VirtualProgram } from "../../../member/protocol/virtual_programs.ts";
import { Scene } from "./scene.ts";

function failureOf({ events }: VirtualProgram): string {
  return events.find((event) => event.type === "failed")?.reason ?? "no failure";
}

function knowsOfSplit({ events }: VirtualProgram): boolean {
  return events.some((event) => event.type === "warning" && event.reason.includes("second group"));
}

Deno.test("a member of the losing side stops if the winning side has its name", () => {
  const scene = new Scene("open");
  const winners = scene.formGroup("ab");
  const duplicate = scene.launch("b", 1000);
  scene.list(duplicate);
  duplicate.say("lock for the second b");
  scene.expect(() => duplicate.list.length === 1);
  scene.list(...winners, duplicate);
  scene.expect(() => duplicate.group.hasLeft);
  assert.match(failureOf(duplicate), /didn't admit it.*message 1 of b$/);
});

Deno.test("the survivor of a forgotten group announces it, though it isn't first in its view", () => {
  const scene = new Scene("open");
  const [a, b] = scene.formGroup("ab");
  scene.kill(a);
  const fresh = scene.formGroup("cd");
  b.contacts = fresh.map(({ self }) => self); // The manager lists only the new group.
  scene.expect(() => b.group.hasLeft);
  assert.match(failureOf(b), /message 1 of a/);
});

Deno.test("a member that is excluded during a split compares its history with the next group's", () => {
  const scene = new Scene("open", "fifo");
  const [a, b, c] = scene.formGroup("abc");
  const [d] = scene.formGroup("d");
  const [e] = scene.formGroup("e");
  // c sees d's group, but is excluded before any side yields. Then it reaches only e's group.
  scene.list(a, b, c, d);
  scene.expect(() => knowsOfSplit(c));
  scene.cut([d], [a, b, c]);
  scene.exclude(c, [a, b]);
  scene.list(c, e);
  scene.expect(() => c.group.hasLeft);
  assert.match(failureOf(c), /message 1 of a/);
});

Deno.test("two branches of a group merge even if both have admitted the same joiner", () => {
  const scene = new Scene("open");
  const [a, b, c] = scene.formGroup("abc");
  scene.cut([a], [b, c]);
  scene.run(5000);
  for (const name of ["b", "c"]) scene.remove(name, [a]);
  a.say("lock for a");
  b.say("lock for b");
  scene.expect(() => a.list.length === 2 && b.list.length === 2);

  const d = scene.launch("d");
  scene.list(a, b, c, d);
  scene.delay([d], [a], 8); // So d follows the decision of b and c.
  scene.expect(() => areTogether(b, c, d) && a.members.includes("d"));
  scene.heal();
  scene.expect(() => a.group.hasLeft);
  assert.match(failureOf(a), /message 2 of a/);
});

Deno.test("all members yield even if only the first hears from the other group", () => {
  const scene = new Scene("open");
  const winners = scene.formGroup("abc");
  const [d, e] = scene.formGroup("de");
  scene.cut(winners, [e]);
  scene.list(...winners, d, e);
  scene.expect(() => scene.status(d).state === "joining");
  scene.expect(() => scene.status(e).state === "joining", 10);
});

Deno.test("a winning side that shrinks waits for its full delay before it yields", () => {
  const scene = new Scene("open");
  const [a, b, c] = scene.formGroup("abc");
  const rivals = scene.formGroup("de");
  scene.delay([a, b, c], rivals, Infinity); // The rivals don't learn that they are losing.
  scene.list(a, b, c, ...rivals);
  scene.run(5000);
  for (const program of [b, c]) program.leave();
  scene.expect(() => areTogether(a));
  const hasYielded = () => scene.status(a).state === "joining";
  assert.ok(!scene.runUntil(hasYielded, 2000));
  scene.expect(hasYielded);
});

Deno.test("the announcements of a deaf former member don't keep two groups from merging", () => {
  const scene = new Scene("open");
  const [a, b, c, deaf] = scene.formGroup("abcd");
  const losers = scene.formGroup("xy");
  scene.delay([a, b, c, ...losers], [deaf], Infinity);
  scene.expect(() => areTogether(a, b, c));
  scene.list(a, b, c, deaf, ...losers);
  scene.expect(() => losers.every(({ group }) => group.hasLeft));
});

Deno.test("the side that is about to yield admits nobody, which would prolong the split", () => {
  const scene = new Scene("open");
  const winners = scene.formGroup("abc");
  const [d] = scene.formGroup("d");
  scene.list(...winners, d);
  scene.expect(() => knowsOfSplit(d));
  const e = scene.launch("e");
  scene.list(...winners, d, e);
  scene.delay([e], winners, 100);
  scene.expect(() => e.members.length > 0);
  assert.ok(e.members.includes("a"), `${e.members}`);
});

Deno.test("a working group doesn't yield to replies that a blocked group meant for a joiner", () => {
  const scene = new Scene("open");
  const [blocked, ...dead] = scene.formGroup("abc");
  for (const program of dead) scene.kill(program);
  // The joiner's address now leads to x, as after a host name has moved.
  const joiner = scene.launch("j", "x".charCodeAt(0));
  joiner.isStopped = true;
  const working = scene.formGroup("xy");
  scene.run(5000);
  joiner.isStopped = false;
  joiner.contacts = [blocked.self];
  scene.expect(() => knowsOfSplit(working[0]));
  const hasYielded = (program) => scene.status(program).state === "joining";
  scene.expect(() => [blocked, ...working].some(hasYielded));
  assert.ok(!scene.runUntil(() => working.some(hasYielded), 10_000));
  assert.match(failureOf(blocked), /message 1 of a/);
});

for (const [direction, outageMs] of [["two-way", 3600], ["one-way", 2200]] as const) {
  Deno.test(`a ${direction} outage during the delays doesn't make the working side yield`, () => {
    // The sides tie in size, so try both orders of the group numbers.
    for (const groups of [["ab", "x"], ["x", "ab"]]) {
      const scene = new Scene("open");
      const programs = groups.flatMap((names) => scene.formGroup(names));
      const [blocked, dead, working] = programs.toSorted((p, q) => p.name.localeCompare(q.name));
      scene.kill(dead);
      scene.run(5000);
      blocked.contacts = [blocked.self, working.self];
      scene.expect(() => knowsOfSplit(blocked));
      scene.run(100);
      scene.delay([working], [blocked], Infinity);
      if (direction === "two-way") scene.delay([blocked], [working], Infinity);
      scene.run(outageMs);
      scene.heal();
      assert.ok(!scene.runUntil(() => scene.status(working).state === "joining", 10_000));
      assert.match(failureOf(blocked), /message 1 of a/);
    }
  });
}

Deno.test("a losing member reports its loss even if an exclusion ends its leave", () => {
  const scene = new Scene("open");
  const [a, b] = scene.formGroup("ab");
  const [c] = scene.formGroup("c");
  scene.list(a, b, c);
  scene.expect(() => scene.status(c).state === "leaving");
  const { group, number } = a.group.view!;
  const body = { type: "inside", members: [a.self, b.self] } as const;
  c.group.receive({ group, view: number + 1, from: a.self, body }, scene.now);
  assert.ok(c.group.hasLeft);
  assert.match(failureOf(c), /message 1 of c/);
});
