import assert from "node:assert/strict";
import {
  changeSettings,
  listLinkActions,
  listMachineActions,
} from "../../../src/playground/model/actions.ts";
import { formatScenario, parseScenario } from "../../../src/playground/model/scenario.ts";

/** Takes an action on a machine or a link of the gossip scene, and returns the new plan. */
function act(plan: string, target: number | [number, number], label: string, nowMs: number) {
  const scenario = parseScenario(`gossip?${plan}`);
  const actions = typeof target === "number"
    ? listMachineActions(scenario, target, nowMs)
    : listLinkActions(scenario, target, nowMs);
  const { change } = actions.find((action) => action.label === label)!;
  return formatScenario({ ...scenario, ...change }).slice("gossip?".length);
}

Deno.test("a fault lasts until it is ended, or the fault period is over", () => {
  assert.equal(act("", 1, "Pause", 999), "stop=1@1s-14s");
  assert.equal(act("stop=1@1s-14s", 1, "Resume", 1999), "stop=1@1s-2s");
  assert.equal(act("", [0, 2], "Cut", 1000), "cut=0/2@1s-14s");
  assert.equal(act("cut=0/2@1s-14s", [0, 2], "Heal", 2000), "cut=0/2@1s-2s");
  assert.equal(act("cut=0/2@1s-14s", [0, 2], "Heal", 1000), "");
});

Deno.test("the links of an isolated process can be healed one by one", () => {
  const isolated = act("", 0, "Cut its links", 1000);
  assert.equal(act(isolated, [0, 1], "Heal", 2000), "cut=0/1@1s-2s,0/2@1s-14s");
});

Deno.test("a crash removes that process's later actions, and keeps all others", () => {
  assert.equal(
    act("send=0@999ms,0@3s,1@3s&crash=0@5s&stop=0@500ms-2s", 0, "Crash", 999),
    "send=0@999ms,1@3s&crash=0@1s&stop=0@500ms-1s",
  );
});

Deno.test("while time is stopped, processes send at one instant, but each only once", () => {
  assert.equal(act("send=0@1s", 1, "Start a rumor", 1000), "send=0@1s,1@1s");
  assert.equal(act("send=0@1s", 0, "Start a rumor", 1000), "send=0@1s,0@1.001s");
});

Deno.test("nothing can be done after the fault period", () => {
  assert.deepEqual(listMachineActions(parseScenario("order"), 0, 8000), []);
  assert.deepEqual(listLinkActions(parseScenario("order"), [0, 1], Infinity), []);
});

Deno.test("new settings remove only what no longer fits", () => {
  const change = (text: string, settings) =>
    formatScenario(changeSettings(parseScenario(text), settings));
  assert.equal(change("order?send=0,2@1s&cut=1/2@1s-2s", { peers: 2 }), "order?peers=2&send=0@1s");
  assert.equal(
    change("order?order=lamport&bug=no-tie-break", { order: "fifo" }),
    "order?order=fifo",
  );
});

Deno.test("starting or ending a fault keeps later faults, and those of other links", () => {
  assert.equal(act("stop=0@5s-6s", 0, "Pause", 999), "stop=0@1s-5s,0@5s-6s");
  assert.equal(act("crash=0@5s", 0, "Pause", 999), "crash=0@5s&stop=0@1s-5s");
  assert.equal(
    act("cut=0/1,2@1s-3s,0/1@5s-6s", [0, 1], "Heal", 2000),
    "cut=0/1@1s-2s,0/2@1s-3s,0/1@5s-6s",
  );
});
