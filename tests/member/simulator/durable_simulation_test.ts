/**
 * The simulator of durable groups: a short campaign, that a seed repeats its run, and that each
 * planted bug is caught.
 */

import assert from "node:assert/strict";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import {
  findDurableViolations,
  listDurableCountRows,
} from "../../../src/member/cli/durable_campaign.ts";
import { isDurable } from "../../../src/member/cli/member_knobs.ts";
import { command } from "../../../src/member/cli/simulate_member_command.ts";
import { configureDurableRun } from "../../../src/member/cli/simulated_run.ts";
import { DURABLE_BUGS } from "../../../src/member/simulator/durable/durable_bugs.ts";
import { defaultDurableRun } from "../../../src/member/simulator/durable/durable_options.ts";
import { DurableSimulation } from "../../../src/member/simulator/durable/durable_simulation.ts";
import { effort } from "../../effort.ts";
import { SimulatorTests } from "../../simulation/simulator/simulator_tests.ts";

const DURABLE = new SimulatorTests({
  name: "member --durable",
  draw: (seed) => configureDurableRun(seed, true),
  begin: (options) => new DurableSimulation(options),
  countRows: ({ faults }) => listDurableCountRows(faults),
  violations: (_, result) => findDurableViolations(result),
});

Deno.test("durable groups keep what is promised whatever goes wrong", () => {
  for (let seed = 1; seed <= effort(12); seed++) DURABLE.real(seed);
});

DURABLE.testOtherSeeds(effort(4));
DURABLE.testRepetition([1, 2, 3, 10]);

Deno.test("without faults, all programs deliver all messages", () => {
  const { history } = DURABLE.runClean(defaultDurableRun(1));
  const count = (kind: string) => history.filter(({ event }) => event === kind).length;
  assert.ok(count("sent") > 10);
  assert.equal(count("delivered"), 3 * count("sent"));
  assert.equal(count("started"), 3);
});

Deno.test("the bugs and knobs of durable groups imply --durable, and the others exclude it", () => {
  const parse = (words: string) => parseOptions(command, words.split(" "));
  assert.ok(isDurable(parse("--bug minority-view")));
  assert.ok(isDurable(parse("--power-cuts 1")));
  assert.ok(!isDurable(parse("--crashes 1")));
  assert.throws(() => parse("--durable --discovery manager"), /--discovery doesn't apply/);
  assert.throws(() => parse("--rots 1 --bug silent-merge"), /silent-merge doesn't apply/);
});

const LOST = /where \w#\d+ had delivered|differs from the delivered/;
const STALE_READ = /answered read \d+ from \d+ messages, but/;
const TWO_VIEWS = /stored view \d+ as .* but/;

DURABLE.testBugs(DURABLE_BUGS, { from: 1, runs: 2000 }, ({ parts }) => ({ parts }), {
  "ack-before-sync": { witness: LOST },
  "sender-assumed-stored": { witness: LOST },
  "unsynced-accept": { witness: TWO_VIEWS, from: 12 },
  "unsynced-promise": { witness: TWO_VIEWS, from: 66 },
  "unstored-ballot": { witness: TWO_VIEWS, from: 3615 },
  "stale-promise": { witness: /with only the promises of/, from: 220 },
  "stale-ack": { witness: /before \S+ synced it/, from: 340 },
  "stale-fetch-reply": { witness: LOST, from: 19 },
  "cut-entries-kept": { witness: /kept entries that it cuts off/, from: 301 },
  "unstored-view": { witness: /didn't finish in time/ },
  "old-view-resumed": { witness: LOST, from: 103 },
  "shortest-log-wins": { witness: LOST, from: 111 },
  "minority-view": { witness: LOST, from: 22 },
  "empty-disk-votes": { witness: LOST, from: 212 },
  "backup-votes": { witness: TWO_VIEWS },
  "log-cut-at-damage": { witness: LOST, from: 348 },
  "unsynced-rename": { witness: /on a healthy disk: snapshot-\S+ is missing/ },
  "read-without-quorum": { witness: STALE_READ, from: 36 },
  "read-before-delivery": { witness: STALE_READ, from: 12 },
  "forwarded-twice": { witness: /delivered m\d+ twice/, from: 179 },
  "uncommitted-learning": { witness: /before .* synced it/, from: 92 },
  "no-fetch-timeout": { witness: /delivered no write within \d+ ms of a crash/, from: 43 },
});
