import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { parseScenario } from "../../../../src/tester/cli/sockets/scenario_file.ts";
import { instantiate } from "../../../../src/tester/protocol/sockets/scenario.ts";
import { SocketRun } from "../../../../src/tester/protocol/sockets/socket_run.ts";

const PEERS = { name: "p", copies: 2, command: "p" };
const SERVER = { name: "s", command: "s", log: "none" };

/** A run in virtual time, in which spawning takes none. One exchange takes 100 ms. */
function scene(roles, faults = {}, deliveries: number | null = null) {
  const scenario = parseScenario(JSON.stringify({ roles }), "f");
  const actions: string[] = [];
  const spawning: number[] = [];
  let now = 0;
  const run = new SocketRun(instantiate(scenario, { machines: "m", shared: "s" }), {
    plan: { ...EMPTY_FAULT_PLAN, ...faults },
    timeMs: 5000,
    settleMs: 1000,
    readyTimeoutMs: 2000,
    delayMs: 25,
    deliveries,
  }, {
    spawn: (id) => spawning.push(id),
    control: (id, action) => actions.push(`${now} ${action} ${id}`),
    startClock: () => actions.push(`${now} clock`),
  });
  /** Advances to a time, or to the end. Returns the ending and the time. */
  const until = (time = Infinity) => {
    for (;;) {
      run.tick(now);
      if (spawning.length > 0) run.handleSpawned(spawning.shift()!);
      else if (run.ending !== null || now === time) return `${run.ending} ${now}`;
      else now = Math.min(run.deadline, time);
    }
  };
  until(0);
  return { run, actions, until };
}

Deno.test("a role starts after the previous one is ready, and the clock after the last", () => {
  const { run, actions, until } = scene([{ ...SERVER, ready: "up" }, PEERS], {
    crashes: [{ process: 0, atMs: 50 }],
  });
  until(1000);
  run.handleReady(0);
  assert.equal(until(), "timeLimit 7200");
  assert.deepEqual(actions, [
    "0 start 0",
    "1200 start 1",
    "1200 start 2",
    "1200 clock",
    "1250 kill 1",
  ]);
  assert.deepEqual([run.hostState(0), run.hostState(1)], ["crashed", "running"]);
});

Deno.test("a program that never gets ready is named", () => {
  const { run, until } = scene([{ ...PEERS, ready: { port: 7 } }, SERVER]);
  run.handleReady(0);
  assert.equal(until(), "error 2000");
  assert.equal(run.nodeError!.sentence, "p1 didn't listen on port 7 within 2 s");
  assert.equal(run.hostState(2), "unstarted");
});

Deno.test("a helper may exit, but not before it is ready", () => {
  for (const [ready, ending] of [[{ exit: 0 }, "timeLimit 6200"], ["up", "error 0"]]) {
    const { run, until } = scene([{ ...SERVER, ready }, PEERS]);
    run.handleExit(0, 0);
    assert.equal(until(), ending);
  }
});

Deno.test("a run ends with its last logging program, and lists the faults that never began", () => {
  const faults = {
    crashes: [{ process: 0, atMs: 50 }],
    stops: [{ process: 0, fromMs: 10, untilMs: 20 }],
    cuts: [{ parts: [[0], [1]], fromMs: 900, untilMs: 950 }],
  };
  const { run, until } = scene([PEERS], faults);
  run.handleExit(0, 0);
  until(100);
  run.handleExit(1, 100);
  assert.equal(until(), "exited 100");
  assert.deepEqual(run.missedFaults, { ...faults, restarts: [] });
  assert.deepEqual(run.injectedFaults, EMPTY_FAULT_PLAN);
});

Deno.test("after the final role's exit, a run waits for growing logs, pauses and cuts", () => {
  const span = { fromMs: 0, untilMs: 2000 };
  const cases = [
    [{}, "role 1400"],
    [{ stops: [{ process: 0, ...span }] }, "role 2800"],
    [{ cuts: [{ parts: [[0], [1]], ...span }] }, "role 2800"],
    [{ crashes: [{ process: 2, atMs: 0 }] }, "timeLimit 6200"],
  ];
  for (const [faults, ending] of cases) {
    const { run, until } = scene([PEERS, { ...SERVER, endsRun: true }], faults);
    until(300);
    run.handleExit(2, 300);
    until(800);
    run.handleLogGrowth(0, 800);
    assert.equal(until(), ending);
  }
});

Deno.test("a run ends shortly after every live log is complete", () => {
  const { run, until } = scene([PEERS], { crashes: [{ process: 1, atMs: 1000 }] }, 3);
  run.handleEntryCount(0, 3);
  run.handleEntryCount(1, 2);
  assert.equal(until(), "deliveries 1600");
});

Deno.test("overlapping pauses stop a socket program once", () => {
  const stops = [{ process: 1, fromMs: 10, untilMs: 30 }, { process: 1, fromMs: 20, untilMs: 40 }];
  const { run, actions, until } = scene([PEERS], { stops });
  until();
  assert.deepEqual(actions.slice(3), ["10 stop 1", "40 continue 1"]);
  assert.deepEqual(run.injectedFaults.stops, stops);
});

Deno.test("a fault counts as missed if the logs are already complete", () => {
  const faults = {
    crashes: [{ process: 0, atMs: 50 }],
    cuts: [{ parts: [[0], [1]], fromMs: 60, untilMs: 70 }],
  };
  const { run, until } = scene([PEERS], faults, 3);
  run.handleEntryCount(0, 3);
  run.handleEntryCount(1, 3);
  assert.equal(until(), "deliveries 600");
  assert.deepEqual(run.missedFaults, { ...EMPTY_FAULT_PLAN, ...faults });
  assert.equal(run.hostState(0), "running");
});
