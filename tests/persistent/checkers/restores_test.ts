/**
 * The checkers of persistent multicast on histories with late requests, restores and deletions.
 */

import assert from "node:assert/strict";
import type {
  PersistentEvent,
  Remarked,
} from "../../../src/persistent/history/persistent_history.ts";
import { A, B, HistoryBuilder } from "./history_builder.ts";

const FIRST = { type: "store", store: "first", after: 0 } as const;

/** A history whose members ask before a change, and keep remarks in their logs. */
class LossBuilder extends HistoryBuilder {
  ask(member: number, request = "any"): void {
    this.events.push({ event: "asked", member, request });
  }

  remark(member: number, ...remarks: Remarked["remark"][]): void {
    for (const remark of remarks) this.events.push({ event: "remarked", member, remark });
  }

  /** Returns the event, for a backup that ends with it. */
  register(member: number, at: number): PersistentEvent {
    this.change("register", member, at);
    const event = this.events.at(-1)!;
    this.remark(member, { ...FIRST, after: this.lastSeq });
    return event;
  }

  /** Goes back to a backup without messages. */
  restore(last: PersistentEvent | null, isRecorded: boolean, at: number): void {
    this.events.push({ event: "restored", last, isRecorded }, { event: "restart", at });
    this.lastSeq = 0;
  }

  /** Logs a restore that lost the messages up to this one. */
  noteRestore(member: number, upTo: number, after = 0): void {
    this.remark(member, { type: "restored", after: 0, upTo }, { ...FIRST, store: "second", after });
  }
}

Deno.test("a request may not take effect after a later one, or after it was refused", () => {
  const judge = (...order: string[]) => {
    const run = new LossBuilder();
    run.ask(A, "one");
    run.ask(A, "two");
    for (const [request, how] of order.map((step) => step.split(" "))) {
      if (how === "refused") run.events.push({ event: "refused", member: A, request: request! });
      else run.store(5, { request: request! });
    }
    return run.judge();
  };
  assert.deepEqual(judge("one", "two"), []);
  assert.deepEqual(judge("two"), []);
  assert.deepEqual(judge("two", "one"), ["fifo: message 2 of A took effect after a later request"]);
  assert.deepEqual(judge("two refused", "one"), [
    "fifo: message 1 of A took effect after a later request",
  ]);
  assert.deepEqual(judge("one refused", "one"), [
    "fifo: message 1 of A took effect after it had been refused",
  ]);
});

Deno.test("a log that has a lost message must say so, and gets the one that reuses its number", () => {
  const judge = (upTo: number | null, getsNew: boolean) => {
    const run = new LossBuilder();
    const backup = run.register(B, 0);
    run.log(B, run.store(5));
    run.restore(backup, false, 10);
    run.store(15, { request: "new", text: "new" });
    if (upTo !== null) run.noteRestore(B, upTo);
    if (getsNew) run.log(B, 1);
    return run.judge();
  };
  const unrecorded = "loss: the log of B doesn't record that a restore lost its message 1";
  assert.deepEqual(judge(1, true), []);
  assert.deepEqual(judge(null, true), [unrecorded]);
  assert.deepEqual(judge(0, true), [unrecorded]);
  assert.deepEqual(judge(1, false), ["promised: B is online and never got message 1"]);
});

Deno.test("a recorded restore must be in every log, and a message that survived it only once", () => {
  const judge = (isRecorded: boolean, then: (run: LossBuilder) => void) => {
    const run = new LossBuilder();
    run.register(B, 0);
    run.store(5);
    const backup = run.events.at(-1)!;
    run.log(B, 1);
    run.restore(backup, isRecorded, 10);
    then(run);
    return run.judge();
  };
  assert.deepEqual(judge(false, () => {}), []);
  assert.deepEqual(judge(true, () => {}), [
    "loss: the log of B doesn't record a restore that the store knows of",
  ]);
  const repeat = (run: LossBuilder) => {
    run.noteRestore(B, 1);
    run.log(B, 1);
  };
  assert.deepEqual(judge(true, repeat), ["once: the log of B has message 1 twice"]);
});

Deno.test("without a restore there is no remark, rename, or change of members", () => {
  const judge = (event: PersistentEvent) => {
    const run = new LossBuilder();
    run.register(B, 0);
    run.events.push(event);
    return run.judge();
  };
  const remarked = (remark: Remarked["remark"]) => judge({ event: "remarked", member: B, remark });
  assert.deepEqual(remarked({ type: "restored", after: 0, upTo: 0 }), [
    "loss: the log of B records a restore, but there was none",
  ]);
  assert.deepEqual(remarked({ ...FIRST, store: "second" }), [
    "loss: the log of B names another store, but no restore",
  ]);
  assert.deepEqual(judge({ event: "renamed", at: 5 }), [
    "loss: the store was renamed, but there was no restore",
  ]);
  assert.deepEqual(judge({ event: "removed", member: B, log: B, lastSeq: 0 }), [
    "loss: B was removed without cause",
  ]);
});

Deno.test("a member that the backup lacks is owed what is stored once the restore is recorded", () => {
  const judge = (isRecorded: boolean) => {
    const run = new LossBuilder();
    run.register(B, 0);
    run.restore(null, isRecorded, 10);
    run.store(15);
    run.ask(B);
    run.change("register", B, 20);
    run.noteRestore(B, 0, 1);
    return run.judge();
  };
  assert.deepEqual(judge(true), [
    "promised: B was forgotten in a restore, and never got message 1",
  ]);
  assert.deepEqual(judge(false), []);
});

Deno.test("a member that a recorded restore has revived gets nothing from its deregistration", () => {
  const judge = (isRecorded: boolean, isInLog: boolean) => {
    const run = new LossBuilder();
    const backup = run.register(B, 0);
    run.change("deregister", B, 5);
    if (isInLog) run.remark(B, { type: "deregistered" });
    run.restore(backup, isRecorded, 10);
    run.store(15);
    run.ask(B);
    run.change("reconnect", B, 20);
    run.noteRestore(B, 0);
    run.log(B, 1);
    return run.judge();
  };
  assert.deepEqual(judge(true, true), ["forbidden: B got message 1, which it shouldn't get"]);
  assert.deepEqual(judge(false, true), []);
  assert.deepEqual(judge(true, false), []);
});

Deno.test("a member may skip exactly the deleted messages, with a remark", () => {
  const judge = (skipped: readonly [first: number, last: number] | null, gets: number[]) => {
    const run = new LossBuilder();
    run.register(B, 0);
    for (const at of [1, 2, 3]) run.store(at);
    run.log(B, 1);
    run.events.push({ event: "deleted", first: 1, last: 2 });
    if (skipped !== null) run.remark(B, { type: "deleted", first: skipped[0], last: skipped[1] });
    for (const seq of gets) run.log(B, seq);
    return run.judge();
  };
  assert.deepEqual(judge([2, 2], [3]), []);
  assert.deepEqual(judge(null, [2, 3]), []);
  assert.deepEqual(judge(null, [3]), ["promised: B is online and never got message 2"]);
  assert.deepEqual(judge([1, 2], [3]), [
    "loss: the log of B skips message 1 as deleted, but has it",
  ]);
  assert.deepEqual(judge([2, 3], []), [
    "promised: B is online and never got message 3",
    "loss: the log of B skips message 3 as deleted, but it wasn't",
  ]);
});
