import assert from "node:assert/strict";
import fc from "fast-check";
import type { DigestSummary } from "../../../src/history/delivery_digest.ts";
import type { Run } from "../../../src/history/run.ts";
import {
  checkDigests,
  type DigestCheckResult,
} from "../../../src/multicast/checkers/check_digests.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import { type Outcome, type Property } from "../../../src/multicast/checkers/verdict.ts";
import { effort } from "../../effort.ts";
import { describeSample, samples } from "./random_runs.ts";
import {
  DELIVERY_PROPERTIES,
  type DeliveryProperty,
  REFERENCE,
  referenceMeasures,
  ReferenceRun,
} from "./reference.ts";
import {
  type Action,
  cleanRun,
  digestsOf,
  isDigestible,
  isTimed,
  runOf,
  runOfActions,
} from "./script.ts";

const runs = samples.filter(({ run, damaged }) =>
  damaged.size === 0 && run.cut === undefined && isDigestible(run)
);
const REPORTED = ["integrity", "validity", "agreement", "fifo", "causal", "total"] as const;

Deno.test("digests give each property the same verdict as logs, or none", () => {
  fc.assert(
    fc.property(runs, (sample) => {
      const { verdicts } = checkDigests(digestsOf(sample.run));
      const reference = new ReferenceRun(sample.run);
      for (const property of DELIVERY_PROPERTIES) {
        const verdict = verdicts[property];
        if (verdict.outcome !== "inconclusive") {
          const expected = REFERENCE[property](reference);
          if (verdict.outcome !== expected) {
            assert.fail(`${property} ${expected}: ${describeSample(sample)}`);
          }
        }
        assert.equal(verdict.property, property);
        assert.equal(verdict.witness !== null, verdict.outcome === "violated");
        assert.equal(verdict.reason !== null, verdict.outcome === "inconclusive");
      }
    }),
    { numRuns: effort(800) },
  );
});

/**
 * The minimum fraction of the logs' verdicts that digests also reach, on random runs with faults.
 */
const MIN_DECIDED_FRACTION: Readonly<Partial<Record<DeliveryProperty, number>>> = {
  integrity: 1,
  validity: 0.9,
  agreement: 0.95,
  fifo: 0.85,
  total: 0.5,
};

Deno.test("digests suffice for most verdicts", () => {
  const drawn = fc.sample(runs, { seed: 7, numRuns: 600 }).map(({ run }) => ({
    reference: new ReferenceRun(run),
    verdicts: checkDigests(digestsOf(run)).verdicts,
  }));
  for (
    const [property, fraction] of Object.entries(MIN_DECIDED_FRACTION) as [
      DeliveryProperty,
      number,
    ][]
  ) {
    const known = drawn.filter(({ reference }) =>
      REFERENCE[property](reference) !== "inconclusive"
    );
    assert.ok(known.length >= 100);
    const reported = known.filter(({ verdicts }) => verdicts[property].outcome !== "inconclusive");
    assert.ok(
      reported.length >= fraction * known.length,
      `${property}: ${reported.length} of ${known.length}`,
    );
  }
});

Deno.test("digest measures match the reference measures, or are null", () => {
  fc.assert(
    fc.property(runs, (sample) => {
      const { measures } = checkDigests(digestsOf(sample.run));
      const { compared, rounds, roundsOutOfOrder, lost, pending, duplicated } = referenceMeasures(
        new ReferenceRun(sample.run),
      );
      const expected = {
        compared,
        messages: checkRun(sample.run).measures.messages,
        rounds,
        roundsOutOfOrder,
        lost,
        pending,
        duplicated,
      };
      for (const [name, value] of Object.entries(measures)) {
        if (value === null) continue;
        assert.equal(value, expected[name as keyof typeof expected], describeSample(sample));
      }
    }),
    { numRuns: effort(800) },
  );
});

Deno.test("digests give the same delivery rate as logs", () => {
  fc.assert(
    fc.property(runs, (sample) => {
      fc.pre([...sample.run.journals.values()].every(isTimed));
      const { deliveredPerSecond } = checkDigests(digestsOf(sample.run));
      assert.equal(deliveredPerSecond, checkRun(sample.run).deliveredPerSecond);
    }),
    { numRuns: effort(300) },
  );
});

const PROCESSES = 4;

