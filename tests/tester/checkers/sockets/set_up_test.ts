import assert from "node:assert/strict";
import { expect, outcomesOf, scripted } from "./made_up_run.ts";

const NOWHERE = [{ from: 0, protocol: "tcp", address: "198.51.100.1", port: 7, packets: 1 }];

function crashOf(node, kind = "end") {
  const nodeError = { kind, node, sentence: `n${node} exited with code 1`, advice: "Look" };
  return { ending: "error", record: { nodeError } };
}

Deno.test("a crash is wrong only if the program has sent or received data", () => {
  const early = /^inconclusive protocol: n0 exited with code 1 before it reached another program/;
  expect("| |", { ...crashOf(0), traffic: "" }, early);
  expect("| |", { ...crashOf(0), traffic: "1>2 0!1" }, early);
  expect("| |", { ...crashOf(0), traffic: "0>1" }, /^wrong protocol/);
  expect("| |", { ...crashOf(0), traffic: "1>0" }, /^wrong protocol/);
  expect("| |", { ...crashOf(0, "excess"), traffic: "" }, /^wrong protocol/);
});

Deno.test("an early crash names the copy that has exited, though others have thrown too", () => {
  const each = [{ exceptions: ["Exception in thread"] }];
  expect("| |", { ...crashOf(1), each, traffic: "" }, /^inconclusive protocol: n1 exited/);
});

Deno.test("a crash at a typed line is wrong if another copy has got further", () => {
  const scene = { ...scripted(["x", { has: ["a"] }]), ...crashOf(0) };
  expect("| |", { ...scene, traffic: "1>2" }, /^wrong protocol/);
  expect("| |", { ...scene, traffic: "" }, /^inconclusive protocol/);
});

Deno.test("a helper counts as somebody only if it relays, or the solution has one role", () => {
  const helper = { role: 2, isHelper: true };
  const scene = { ...crashOf(0), traffic: "0>2 2>0" };
  expect("| | -", { ...scene, each: [{}, {}, helper] }, /^wrong/);
  expect("| | -", { ...scene, each: [{}, { role: 1 }, helper] }, /^inconclusive/);
  expect("| | -", { ...scene, each: [{}, { role: 1 }, helper], relays: [2] }, /^wrong/);
});

Deno.test("a crash at an address that no host has names that address, and a missing file", () => {
  const scene = { ...crashOf(0), network: { unknownAddresses: NOWHERE }, absentFiles: ["c.py"] };
  const each = [{ errorLine: "ConnectionRefusedError: [Errno 111] Connection refused" }];
  expect("|", { ...scene, each }, /^inconclusive .*tried a wrong address.*c\.py.*198\.51\.100\.1/);
  expect("|", { ...scene, each: [{ errorLine: "KeyError: 5" }] }, /^wrong/);
});

Deno.test("a server that throws or exits before it reaches anybody excuses all but disorder", () => {
  for (const server of [{ exceptions: ["KeyError: 5"] }, { state: "exited", endsRun: true }]) {
    const each = [{}, {}, { role: 1, ...server }];
    const scene = { ending: "role", deliveries: 2, traffic: "0>1 1>0", each };
    expect("| | -", scene, /^inconclusive protocol: n2 (threw an exception|exited) before/);
    expect("a b | b a | -", scene, /^wrong total/);
    expect("a b | a b | -", scene, /^right/);
    expect("| | -", { ...scene, traffic: "0>1 1>0 2>0" }, /^wrong deliveries/);
  }
});

Deno.test("a failure shows another role's exception, or else an error on stdout", () => {
  const each = [{ stdoutTail: "No server" }, { role: 1, exceptions: ["KeyError: 5"] }];
  const scene = { ...crashOf(0), each, log: { lineTimes: null } };
  expect("|", scene, /^wrong protocol: .*"No server".*n1 threw "KeyError: 5/);
});

Deno.test("programs that reach nobody are excused if they tried, or were typed commands", () => {
  const traffic = "";
  const silence = /^inconclusive protocol: no program reached another/;
  expect("a | b", { traffic }, /^wrong agreement/);
  expect("a | b", { traffic, network: { unknownAddresses: NOWHERE } }, silence);
  expect("a | b", { traffic, network: { loopbackPackets: [2, 2] } }, /^inconclusive.*--one-host/);
  const scene = { ...scripted(["x", { grows: true }, [["stalled"]]]), traffic };
  assert.equal(outcomesOf(expect("|", scene, silence)), "inconclusive");
  expect("|", { ...scene, traffic: "0!1", lost: 1 }, /^wrong/);
});

Deno.test("programs that finish without log files are excused, unlike those that hang", () => {
  const scene = { deliveries: 2, log: { lineTimes: null }, lastPacketAt: 1000 };
  expect("|", scene, /^inconclusive protocol: .*none wrote to its log file/);
  expect("a |", scene, /^wrong/);
  expect("|", { ...scene, ending: "timeLimit" }, /^wrong/);
});

Deno.test("a stalled log is excused if the others keep working without its host", () => {
  const scene = (wasBusy) => scripted(["x", { grows: true }, [["stalled"]], { wasBusy }]);
  expect("| |", { ...scene(true), traffic: "1>2 2>1" }, /^inconclusive .*no data with n0/);
  expect("| |", { ...scene(false), traffic: "1>2 2>1" }, /^wrong/);
  expect("| |", { ...scene(true), traffic: "1>2 2>0" }, /^wrong/);
  const skipped = { ...scene(true), traffic: "0>2 2>0" };
  Object.assign(skipped.script.outcomes[0].mismatches[0], { program: 1 });
  expect("| |", skipped, /^wrong/);
});

Deno.test("words that get nowhere are excused if the programs seem to ignore them", () => {
  const scene = (wasBusy, ...more) => {
    const result = scripted(["x", { has: ["a"] }, [["missing", "a"]], { wasBusy }], ...more);
    Object.assign(result.script.typed[0], { program: 1, at: 5000 });
    return result;
  };
  expect("|", scene(false), /^wrong/);
  expect("|", scene(true), /^inconclusive .*the logs kept growing/);
  expect("|", { ...scene(false), lastPacketAt: 4000 }, /^inconclusive .*caused no packet/);
  const uncaught = { hasUncaughtException: true };
  expect("|", { ...scene(true), each: [uncaught, {}] }, /^wrong/);
  expect("|", { ...scene(true), each: [{}, uncaught] }, /^inconclusive/);
  expect("|", scene(true, ["y", { has: ["b"] }, []]), /^wrong/);
});

Deno.test("a crash at a refusal by localhost is excused, unless another host refused too", () => {
  const scene = (closedPorts) => ({
    ...crashOf(0),
    each: [{ errorLine: "Connection refused" }],
    network: { loopbackPackets: [2, 0], closedPorts },
  });
  expect("|", scene([]), /^inconclusive .*--one-host/);
  expect("|", scene([{ ...NOWHERE[0], address: "10.0.0.2" }]), /^wrong/);
});

Deno.test("a harmless exception in every program doesn't hide another", () => {
  const closed = ["OSError: closed", "OSError: closed again"];
  const each = [{ exceptions: closed }, { exceptions: [...closed, "KeyError: 5"] }];
  expect("a b | a", { each }, /n0 threw "OSError: closed"; n1 threw "KeyError: 5"$/);
});
