import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { findMismatches, mayBeDueToLoad } from "../../../../src/tester/protocol/sockets/script.ts";
import { virtualRun } from "./virtual_run.ts";

const PEERS = { name: "p", copies: 2, command: "p" };
const TWO_LINES = [{ host: "p0", type: "a" }, { host: "p1", type: "b" }];

/** The programs are quiet after 550 ms, and a step waits for that for at most 1,400 ms. */
function scene(script, rules = {}, role = {}) {
  const run = virtualRun({ roles: [{ ...PEERS, ...role }], script }, rules);
  return {
    ...run,
    typed: () => run.actions.filter((action) => action.includes("type")),
    outcomes: () =>
      run.run.scriptRecord.outcomes.map(({ at, mismatches }) =>
        [at, ...mismatches.map(({ kind, program }) => `${kind} ${program}`)].join(" ")
      ),
  };
}

Deno.test("a script starts once all programs are ready, and types at a role's copies at once", () => {
  const { run, until, typed } = scene([{ host: "p", type: ["{name}", "b"] }], {}, { ready: "up" });
  run.handleReady(0);
  until(1000);
  run.handleReady(1);
  until();
  assert.deepEqual(typed(), ["1550 type 0 p0", "1550 type 0 b", "1550 type 1 p1", "1550 type 1 b"]);
});

Deno.test("the next line waits for quiet traffic and idle programs, up to a limit", () => {
  const secondLineAt = (act) => {
    const { until, programs, typed } = scene(TWO_LINES);
    until(Infinity, (now) => now > 550 && act(programs, now));
    return parseInt(typed()[1]);
  };
  assert.equal(secondLineAt((programs) => programs.packets = 1), 1150);
  assert.equal(secondLineAt((programs, now) => programs.packets = Math.min(now, 900)), 1450);
  assert.equal(secondLineAt((programs, now) => programs.packets = Number(now >= 3000)), 3550);
  const isStarved = (programs, now) =>
    Object.assign(programs, { packets: 1, isRunnable: now <= 1000 });
  assert.equal(secondLineAt(isStarved), 1550);
  assert.equal(secondLineAt((programs) => programs.packets++), 2000);
  assert.equal(secondLineAt(() => {}), 4100);
});

Deno.test("a program that never reads is an error of the set-up", () => {
  const { run, until, programs, typed } = scene(TWO_LINES);
  programs.deaf.add(0);
  assert.equal(until(), "error 2550");
  assert.deepEqual([run.nodeError!.kind, typed().length], ["setUp", 1]);
});

Deno.test("a program that stops reading is waited for once", () => {
  const { run, until, programs, typed } = scene(
    ["a", "b", "c", "d"].map((type) => ({ host: "p0", type })),
  );
  programs.onLine = (id, line) => line === "b" && programs.deaf.add(id);
  until();
  assert.deepEqual(typed().map((action) => parseInt(action)), [550, 4100, 6150, 6700]);
  assert.deepEqual(run.scriptRecord.typed.map(({ wasRead }) => wasRead), [
    true,
    false,
    false,
    false,
  ]);
});

Deno.test("a check waits for its words, and then for a duplicate", () => {
  const { until, programs, outcomes } = scene([{ check: "x", host: "p0", once: ["a"] }]);
  const logAt = (now) => now < 1000 ? "" : now < 1400 ? "a" : "aa";
  assert.equal(until(Infinity, (now) => programs.logs[0] = logAt(now)), "script 1550");
  assert.deepEqual(outcomes(), ["1550 repeated 0"]);
});

Deno.test("failed checks in a row share one timeout", () => {
  const { until, outcomes } = scene(
    ["a", "b"].map((word) => ({ check: word, host: "p1", has: [word] })),
  );
  until();
  assert.deepEqual(outcomes(), ["2050 missing 1", "2050 missing 1"]);
});

