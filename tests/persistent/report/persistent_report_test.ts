import assert from "node:assert/strict";
import { PERSISTENT_PROPERTIES } from "../../../src/persistent/checkers/verdict.ts";
import type { PersistentEvent } from "../../../src/persistent/history/persistent_history.ts";
import { persistentSteps } from "../../../src/persistent/report/model/persistent_steps.ts";
import {
  MAX_REPORT_DELIVERIES,
  PERSISTENT_PROPERTY_DESCRIPTIONS,
  persistentReport,
  REPLICATION_PROPERTY_DESCRIPTIONS,
} from "../../../src/persistent/report/persistent_report.ts";

const CAMPAIGN = { seed: 7, runs: 1, failedRuns: 0, counts: [] } as const;

/**
 * Builds a report from events and their times on the observer's clock. The coordinator's clock
 * differs.
 */
function reportOf(seen: readonly (readonly [at: number, event: PersistentEvent])[]) {
  return persistentReport({
    history: {
      members: ["A", "B"],
      tdMs: 50,
      heartbeatTimeoutMs: 1000,
      isSettled: true,
      events: seen.map(([, event]) => event),
    },
    eventTimes: seen.map(([at]) => at),
    endAt: 1000,
    immediateMs: 100,
    spans: [],
    healedAt: 800,
    violations: [],
    campaign: CAMPAIGN,
  });
}

type Change = "register" | "reconnect" | "disconnect" | "deregister";

const change = (event: Change, member: number): PersistentEvent => ({
  event,
  member,
  request: "r",
  lastSeq: 0,
  at: 5_000_000,
});
const stored = (seq: number, sender: number, text = "hello"): PersistentEvent => ({
  event: "stored",
  seq,
  sender,
  request: "r",
  text,
  at: 5_000_000,
  handledAt: 5_000_000,
});
const logged = (member: number, seq: number): PersistentEvent => ({
  event: "logged",
  member,
  seq,
  at: 5_000_000,
  sender: 0,
  text: "hello",
});

Deno.test("online and offline periods use the observer's clock", () => {
  const { periods } = reportOf([
    [10, change("register", 0)],
    [20, change("register", 1)],
    [30, change("disconnect", 0)],
    [90, change("reconnect", 0)],
    [95, change("deregister", 1)],
  ]);
  const missesUntil = null;
  assert.deepEqual(periods, [
    { member: 0, state: "online", from: 10, to: 30, missesUntil },
    { member: 1, state: "online", from: 20, to: 95, missesUntil },
    { member: 0, state: "offline", from: 30, to: 90, missesUntil },
    { member: 0, state: "online", from: 90, to: 1000, missesUntil },
  ]);
});

/** Returns `missesUntil` of each offline period. */
function missedIn(...seen: Parameters<typeof reportOf>[0]) {
  return reportOf(seen).periods.filter(({ state }) => state === "offline")
    .map(({ missesUntil }) => missesUntil);
}

Deno.test("a member offline for longer than td misses all but the last td", () => {
  const seen = (at: number, event: Change) => [at, { ...change(event, 0), at: 7000 + at }] as const;
  const left = seen(100, "disconnect");
  const registered = seen(10, "register");
  assert.deepEqual(missedIn(registered, left, seen(150, "reconnect")), [null]);
  assert.deepEqual(missedIn(registered, left, seen(180, "reconnect")), [130]);
  // A member that registers again or deregisters gets no earlier messages.
  assert.deepEqual(missedIn(registered, left, seen(120, "register")), [120]);
  assert.deepEqual(missedIn(registered, left, seen(120, "deregister")), [120]);
  // A member that is still offline can get at most the last td.
  assert.deepEqual(missedIn(registered, left), [950]);
  assert.deepEqual(missedIn(registered, seen(960, "disconnect")), [null]);
});

Deno.test("the td rule uses the coordinator's clock, even if that clock jumped", () => {
  const at = (seenAt: number, event: PersistentEvent, clock: number) =>
    [seenAt, { ...event, at: clock }] as const;
  const registered = at(10, change("register", 0), 10);
  const left = at(100, change("disconnect", 0), 100);
  assert.deepEqual(missedIn(registered, left, at(120, change("reconnect", 0), 420)), [100]);
  assert.deepEqual(
    missedIn(
      registered,
      left,
      at(105, stored(1, 1), 105),
      at(110, stored(2, 1), 400),
      at(120, change("reconnect", 0), 420),
    ),
    [105],
  );
  assert.deepEqual(
    missedIn(registered, left, at(250, stored(1, 1), 110), at(300, change("reconnect", 0), 155)),
    [250],
  );
});

