/**
 * The example programs pass under all faults that they are designed for: a sample with one seed
 * here, and all with fifty in `deno task campaigns programs`.
 */

import assert from "node:assert/strict";
import { WORKLOADS } from "../../../src/tester/protocol/messages.ts";
import { effort, isSampled } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";
import { LONG_TIMEOUT, PROGRAMS, PYTHON, pythonTest, test } from "./python.ts";

const LINK = "--link delay=5ms,jitter=5ms,loss=5%,duplicate=5%";
const ALL = "--faults cut,stop,crash,restart";

const RIGHT: Readonly<Record<string, string>> = {
  [`echo --nodes 3 ${ALL}`]: "echo.py",
  [`unique-ids --availability 100% ${ALL}`]: "unique_ids.py",
  [`broadcast --availability 100% ${ALL}`]: "sets.py",
  [`g-set ${ALL}`]: "sets.py",
  [`g-counter ${ALL}`]: "counter.py",
  [`pn-counter ${ALL}`]: "counter.py",
  "multicast --order reliable --faults cut,stop,crash": "multicast.py reliable",
  "multicast --order fifo --faults cut,stop,crash": "multicast.py fifo",
  "multicast --order causal --faults cut,stop,crash": "multicast.py causal",
  "multicast --order causal --uniform --faults cut,stop,crash": "multicast.py uniform",
  "multicast --order causal,total --uniform --faults cut,stop": "multicast.py total",
  "multicast --faults cut,stop": "multicast.py",
  [`kafka --uniform ${ALL}`]: "kafka.py",
  [`lin-kv ${ALL}`]: "lin_kv.py",
  [`txn-rw-register ${ALL}`]: "txn.py",
  [`txn-list-append ${ALL}`]: "txn.py",
};

/** CI leaves these out: another case checks the same order, and uniformity too. */
const NIGHTLY = ["multicast.py causal", "multicast.py"];

/**
 * A run is inconclusive unless each type of request succeeds. The nodes of `lin_kv.py` compete for
 * every request, so in a short run on a busy machine, all writes may fail.
 */
function durationOf(program: string): string {
  return program === "lin_kv.py" ? "8s" : "2s";
}

Deno.test("each workload has a right program", () => {
  assert.deepEqual(
    new Set(Object.keys(RIGHT).map((line) => line.split(" ")[0])),
    new Set(WORKLOADS),
  );
});

for (const [options, program] of Object.entries(RIGHT)) {
  if (!isSampled(!NIGHTLY.includes(program))) continue;
  pythonTest(`${program} is right: ${options}`, async () => {
    const [file, ...args] = program.split(" ");
    const common = `${LINK} ${LONG_TIMEOUT} --settle 60s --time ${durationOf(program)} --no-shrink`;
    // Run ten at a time, to stay within the tests' time limit for a process.
    for (let done = 0; done < effort(1); done += 10) {
      const runs = Math.min(10, effort(1) - done);
      const { code, stderr, verdict } = await test(
        `${options} ${common} --seed ${(firstSeed() + done) % 2 ** 32} --runs ${runs} --jobs 4`,
        ...PYTHON,
        `${PROGRAMS}/${file}`,
        ...args,
      );
      assert.deepEqual([code, verdict.verdict, verdict.runs], [0, "right", runs], stderr);
      if (runs > 1) assert.ok(verdict.inconclusiveRuns < runs / 2, stderr);
    }
  });
}

for (const line of ["multicast.py lamport", "multicast.py fifo total", "bugs.py", "bugs.py Node"]) {
  pythonTest(`${line} prints its usage`, async () => {
    const [file, ...rest] = line.split(" ");
    const [python, ...args] = [...PYTHON, `${PROGRAMS}/${file}`, ...rest];
    const { code, stderr } = await new Deno.Command(python!, { args }).output();
    assert.equal(code, 1);
    assert.ok(new TextDecoder().decode(stderr).startsWith(`Usage: ${file} `));
  });
}
