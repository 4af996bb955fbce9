import assert from "node:assert/strict";
import { delayHint } from "../../../src/compare/cli/delay_hint.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import { runsOf } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { Group, plain } from "./group.ts";

const SETTING = { delays: null, intervalMaxMs: 20, isLab: false };
const DELAYED = { ...SETTING, delays: [[null, 100], [100, null]] };

function run(changes = {}): RunSummary {
  return {
    order: "none",
    peers: 2,
    messagesPerPeer: 3,
    latencyOf: "last-delivery",
    properties: { total: "holds", agreement: "holds" },
    ...changes,
  } as RunSummary;
}

Deno.test("agreement by chance gets the steps that are missing for disorder", () => {
  const runs = [run(), run({ order: "lamport" })];
  assert.match(delayHint(runs, SETTING)!, /restart each 'mpcomm peer' with --link delay=100ms/);
  assert.match(
    delayHint(runs, { ...SETTING, isLab: true })!,
    /: run again with --link delay=100ms$/,
  );
  assert.match(
    delayHint(runs, { ...SETTING, intervalMaxMs: 900 })!,
    /omit --interval and add delay/,
  );
  assert.match(delayHint(runs, { ...DELAYED, intervalMaxMs: 900 })!, /omit --interval$/);
  assert.equal(delayHint(runs, DELAYED), null);
});

Deno.test("there is no hint after disorder, or where delay wouldn't cause any", () => {
  const disordered = run({ order: "fifo", properties: { total: "violated", agreement: "holds" } });
  assert.equal(delayHint([run(), disordered], SETTING), null);
  const cases = [
    { order: "lamport" },
    { peers: 1 },
    { senders: 1 },
    { messagesPerPeer: 0 },
    { latencyOf: "own-delivery" },
    { properties: { total: "holds", agreement: "violated" } },
  ];
  for (const changes of cases) assert.equal(delayHint([run(changes)], SETTING), null);
});

ioTest("compare with none shows either disorder, or how to add delay", async () => {
  await using group = await Group.start(...plain(2));
  const ending = await group.compare(
    "--order",
    "none",
    "--messages",
    "1",
    "--interval",
    "1-500ms",
    "--seed",
    "1",
  );
  const hasAgreed = runsOf(ending)[0].roundsOutOfOrder === 0;
  assert.equal(ending.stderr.includes("--link delay=100ms"), hasAgreed);
});
