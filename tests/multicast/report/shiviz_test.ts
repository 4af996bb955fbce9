import assert from "node:assert/strict";
import fc from "fast-check";
import type { Run } from "../../../src/history/run.ts";
import {
  exportShiviz,
  MAX_SHIVIZ_EVENTS,
  type ShivizRun,
} from "../../../src/multicast/report/shiviz.ts";
import { samples } from "../checkers/random_runs.ts";
import { cleanActions, runOf, runOfActions } from "../checkers/script.ts";
import { readShiviz, type ShivizEvent } from "./shiviz_reader.ts";

function shivizRun(run: Run, title = "lamport", names: (string | null)[] = []): ShivizRun {
  return { title, run, sharesClock: true, names };
}

function cleanRun(messages: number): Run {
  return runOfActions(cleanActions(Array.from({ length: messages }, (_, k) => k % 3), [0, 2, 1]));
}

Deno.test("a run is written with vector clocks", () => {
  const run = runOf(["m1+1 r1:1+4", "r0:1+2 d0:1+3 m1+3", "d0:1+9"]);
  assert.equal(
    exportShiviz([shivizRun(run, "fifo", ["ann", null, "eve"])]).text,
    [
      String.raw`(?<host>\S*) (?<clock>{.*})\n(?<event>.*)`,
      "",
      'ann {"ann":1}',
      "multicast 0:1",
      'p1 {"p1":1,"ann":1}',
      "receive 0:1",
      'p1 {"p1":2,"ann":1}',
      "deliver 0:1",
      'p1 {"p1":3,"ann":1}',
      "multicast 1:1",
      'ann {"ann":2,"p1":3}',
      "receive 1:1",
      'eve {"eve":1,"ann":1}',
      "deliver 0:1",
      "",
    ].join("\n"),
  );
});

Deno.test("ShiViz can read every run, and its clocks match happened-before", () => {
  fc.assert(fc.property(samples, ({ run }) => {
    const { text, runs } = exportShiviz([shivizRun(run)]);
    if (runs.length === 0) return;
    const [events] = readShiviz(text).values();
    assert.equal(events!.length, runs[0]!.total);
    assertCausal(events!);
  }));
});

Deno.test("several runs are separated, and share the event limit", () => {
  const { text, runs } = exportShiviz([
    shivizRun(cleanRun(400), "none"),
    shivizRun(runOf([null, ""]), "fifo"),
    shivizRun(cleanRun(10), "causal"),
    shivizRun(cleanRun(900), "lamport"),
  ]);
  assert.deepEqual(runs, [
    { title: "none", events: 2400, total: 2400 },
    { title: "causal", events: 60, total: 60 },
    { title: "lamport", events: 2540, total: 5400 },
  ]);
  const read = [...readShiviz(text)].map(([label, events]) => [label, events.length]);
  assert.deepEqual(read, [["none", 2400], ["causal", 60], ["lamport", 2540]]);
});

Deno.test("a long run is truncated without missing causes", () => {
  const { text, runs } = exportShiviz([shivizRun(cleanRun(2000))]);
  assert.deepEqual(runs, [{ title: "lamport", events: MAX_SHIVIZ_EVENTS, total: 12_000 }]);
  const [events] = readShiviz(text).values();
  assert.equal(events!.length, MAX_SHIVIZ_EVENTS);
  const known = new Set<string>();
  for (const { text } of events!) {
    if (text.startsWith("multicast ")) known.add(text.slice("multicast ".length));
    else assert.ok(known.has(text.split(" ")[1]!), text);
  }
});

Deno.test("host names are unique and have no whitespace", () => {
  const names = ["my host", "my\thost", "my_host~2", "=== x ===", ""];
  const run = runOf(["m1 d0:1", "d0:1", "d0:1", "d0:1", "d0:1", "d0:1"]);
  const { text } = exportShiviz([shivizRun(run, "a", names), shivizRun(run, "b", names)]);
  for (const events of readShiviz(text).values()) {
    assert.equal(new Set(events.map(({ host }) => host)).size, 6);
  }
});

Deno.test("without an event there is nothing to write", () => {
  assert.deepEqual(exportShiviz([shivizRun(runOf([null, ""]))]).runs, []);
});

/** An event depends only on its process's earlier events, and on its message's multicast. */
function assertCausal(events: readonly ShivizEvent[]): void {
  const last = new Map<string, Set<number>>();
  const multicasts = new Map<string, Set<number>>();
  const counter = events.map(({ host, clock }) => clock[host]!);
  events.forEach(({ host, clock, text }, i) => {
    const [kind, message] = text.split(" ");
    const past = new Set([i, ...last.get(host) ?? []]);
    if (kind === "multicast") {
      if (!multicasts.has(message!)) multicasts.set(message!, past);
    } else {
      for (const event of multicasts.get(message!) ?? []) past.add(event);
    }
    last.set(host, past);
    const expected: Record<string, number> = {};
    for (const event of past) {
      const other = events[event]!.host;
      expected[other] = Math.max(expected[other] ?? 0, counter[event]!);
    }
    assert.deepEqual(clock, expected);
  });
}
