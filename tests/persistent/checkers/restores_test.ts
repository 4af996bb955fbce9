/** The checkers of persistent multicast on histories with late requests, restores and deletions. */

import assert from "node:assert/strict";
import type {
  MarkerEvent,
  PersistentEvent,
} from "../../../src/persistent/history/persistent_history.ts";
import { A, B, HistoryBuilder } from "./history_builder.ts";

const FIRST = { type: "store", store: "first", after: 0 } as const;

/** A history builder with requests, markers and restores. */
class LossBuilder extends HistoryBuilder {
  ask(member: number, request = "any"): void {
    this.events.push({ event: "requested", member, request });
  }

  addMarkers(member: number, ...markers: MarkerEvent["marker"][]): void {
    for (const marker of markers) this.events.push({ event: "marker", member, marker });
  }

  /** Returns the event, for a backup that ends with it. */
  register(member: number, at: number): PersistentEvent {
    this.change("register", member, at);
    const event = this.events.at(-1)!;
    this.addMarkers(member, { ...FIRST, after: this.lastSeq });
    return event;
  }

  /** Restores a backup without messages. */
  restore(lastDeleted: PersistentEvent | null, isRecorded: boolean, at: number): void {
    this.events.push({ event: "restored", lastDeleted, isRecorded }, { event: "restart", at });
    this.lastSeq = 0;
  }

  /** Logs a restore that lost the messages up to `upTo`. */
  noteRestore(member: number, upTo: number, after = 0): void {
    this.addMarkers(member, { type: "restored", after: 0, upTo }, {
      ...FIRST,
      store: "first~restored",
      after,
    });
  }
}

Deno.test("a request may not take effect after a later one, or after it was refused", () => {
  const check = (...order: string[]) => {
    const run = new LossBuilder();
    run.ask(A, "one");
    run.ask(A, "two");
    for (const [request, how] of order.map((step) => step.split(" "))) {
      if (how === "refused") run.events.push({ event: "refused", member: A, request: request! });
      else run.store(5, { request: request! });
    }
    return run.check();
  };
  assert.deepEqual(check("one", "two"), []);
  assert.deepEqual(check("two"), []);
  assert.deepEqual(check("two", "one"), ["fifo: message 2 of A took effect after a later request"]);
  assert.deepEqual(check("two refused", "one"), [
    "fifo: message 1 of A took effect after a later request",
  ]);
  assert.deepEqual(check("one refused", "one"), [
    "fifo: message 1 of A took effect after it had been refused",
  ]);
});

Deno.test("a log must record a lost message, and gets the one that reuses its number", () => {
  const check = (upTo: number | null, getsNew: boolean) => {
    const run = new LossBuilder();
    const backup = run.register(B, 0);
    run.log(B, run.store(5));
    run.restore(backup, false, 10);
    run.store(15, { request: "new", text: "new" });
    if (upTo !== null) run.noteRestore(B, upTo);
    if (getsNew) run.log(B, 1);
    return run.check();
  };
  const unrecorded = "loss: the log of B doesn't record that a restore lost its message 1";
  assert.deepEqual(check(1, true), []);
  assert.deepEqual(check(null, true), [unrecorded]);
  assert.deepEqual(check(0, true), [unrecorded]);
  assert.deepEqual(check(1, false), ["promised: B is online and never got message 1"]);
});

Deno.test("a recorded restore must be in every log, and a message that survived it only once", () => {
  const check = (isRecorded: boolean, then: (run: LossBuilder) => void) => {
    const run = new LossBuilder();
    run.register(B, 0);
    run.store(5);
    const backup = run.events.at(-1)!;
    run.log(B, 1);
    run.restore(backup, isRecorded, 10);
    then(run);
    return run.check();
  };
  assert.deepEqual(check(false, () => {}), []);
  assert.deepEqual(check(true, () => {}), [
    "loss: the log of B doesn't record a restore that the store has recorded",
  ]);
  const repeat = (run: LossBuilder) => {
    run.noteRestore(B, 1);
    run.log(B, 1);
  };
  assert.deepEqual(check(true, repeat), ["once: the log of B has message 1 twice"]);
});