Deno.test("empty log files at the first check are an error of the set-up", () => {
  const script = [{ check: "x", host: "p", has: ["a"] }];
  const endingOf = (logs, rules, role) => {
    const { until, programs } = scene(script, rules, role);
    programs.logs = logs;
    return until();
  };
  const file = { log: { file: "log" } };
  assert.equal(endingOf(["", ""], {}, file), "error 2050");
  assert.equal(endingOf(["", ""], { hasPattern: true }, {}), "error 2050");
  assert.equal(endingOf(["a", ""], {}, file), "script 2050");
  assert.equal(endingOf(["", ""], {}, {}), "script 2050");
});

Deno.test("every log must grow, and a pause must last as long as growth may take", () => {
  const outcomeOf = (grows, lengthsAt) => {
    const { until, programs, outcomes } = scene([{ check: "x", host: "p", grows }]);
    until(Infinity, (now) => programs.logs = lengthsAt(now).map((length) => "x".repeat(length)));
    return outcomes()[0];
  };
  assert.equal(outcomeOf(true, (now) => [now, now / 1000]), "1000");
  assert.equal(outcomeOf(true, (now) => [now, 1]), "2050 stalled 1");
  assert.equal(outcomeOf(false, (now) => [Math.min(now, 1000), 1]), "2500");
  assert.equal(outcomeOf(false, (now) => [1, now / 1400]), "2800 growing 1");
});

Deno.test("neither complete logs, nor exits, nor the time limit interrupt a script", () => {
  const script = [{ wait: "10s" }];
  assert.equal(scene(script).until(), "timeLimit 11550");
  const complete = scene(script, { deliveries: 1 });
  const exited = scene(script);
  for (const id of [0, 1]) {
    complete.run.handleEntryCount(id, { entries: 1, hasRepeats: false });
    exited.run.handleExit(id, 0);
  }
  assert.equal(complete.until(), "deliveries 11150");
  assert.equal(exited.until(), "exited 10550");
});

Deno.test("the end of a pause doesn't resume a program that the script has stopped", () => {
  const plan = { ...EMPTY_FAULT_PLAN, stops: [{ process: 1, fromMs: 10, untilMs: 900 }] };
  const { until, actions } = scene([{ stop: "p1" }], { plan });
  until();
  assert.deepEqual(actions.slice(3), ["10 stop 1", "550 stop 1"]);
});

Deno.test("words are found in any text, and each condition names its own", () => {
  const mismatches = (conditions, ...texts: string[]) =>
    findMismatches(
      {
        has: [],
        once: [],
        inOrder: [],
        sameOrder: [],
        lacks: [],
        ...conditions,
        required: Object.values({ ...conditions, lacks: [] }).flat(),
      },
      texts.map((text, program) => ({ program, text })),
    ).map(({ kind, program, words }) => `${kind} ${program} ${words}`);
  assert.deepEqual(mismatches({ once: ["a"], inOrder: ["a", "b"], lacks: ["c"] }, "1:a2:b"), []);
  assert.deepEqual(mismatches({ has: ["a", "b"] }, "aab", "a"), ["missing 1 b"]);
  assert.deepEqual(mismatches({ once: ["a", "b"] }, "b", "aab"), ["repeated 1 a", "missing 0 a"]);
  assert.deepEqual(mismatches({ lacks: ["a", "b"] }, "b"), ["forbidden 0 b"]);
  assert.deepEqual(mismatches({ inOrder: ["a", "b", "c"] }, "abca", "ca"), [
    "order 1 c,a",
    "missing 1 b",
  ]);
  assert.deepEqual(mismatches({ sameOrder: ["a", "b"] }, "ba", "ba", "ab"), ["sameOrder 2 a,b"]);
  assert.deepEqual(mismatches({ sameOrder: ["a", "b"] }, "> a\nb\na", "> b\nb\na"), []);
});