/** Changes the deliveries of one process. */
function editDeliveries(
  actions: Action[][],
  process: number,
  edit: (log: Action[]) => Action[],
): Run {
  const processActions = actions[process]!;
  const others = processActions.filter(({ kind }) => kind !== "deliver");
  actions[process] = [...others, ...edit(processActions.filter(({ kind }) => kind === "deliver"))];
  return runOfActions(actions);
}

/** The outcomes in the order of the report: h, v or i. */
function outcomes({ verdicts }: DigestCheckResult): string {
  return REPORTED.map((property) => verdicts[property].outcome[0]).join("");
}

function outcomesOf(run: Run): string {
  return outcomes(checkDigests(digestsOf(run)));
}

function witnessOf(run: Run, property: Property) {
  return checkDigests(digestsOf(run)).verdicts[property].witness;
}

Deno.test("in a clean run in total order, all properties that need no logs hold, and the counts are known", () => {
  const result = checkDigests(digestsOf(runOfActions(cleanRun())));
  assert.equal(outcomes(result), "hhhhih");
  assert.equal(result.verdicts.causal.reason, "no logs were kept");
  assert.deepEqual(result.measures, {
    compared: PROCESSES,
    messages: 40,
    rounds: 40,
    roundsOutOfOrder: 0,
    lost: 0,
    pending: 0,
    duplicated: 0,
  });
  assert.deepEqual([result.latencyMs, result.ownLatencyMs], [null, null]);
});

for (const position of [0, 17, 38]) {
  for (let process = 0; process < PROCESSES; process++) {
    Deno.test(`without logs, a swap at ${position} of process ${process} is detected`, () => {
      const swap = (log: Action[]) =>
        log.toSpliced(position, 2, log[position + 1]!, log[position]!);
      const run = editDeliveries(cleanRun(), process, swap);
      assert.equal(outcomesOf(run), "hhhhiv");
      const { processes, sentence } = witnessOf(run, "total")!;
      assert.ok(processes.includes(process), sentence);
      assert.match(
        sentence,
        /^processes \d and \d delivered the same messages in different orders$/,
      );
      const { roundsOutOfOrder, lost, duplicated } = checkDigests(digestsOf(run)).measures;
      assert.deepEqual([roundsOutOfOrder, lost, duplicated], [null, 0, 0]);
    });

    Deno.test(`without logs, a loss at ${position} of process ${process} is detected`, () => {
      const run = editDeliveries(cleanRun(), process, (log) => log.toSpliced(position, 1));
      const result = checkDigests(digestsOf(run));
      assert.equal(result.verdicts.agreement.outcome, "violated");
      assert.ok(result.verdicts.agreement.witness!.processes.includes(process));
      assert.equal(result.verdicts.integrity.outcome, "holds");
      assert.equal(result.verdicts.total.outcome, "inconclusive");
      // Position 38 holds the last message of its sender: no later one shows the gap.
      assert.equal(result.verdicts.fifo.outcome, position < 38 ? "violated" : "holds");
      const { roundsOutOfOrder, lost, duplicated } = result.measures;
      assert.deepEqual([roundsOutOfOrder, lost, duplicated], [null, 1, 0]);
    });

    Deno.test(`without logs, a duplicate at ${position} of process ${process} is detected`, () => {
      const duplicate = (log: Action[]) => log.toSpliced(position + 1, 0, log[position]!);
      const run = editDeliveries(cleanRun(), process, duplicate);
      assert.equal(outcomesOf(run), "vhhhih");
      const { sender, seq } = cleanRun()[process]!.filter(({ kind }) =>
        kind === "deliver"
      )[position]!;
      assert.deepEqual(witnessOf(run, "integrity"), {
        property: "integrity",
        sentence: `process ${process} delivered ${sender}:${seq} twice`,
        processes: [process],
        positions: [position + 1],
        messages: [`${sender}:${seq}`],
      });
      const { duplicated, lost, rounds } = checkDigests(digestsOf(run)).measures;
      assert.deepEqual([duplicated, lost, rounds], [1, 0, 41]);
    });
  }
}

