/** The tables of a campaign are short, and fit into a terminal. */

import assert from "node:assert/strict";
import { SimulateCommand } from "../../app/cli/simulations.ts";
import { inFolder } from "../../cli/reports.ts";
import { ioTest } from "../../permissions.ts";

const ORDER = new SimulateCommand("simulate", "order");

ioTest("what never happened isn't listed", async () => {
  const { stdout } = await ORDER.runForPeople("--peers 2 --messages 5 --pauses 3 --seed 1");
  assert.match(stdout, /^processes paused +3$/m);
  assert.doesNotMatch(stdout, /^partitions/m);
  assert.doesNotMatch(stdout, /^datagrams lost/m);
});

ioTest("costs are grouped, in lines that fit into a terminal", () =>
  inFolder(async (folder) => {
    const file = `${folder}/before.json`;
    const campaign = "--swarm --seed 1 --runs 12";
    await Deno.writeTextFile(file, (await ORDER.run(campaign)).stdout);
    const { stdout } = await ORDER.runForPeople(`${campaign} --compare ${file}`);
    const table = stdout.slice(stdout.indexOf("median"), stdout.indexOf("No run broke"));
    assert.match(table, /^median +p95 +before +p95 +costs of a run\n +\w[^\n(]+\n +\d/);
    assert.deepEqual(table.split("\n").filter((line) => line.length > 80), []);
  }));
