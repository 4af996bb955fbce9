/** Parses ShiViz exports, and rejects the input that ShiViz rejects. */

import assert from "node:assert/strict";

/** An event of an execution. */
export interface ShivizEvent {
  readonly host: string;
  readonly clock: Readonly<Record<string, number>>;
  readonly text: string;
}

/** The executions of a file, by their labels; the only one may have none. */
export function readShiviz(text: string): Map<string, ShivizEvent[]> {
  const [pattern = "", delimiter = "", ...lines] = text.split("\n");
  const content = lines.join("\n");
  const event = new RegExp(pattern, "g");
  if (delimiter === "") return new Map([["", readExecution(content, event)]]);
  const between = new RegExp(delimiter, "gm");
  const labels = [...content.matchAll(between)].map(({ groups }) => groups!.trace!);
  const [before, ...parts] = content.split(new RegExp(delimiter.replace("?<trace>", "?:"), "m"));
  assert.equal(before!.trim(), "", "nothing comes before the first label");
  assert.equal(new Set(labels).size, labels.length, "labels are different");
  return new Map(parts.map((part, i) => [labels[i]!, readExecution(part, event)]));
}

function readExecution(content: string, pattern: RegExp): ShivizEvent[] {
  const rest = content.replaceAll(pattern, "").trim();
  assert.equal(rest, "", "the expression matches everything");
  const events = [...content.matchAll(pattern)].map(({ groups }) => ({
    host: groups!.host!,
    clock: JSON.parse(groups!.clock!),
    text: groups!.event!,
  }));
  assert.ok(events.length > 0, "an execution has events");
  check(events);
  return events;
}

/** Checks that each host counts 1, 2, 3..., and that clocks refer only to existing events. */
function check(events: readonly ShivizEvent[]): void {
  const counts = new Map<string, number>();
  for (const { host, clock } of events) {
    const own = (counts.get(host) ?? 0) + 1;
    counts.set(host, own);
    assert.notEqual(host, "");
    assert.equal(clock[host], own, `the own counter of ${host}`);
  }
  for (const { host, clock } of events) {
    for (const [other, count] of Object.entries(clock)) {
      assert.ok(Number.isInteger(count) && count > 0 && count <= (counts.get(other) ?? 0), host);
    }
  }
}
