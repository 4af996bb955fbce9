/** All orders side by side: each upholds exactly what it promises. */

import assert from "node:assert/strict";
import { type Order, ORDERS } from "../../../src/base/process.ts";
import { runsOf } from "../../cli/processes.ts";
import { inFolder } from "../../cli/reports.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { cleanRuns, Group, plain, RUN_KEYS, standardKeys } from "./group.ts";

const ALL = ORDERS.join(",");
const PROPERTIES = ["integrity", "validity", "agreement", "fifo", "causal", "total"];

ioTest(
  "between cloud regions each order keeps its promises, and no more",
  async () => {
    await using group = await Group.start(...Array(6).fill(["--topology", "aws-2020"]));
    // On a busy machine, the default timeout would exclude a peer that is only slow.
    const ending = await group.compare(
      "--messages",
      "50",
      "--order",
      ALL,
      "--failure-timeout",
      "60s",
    );
    const { code, stdout, stderr } = ending;
    assert.equal(
      stdout.trimEnd().split("\n").length,
      5,
      "one object for each order and nothing else",
    );
    const runs = cleanRuns(ending, 300);
    for (const run of Object.values(runs)) {
      // Where a message is lost, which some orders may, one key more says how many counted.
      const keys = standardKeys(run).filter((key) => run.lost === 0 || key !== "latencyMessages");
      assert.deepEqual(keys, RUN_KEYS);
      assert.equal(
        run.paths?.length ?? 0,
        run.order === "none" ? 0 : 6 * 5,
        "from each to each other",
      );
      assert.ok(run.paths?.every(({ roundTripMs }) => roundTripMs! > 10) ?? true);
      assert.deepEqual(Object.keys(run.properties), PROPERTIES);
      assert.equal(run.peers, 6);
      assert.equal(run.messagesPerPeer, 50);
      assert.equal(run.latencyOf, "last-delivery");
      // Who is late packs several messages into one datagram.
      assert.ok(run.bytes! >= 300 * 5 * 100, `${run.order}: each message goes to five others`);
      assert.ok(run.bytes! > run.datagrams! * 20, run.order);
      const { p50, p99, max } = run.latencyMs!;
      // The last process to deliver is 91 ms or more away, whichever region multicasts.
      assert.ok(80 <= p50 && p50 <= p99 && p99 <= max, JSON.stringify(run.latencyMs));
    }
    const { none, fifo, causal, lamport, sequencer } = runs;
    for (const weak of [none, fifo, causal]) {
      assert.ok(weak.roundsOutOfOrder! > 100, `${weak.order}: ${weak.roundsOutOfOrder}`);
      assert.equal(weak.properties.total, "violated", weak.order);
      assert.ok(weak.witness !== null && !weak.promised.includes("total"));
    }
    assert.equal(none.witness?.property, "total");
    assert.match(none.witness.sentence, /^process \d delivered \d:\d+ before \d:\d+, but process /);
    assert.deepEqual(lamport.promised, PROPERTIES);
    for (const { witness } of [lamport, sequencer]) assert.equal(witness, null);
    // On however slow a machine, nobody can be known to have a message before the way to him and back.
    assert.ok(lamport.latencyMs!.p50 > 200, `${lamport.latencyMs!.p50} ms`);
    assert.equal(none.ownLatencyMs!.p50, 0);
    assert.ok(lamport.ownLatencyMs!.p50 > 100, "order has its price");
    assert.match(stderr, /the 6 processes disagreed in \d+ of 300 rounds/);
    assert.match(stderr, /all 6 processes delivered the same 300 messages in the same order/);
    assert.equal(code, 0);
  },
);

ioTest(
  "compare runs all five orders on the same peers, and their logs give the same verdicts",
  () =>
    inFolder(async (folder) => {
      await using group = await Group.start(...plain(3));
      const ending = await group.compare(
        "--peers",
        "3",
        "--messages",
        "30",
        "--order",
        ALL,
        "--interval",
        "1-3ms",
        "--out",
        folder,
      );
      const runs = cleanRuns(ending, 90);
      assert.equal(ending.code, 0);
      const again = await runHere(["compare", "--logs", folder, "--json"]);
      const judged = runsOf(again);
      assert.deepEqual(judged.map(({ order }) => order).sort(), [...ORDERS].sort());
      for (const { order, promised, properties, messages } of judged) {
        const run = runs[order as Order];
        assert.deepEqual({ promised, properties, messages }, {
          promised: run.promised,
          properties: run.properties,
          messages: run.messages,
        });
      }
      assert.equal(again.code, 0);
    }),
);

/** An answer that one of three delivered before what it answers. */
const ANSWER_FIRST = [
  ["m0:1", "d0:1", "d1:1"],
  ["d0:1", "m1:1", "d1:1"],
  ["d1:1", "d0:1"],
];

ioTest(
  "logs are checked against their order: a reply before its question violates only causal",
  () =>
    inFolder(async (folder) => {
      for (const order of ["fifo", "causal"]) {
        await Deno.mkdir(`${folder}/${order}`);
        for (const [process, actions] of ANSWER_FIRST.entries()) {
          const lines = actions.map((action) => {
            const [sender, seq] = action.slice(1).split(":").map(Number);
            const event = action.startsWith("m") ? "multicast" : "deliver";
            return `${JSON.stringify({ event, process, sender, seq })}\n`;
          });
          await Deno.writeTextFile(`${folder}/${order}/${process}.jsonl`, lines.join(""));
        }
      }
      const alone = async (order: string) =>
        await runHere(["compare", "--logs", `${folder}/${order}`, "--order", order, "--json"]);
      const [fifo, causal] = await Promise.all([alone("fifo"), alone("causal")]);
      assert.deepEqual([fifo!.code, causal!.code], [0, 3]);
      const [run] = runsOf(causal!);
      assert.equal(run!.properties.causal, "violated");
      assert.equal(
        run!.witness!.sentence,
        "process 2 delivered 1:1 before 0:1, which process 1 had delivered before it multicast 1:1",
      );
      assert.equal((await runHere(["compare", "--logs", folder, "--json"])).code, 3);
    }),
);

for (
  const [order, bug, property] of [
    ["causal", "dependencies-ignored", "causal"],
    ["sequencer", "numbering-twice", "integrity"],
  ] as const
) {
  ioTest(
    `simulate --order ${order} is clean, and ${bug} breaks ${property} on the same seeds`,
    async () => {
      const simulate = async (...more: string[]) =>
        await runHere([
          "simulate",
          "order",
          "--order",
          order,
          "--swarm",
          "--seed",
          "1",
          "--runs",
          "3",
          ...[...more, "--json"],
        ]);
      const clean = await simulate();
      assert.equal(clean.code, 0);
      const wrong = await simulate("--bug", bug);
      assert.equal(wrong.code, 3);
      assert.ok(
        wrong.events.some((event) => event.event === "violation" && event.property === property),
      );
    },
  );
}

ioTest("a bug in another order than the simulated one is refused", async () => {
  const { code, stderr } = await runHere([
    "simulate",
    "order",
    "--order",
    "causal",
    "--bug",
    "numbering-twice",
  ]);
  assert.match(stderr, /numbering-twice is a bug in sequencer, not in causal/);
  assert.equal(code, 2);
});