Deno.test("a delivery within the threshold counts as immediate, and otherwise as later", () => {
  const report = reportOf([
    [10, stored(1, 0)],
    [20, logged(0, 1)],
    [30, stored(2, 1, "x".repeat(200))],
    [110, logged(1, 1)],
    [111, logged(1, 2)],
    [500, logged(0, 2)],
  ]);
  assert.deepEqual(
    report.messages.map(({ seq, sender, storedAt, deliveries }) => [
      seq,
      sender,
      storedAt,
      deliveries,
    ]),
    [
      [1, 0, 10, [[0, 20], [1, 110]]],
      [2, 1, 30, [[1, 111], [0, 500]]],
    ],
  );
  assert.deepEqual([report.immediate, report.later], [3, 1]);
  assert.equal(report.messages[1]?.text.length, 80);
});

Deno.test("a logged message that was never stored is left to the checker", () => {
  assert.deepEqual(reportOf([[10, logged(0, 9)]]).messages, []);
});

Deno.test("omitted messages and their deliveries are still counted", () => {
  const size = 12_000;
  const events = Array.from({ length: size }, (_, i): (readonly [number, PersistentEvent])[] => [
    [i / 100, stored(i + 1, 0)],
    ...[0, 1].map((member) => [i / 100 + 1, logged(member, i + 1)] as const),
  ]).flat();
  const report = reportOf(events);
  assert.equal(report.messages.length + report.messagesOmitted, size);
  assert.ok(report.messagesOmitted > 0);
  const kept = report.messages.reduce((sum, { deliveries }) => sum + deliveries.length, 0);
  assert.ok(kept <= MAX_REPORT_DELIVERIES);
  assert.equal(report.immediate, 2 * size);
});

Deno.test("each checked property has a description", () => {
  assert.deepEqual(
    Object.keys({ ...PERSISTENT_PROPERTY_DESCRIPTIONS, ...REPLICATION_PROPERTY_DESCRIPTIONS })
      .sort(),
    [...PERSISTENT_PROPERTIES, "liveness"].sort(),
  );
});

Deno.test("the steps of a persistent multicast cover the whole run or one message", () => {
  const report = reportOf([
    [10, change("register", 0)],
    [20, change("register", 1)],
    [30, stored(1, 0)],
    [35, change("disconnect", 1)],
    [40, logged(0, 1)],
    [50, stored(2, 0, "")],
    [55, { event: "acknowledged", member: 0, request: "r", seq: 2 }],
    [90, change("reconnect", 1)],
    [95, logged(1, 1)],
    [99, change("deregister", 0)],
  ]);
  const steps = persistentSteps(report, null).map(({ at, text }) => `${at} ${text}`);
  assert.deepEqual(steps, [
    "10 A registered",
    "20 B registered",
    "30 the coordinator stored message 1 of A: hello",
    "35 B went offline",
    "40 A logged message 1 of A, 10.0 ms later",
    "50 the coordinator stored message 2 of A",
    "55 A received the acknowledgement that its message 2 is stored",
    "90 B came back online",
    "95 B logged message 1 of A, 65.0 ms later",
    "99 A deregistered",
    "800 the faults ended",
  ]);
  const of2 = persistentSteps(report, 1).map(({ at, text }) => `${at} ${text}`);
  assert.deepEqual(of2, steps.filter((text) => !text.includes("message 1")));
});

Deno.test("after a restore, numbers are reused and membership follows the backup", () => {
  const backup = change("register", 0);
  const report = reportOf([
    [10, backup],
    [20, change("register", 1)],
    [30, stored(1, 0)],
    [40, logged(0, 1)],
    [50, change("deregister", 0)],
    [60, { event: "restored", lastDeleted: backup, isRecorded: true }],
    [70, { event: "removed", member: 0, log: 0, lastSeq: 0 }],
    [80, { event: "readmitted", member: 1, log: 1, lastSeq: 0, after: 0, since: 5_000_000 }],
    [80, change("reconnect", 1)],
    [90, stored(1, 1)],
    [95, logged(1, 1)],
  ]);
  assert.deepEqual(report.messages.map(({ key }) => key), [undefined, "1/1"]);
  assert.deepEqual(report.messages.map(({ deliveries }) => deliveries), [[[0, 40]], [[1, 95]]]);
  const text = persistentSteps(report, null).filter(({ at }) => at >= 60 && at <= 80);
  assert.deepEqual(text.map(({ text }) => text), [
    "A is online in the restored store",
    "B is not a member in the restored store",
    "A was removed again after the restore",
    "B was readmitted after the restore",
    "B came back online",
  ]);
});
