import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { virtualRun } from "./virtual_run.ts";

const PEERS = { name: "p", copies: 2, command: "p" };
const SERVER = { name: "s", command: "s", log: "none" };

const count = (entries, hasRepeats = false) => ({ entries, hasRepeats });

function scene(roles, faults = {}, deliveries: number | null = null) {
  return virtualRun({ roles }, { plan: { ...EMPTY_FAULT_PLAN, ...faults }, deliveries });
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
  run.handleEntryCount(0, count(3));
  run.handleEntryCount(1, count(2));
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
  run.handleEntryCount(0, count(3));
  run.handleEntryCount(1, count(3));
  assert.equal(until(), "deliveries 600");
  assert.deepEqual(run.missedFaults, { ...EMPTY_FAULT_PLAN, ...faults });
  assert.equal(run.hostState(0), "running");
});

Deno.test("logs that repeat a text are complete only once they have settled", () => {
  const { run, until } = scene([PEERS], {}, 4);
  run.handleEntryCount(0, count(4, true));
  run.handleEntryCount(1, count(4));
  assert.equal(until(), "deliveries 1000");
});

Deno.test("an entry too many ends the wait for duplicates", () => {
  const { run, until } = scene([PEERS], {}, 4);
  for (const id of [0, 1]) run.handleEntryCount(id, count(4, true));
  assert.equal(until(700), "null 700");
  run.handleEntryCount(1, count(5, true));
  assert.equal(until(), "deliveries 700");
});

Deno.test("only a program under test is blamed for its failure", () => {
  const failure = { sentence: "failed", advice: "Look" };
  const kindOf = (fields) => {
    const { run } = scene([{ ...SERVER, ...fields }, PEERS]);
    run.handleError(0, "end", failure, 0);
    return run.nodeError!.kind;
  };
  const helpers = [
    "nats-server",
    "python3 /opt/bin/ada.py",
    "python3 {scenario}/ada.py",
    "sh -c x",
  ];
  for (const command of helpers) assert.equal(kindOf({ command }), "setUp", command);
  const own = ["python3 ada.py", "./bin/ada", "java ada", "java -cp lib:bin X", "sh -c 'x ada.py'"];
  for (const command of own) assert.equal(kindOf({ command }), "end", command);
  assert.equal(kindOf({ command: "make", ready: { exit: 0 } }), "end");
  assert.equal(kindOf({ command: "sh {scenario}/run.sh", log: "stdout" }), "end");
});

Deno.test("a changed prompt and a slow build are errors of the set-up", () => {
  for (const ready of ["Waiting", { exit: 0 }]) {
    const { run, until } = scene([{ ...PEERS, ready }]);
    until();
    assert.equal(run.nodeError!.kind, "setUp");
  }
});

Deno.test("a program's record names its exception, whether or not it was caught", () => {
  const recordOf = (stderr) => {
    const { run, programs } = scene([PEERS]);
    programs.stderr[0] = stderr;
    const { exceptions, errorLine } = run.programRecords[0];
    return [exceptions[0], errorLine];
  };
  const python = "Exception in thread T:\nTraceback (most recent call last):\n  f()\nKeyError: 5\n";
  assert.deepEqual(recordOf(`${python}bye\n`), ["KeyError: 5", "bye"]);
  const java = "java.net.UnknownHostException: t2";
  assert.deepEqual(recordOf(`${java}\n\tat A.run(A.java:3)\n`), [java, java]);
  assert.deepEqual(recordOf("IOError: retrying\n"), [undefined, "IOError: retrying"]);
});

Deno.test("a violation in the logs of hosts that haven't crashed ends a run", () => {
  const endingOf = (crashes) => {
    const { run, programs, until } = virtualRun({ roles: [PEERS] }, {
      plan: { ...EMPTY_FAULT_PLAN, crashes },
      hasPermanentViolation: (logs) => logs.includes("wrong"),
    });
    until(1000);
    programs.logs[1] = "wrong";
    run.handleLogGrowth(1, 1000);
    return until();
  };
  assert.equal(endingOf([]), "violation 3000");
  assert.equal(endingOf([{ process: 1, atMs: 500 }]), "timeLimit 6000");
});
