/** A broken invariant fails its seed, and isn't mistaken for a slow or stuck group. */

import assert from "node:assert/strict";
import { BrokenInvariant } from "../../../src/base/assert.ts";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import { OrderPlan } from "../../../src/multicast/cli/order_campaign.ts";
import { planPathCampaign } from "../../../src/multicast/cli/path_campaign.ts";
import { command as orderCommand } from "../../../src/multicast/cli/simulate_order_command.ts";
import { command as pathCommand } from "../../../src/multicast/cli/simulate_path_command.ts";

const PLANS = {
  order: () => OrderPlan.from(parseOptions(orderCommand, ["--messages", "500"])),
  path: () => planPathCampaign(parseOptions(pathCommand, ["--time", "10s"])),
};

function checkBrokenRun(plan, brokenAtMs: number) {
  const options = plan.getRunOptions(1);
  const simulation = plan.simulate(options);
  simulation.time.at(brokenAtMs, () => {
    throw new BrokenInvariant("the test's invariant holds");
  });
  assert.ok(simulation.advance(Infinity));
  return plan.check(options, simulation.result()).violations;
}

for (const [name, makePlan] of Object.entries(PLANS)) {
  Deno.test(`simulate ${name} reports a broken invariant as the run's only violation`, async () => {
    for (const brokenAtMs of [0, 300]) {
      assert.deepEqual(checkBrokenRun(await makePlan(), brokenAtMs), [
        { property: "defect", witness: "invariant violated: the test's invariant holds" },
      ]);
    }
  });
}
