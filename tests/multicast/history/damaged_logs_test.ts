/**
 * Verdicts on damaged logs are sound: a run is logged, its logs are damaged, and no verdict on what
 * remains contradicts the definitions applied to the whole run.
 */

import assert from "node:assert/strict";
import fc from "fast-check";
import type { Run } from "../../../src/history/run.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import { hasOnlyDeliveries } from "../../../src/multicast/checkers/foreign_logs.ts";
import { checkLoggedRun } from "../../../src/multicast/cli/run_verdicts.ts";
import { REPORTED_PROPERTIES } from "../../../src/report/run_event.ts";
import { effort } from "../../effort.ts";
import { describeSample, realRuns } from "../checkers/random_runs.ts";
import { REFERENCE, ReferenceRun } from "../checkers/reference.ts";
import { type LogTexts, readTexts, textsOf } from "./log_texts.ts";

const DAMAGES = ["garble", "lose", "cut", "empty", "remove", "rename", "deliveries only"] as const;

/** Damage to a log. `file` and `position` select where. */
interface Damage {
  readonly kind: typeof DAMAGES[number];
  readonly file: number;
  readonly position: number;
}

const damages: fc.Arbitrary<Damage[]> = fc.array(
  fc.record({ kind: fc.constantFrom(...DAMAGES), file: fc.nat(3), position: fc.nat(400) }),
  { maxLength: 3 },
);

function damage(texts: Map<string, string>, { kind, file, position }: Damage): void {
  const names = [...texts.keys()];
  const name = names[file % names.length];
  if (name === undefined) return;
  const text = texts.get(name)!;
  const lines = text.split("\n").slice(0, -1);
  const at = position % Math.max(1, lines.length);
  const write = (lines: readonly string[]) => texts.set(name, lines.map((l) => `${l}\n`).join(""));
  switch (kind) {
    case "garble":
      return void write(lines.toSpliced(at, 1, `${lines[at]}`.slice(0, 20)));
    case "lose":
      return void write(lines.toSpliced(at, 1));
    case "cut":
      return void texts.set(name, text.slice(0, position % (text.length + 1)));
    case "empty":
      return void texts.set(name, "");
    case "remove":
      return void texts.delete(name);
    case "rename":
      return void texts.set(name, text.replaceAll('"deliver"', '"Delivered"'));
    case "deliveries only":
      for (const [other, all] of texts) {
        texts.set(other, all.replaceAll(/^\{"event":"(?!deliver).*\n/gm, ""));
      }
  }
}

/** `run.json` as mpcomm writes it. */
function formatRunFile({ processes, incomplete, journals }: Run): string {
  const events = Array.from({ length: processes }, (_, p) => journals.get(p)?.length ?? null);
  const latencyOf = "last-delivery";
  return JSON.stringify({ processes, incomplete: [...incomplete], latencyOf, events });
}

async function assertSoundVerdicts(run: Run, texts: LogTexts, facts: string | null): Promise<void> {
  const truth = new ReferenceRun(run);
  // A process that delivers twice may have delivered first within a gap of its log.
  const hasIntegrity = REFERENCE.integrity(truth) !== "violated";
  let read;
  try {
    read = await readTexts(texts, facts);
  } catch {
    return; // The logs were rejected, so there is no verdict.
  }
  const { event: { properties } } = checkLoggedRun(read[0]!);
  for (const property of REPORTED_PROPERTIES) {
    const outcome = properties[property];
    if (outcome === "inconclusive" || (outcome === "violated" && !hasIntegrity)) continue;
    if (property === "integrity" && hasOnlyDeliveries(read[0]!)) {
      assert.equal(outcome === "holds", checkRun(run).measures.duplicated === 0);
      continue;
    }
    assert.equal(
      outcome,
      REFERENCE[property](truth),
      `${property} of ${describeSample({ run, damaged: new Set() })}\nby\n` +
        [...texts].map(([name, text]) => `${name}:\n${text}`).join(""),
    );
  }
}

Deno.test("no verdict on damaged logs is false, if run.json has the event counts", async () => {
  await fc.assert(
    fc.asyncProperty(realRuns, damages, async (run, damages) => {
      const texts = textsOf(run);
      for (const entry of damages) damage(texts, entry);
      if (texts.size > 0) await assertSoundVerdicts(run, texts, formatRunFile(run));
    }),
    { numRuns: effort(1500) },
  );
});

const UNDETECTABLE_WITHOUT_RUN_FILE: readonly Damage["kind"][] = ["lose", "cut", "remove"];

Deno.test("no verdict on damaged logs is false, without run.json", async () => {
  await fc.assert(
    fc.asyncProperty(realRuns, damages, async (run, damages) => {
      const texts = textsOf(run);
      for (const entry of damages) {
        if (!UNDETECTABLE_WITHOUT_RUN_FILE.includes(entry.kind)) damage(texts, entry);
      }
      if (run.incomplete.size === 0) await assertSoundVerdicts(run, texts, null);
    }),
    { numRuns: effort(1500) },
  );
});

const UNDETECTABLE_WITH_MARKERS: readonly Damage["kind"][] = ["lose", "deliveries only"];

/** Wraps a log in start and end markers. */
function withMarkers(run: Run, process: number, text: string): string {
  const start = { event: "start", run: "f00d", order: "lamport", process, peers: run.processes };
  const end = { event: "end", run: "f00d", process, complete: !run.incomplete.has(process) };
  return `${JSON.stringify(start)}\n${text}${JSON.stringify(end)}\n`;
}

Deno.test("no verdict on the logs of killed processes is false", async () => {
  await fc.assert(
    fc.asyncProperty(realRuns, damages, async (run, damages) => {
      const texts = textsOf(run);
      for (const process of run.journals.keys()) {
        const file = `${process}.jsonl`;
        texts.set(file, withMarkers(run, process, texts.get(file)!));
      }
      for (const entry of damages) {
        if (!UNDETECTABLE_WITH_MARKERS.includes(entry.kind)) damage(texts, entry);
      }
      if (texts.size > 0) await assertSoundVerdicts(run, texts, null);
    }),
    { numRuns: effort(1000) },
  );
});
