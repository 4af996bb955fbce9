import assert from "node:assert/strict";
import { ORDERS } from "../../../src/base/process.ts";
import { parseScenario, SCENES } from "../../../src/playground/model/scenario.ts";
import { OrderRun } from "../../../src/playground/worker/order_run.ts";
import { Replay } from "../../../src/playground/worker/replay.ts";
import { longTest } from "../../effort.ts";
import { listFlights, testSceneContract } from "./scene_contract.ts";

for (const order of ORDERS) {
  testSceneContract(order, parseScenario(`order?order=${order}`), OrderRun);
}

function replay(settings: string) {
  return new Replay(parseScenario(`order?workload=off&${settings}`), OrderRun);
}

/** The notes that a process shows in turn, with its queue. */
function listWaits(settings: string, machine: number) {
  const run = replay(settings);
  const waits = new Set<string>();
  for (let timeMs = 1000; timeMs < 3000; timeMs += 5) {
    const { queue, note } = run.snapshot(timeMs).processes[machine];
    if (queue.length > 0) waits.add(`${queue.map(({ text }) => text).join(", ")}: ${note}`);
  }
  return [...waits];
}

Deno.test("in Lamport's order, a process waits for each other's clock, and for its acknowledgement", () => {
  assert.deepEqual(listWaits("order=lamport&send=0@1s", 0), [
    "0:1 t=1: waiting for p1 and p2 to reach time 1",
    "0:1 t=1: waiting for p2 to reach time 1",
  ]);
  assert.ok(
    listWaits("order=lamport&send=0,2@1s", 0).includes(
      "0:1 t=1, 2:1 t=1: waiting for an ack from p2",
    ),
  );
});

Deno.test("in sequencer order, a process waits for the position, or for the message that has it", () => {
  assert.deepEqual(listWaits("order=sequencer&send=1@1s", 1), [
    "1:1: waiting for the sequencer p0 to assign a position",
  ]);
  assert.deepEqual(listWaits("order=sequencer&send=1@1s,0@1.1s&slow-link=1/2@1s-2s", 2), [
    "0:1: waiting for 1:1, which must come first",
  ]);
});

Deno.test("messages and processes keep their names after a view change", () => {
  assert.deepEqual(
    listWaits("order=fifo&crash=0@500ms&send=1@400ms,1@2.5s,1@2.51s&drop=1/2@2.5s", 2),
    ["1:3: waiting for an earlier message of p1"],
  );
});

Deno.test("a paused process multicasts when it resumes, and a restarted one once it has joined", () => {
  const { processes } = replay(
    "order=lamport&stop=0@1s-1.5s&crash=1@3s&restart=1@4s&send=0@1.2s,1@4s",
  ).snapshot(Infinity);
  for (const { log } of processes) assert.deepEqual(log.map(({ text }) => text), ["0:1", "3:1"]);
});

longTest("every held message is explained, and is one that was received and not delivered", () => {
  for (const order of ORDERS) {
    const run = new Replay(
      parseScenario(`order?order=${order}&peers=5&loss=10%&crash=1@2s`),
      OrderRun,
    );
    for (let timeMs = 0; timeMs < 5000; timeMs += 37) {
      for (const { queue, note, log } of run.snapshot(timeMs).processes) {
        const ids = [...log, ...queue].map(({ text }) => text.split(" ")[0]);
        assert.equal(new Set(ids).size, ids.length, `${order} at ${timeMs} ms`);
        assert.ok(queue.length === 0 || note !== null, `${order} at ${timeMs} ms`);
      }
    }
  }
});

Deno.test("a missing message violates agreement only when the run is over", () => {
  const run = replay("send=0@1s&drop=0/1@1s");
  const agreementAt = (timeMs: number) =>
    run.snapshot(timeMs).verdicts.find(({ property }) => property === "agreement")?.outcome;
  assert.deepEqual([5000, Infinity].map(agreementAt), ["inconclusive", "violated"]);
});

Deno.test("each bug on offer can be exposed", () => {
  const actions = "send=0,2@1s,1@1.1s&slow-link=0/2@1s-2s&cut=0/1,2@4s-8s";
  for (const { name, order } of SCENES.order.bugs) {
    const { verdicts } = replay(`order=${order}&bug=${name}&${actions}`).snapshot(Infinity);
    assert.ok(
      verdicts.some(({ isPromised, outcome }) => isPromised && outcome === "violated"),
      name,
    );
  }
});

Deno.test("both halves of a split group keep the labels of their messages", () => {
  const run = replay(
    "order=lamport&bug=majority-of-answers&cut=2/0,1@600ms-8s&slow-link=0/1@600ms-8s&send=1@5s,1@5.01s&drop=1/0@5s",
  );
  assert.ok(run.flights(5100).some(({ description }) => description === "message 1:2"));
  assert.deepEqual(run.snapshot(5360).processes[0].queue, [{ text: "1:2", process: 1 }]);
});

