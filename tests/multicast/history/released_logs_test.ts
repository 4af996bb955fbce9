import assert from "node:assert/strict";
import { checkLoggedRun } from "../../../src/multicast/cli/run_verdicts.ts";
import { readTexts } from "./log_texts.ts";

/** Format 1, as `lab --peers 2 --messages 2 --out` of b6ae84b wrote it. */
const LOGS = new Map([
  [
    "0.jsonl",
    `{"event":"multicast","process":0,"seq":1,"time":1,"at":1797834917378.0608,"size":100}
{"event":"multicast","process":0,"seq":2,"time":2,"at":1797834917391.1384,"size":100}
{"event":"receive","process":0,"sender":1,"seq":1,"time":4,"at":1797834917406.8018}
{"event":"receive","process":0,"sender":1,"seq":2,"time":5,"at":1797834917417.1975}
{"event":"deliver","process":0,"sender":0,"seq":1,"time":6,"at":1797834917465.9739}
{"event":"deliver","process":0,"sender":1,"seq":1,"time":6,"at":1797834917465.9739}
{"event":"deliver","process":0,"sender":0,"seq":2,"time":6,"at":1797834917476.1724}
{"event":"deliver","process":0,"sender":1,"seq":2,"time":6,"at":1797834917476.1724}
`,
  ],
  [
    "1.jsonl",
    `{"event":"multicast","process":1,"seq":1,"time":1,"at":1797834917362.0605,"size":100}
{"event":"multicast","process":1,"seq":2,"time":2,"at":1797834917377.051,"size":100}
{"event":"receive","process":1,"sender":0,"seq":1,"time":4,"at":1797834917417.9111}
{"event":"deliver","process":1,"sender":0,"seq":1,"time":4,"at":1797834917420.3242}
{"event":"receive","process":1,"sender":0,"seq":2,"time":5,"at":1797834917432.4736}
{"event":"deliver","process":1,"sender":1,"seq":1,"time":6,"at":1797834917457.463}
{"event":"deliver","process":1,"sender":0,"seq":2,"time":6,"at":1797834917457.463}
{"event":"deliver","process":1,"sender":1,"seq":2,"time":6,"at":1797834917457.463}
`,
  ],
]);

const FACTS = `{"order":"lamport","seed":3925017943,"messagesPerPeer":2,"isUnpaced":false,` +
  `"names":["p0","p1"],"regions":["us-east-1","us-west-2"],` +
  `"delaysMs":[[null,35.8875],[35.8875,null]],"datagrams":22,"bytes":1072,` +
  `"version":"0.1.0 (from source)","problems":[],"processes":2,"incomplete":[],` +
  `"latencyOf":"last-delivery","events":[8,8]}\n`;

Deno.test("the logs of b6ae84b are read, and give the same verdicts as then", async () => {
  const [logged, ...others] = await readTexts(LOGS, FACTS);
  assert.deepEqual(others, []);
  assert.deepEqual(logged!.problems, []);
  const { event } = checkLoggedRun(logged!);
  assert.deepEqual(event, {
    event: "run",
    order: "lamport",
    peers: 2,
    messagesPerPeer: 2,
    messages: 4,
    rounds: 4,
    roundsOutOfOrder: 0,
    lost: 0,
    duplicated: 0,
    properties: {
      integrity: "holds",
      validity: "holds",
      agreement: "holds",
      fifo: "holds",
      causal: "holds",
      total: "holds",
    },
    promised: ["integrity", "validity", "agreement", "fifo", "causal", "total"],
    latencyMs: { p50: 87.9, p99: 103.9, max: 103.9 },
    latencyOf: "last-delivery",
    ownLatencyMs: { p50: 85.034, p99: 95.402, max: 95.402 },
    datagrams: null,
    bytes: null,
    witness: null,
  });
});
