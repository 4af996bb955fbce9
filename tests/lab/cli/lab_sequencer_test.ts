import assert from "node:assert/strict";
import { assertRefused, runsOf, runToEnd } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";

/** In aws-2020, processes 0 to 2 are in us-east-1, us-west-2 and sa-east-1. */
const LAB = ["lab", "--peers", "3", "--messages", "10", "--json"];

ioTest("a lab places the sequencer in a region, and leaves the other orders alone", async () => {
  const words = ["--order", "fifo,sequencer", "--sequencer", "sa-east-1"];
  const ending = await runToEnd([...LAB, ...words]);
  const [fifo, sequencer] = runsOf(ending);
  assert.equal(fifo!.sequencer, undefined);
  assert.deepEqual(sequencer!.sequencer, { process: 2, name: "p2", region: "sa-east-1" });
  // Even the sequencer's own messages need a round trip to us-east-1, which takes 113 ms.
  assert.ok(sequencer!.ownLatencyMs!.p50 > 110);
  assert.deepEqual([ending.code, sequencer!.rounds, sequencer!.properties.total], [0, 30, "holds"]);
});

ioTest("--sequencer needs the order sequencer, and a process that exists", async () => {
  const needsOrder = /--sequencer: requires --order sequencer/;
  for (
    const command of [
      [...LAB, "--order", "lamport"],
      [...LAB, "--crash", "1@1s"],
      ["compare", "--messages", "1"],
      ["member", "--manager", "127.0.0.1:1", "--group", "g"],
      ["simulate", "order"],
      ["simulate", "member"],
    ]
  ) assertRefused(await runHere([...command, "--sequencer", "auto"]), 2, needsOrder);
  for (const name of ["p3", "3", "eu-west-1"]) {
    assertRefused(
      await runHere([...LAB, "--sequencer", name]),
      2,
      /no process has .* p2 \(sa-east-1\)/,
    );
  }
});
