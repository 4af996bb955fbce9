import assert from "node:assert/strict";
import { Bootstrap } from "../../../../src/multicast/protocol/discovery/bootstrap.ts";

/** A process that requests to join. */
function joiner(id: number) {
  return { id, name: `p${id}`, host: "10.0.0.1", port: id, incarnation: 0 };
}

Deno.test("the last views of joiners are bounded, and those that keep requesting stay tracked", () => {
  const bootstrap = new Bootstrap("open", 0);
  const departed = joiner(1);
  const waiting = joiner(2);
  bootstrap.recordJoiner(departed, 5, false);
  for (let id = 3; id < 5000; id++) {
    bootstrap.recordJoiner(waiting, 5, false);
    bootstrap.recordJoiner(joiner(id), 1, false);
  }
  assert.ok(bootstrap.isOutdated(4, [waiting]));
  assert.ok(!bootstrap.isOutdated(4, [departed]));
});