Deno.test("an unrelated name records the loss of a whole store, and of nothing less", () => {
  const check = (store: string, isEmptied: boolean) => {
    const run = new LossBuilder();
    const backup = run.register(B, 0);
    run.log(B, run.store(5));
    run.restore(isEmptied ? null : backup, false, 10);
    if (isEmptied) run.change("register", B, 12);
    run.addMarkers(B, { ...FIRST, store });
    run.log(B, run.store(15, { request: "new", text: "new" }));
    return run.check();
  };
  const unrecorded = ["loss: the log of B names another store without recording a restore"];
  assert.deepEqual(check("second", true), []);
  assert.deepEqual(check("second", false), unrecorded);
  assert.deepEqual(check("first~restored", true), unrecorded);
});

Deno.test("without a restore there is no marker, rename, or change of members", () => {
  const check = (event: PersistentEvent) => {
    const run = new LossBuilder();
    run.register(B, 0);
    run.events.push(event);
    return run.check();
  };
  const checkMarker = (marker: MarkerEvent["marker"]) =>
    check({ event: "marker", member: B, marker });
  assert.deepEqual(checkMarker({ type: "restored", after: 0, upTo: 0 }), [
    "loss: the log of B records a restore, but there was none",
  ]);
  assert.deepEqual(checkMarker({ ...FIRST, store: "second" }), [
    "loss: the log of B names another store without recording a restore",
  ]);
  assert.deepEqual(check({ event: "renamed", at: 5 }), [
    "loss: the store was renamed, but there was no restore",
  ]);
  assert.deepEqual(check({ event: "removed", member: B, log: B, lastSeq: 0 }), [
    "loss: B was removed without cause",
  ]);
});

Deno.test(
  "a member that is missing from the backup is owed the messages stored after the restore is " +
    "recorded",
  () => {
    const check = (isRecorded: boolean) => {
      const run = new LossBuilder();
      run.register(B, 0);
      run.restore(null, isRecorded, 10);
      run.store(15);
      run.ask(B);
      run.change("register", B, 20);
      run.noteRestore(B, 0, 1);
      return run.check();
    };
    assert.deepEqual(check(true), [
      "promised: B was forgotten in a restore, and never got message 1",
    ]);
    assert.deepEqual(check(false), []);
  },
);

Deno.test("a member that a recorded restore has revived gets nothing from its deregistration", () => {
  const check = (isRecorded: boolean, isInLog: boolean) => {
    const run = new LossBuilder();
    const backup = run.register(B, 0);
    run.change("deregister", B, 5);
    if (isInLog) run.addMarkers(B, { type: "deregistered" });
    run.restore(backup, isRecorded, 10);
    run.store(15);
    run.ask(B);
    run.change("reconnect", B, 20);
    run.noteRestore(B, 0);
    run.log(B, 1);
    return run.check();
  };
  assert.deepEqual(check(true, true), ["forbidden: B got message 1, which it shouldn't get"]);
  assert.deepEqual(check(false, true), []);
  assert.deepEqual(check(true, false), []);
});

Deno.test("a member may skip exactly the deleted messages, with a marker", () => {
  const check = (skipped: readonly [first: number, last: number] | null, gets: number[]) => {
    const run = new LossBuilder();
    run.register(B, 0);
    for (const at of [1, 2, 3]) run.store(at);
    run.log(B, 1);
    run.events.push({ event: "deleted", first: 1, lastDeleted: 2 });
    if (skipped !== null) {
      run.addMarkers(B, { type: "deleted", first: skipped[0], last: skipped[1] });
    }
    for (const seq of gets) run.log(B, seq);
    return run.check();
  };
  assert.deepEqual(check([2, 2], [3]), []);
  assert.deepEqual(check(null, [2, 3]), []);
  assert.deepEqual(check(null, [3]), ["promised: B is online and never got message 2"]);
  assert.deepEqual(check([1, 2], [3]), [
    "loss: the log of B skips message 1 as deleted, but also contains it",
  ]);
  assert.deepEqual(check([2, 3], []), [
    "promised: B is online and never got message 3",
    "loss: the log of B skips message 3 as deleted, but it wasn't deleted",
  ]);
});

