import assert from "node:assert/strict";
import { EntryPattern } from "../../../../src/base/entry_pattern.ts";
import type { ClaimedOrder } from "../../../../src/tester/checkers/multicast.ts";
import { hasPermanentViolation } from "../../../../src/tester/checkers/sockets/host_logs.ts";
import { expect, outcomesOf, scripted } from "./made_up_run.ts";

const IDS = new EntryPattern("(?<sender>\\w):(?<seq>\\w)");
const STALLED = { ending: "timeLimit" };
const GROWING = { ending: "timeLimit", log: { grewAt: 29_000 } };

Deno.test("by default, logs need total order, agreement and no duplicates", () => {
  expect("a b | a b", {}, /^right/);
  expect("a b | b a", {}, /^wrong total: .*n0 delivered "a" before "b"/);
  expect("a b c | a b", {}, /^wrong agreement: .*"c", but .*n1 never did/);
  expect("a b b | a b", {}, /^wrong integrity/);
  expect("a b | b a", { order: ["reliable"] }, /^right/);
});

Deno.test("a text that all logs repeat is a duplicate only if it has a sender and a number", () => {
  const logs = "a:1 a:1 a:2 | a:1 a:1 a:2";
  expect(logs, {}, /^inconclusive integrity.*--deliveries/);
  expect(logs, { deliveries: 3 }, /^right/);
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
  expect("a b | a b", { traffic: "" }, /^inconclusive protocol: n0 received no.*localhost/);
  expect("a b | a b", { traffic: "0!1 1!0" }, /^inconclusive protocol/);
  expect("a b | a b", { traffic: "0>1 1!0" }, /^inconclusive protocol: n0/);
  expect("a b | a b | a b", { traffic: "0>1 1>0 2!0" }, /^inconclusive protocol: n2/);
  expect("a b | a b | a b", { traffic: "0>1 1>2", deliveries: 2 }, /^right/);
});

Deno.test("equal logs on both sides of a permanent partition don't pass", () => {
  const traffic = "0>1 1>0 2>3 3>2";
  expect("a b | a b | a b | a b", { traffic }, /^inconclusive protocol: n2 .* from n0/);
});

Deno.test("logs with nothing in common disagree if a host received nothing", () => {
  const record = { traffic: { lost: 0, cut: 9, types: new Map() } };
  const scene = { traffic: "0!1 1!0", record, plan: { cuts: [{ fromMs: 0, untilMs: 60_000 }] } };
  expect("a b | c d", scene, /^wrong agreement: n1 delivered "c".*ended during a cut/);
  expect("a b | c d", { ...scene, ...GROWING }, /^inconclusive/);
  expect("a b | c d", {}, /^inconclusive.*--pattern/);
});

Deno.test("traffic through a host without a log counts only if that is a relay", () => {
  const traffic = "0>2 2>0 1>2 2>1";
  expect("a b | a b | -", { traffic }, /^inconclusive protocol.*relays: true/);
  expect("a b | a b | -", { traffic, relays: [2] }, /^right/);
  expect("a b | a b | -", { traffic: "0>2 1>2", relays: [2] }, /^inconclusive protocol/);
});

Deno.test("every explicit fault must begin, and one of the random ones", () => {
  const missed = { crashes: [{ process: 0, atMs: 9000 }] };
  const plan = { stops: [{ process: 0, fromMs: 0, untilMs: 10 }] };
  expect("a b | a b", { missed, plan }, /^inconclusive faults: the --crash at 9.*earlier/);
  expect("a b | a b", { missed, hasRandomFaults: true }, /^inconclusive faults.*--time/);
  expect("a b | a b", { missed, plan, hasRandomFaults: true }, /^right/);
  expect("a b | b a", { missed }, /^wrong total/);
});