Deno.test("lines with an interval are typed while packets are in flight", () => {
  const { until, programs, typed } = scene([
    { host: "p0", type: ["a", "b"], interval: "200ms" },
    { host: "p1", type: "c" },
  ]);
  until(Infinity, (now) => now > 550 && programs.packets++);
  assert.deepEqual(typed(), ["550 type 0 a", "750 type 0 b", "950 type 1 c"]);
});

Deno.test("a port has until the timeout to close, whatever the log has", () => {
  const outcomeOf = (closesAt) => {
    const script = [{ check: "x", host: "p0", closedPort: 7 }];
    const { until, programs, outcomes } = scene(script, {}, { log: { file: "log" } });
    until(Infinity, (now) => programs.ports = new Set(now < closesAt ? [7, 8] : [8]));
    return outcomes()[0];
  };
  assert.equal(outcomeOf(1000), "1000");
  assert.equal(outcomeOf(Infinity), "2050 open 0");
});

Deno.test("a port has until the timeout to be used, whatever the log has", () => {
  const outcomeOf = (opensAt) => {
    const script = [{ check: "x", host: "p0", usedPort: 7 }];
    const { until, programs, outcomes } = scene(script, {}, { log: { file: "log" } });
    until(Infinity, (now) => programs.ports = new Set(now < opensAt ? [8] : [7, 8]));
    return outcomes()[0];
  };
  assert.equal(outcomeOf(1000), "1000");
  assert.equal(outcomeOf(Infinity), "2050 unused 0");
});

Deno.test("the expected output on stderr is an error of the set-up, if the logs are empty", () => {
  const errorOf = (condition, log, stderrAt) => {
    const { until, programs, run } = scene([{ check: "x", host: "p", ...condition }]);
    programs.logs.fill(log);
    until(Infinity, (now) => programs.stderr.fill(stderrAt(now)));
    return run.nodeError?.kind;
  };
  assert.equal(errorOf({ has: ["a", "b"] }, "", () => "a b"), "setUp");
  assert.equal(errorOf({ has: ["a", "b"] }, "a", () => "a b"), undefined);
  assert.equal(errorOf({ has: ["a", "b"] }, "", () => "a"), undefined);
  assert.equal(errorOf({ has: ["a"] }, "", () => "KeyError: 'a'"), undefined);
  assert.equal(errorOf({ grows: true }, "", (now) => `token ${now}`), "setUp");
  assert.equal(errorOf({ grows: true }, "", () => "started"), undefined);
});

Deno.test("a growing stderr may have errors, so it isn't called the expected output", () => {
  const { until, programs, run } = scene([{ check: "x", host: "p", grows: true }]);
  until(Infinity, (now) => programs.stderr.fill(`${now}: connection refused`));
  assert.match(run.nodeError!.sentence, /kept writing to stderr/);
  assert.match(run.nodeError!.advice, /--one-host/);
});

Deno.test("a word that the pattern leaves out of a log on stderr is missing", () => {
  const script = [{ check: "x", host: "p0", has: ["a"] }, { check: "y", host: "p1", has: ["b"] }];
  const { until, programs, outcomes } = scene(script, { hasPattern: true }, { log: "stderr" });
  programs.logs = ["deliver a", ""];
  programs.stderr = ["deliver a", "queued b"];
  assert.equal(until(), "script 2050");
  assert.deepEqual(outcomes(), ["550", "2050 missing 1"]);
});

Deno.test("of the steps that may see growth once, the second that does fails", () => {
  const outcomesOf = (...growing) => {
    const { until, programs, outcomes } = scene([0, 1].flatMap((id) => [
      { host: `p${id}`, type: "unlock", interval: "0s" },
      { check: "x", host: `p${id}`, grows: "once" },
    ]));
    // The log has grown by the time that the check begins.
    programs.onLine = (id) => programs.logs[id] += growing.includes(id) ? "token" : "";
    until();
    return outcomes();
  };
  assert.deepEqual(outcomesOf(0), ["550", "1050"]);
  assert.deepEqual(outcomesOf(1), ["1050", "1050"]);
  assert.deepEqual(outcomesOf(0, 1), ["550", "550 grewToo 1"]);
});

