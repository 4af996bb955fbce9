import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import { checkLimits } from "../../../src/tester/checkers/limits.ts";
import { computeStaleTimes, SET_SCHEMAS } from "../../../src/tester/checkers/sets.ts";
import { measureCosts, summarizeRun } from "../../../src/tester/cli/run_costs.ts";
import type { TestSpec } from "../../../src/tester/cli/test_options.ts";
import { longTest } from "../../effort.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { Script } from "../checkers/scripted.ts";
import { virtualRun } from "../protocol/virtual_run.ts";
import { LONG_TIMEOUT, PYTHON, pythonTest, test } from "./python.ts";

const LIMITS = { maxMsgsPerOp: 30, maxMedianLatencyMs: 400, maxLatencyMs: 600 };

function verdict(costs, echo = "a"): string {
  const script = new Script().ask(0, { type: "echo", echo: "a" }, { echo });
  const allCosts = {
    msgsPerOp: 30,
    latencyMs: { p50: 400, max: 600 },
    latencyErrorMs: 0,
    ...costs,
  };
  const { verdict, reason } = checkLimits(script.check("echo"), script.record, LIMITS, allCosts);
  return `${verdict} ${reason?.property ?? ""}`.trim();
}

Deno.test("each limit fails a run that exceeds it", () => {
  assert.equal(verdict({}), "right");
  assert.equal(verdict({ msgsPerOp: 30.1 }), "wrong msgs-per-op");
  assert.equal(verdict({ latencyMs: { p50: 401, max: 600 } }), "wrong median-latency");
  assert.equal(verdict({ latencyMs: { p50: 0, max: 601 } }), "wrong max-latency");
  assert.equal(verdict({ msgsPerOp: 99 }, "b"), "wrong echo");
});

Deno.test("a limit is inconclusive without a measurement, or if a busy machine explains it", () => {
  assert.equal(verdict({ latencyMs: null }), "inconclusive median-latency");
  const busy = (max) => verdict({ latencyMs: { p50: 0, max }, latencyErrorMs: 200 });
  assert.deepEqual([busy(700), busy(900)], ["inconclusive max-latency", "wrong max-latency"]);
});

Deno.test("delaying the acknowledgement doesn't hide a value's stable latency", () => {
  const read = { type: "read" };
  const { record } = new Script().ask(0, { type: "add", element: 1 }, {}, { answeredAt: 100 })
    .ask(0, read, { value: [1] }).ask(1, read, { value: [] }).ask(1, read, { value: [1] });
  assert.deepEqual(computeStaleTimes(record, SET_SCHEMAS["g-set"]), [5]);
});

/** Forwards each new value to the neighbours that it didn't come from. */
function flood() {
  const messages = new Set();
  let neighbours: string[] = [];
  return ({ name, src, body, send, reply }) => {
    if (body.type === "topology") neighbours = body.topology[name];
    if (body.type === "read") reply({ messages: [...messages] });
    if (body.type !== "broadcast") return;
    if (body.msg_id !== undefined) reply();
    if (messages.has(body.message)) return;
    messages.add(body.message);
    for (const dest of neighbours) {
      if (dest !== src) send(dest, { type: "broadcast", message: body.message });
    }
  };
}

// The expected figures are from chapter 3 of Maelstrom's tutorial.
longTest("flooding a tree of 25 nodes costs what Maelstrom measures", () => {
  const test = {
    ...EMPTY_FAULT_PLAN,
    workload: "broadcast",
    nodes: 25,
    clients: 25,
    timeMs: 10_000,
  } as TestSpec;
  const { record } = virtualRun(flood, {
    ...test,
    neighbours: "tree4",
    link: { delayMs: 100 },
    interimVerdict: () => "right",
  });
  const { msgsPerOp, latencyMs } = measureCosts(test, record, summarizeRun({ test, record }));
  for (
    const [measured, expected] of [[msgsPerOp!, 12], [latencyMs!.p50, 386], [latencyMs!.max, 505]]
  ) {
    assert.ok(Math.abs(measured / expected - 1) < 0.08, `${measured} instead of ${expected}`);
  }
});

/** Sends each value to the other node, and a heartbeat every 20 ms. */
const CHATTY = `
import json, os, sys, threading, time
values = []
def send(dest, **body):
    os.write(1, (json.dumps({"src": me, "dest": dest, "body": body}) + "\\n").encode())
def beat():
    while True:
        time.sleep(0.02)
        send(other, type="beat")
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    if body["type"] == "init":
        me = body["node_id"]
        other = "n1" if me == "n0" else "n0"
        threading.Thread(target=beat, daemon=True).start()
    if "element" in body: values.append(body["element"])
    if body["type"] == "add": send(other, type="copy", element=body["element"])
    if "msg_id" in body:
        result = {"value": values} if body["type"] == "read" else {}
        send(request["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **result)`;

pythonTest("limits decide the verdict, and appear in JSON and in the report", async () => {
  using folder = new TemporaryFolder();
  const { code, events, verdict } = await test(
    `g-set --peers 2 --time 500ms --latency 100 --settle 3s --seed 1 --runs 1 ${LONG_TIMEOUT} ` +
      `--max-msgs-per-op 0.4 --max-latency 10m --report ${folder}/r.html`,
    ...PYTHON,
    "-c",
    CHATTY,
  );
  assert.deepEqual([code, verdict.property, verdict.smallest], [3, "msgs-per-op", null]);
  // The messages are counted until the settling time is over, although the nodes agree sooner.
  assert.ok(verdict.witness.atMs >= 3500, `${verdict.witness.atMs}`);
  const { limits, messages, requests, staleMs } = events.find(({ event }) => event === "trial")!;
  const [first, second] = requests as { asked: number }[];
  const operations = first.asked + second.asked + 4;
  assert.deepEqual(limits, [
    {
      property: "msgs-per-op",
      limit: 0.4,
      measured: Number(((messages as number) / operations).toFixed(3)),
    },
    { property: "max-latency", limit: 600_000, measured: (staleMs as { max: number }).max },
  ]);
  assert.match(Deno.readTextFileSync(`${folder}/r.html`), /but the limit is 0\.4/);
});
