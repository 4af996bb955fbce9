import assert from "node:assert/strict";
import { EntryPattern } from "../../../../src/base/entry_pattern.ts";
import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { checkSocketRun } from "../../../../src/tester/checkers/sockets/check_sockets.ts";
import { compareLogs, readLogs } from "../../../../src/tester/checkers/sockets/host_logs.ts";

const NO_OVERLOAD = { kernelDrops: 0, queueDrops: 0, latePackets: 0 };
const IDS = new EntryPattern("(?<sender>\\w):(?<seq>\\w)");
const STALLED = { ending: "timeLimit" };
const GROWING = { ending: "timeLimit", log: { grewAt: 29_000 } };

function createHost(text, index, scene) {
  const entries = text.split(" ").filter(Boolean);
  const bytes = new TextEncoder().encode(entries.map((entry) => `${entry}\n`).join(""));
  return {
    name: `n${index}`,
    address: `10.0.0.${index + 1}`,
    end: scene.crashed === index ? "crashed" : scene.ending ? "running" : "exited",
    log: { bytes, lineTimes: [...entries.keys()], grewAt: 100, warning: null, ...scene.log },
  };
}

/** Asserts on "VERDICT PROPERTY: SENTENCE. ADVICE" for logs such as "a b | b a", after 30 s. */
function expect(logs, scene, expected) {
  const hosts = logs.split("|").map((text, index) => createHost(text, index, scene));
  const run = readLogs({
    hosts,
    ending: scene.ending ?? "exited",
    stderrExcerpt: scene.stderrExcerpt ?? null,
    missedFaults: EMPTY_FAULT_PLAN,
    notes: [],
    record: {
      endedAt: 30_000,
      plan: { ...EMPTY_FAULT_PLAN, ...scene.plan },
      traffic: { lost: scene.lost ?? 0, cut: 0, duplicated: 0, types: new Map([["udp", 9]]) },
      nodeError: null,
      ...scene.record,
    },
    network: {
      hosts: hosts.map(() => ({ sent: 1, received: 1 })),
      closedPorts: [],
      unknownAddresses: [],
      receiveBufferDrops: [],
      overload: { ...NO_OVERLOAD, ...scene.overload },
      ...scene.network,
    },
  }, { order: ["total"], uniform: false, deliveries: null, stallMs: 10_000, ...scene });
  const { verdict, reason, findings } = checkSocketRun(run, compareLogs(run));
  assert.match(`${verdict} ${reason?.property}: ${reason?.sentence}. ${reason?.advice}`, expected);
  return findings;
}

Deno.test("by default, logs need total order, agreement and no duplicates", () => {
  expect("a b | a b", {}, /^right/);
  expect("a b | b a", {}, /^wrong total: .*n0 delivered "a" before "b"/);
  expect("a b c | a b", {}, /^wrong agreement: .*"c", but .*n1 never did/);
  expect("a b b | a b", {}, /^wrong integrity/);
  expect("a b | b a", { order: ["reliable"] }, /^right/);
});

Deno.test("a text that all logs repeat is a duplicate only if it has a sender and a number", () => {
  const logs = "a:1 a:1 a:2 | a:1 a:1 a:2";
  assert.ok(
    !expect(logs, {}, /^right/).find(({ property }) => property === "integrity")!.isPromised,
  );
  expect(logs, { pattern: IDS }, /^wrong integrity/);
});

Deno.test("a claimed order that the logs can't show is never right", () => {
  expect("a b | a b", { order: ["fifo"] }, /^inconclusive fifo/);
  expect("a b | a b", { order: ["causal"] }, /^inconclusive causal/);
  expect("a:1 a:2 | a:1 a:2", { order: ["fifo"], pattern: IDS }, /^right/);
  expect("a:2 a:1 | a:2 a:1", { order: ["fifo"], pattern: IDS }, /^wrong fifo/);
});

Deno.test("empty, trivial and unreadable logs never pass", () => {
  for (const order of [["total"], ["reliable"]]) {
    expect("|", { order }, /^inconclusive .*empty.*flush/);
    expect("a b |", { order }, /^wrong agreement/);
    expect("done | done", { order }, /^inconclusive/);
    expect("a b | a b", { order, pattern: IDS }, /^inconclusive .*Does --pattern fit/);
    expect("a:1 a:2 a:x | a:1 a:2", { order, pattern: IDS }, /^inconclusive .*line 3 of n0/);
  }
});