Deno.test("a short pause lasts for a third of the timeout, and may begin as late", () => {
  const outcomeOf = (lastGrowthAt) => {
    const { until, programs, outcomes } = scene([{ check: "x", host: "p", grows: "pauses" }]);
    until(Infinity, (now) => programs.logs[0] = "x".repeat(Math.min(now, lastGrowthAt)));
    return outcomes()[0];
  };
  assert.equal(outcomeOf(2000), "2500");
  assert.equal(outcomeOf(Infinity), "2100 growing 0");
});

Deno.test("a log that must grow alike may not gain each of its lines twice as often", () => {
  const isDoubled = (...answers) => {
    const { until, programs, outcomes } = scene(answers.flatMap(() => [
      { host: "p0", type: "go", interval: "0s" },
      { check: "x", host: "p0", grows: "alike" },
    ]));
    programs.logs[0] = "Token ring\n";
    programs.onLine = () => programs.logs[0] += answers.shift().replaceAll(",", "\n");
    until();
    return outcomes().at(-1)!.endsWith("doubled 0");
  };
  assert.ok(isDoubled("Token 9,", "Token 10,Token 10,"));
  assert.ok(isDoubled("Connected,Got 1,Sent,", "", "Got 6,Got 0,Sent,Sent,"));
  assert.ok(!isDoubled("Token 1,Token 2,", "Token 6,Token 7,"));
  assert.ok(!isDoubled("Token 1,Job 1,", "Token 6,Job 2,Job 3,"));
  assert.ok(!isDoubled("", "Token 6,Token 7,"));
  assert.ok(!isDoubled("Token 1,", ""));
});

Deno.test("a pause isn't waited for once any log has stalled", () => {
  const { until, outcomes } = scene(
    [true, false].map((grows, id) => ({ check: `${grows}`, host: `p${id}`, grows })),
  );
  until();
  assert.deepEqual(outcomes(), ["2050 stalled 0", "2050"]);
});

Deno.test("a script ends once the rest can't change any check, unless logs are compared", () => {
  const typedLines = (lastCheck, rules = {}) => {
    const { until, typed } = scene([
      { check: "x", host: "p0", has: ["a"] },
      { host: "p0", type: "b" },
      { check: lastCheck, host: "p0", has: ["b"] },
    ], rules);
    until();
    return typed().length;
  };
  assert.equal(typedLines("x"), 0);
  assert.equal(typedLines("y"), 1);
  assert.equal(typedLines("x", { comparesLogs: true }), 1);
});

Deno.test("different orders are final once the programs are quiet, and may heal before", () => {
  const resultOf = (act) => {
    const check = { check: "x", host: "p", sameOrder: ["a", "b"] };
    const { until, programs, outcomes } = scene([check], { timeoutMs: 30_000 });
    programs.logs = ["a b", "b a"];
    until(Infinity, (now) => act(programs, now));
    return outcomes();
  };
  assert.deepEqual(resultOf(() => {}), ["5550 sameOrder 1"]);
  const deliverLate = (programs, now) => now < 9000 ? programs.packets++ : programs.logs[1] += " b";
  assert.deepEqual(resultOf(deliverLate), ["9550"]);
});

Deno.test("a line with an interval is typed as soon as the words before it are there", () => {
  const typedAfter = (condition, options) => {
    const { until, programs, typed } = scene([
      { check: "x", host: "p0", [condition]: ["a"] },
      { host: "p0", type: "b", ...options },
    ]);
    until(Infinity, (now) => programs.logs[0] = now < 1000 ? "" : "a");
    return parseInt(typed()[0]);
  };
  assert.equal(typedAfter("has", { interval: "0s" }), 1000);
  assert.equal(typedAfter("once", { interval: "0s" }), 1550);
  assert.equal(typedAfter("has", {}), 1550);
});

