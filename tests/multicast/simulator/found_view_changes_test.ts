/**
 * Regression runs in which the swarm found a bug in view changes, with their options written out.
 */

import assert from "node:assert/strict";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import { OrderPlan } from "../../../src/multicast/cli/order_campaign.ts";
import { command } from "../../../src/multicast/cli/simulate_order_command.ts";
import { simulateRun } from "../../../src/simulation/cli/finished_run.ts";
import { Yielder } from "../../../src/simulation/cli/yielder.ts";
import { ioTest } from "../../permissions.ts";

const REGRESSIONS: Readonly<Record<string, string>> = {
  "the provider of a state has delivered more than the group":
    "--seed 9420 --order fifo --peers 5 --messages 3 --interval 0-515.71ms --payload 0 " +
    "--delay-min 22.121ms --loss 5.2% --duplicate 5.1% --reorder 13.2% --clogs 1 --partitions " +
    "4 --partition-max 884.84ms --patience 221.21ms --interrupt-ballots 80% --stale-ballots " +
    "33.4% --aim decisions --fault-period 6.188514s",
  "the first source of missing messages has crashed":
    "--seed 1333 --order fifo --peers 4 --messages 2 --interval 0-457.567ms --payload 0 " +
    "--delay-min 26.368ms --loss 29.8% --duplicate 29.1% --reorder 28% --clogs 1 --clog-max " +
    "500ms --partitions 3 --partition-max 1.090568s --pauses 2 --pause-max 1.090568s " +
    "--silent-crashes 50% --patience 272.642ms --interrupt-ballots 50% --aim decisions " +
    "--fault-period 4.57567s",
  "a member stops receiving during a view change":
    "--seed 6384 --order fifo --peers 5 --messages 12 --interval 0-146.091ms --payload 45 " +
    "--delay-min 22.907ms --delay-mean 57.698ms --partitions 1 --one-way-faults 1 --pauses 2 " +
    "--crashes 1 --joins 1 --patience 169.011ms --slow 1 --fault-period 1.460911s",
};

for (const [what, args] of Object.entries(REGRESSIONS)) {
  ioTest(`nothing is violated if ${what}`, async () => {
    const options = parseOptions(command, args.split(" "));
    const plan = await OrderPlan.from(options);
    const turns = new Yielder(new AbortController().signal, () => {});
    const run = await simulateRun(plan, plan.getRunOptions(options.seed!), turns);
    assert.deepEqual(run!.verdict.violations, [], `mpcomm simulate order ${args}`);
  });
}
