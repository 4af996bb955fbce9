import assert from "node:assert/strict";
import { EventIndex, NONE } from "../../../src/report/model/event_index.ts";
import { chooseExcerpt, type Excerpt } from "../../../src/report/model/excerpt.ts";
import { findViolationEvents } from "../../../src/report/model/violation_events.ts";
import type { ReportedVerdict } from "../../../src/report/report_data.ts";
import { columnsOf } from "./columns.ts";

/** All processes multicast in turn, and deliver immediately. */
function indexOf(processes: number, messages: number): EventIndex {
  const all = Array.from({ length: processes }, (_, process) => process);
  return new EventIndex(
    columnsOf(
      ...Array.from({ length: messages }, (_, i) =>
        all.flatMap((sender) => [
          `m${sender}:${i + 1}@${sender}`,
          ...all.map((process) => `d${sender}:${i + 1}@${process}`),
        ])).flat(),
    ),
    processes,
  );
}

const namesOf = (index: EventIndex, { messages }: Excerpt) =>
  messages.map((message) => index.nameOf(message));

Deno.test("a run is shown in full as long as its lines are distinguishable", () => {
  const excerptOf = (processes: number, messages: number) =>
    chooseExcerpt({ index: indexOf(processes, messages), violations: [] }, NONE);
  assert.equal(excerptOf(3, 50), null);
  assert.equal(excerptOf(12, 3), null);
  assert.notEqual(excerptOf(3, 80), null);
  assert.notEqual(excerptOf(6, 50), null);
  assert.notEqual(excerptOf(13, 1), null);
});

Deno.test("without a violation, an excerpt starts at the start of the run", () => {
  const index = indexOf(30, 5);
  const excerpt = chooseExcerpt({ index, violations: [] }, NONE)!;
  assert.deepEqual([...excerpt.hiddenProcesses], Array.from({ length: 18 }, (_, i) => 12 + i));
  assert.deepEqual(
    namesOf(index, excerpt),
    Array.from({ length: 6 }, (_, sender) => `${sender}:1`),
  );
});

Deno.test("an excerpt of a default lab run has a dozen messages", () => {
  const index = indexOf(6, 50);
  assert.equal(chooseExcerpt({ index, violations: [] }, NONE)!.messages.length, 12);
});

Deno.test("an excerpt around an event has its message and a description", () => {
  const index = indexOf(20, 40);
  const event = index.deliveryAt(17, 20 * 30 + 15);
  const excerpt = chooseExcerpt({ index, violations: [] }, event)!;
  assert.equal(excerpt.description, "around the selected event");
  assert.ok(!excerpt.hiddenProcesses.has(17) && !excerpt.hiddenProcesses.has(15));
  const names = namesOf(index, excerpt);
  assert.ok(names.includes("15:31"));
  for (const name of names) assert.match(name, /:(30|31|32)$/);
});

Deno.test("an excerpt has the messages of its violation, and nearby ones", () => {
  const index = indexOf(30, 40);
  const verdict: ReportedVerdict = {
    property: "total",
    outcome: "violated",
    isPromised: true,
    sentence: "x",
    reason: null,
    violatingDeliveries: [20, 29].flatMap((process) => [
      { process, position: 30 * 24 + 25, message: "25:25" },
      { process, position: 30 * 25 + 3, message: "3:26" },
    ]),
  };
  const violations = findViolationEvents(index, [verdict]);
  assert.equal(violations.length, 4);
  const excerpt = chooseExcerpt({ index, violations }, violations[0]!.event)!;
  for (const process of [3, 20, 25, 29]) assert.ok(!excerpt.hiddenProcesses.has(process));
  assert.equal(excerpt.hiddenProcesses.size, 18);
  const names = namesOf(index, excerpt);
  assert.deepEqual(names.slice(0, 2).sort(), ["25:25", "3:26"]);
  assert.equal(names.length, 6);
  for (const name of names) assert.match(name, /:(24|25|26)$/);
});