Deno.test("a script's first delay begins before the programs, for the hosts that it names", () => {
  const { until, actions } = scene([{ host: "p1", to: "p0", delay: "2s" }]);
  until(100);
  assert.equal(actions[0], '0 {"kind":"delay","from":[1],"to":[0],"delayMs":2000}');
  const typing = scene([{ host: "p", delay: "2s" }, ...TWO_LINES]);
  typing.until();
  assert.equal(typing.typed()[0], "550 type 0 a");
});

Deno.test("neither a start nor a typed line overtakes a delay on its way to the switch", () => {
  const starting = virtualRun({
    roles: [PEERS, { name: "server", command: "s" }],
    script: [{ host: "server", delay: "2s" }],
  });
  starting.until(300, (now) => starting.programs.hasPendingRequests = now < 300);
  assert.match(starting.actions.join(), /200 \{"kind":"delay".*,300 start 2/);
  const typing = scene([{ host: "p0", delay: "2s" }, { host: "p0", type: "a" }]);
  typing.until(Infinity, (now) => typing.programs.hasPendingRequests = now > 500 && now < 900);
  assert.deepEqual(typing.typed(), ["900 type 0 a"]);
});

Deno.test("with mayLack, only the order of the words that have arrived counts", () => {
  const resultOf = (log) => {
    const check = { check: "x", host: "p", sameOrder: ["a", "b", "c"], mayLack: true };
    const { until, programs, outcomes } = scene([check]);
    programs.logs = ["a b c", log];
    until();
    return outcomes();
  };
  assert.deepEqual(resultOf("a c"), ["2050"]);
  assert.deepEqual(resultOf("c a"), ["2050 sameOrder 1"]);
});

Deno.test("a program may give up on a slow link, if no later check needs its words", () => {
  const endingOf = (mayLack, crashAt) => {
    const { run, until, programs } = scene([
      { wait: "1s" },
      { host: "p0", delay: "8s" },
      { check: "x", host: "p", sameOrder: ["a", "b"], mayLack },
    ]);
    programs.logs = ["a", "a"];
    until(crashAt);
    run.handleError(0, "end", { sentence: "exited with code 1", advice: "" }, crashAt);
    until();
    return run.ending;
  };
  assert.equal(endingOf(true, 2000), "script");
  assert.equal(endingOf(true, 1000), "error");
  assert.equal(endingOf(false, 2000), "error");
});

Deno.test("a check that passes at once gives the next one no further timeout", () => {
  const { until, programs, outcomes } = scene(
    ["a", "b", "c"].map((word) => ({ check: word, host: "p0", has: [word] })),
  );
  programs.logs[0] = "b";
  until();
  assert.deepEqual(outcomes(), ["2050 missing 0", "2050", "2050 missing 0"]);
});

Deno.test("load explains neither endless gossip, nor a word that is missing for minutes", () => {
  const isDoubtful = (kind, timeoutMs) =>
    mayBeDueToLoad({ kind, program: 0, text: "", words: ["a"] }, timeoutMs);
  assert.equal(isDoubtful("missing", 40_000), true);
  assert.equal(isDoubtful("missing", 360_000), false);
  assert.equal(isDoubtful("resent", 40_000), false);
  assert.equal(isDoubtful("forbidden", 360_000), true);
});

Deno.test("a word must disappear from the packets, within a number of them and a time", () => {
  const resultOf = (periodMs, lastAt, host = 0) => {
    const { until, programs, outcomes } = scene([{ check: "x", host: "p0", stopsSending: "a" }]);
    const { sightings } = programs;
    until(Infinity, (now) => {
      const isDue = now >= 1000 + sightings.length * periodMs && now <= lastAt;
      if (isDue) sightings.push({ host, count: sightings.length + 1 });
    });
    return outcomes();
  };
  assert.deepEqual(resultOf(5000, 100_000), ["111000"]);
  assert.deepEqual(resultOf(50, Infinity), ["4000 resent 0"]);
  assert.deepEqual(resultOf(5000, Infinity), ["181000 resent 0"]);
  assert.deepEqual(resultOf(50, Infinity, 1), ["15550"]);
});

Deno.test("a program that has exited lacks no words, but only if it was allowed to", () => {
  const resultOf = (mayExit, exits, log = "") => {
    const { run, until, programs, outcomes } = scene([
      { host: "p0", type: "leave", mayExit },
      { host: "p0", type: "join" },
      { check: "x", host: "p0", has: ["a"], lacks: ["b"] },
    ]);
    programs.logs[0] = log;
    programs.onLine = (id, line) => {
      if (line !== "join" || !exits) return;
      programs.deaf.add(id);
      run.handleExit(id, 0);
    };
    until();
    const lost = run.scriptRecord.typed.filter(({ hasExited }) => hasExited).map(({ text }) =>
      text
    );
    return [outcomes()[0].replace(/^\d+ ?/, ""), ...lost];
  };
  assert.deepEqual(resultOf(true, true), [""]);
  assert.deepEqual(resultOf(true, true, "b"), ["forbidden 0"]);
  assert.deepEqual(resultOf(true, false), ["missing 0"]);
  assert.deepEqual(resultOf(false, true), ["missing 0", "join"]);
});

Deno.test("empty log files are blamed on an uncaught exception in any program", () => {
  const errorOf = (stderr) => {
    const { run, until, programs } = virtualRun({
      roles: [{ name: "s", command: "ada.py", log: "none" }, { ...PEERS, log: { file: "log" } }],
      script: [{ check: "x", host: "p", has: ["a"] }],
    });
    programs.stderr[0] = stderr;
    until();
    return `${run.nodeError!.kind}: ${run.nodeError!.sentence}`;
  };
  assert.match(errorOf("Traceback (most recent call last):"), /^end: s threw an exception/);
  assert.match(errorOf("java.io.EOFException\n\tat A.run(A.java:3)"), /^setUp: p0 had an empty/);
});

Deno.test("a check notes whether logs were still growing when it gave up", () => {
  const wasBusy = (lastGrowthAt) => {
    const { run, until } = scene([{ check: "x", host: "p0", has: ["a"] }]);
    until(Infinity, (now) => now <= lastGrowthAt && run.handleLogGrowth(1, now));
    return run.scriptRecord.outcomes[0].wasBusy;
  };
  assert.deepEqual([wasBusy(1000), wasBusy(1500)], [false, true]);
});

Deno.test("a script ends early if its first lines cause neither growth nor a packet", () => {
  const errorOf = (packets) => {
    const { run, until, programs } = scene([
      { host: "p0", type: "start" },
      { check: "x", host: "p", grows: true },
    ]);
    programs.packets = packets;
    until();
    return run.nodeError?.sentence;
  };
  assert.equal(errorOf(0), 'p0 and the others sent no packet after "start"');
  assert.equal(errorOf(1), undefined);
});

Deno.test("another condition starts a new series of steps that may see growth once", () => {
  const watch = [{ host: "p0", type: "a", interval: "0s" }, {
    check: "x",
    host: "p0",
    grows: "once",
  }];
  const outcomesOf = (condition) => {
    const { until, programs, outcomes } = scene([
      ...watch,
      { check: "x", host: "p0", ...condition },
      ...watch,
    ]);
    programs.onLine = (id, line) => programs.logs[id] += line;
    until();
    return outcomes();
  };
  assert.deepEqual(outcomesOf({ has: ["a"] }), ["550", "550", "550"]);
  assert.deepEqual(outcomesOf({ grows: "alike" }), ["550", "550", "550 grewToo 0"]);
});