Deno.test("TCP's backoff after a long cut isn't a stall", () => {
  const record = { traffic: { lost: 0, cut: 9, types: new Map([["tcp", 9]]) } };
  const cutFrom = (fromMs) => ({
    ...STALLED,
    record,
    plan: { cuts: [{ fromMs, untilMs: 19_000 }] },
  });
  expect("a b c | a b", cutFrom(5000), /^inconclusive/);
  expect("a b c | a b", cutFrom(18_000), /^wrong/);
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

Deno.test("lines that --pattern leaves out don't hide a stall", () => {
  const printedAt = (...lineTimes) => ({
    ...GROWING,
    log: { ...GROWING.log, lineTimes },
    pattern: IDS,
    deliveries: 3,
  });
  const logs = "a:0 b:0 waiting | a:0 b:0 waiting";
  expect(logs, printedAt(100, 200, 29_000), /^wrong deliveries: .*in the last 29\.8 s/);
  expect(logs, printedAt(100, 28_000, 29_000), /^inconclusive termination: .*2\.0 s earlier/);
  // The lines of a file have no times.
  expect(logs, { ...printedAt(), log: { ...GROWING.log, lineTimes: null } }, /^inconclusive/);
});

Deno.test("--deliveries is an exact number", () => {
  expect("a b | a b", { ending: "deliveries", deliveries: 2 }, /^right/);
  expect("a b c | a b", { ending: "deliveries", deliveries: 2 }, /^wrong deliveries: n0 logged 3/);
  expect("a b | a b", { deliveries: 3 }, /^wrong deliveries/);
});

Deno.test("survivors that exit may lack the crashed host's share of --deliveries", () => {
  const logs = "a | a b | a b";
  expect(logs, { deliveries: 3, crashed: 0 }, /^right/);
  expect(logs, { deliveries: 6, crashed: 0 }, /^inconclusive deliveries: n1/);
  expect(logs, { ...STALLED, deliveries: 3, crashed: 0 }, /^inconclusive.*--pattern/);
});

Deno.test("a crashed host's log must be a prefix, apart from entries that no survivor has", () => {
  for (const uniform of [false, true]) {
    const scene = { crashed: 0, uniform };
    expect("a | a b | a b", { ...scene, deliveries: 2 }, /^right/);
    expect("| a b | a b", scene, /^right/);
    expect("a a | a b | a b", scene, /^wrong integrity/);
    expect("a | a b c | a b", scene, /^wrong agreement: .*n1.*n2 never.*crashed n0/);
    expect("a b c | a b | a b", scene, uniform ? /^wrong agreement/ : /^right/);
    expect("b a | a b | a b", scene, /^wrong total/);
    expect("a c | a b c | a b c", scene, /^wrong total/);
    expect("a c | a b c | a b c", { ...scene, order: ["reliable"] }, /^right/);
    expect("x | a b | a b", scene, uniform ? /^(?!right)/ : /^right/);
  }
  expect("a | a b", { crashed: 0 }, /^right/);
  expect("| a b", { crashed: 0 }, /^inconclusive/);
  const findings = expect("x y b a | a b | a b", { crashed: 0 }, /^wrong total/);
  assert.equal(findings.find(({ property }) => property === "total")!.witness!.at, 3);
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
    { ...STALLED, each: [{}, { exceptions: ["KeyError: 5"] }] },
    /n1 threw "KeyError: 5.*--time/,
  );
});

Deno.test("silent programs are deadlocked, also if they write their logs at the end", () => {
  const silent = { ...STALLED, lastPacketAt: 4000, log: { warning: "wrote no file" } };
  const deadlock = /^wrong .*deadlocked: the traffic stopped at 4\.0 s(?!.*--time)/;
  expect("|", { ...silent, deliveries: 2 }, deadlock);
  expect("|", silent, deadlock);
  expect("|", { ...silent, lastPacketAt: 25_000 }, /^inconclusive termination.*--time/);
  expect("|", { ...silent, lastOutputAt: 25_000 }, /^inconclusive termination.*--time/);
  expect("| |", { ...silent, deliveries: 2, crashed: 0 }, /^inconclusive/);
  // Without a count, programs that never exit may have finished.
  expect("a b | a b", silent, /^inconclusive termination.*stopped at 4.*--deliveries(?!.*--time)/);
});

Deno.test("endless logs must be prefixes of one another, long enough, and growing", () => {
  const endless = { ...GROWING, isEndless: true, deliveries: 2 };
  expect("a b | a b c d | a b c", endless, /^right/);
  expect("a a b | a a b a", endless, /^right/);
  expect("a a b b c c d d e | a a b b", endless, /^inconclusive integrity: "a" is repeated/);
  expect("a b | b a c", endless, /^wrong total/);
  expect("a c | a b c", endless, /^wrong prefix/);
  expect("a b b | a b c d", endless, /^wrong/);
  expect("a:1 a:1 | a:1 a:1 a:2", { ...endless, pattern: IDS }, /^wrong integrity/);
  expect("a b c | a b", { ...endless, deliveries: 3 }, /^wrong deliveries: n1 .*instead of 3/);
  expect("a b | a b", { ...endless, traffic: "" }, /^inconclusive protocol/);
  expect("a b | a b", { ...endless, log: {} }, /^wrong liveness: n0's log didn't grow/);
  const oneStalls = { ...endless, log: {}, grewAt: [29_000, 100] };
  expect("a b c | a b", oneStalls, /^wrong liveness: n1's log/);
  const buffered = { lineTimes: null, warning: "open" };
  expect("a b c | a b", { ...oneStalls, log: buffered }, /^inconclusive liveness.*flush/);
});

Deno.test("programs on one host must have used its loopback", () => {
  const scene = (packets) => ({
    oneHost: true,
    traffic: "",
    network: { loopbackPackets: [packets, 0] },
  });
  expect("a b | a b", scene(4), /^right/);
  expect("a b | a b", scene(0), /^inconclusive protocol(?!.*localhost)/);
});

Deno.test("an error of the set-up makes no program wrong, unless its logs are in disorder", () => {
  const nodeError = { kind: "setUp", node: 0, sentence: "the helper failed", advice: "Look" };
  expect("a b | a", { record: { nodeError } }, /^inconclusive protocol: the helper failed/);
  expect("a b | b a", { record: { nodeError } }, /^wrong total/);
});

Deno.test("a script's checks replace the comparison, and a failed one shows its evidence", () => {
  expect("a b | b a", scripted(["total", { has: ["a"] }, []]), /^right/);
  const scene = scripted(["all", { has: ["b"] }, []], ["all", { has: ["a"] }, [["missing", "a"]]]);
  const [, check] = expect("x | x", scene, /^wrong check:all: n0's log lacks "a"/);
  assert.deepEqual(check.details, [
    "Typed:",
    "  at n0: send a",
    'Expected at n0: "a".',
    "n0's log had:",
    "  x\\u001b",
  ]);
});

Deno.test("a failed comparison of orders shows both logs", () => {
  const scene = scripted(["order", { sameOrder: ["a", "b"] }, [["sameOrder", "a", "b"]]]);
  Object.assign(scene.script.outcomes[0].mismatches[0], {
    text: "a\nb",
    other: { program: 1, text: "b\na" },
  });
  const [, check] = expect("a b | b a", scene, /n0's log has "a" before "b", unlike n1's/);
  assert.deepEqual(check.witness!.nodes, [0, 1]);
  assert.match(check.details!.join(""), /n0's log had: {2}a {2}bn1's log had: {2}b {2}a$/);
});

Deno.test("a word that is missing in several logs fails one check", () => {
  const scene = scripted(
    ["first", { has: ["a"] }, [["missing", "a"]]],
    ["elsewhere", { has: ["a"] }, [["missing", "a"]]],
  );
  scene.script.outcomes[1].mismatches[0].program = 1;
  assert.equal(outcomesOf(expect("x | x", scene, /^wrong check:first/)), "violated inconclusive");
});

Deno.test("a missing word fails one check, and earns nothing in those that need it", () => {
  const earlierStall = { kind: "stalled", program: 1, words: [] };
  const findings = expect(
    "x | x",
    scripted(
      ["first", { has: ["a"] }, [["missing", "a"]]],
      ["dependent", { once: ["a"] }, [["missing", "a"]]],
      ["another bug", { has: ["a"], lacks: ["b"] }, [["forbidden", "b"], ["missing", "a"]]],
      ["moves", { grows: true }, [["stalled"]]],
      ["stops", { grows: false }, [], { earlierStall }],
      ["moves again", { grows: true }, [["stalled"]], { earlierStall }],
      ["unreached", { has: ["c"] }],
    ),
    /^wrong check:first/,
  );
  assert.equal(
    outcomesOf(findings),
    "violated inconclusive violated violated inconclusive inconclusive inconclusive",
  );
});

Deno.test("a line may be read late, but a run with an unread line doesn't pass", () => {
  const scene = scripted(["all", { has: ["a"] }, []]);
  scene.script.typed[0].wasRead = false;
  expect("a | a", scene, /^right/);
  Object.assign(scene.script, { unread: [0] });
  expect("a | a", scene, /^inconclusive protocol: n0 didn't read the typed line "send a"/);
});

Deno.test("a failed check shows the waits and stops between the typed lines", () => {
  const scene = scripted(["released", { closedPort: 7 }, [["open"]]]);
  const { steps, typed, outcomes } = scene.script;
  steps.splice(1, 0, { kind: "wait", durationMs: 9000 }, { kind: "stop", programs: [0] });
  typed.push({ ...typed[0], text: "leave" });
  outcomes[0].step = 3;
  const [, check] = expect("x | x", scene, /^wrong check:released: n0's port 7 stayed open/);
  assert.deepEqual(check.details, [
    "Typed:",
    "  at n0: send a",
    "  at n0: leave (at the same moment)",
    "  (wait 9 s)",
    "  (stop n0)",
    "Expected at n0: nothing listening on port 7.",
  ]);
});

Deno.test("a program that exits too early fails one check", () => {
  const scene = scripted(
    ["first", { has: ["a"] }, [["missing", "a"]]],
    ["second", { has: ["b"] }, [["missing", "b"]]],
  );
  Object.assign(scene.script.typed[0], { wasRead: false, hasExited: true });
  const findings = expect("x | x", scene, /^wrong check:first: .*n0 had exited before "send a"/);
  assert.equal(outcomesOf(findings), "violated inconclusive");
});

Deno.test("in a scenario, a duplicate or a gap doesn't also fail the count", () => {
  const violated = (logs, givesCredit = true) =>
    expect(logs, { deliveries: 2, givesCredit }, /^wrong/)
      .filter(({ outcome }) => outcome === "violated").map(({ property }) => property);
  assert.deepEqual(violated("a b b | a b"), ["integrity"]);
  assert.deepEqual(violated("a b | a"), ["agreement"]);
  assert.deepEqual(violated("a b c | a b"), ["agreement", "deliveries"]);
  assert.deepEqual(violated("a b | a", false), ["agreement", "deliveries"]);
});

Deno.test("without --deliveries, equal logs must have the same share for each host", () => {
  expect("a b c | a b c", {}, /^inconclusive agreement: each log has 3 entries.*--deliveries/);
  expect("a b c | a b c", { deliveries: 3 }, /^right/);
  expect("a | a b c | a b c", { crashed: 0 }, /^right/);
});

/** Three hosts with links of 40 ms. In `sends`, "1@20" is a packet of n1 at 20 ms. */
function timed(sends, lineTimes, delayMs = 40) {
  const packets = sends.split(" ").map((send) => send.split("@").map(Number));
  return {
    delaysMs: Array(3).fill(Array(3).fill(delayMs)),
    network: { sends: packets.map(([from, at]) => ({ from, to: (from + 1) % 3, at })) },
    log: { lineTimes },
  };
}

Deno.test("total order passes only if messages were concurrent", () => {
  const logs = "a b c | a b c | a b c";
  const unproven = /^inconclusive total: no two hosts' messages .*--link delay/;
  const together = timed("0@0 1@10 2@20", [80, 90, 100]);
  expect(logs, together, /^right/);
  expect(logs, timed("0@0 1@10 2@20", null), /^right/);
  const token = timed("0@0 1@90 2@180 0@270", [40, 130, 220]);
  expect(logs, token, /^right/);
  const inTurns = timed("0@0 1@1000 2@2000", [40, 1040, 2040]);
  expect(logs, inTurns, unproven);
  expect(logs, { ...inTurns, order: ["reliable"] }, /^right/);
  expect("a b c | a c b | a b c", inTurns, /^wrong total/);
  const oneSender = timed("0@0 0@1 0@2", [40, 41, 42]);
  expect(logs, oneSender, unproven);
  const afterHandshake = timed("0@0 1@1 2@2 0@1000 0@1001 1@2000", [1040, 1041, 2040]);
  expect(logs, afterHandshake, unproven);
  const acknowledged = timed("0@0 1@40 2@41 1@1000 0@1040 2@1041 2@2000", [80, 1080, 2080]);
  expect(logs, acknowledged, unproven);
  const withoutDelay = timed("0@0 1@0 2@0 0@0", [1, 1, 1], 0);
  expect(logs, withoutDelay, unproven);
  const oneHost = { ...together, oneHost: true, network: { loopbackPackets: [9] } };
  expect(logs, oneHost, /^inconclusive total: .*leave out --one-host/);
});

Deno.test("only a disorder or a certain duplicate is permanent in unfinished logs", () => {
  const isPermanent = (logs, order: ClaimedOrder = "total", pattern?) =>
    hasPermanentViolation(logs.replaceAll(" ", "\n").split("|"), { source: "output", pattern }, [
      order,
    ]);
  assert.ok(isPermanent("a b |b a "));
  assert.ok(isPermanent("a:1 a:1 |a:1 ", "reliable", IDS));
  assert.ok(isPermanent("a:2 a:1 |a:1 ", "fifo", IDS));
  assert.ok(!isPermanent("a b |b a ", "reliable"));
  for (const logs of ["|", "a b |", "a b |a ", "a b a |a b ", "a a b |a a ", "a b |b a"]) {
    assert.ok(!isPermanent(logs), logs);
  }
  expect("a b c | b a", { ending: "violation", deliveries: 9 }, /^wrong total/);
  expect("a b | a b", { ending: "violation" }, /^inconclusive/);
});