Deno.test("without logs, a message that was never multicast violates integrity", () => {
  assert.equal(outcomesOf(runOf(["m1 d0:1 d1:1", "d0:1 d1:1"])), "vhhhih");
  assert.match(
    witnessOf(runOf(["m1 d0:1 d1:1", "d0:1 d1:1"]), "integrity")!.sentence,
    /^process 0 delivered 1:1, which process 1 never multicast$/,
  );
  assert.match(
    witnessOf(runOf(["d0:1 m1", "d0:1"]), "integrity")!.sentence,
    /^process 0 delivered its own 0:1 before it multicast it$/,
  );
});

Deno.test("without logs, an incomplete process isn't blamed", () => {
  assert.equal(outcomesOf(runOf(["m1 m2 d0:1", "d0:1"], [0, 1])), "hihhhh");
  assert.equal(outcomesOf(runOf(["m1 m2 d0:1 d0:2", "d0:1"], [1])), "hhihhi");
  // Process 0 finished, and is missing a message that process 1 delivered.
  assert.equal(outcomesOf(runOf(["m1 m2 d0:1", "d0:1 d0:2"], [1])), "hvvhhi");
});

Deno.test("without logs, a missing digest leaves the properties that depend on it inconclusive", () => {
  const { verdicts, measures } = checkDigests(
    digestsOf(runOf(["m1 d0:1 d2:1", "d0:1 d2:1", null])),
  );
  assert.equal(verdicts.integrity.outcome, "inconclusive");
  assert.match(verdicts.integrity.reason!, /process 2 left no complete digest/);
  assert.match(verdicts.validity.reason!, /process 2 left no digest/);
  assert.match(verdicts.agreement.reason!, /process 2 left no digest/);
  assert.match(verdicts.total.reason!, /process 2 left no digest/);
  assert.deepEqual([measures.messages, measures.lost], [2, 0]);
  // It is unknown whether 2:1 was ever multicast.
  const gap = checkDigests(digestsOf(runOf(["d2:2", "d2:2", null]))).measures;
  assert.deepEqual([gap.messages, gap.lost, gap.duplicated], [null, null, 0]);
});

Deno.test("without any digest nothing is known", () => {
  const result = checkDigests(digestsOf(runOf([null, null])));
  assert.equal(outcomes(result), "iiiiii");
  assert.equal(result.deliveredPerSecond, null);
});

Deno.test("without logs, late messages beyond the window make the affected properties inconclusive", () => {
  const multicast = 70_000;
  const counts = (delivered: number, unplaced: number) => ({
    delivered,
    highest: multicast,
    skips: 1,
    repeated: 0,
    unplaced,
  });
  const digest = (delivered: number, unplaced: number): DigestSummary => ({
    ...digestsOf(runOf(["m1 d0:1"])).digests.get(0)!,
    multicast,
    senders: [counts(delivered, unplaced)],
    firstSkip: { sender: 0, seq: multicast, position: 0 },
  });
  const checkSummary = (summary: DigestSummary) =>
    checkDigests({ processes: 1, digests: new Map([[0, summary]]), incomplete: new Set() });
  const late = checkSummary(digest(multicast, 2));
  assert.equal(late.verdicts.integrity.outcome, "inconclusive");
  assert.match(late.verdicts.integrity.reason!, /delivered 2 messages so late/);
  assert.equal(late.verdicts.validity.outcome, "inconclusive");
  assert.deepEqual([late.measures.lost, late.measures.duplicated], [null, null]);
  // Even if neither late delivery was a duplicate, one message is missing.
  const missing = checkSummary(digest(multicast - 1, 2));
  assert.equal(missing.verdicts.validity.outcome, "violated");
});

Deno.test("messages of one sender alone are in causal order if they are in sequence", () => {
  const expected: Outcome = "holds";
  const verdict = (run: Run) => checkDigests(digestsOf(run)).verdicts.causal.outcome;
  assert.equal(verdict(runOf(["m1 d0:1 m2 d0:2", "d0:1 d0:2"])), expected);
  assert.equal(verdict(runOf(["m1 d0:1 m2 d0:2", "d0:2 d0:1"])), "violated");
  assert.equal(verdict(runOf(["m1 d0:1 d1:1", "d0:1 m1 d1:1"])), "inconclusive");
  // A message that is delivered before its multicast is its own cause.
  assert.equal(verdict(runOf(["d0:1 d0:2 m1 m2", "d0:1 d0:2"])), "inconclusive");
});