Deno.test("a retransmitted delivery may arrive after a restore has removed its member", () => {
  const run = new LossBuilder();
  run.register(A, 0);
  run.register(B, 1);
  run.store(2);
  const withMessage = run.events.at(-1)!;
  run.change("deregister", B, 3);
  run.register(B, 4);
  const withNewMembership = run.events.findLast(({ event }) => event === "register")!;
  // The first restore gives B its old membership back, and the message is sent to it.
  run.restore(withMessage, false, 5);
  run.change("reconnect", B, 6);
  run.restore(withNewMembership, false, 7);
  run.take(B, 1);
  assert.deepEqual(run.check(false), []);
});

Deno.test("pipelined requests that a restore has undone take effect again, but only in order", () => {
  const check = (...requests: string[]) => {
    const run = new LossBuilder();
    run.ask(A, "earlier");
    run.ask(A, "one");
    run.events.push({ event: "requested", member: A, request: "two", isPipelined: true });
    for (const request of ["one", "two"]) run.store(1, { request });
    run.restore(null, false, 2);
    for (const request of requests) run.store(3, { request });
    return run.violations().map(({ property }) => property);
  };
  assert.deepEqual(check("one", "two"), []);
  assert.deepEqual(check("two", "one"), ["fifo"]);
  assert.deepEqual(check("earlier"), ["fifo"]);
});

Deno.test("only an acknowledged message may leave the queue silently", () => {
  const run = new LossBuilder();
  run.events.push({ event: "acknowledged", member: A, request: "m1", seq: run.store(1) });
  run.events.push({ event: "dequeued", member: A, request: "m1" });
  assert.deepEqual(run.check(), []);
  run.events.push({ event: "dequeued", member: A, request: "m2" });
  assert.deepEqual(run.check(), ["durable: A dropped a queued message that wasn't acknowledged"]);
});

Deno.test("no message may be stored again, even after a session with another log", () => {
  const run = new LossBuilder();
  run.register(A, 0);
  run.store(1, { request: "again" });
  run.events.push({ event: "reconnect", member: A, log: B, request: "other", lastSeq: 1, at: 2 });
  run.change("reconnect", A, 3);
  run.store(20, { request: "again" });
  assert.ok(run.violations(false).some(({ property }) => property === "once"));
});

Deno.test("a pipelined message may not be stored without the one before it", () => {
  const run = new LossBuilder();
  run.ask(A, "one");
  run.events.push({ event: "requested", member: A, request: "two", isPipelined: true });
  run.store(1, { request: "two" });
  assert.deepEqual(run.check(), ["fifo: message 1 of A took effect without the one before it"]);
});

Deno.test("a message that a later backup brings back may not be logged again", () => {
  const run = new LossBuilder();
  const earlier = run.register(B, 0);
  run.store(5);
  const later = run.events.at(-1)!;
  run.log(B, 1);
  run.restore(earlier, true, 10);
  run.noteRestore(B, 1);
  run.restore(later, true, 20);
  run.noteRestore(B, 0);
  assert.deepEqual(run.check(), []);
  run.log(B, 1);
  assert.deepEqual(run.check(), ["once: the log of B has message 1 twice"]);
});

Deno.test("a readmission needs a log that claims the membership, even if it isn't synced yet", () => {
  const check = (unsyncedClaim?: boolean) => {
    const run = new LossBuilder();
    run.change("register", B, 0);
    run.restore(null, true, 10);
    run.events.push(
      { event: "requested", member: B, request: "any", unsyncedClaim },
      { event: "readmitted", member: B, log: B, lastSeq: 0, after: 0, since: 10 },
    );
    return run.check();
  };
  assert.deepEqual(check(true), []);
  assert.deepEqual(check(), ["loss: B was readmitted without cause"]);
});
