import assert from "node:assert/strict";
import type { NetworkPath } from "../../../src/lab/protocol/messages.ts";
import { PathResults } from "../../../src/lab/protocol/path_results.ts";

const address = { host: "192.0.2.1", port: 5680 };
const PATHS: readonly NetworkPath[] = [
  { from: 0, to: 1, transport: "udp", address },
  { from: 1, to: 0, transport: "udp", address },
  { from: 0, to: 1, transport: "tcp", address },
];

Deno.test("a path has its best reported outcome, and only its own hosts' reports count", () => {
  const results = new PathResults(PATHS);
  const outcomes = () => results.outcomes.map(([, outcome]) => outcome).join(" ");
  assert.equal(outcomes(), "closed closed closed");
  assert.equal(results.apply(1, { arrived: [[0, false]] }), true);
  assert.equal(results.apply(1, { arrived: [[0, false]] }), false, "that is known");
  assert.equal(results.apply(1, { ends: [[2, "reached"]] }), false, "who was it?");
  assert.equal(outcomes(), "small closed closed");
  assert.equal(results.finalCount, 0);
  results.apply(1, { arrived: [[0, true], [0, false], [9, true]], ends: [[1, "unsent"]] });
  results.apply(0, { ends: [[2, "refused"]] });
  assert.equal(outcomes(), "reached unsent refused");
  assert.ok(results.isComplete);
  // A firewall may have let one through in the end.
  results.apply(0, { arrived: [[1, true]] });
  assert.equal(outcomes(), "reached reached refused");
  assert.equal(results.finalCount, 3);
});

Deno.test("a datagram that another host gets shows a wrong address", () => {
  const results = new PathResults(PATHS);
  results.apply(0, { arrived: [[0, true]] });
  assert.equal(results.outcomes[0]![1], "elsewhere");
});

Deno.test("a silent connection may be a probe on a busy host", () => {
  const results = new PathResults(PATHS.slice(2));
  results.apply(0, { ends: [[0, "elsewhere"]] });
  assert.equal(results.isComplete, false, "it may still say who it is");
  results.apply(0, { ends: [[0, "reached"]] });
  assert.equal(results.outcomes[0]![1], "reached");
  assert.ok(results.isComplete);
});