Deno.test("hosts must receive something, except for a sole sender", () => {
  const traffic = (...counts) => ({
    network: { hosts: counts.map(([sent, received]) => ({ sent, received })) },
  });
  expect("a b | a b", traffic([0, 0], [0, 0]), /^wrong protocol: n0 received no.*localhost/);
  expect("a b | a b", traffic([2, 0], [2, 0]), /^wrong protocol/);
  expect("a b | a b | a b", traffic([2, 2], [2, 2], [0, 0]), /^wrong protocol: n2/);
  expect("a b | a b", traffic([2, 0], [0, 2]), /^right/);
});

Deno.test("at the time limit nothing passes, and only disorder or a stall is wrong", () => {
  const deliveries = 3;
  expect("a b | a b", STALLED, /^inconclusive termination.*--deliveries.*--time/);
  expect("a b | b a", GROWING, /^wrong total/);
  expect("a b c | a b", { ...GROWING, deliveries }, /^inconclusive termination/);
  expect("a b c | a b", STALLED, /^wrong agreement/);
  expect("|", { ...STALLED, deliveries }, /^wrong deliveries: n0 logged 0 entries instead of 3/);
  expect("a b c | a b", { ...STALLED, plan: { cuts: [{ untilMs: 25_000 }] } }, /^inconclusive/);
  expect("|", { ...STALLED, deliveries, log: { warning: "unflushed" } }, /^inconclusive/);
});

Deno.test("--deliveries is an exact number", () => {
  expect("a b | a b", { ending: "deliveries", deliveries: 2 }, /^right/);
  expect("a b c | a b", { ending: "deliveries", deliveries: 2 }, /^wrong deliveries: n0 logged 3/);
  expect("a b | a b", { deliveries: 3 }, /^wrong deliveries/);
  expect("a | a b | a b", { deliveries: 3, crashed: 0 }, /^inconclusive deliveries: n1/);
});

Deno.test("a crashed host's log may be a prefix, and binds the others only with --uniform", () => {
  for (const uniform of [false, true]) {
    const scene = { crashed: 0, uniform };
    expect("a | a b | a b", { ...scene, deliveries: 2 }, /^right/);
    expect("| a b | a b", scene, /^right/);
    expect("a a | a b | a b", scene, /^wrong integrity/);
    expect("a | a b c | a b", scene, /^wrong agreement: .*n1.*n2 never.*crashed n0/);
    expect("a b c | a b | a b", scene, uniform ? /^wrong agreement/ : /^right/);
    expect("b a | a b | a b", scene, uniform ? /^wrong total/ : /^right/);
  }
  expect("a | a b", { crashed: 0 }, /^inconclusive/);
});

Deno.test("a program's failure is wrong, but disorder is the better reason", () => {
  const nodeError = { kind: "end", node: 0, sentence: "n0 exited", advice: "Look" };
  const scene = { ending: "error", record: { nodeError } };
  expect("a b | a", scene, /^wrong protocol/);
  const findings = expect("a b | b a", scene, /^wrong total/);
  assert.deepEqual(findings.map(({ property }) => property), ["total", "protocol"]);
});

Deno.test("drops through overload never make a program wrong", () => {
  const network = { receiveBufferDrops: [0, 3] };
  expect("a b | a b", { overload: { kernelDrops: 1 } }, /^right/);
  expect("a b | b a", { overload: { kernelDrops: 1 } }, /^inconclusive total.*overloaded/);
  expect("a b c | a b", { ...STALLED, overload: { queueDrops: 1 } }, /^inconclusive.*overloaded/);
  expect("a b c | a b", { network, overload: { latePackets: 1 } }, /^inconclusive/);
  expect("a b c | a b", { network }, /^wrong .*Full receive buffers/);
});

Deno.test("the usual bugs get their advice", () => {
  const logs = "a b c | a b c | a b";
  const to = (address) => [{ from: 0, protocol: "udp", address, port: 7, packets: 2 }];
  expect("up0 a b | up1 a b", {}, /Only n0 logged "up0".*--pattern/);
  expect("a b c | a b", {}, /never did. No packet was lost/);
  expect(logs, { lost: 2 }, /dropped 2 packets: is a datagram retransmitted/);
  expect(logs, { network: { unknownAddresses: to("192.0.2.9") } }, /192.0.2.9, which no host has/);
  expect(logs, { network: { closedPorts: to("10.0.0.3") } }, /port 7 of n2.*before the others/);
  const closedPorts = [{ ...to("10.0.0.3")[0], protocol: "tcp" }];
  expect(logs, { network: { closedPorts } }, /No packet was lost/);
  expect(
    "|",
    { ...STALLED, stderrExcerpt: { node: 1, isException: true } },
    /a thread of n1.*--time/,
  );
});