Deno.test("a crash is detected after a partition, although a successor has come and gone", () => {
  const { verdicts } = replay("order=lamport&crash=0@1s,2@3s,2@5s&restart=2@4s&cut=1/2@2.9s-8s")
    .snapshot(Infinity);
  assert.deepEqual(verdicts.filter(({ outcome }) => outcome === "violated"), []);
});

Deno.test("a message that can't be multicast yet is shown as waiting", () => {
  const { facts } = replay("stop=0@1s-2s&send=0@1.1s").snapshot(1100).processes[0];
  assert.deepEqual(facts, [["waiting to send", "1"]]);
});

Deno.test("a retransmission is labelled as one", () => {
  const flights = listFlights(replay("order=lamport&send=0@1s&drop=0/1@1s"));
  const labels = flights.filter(({ to, chip }) => to === 1 && chip?.process === 0).map(({ chip }) =>
    chip?.text
  );
  assert.deepEqual(labels.slice(0, 2), ["0:1 t=1", "0:1 resent"]);
});

Deno.test("under loss, a labelled copy or parity arrives before each delivery", () => {
  const scenario = parseScenario("order?order=fifo&loss=20%25");
  const { steps, transmissions } = new Replay(scenario, OrderRun).timeline();
  assert.ok(transmissions.some(({ chip }) => chip?.text.startsWith("parity for ")));
  const deliveries = steps.flatMap(({ text, at }) => {
    const [, to, message, from] = /^p(\d) delivered ((\d):\d+)$/.exec(text) ?? [];
    return to === from ? [] : [{ to: Number(to), message, at }];
  });
  assert.ok(deliveries.length > 20);
  for (const { to, message, at } of deliveries) {
    const hasArrived = transmissions.some((copy) =>
      copy.to === to && copy.description.split(/,? /).includes(message) &&
      (copy.arrivesAtMs ?? Infinity) <= at
    );
    assert.ok(hasArrived, `p${to} delivered ${message} at ${at}`);
  }
});

Deno.test("a message that overtakes another is held, causes a request, and is released", () => {
  const { steps, transmissions } = replay("order=fifo&send=0@1s,0@1.01s&drop=0/1@1s").timeline();
  const verbs = steps.flatMap(({ text }) => /^p1 (\w+) 0:2$/.exec(text)?.[1] ?? []);
  assert.deepEqual(verbs, ["released", "delivered"]);
  const request = transmissions.find(({ from, to }) => from === 1 && to === 0)!;
  assert.equal(transmissions.find(({ isRepair }) => isRepair)!.sentAtMs, request.arrivesAtMs);
});

Deno.test("a vector clock counts what the sender had delivered from each member of its view", () => {
  const { transmissions } = replay("order=causal&send=0@1s,0@1.1s,2@1.5s,2@5s&crash=1@2s")
    .timeline();
  const labels = transmissions
    .filter(({ isRepair, chip }) => !isRepair && chip!.process !== null)
    .map(({ chip }) => chip!.text);
  assert.deepEqual([...new Set(labels)], [
    "0:1 [1,0,0]",
    "0:2 [2,0,0]",
    "2:1 [2,0,1]",
    "2:2 [2,2]",
  ]);
});

Deno.test("an order message names the position at which its message is delivered", () => {
  const run = new Replay(parseScenario("order?order=sequencer&loss=10%"), OrderRun);
  const { log } = run.snapshot(Infinity).processes[1];
  const orders = run.timeline().transmissions.filter(({ description }) =>
    description === "order message"
  );
  assert.ok(orders.length > 0);
  for (const { chip } of orders) {
    const [, position, message] = /(\d+) \D+(\d+:\d+)/.exec(chip!.text)!;
    assert.equal(log[Number(position) - 1].text, message);
  }
});

Deno.test("a crashed process takes no steps, and its successor's steps have the new name", () => {
  const { steps } = replay("order=lamport&send=0@1s,0@5s&crash=2@1.01s&restart=2@3s").timeline();
  const texts = steps.filter((step) => "machine" in step && step.machine === 2).map(({ text }) =>
    text
  );
  assert.ok(texts.some((text) => text.startsWith("p3 sent ack")));
  assert.deepEqual(texts.filter((text) => text.includes("p2")), []);
});

Deno.test("a paused process takes its steps when it resumes", () => {
  const { steps } = replay("order=lamport&peers=5&send=0@1s,0@1.01s&drop=0/1@1s&stop=1@1s-1.5s")
    .timeline();
  const ownSteps = steps.filter((step) => "machine" in step && step.machine === 1);
  assert.equal(ownSteps[0].at, 1500);
  assert.ok(ownSteps.some(({ at, text }) => at === 1500 && /^ack .* reached p1/.test(text)));
});

Deno.test("a sequencer doesn't claim to need every member's ack", () => {
  assert.deepEqual(listWaits("order=sequencer&send=0@1s", 0), [
    "0:1: waiting for enough acks from among p1 and p2",
  ]);
});
