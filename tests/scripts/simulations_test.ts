import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { runCampaigns, SIMULATED } from "../../scripts/simulations.ts";
import { ORDERS } from "../../src/base/process.ts";
import { ioTest } from "../permissions.ts";

const CAMPAIGN = fileURLToPath(new URL("../../scripts/simulations.ts", import.meta.url));

/** Campaigns that end with these codes, and what they were called with. */
function ending(...codes: readonly number[]) {
  const calls: string[] = [];
  const run = (words: readonly string[]) => {
    calls.push(words.join(" "));
    return Promise.resolve(codes[calls.length - 1] ?? 0);
  };
  return { calls, run };
}

Deno.test("every protocol and order has its turn, and the worst exit code counts", async () => {
  const { calls, run } = ending(0, 3);
  assert.equal(await runCampaigns(["--seed", "1", "--runs", "3"], run), 3);
  assert.equal(calls.length, ORDERS.length + 9);
  assert.ok(calls.includes("simulate path --swarm --seed 1 --runs 1"));
  assert.equal(calls[0], "simulate order --order none --swarm --seed 1 --runs 3");
  assert.ok(calls.includes("simulate member --durable --swarm --seed 1 --runs 3"));
  assert.deepEqual(calls.slice(-3), [
    "simulate persistent --coordinators 3 --swarm --seed 1 --runs 3",
    "simulate order --order sequencer --sequencer mixed --swarm --seed 1 --runs 3",
    "simulate member --order sequencer --sequencer mixed --swarm --seed 1 --runs 3",
  ]);
});

Deno.test("without a number of runs it goes on until a signal", async () => {
  const { calls, run } = ending(...SIMULATED.map(() => 0), 0, 130);
  assert.equal(await runCampaigns([], run), 130);
  assert.equal(calls.length, SIMULATED.length + 2);
  assert.equal(calls[0], "simulate order --order none --swarm --runs 2000");
  assert.ok(calls.includes("simulate path --swarm --runs 40"));
});

ioTest("a wrong option is refused once", async () => {
  const { code, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", "--allow-all", CAMPAIGN, "--speed", "1"],
  }).output();
  assert.equal(code, 2);
  assert.match(new TextDecoder().decode(stderr), /^mpcomm simulate order: [^\n]*--speed[^\n]*\n$/);
});
