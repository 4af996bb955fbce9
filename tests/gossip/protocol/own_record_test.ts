import assert from "node:assert/strict";
import type { MemberRecord } from "../../../src/gossip/protocol/messages.ts";
import { OwnRecord } from "../../../src/gossip/protocol/own_record.ts";

const SELF = { name: "ada", address: "a:1", incarnation: 10 };
const ALIVE: MemberRecord = { ...SELF, state: "alive" };

/** Returns the outcome, and the incarnation after it. */
function reconcile(reported: Partial<MemberRecord>): string {
  const own = new OwnRecord(SELF);
  const verdict = own.reconcile({ ...ALIVE, ...reported });
  assert.deepEqual(own.record, { ...ALIVE, incarnation: own.record.incarnation });
  return `${verdict} ${own.record.incarnation}`;
}

Deno.test("a correct or outdated record needs no answer", () => {
  assert.equal(reconcile({}), "agreed 10");
  assert.equal(reconcile({ incarnation: 9, state: "dead" }), "agreed 10");
  assert.equal(reconcile({ incarnation: 9, state: "left", address: "b:1" }), "agreed 10");
});

Deno.test("a node that hears that it is suspect, dead or gone takes a higher incarnation", () => {
  assert.equal(reconcile({ state: "suspect" }), "renewed 11");
  assert.equal(reconcile({ state: "dead", incarnation: 15 }), "renewed 16");
  assert.equal(reconcile({ state: "left" }), "renewed 11");
});

Deno.test("a process whose clock is behind its predecessor's takes a higher incarnation", () => {
  assert.equal(reconcile({ incarnation: 500 }), "renewed 501");
  assert.equal(reconcile({ incarnation: 500, state: "left", address: "b:1" }), "renewed 501");
});

Deno.test("of two processes with one name, the one that was started later stays", () => {
  assert.equal(reconcile({ address: "b:1", incarnation: 11 }), "displaced 10");
  assert.equal(reconcile({ address: "b:1", incarnation: 11, state: "suspect" }), "displaced 10");
  assert.equal(reconcile({ address: "b:1", incarnation: 9 }), "contested 10");
});

Deno.test("of two with one incarnation, one stays", () => {
  assert.equal(reconcile({ address: "b:1" }), "displaced 10");
  assert.equal(reconcile({ address: "b:1", state: "suspect" }), "displaced 10");
  assert.equal(reconcile({ address: "Z:1" }), "contested 10");
  assert.equal(reconcile({ address: "Z:1", state: "suspect" }), "contested 10");
});

Deno.test("a node that has left isn't revived by an older record", () => {
  const own = new OwnRecord(SELF);
  own.leave();
  assert.equal(own.reconcile({ ...ALIVE, state: "dead" }), "agreed");
  assert.equal(own.reconcile({ ...ALIVE, state: "suspect", incarnation: 12 }), "renewed");
  assert.deepEqual(own.record, { ...SELF, incarnation: 13, state: "left" });
});

Deno.test("incarnations stay exact numbers", () => {
  assert.equal(reconcile({ incarnation: Number.MAX_SAFE_INTEGER }), "agreed 10");
});

Deno.test("another process's record is superseded unless the incarnation would overflow", () => {
  const own = new OwnRecord(SELF);
  const reported: MemberRecord = { ...ALIVE, address: "b:1", incarnation: 99 };
  assert.ok(own.supersede(reported));
  assert.equal(own.record.incarnation, 100);
  assert.equal(own.reconcile(reported), "contested");
  assert.ok(!own.supersede({ ...reported, incarnation: Number.MAX_SAFE_INTEGER }));
  assert.equal(own.record.incarnation, 100);
});
