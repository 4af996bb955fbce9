import assert from "node:assert/strict";
import { Bootstrap } from "../../../../src/multicast/protocol/discovery/bootstrap.ts";
import { ProgramPolicy } from "../../../../src/multicast/protocol/discovery/program_policy.ts";

/** A process that requests to join. */
function joiner(id: number) {
  return { id, name: `p${id}`, host: "10.0.0.1", port: id, incarnation: 0 };
}

Deno.test("the last views of joiners are bounded, and those that keep requesting stay tracked", () => {
  const bootstrap = new Bootstrap("open", ProgramPolicy.bootstrapRules, 0);
  const departed = joiner(1);
  const waiting = joiner(2);
  bootstrap.recordLastView(departed, 5);
  for (let id = 3; id < 5000; id++) {
    bootstrap.recordLastView(waiting, 5);
    bootstrap.recordLastView(joiner(id), 1);
  }
  assert.ok(bootstrap.isOutdated(4, [waiting]));
  assert.ok(!bootstrap.isOutdated(4, [departed]));
});
