import assert from "node:assert/strict";
import { runScenario } from "./runner.ts";
import { formatTranscript, parseTranscript } from "./transcript.ts";

const SCENARIO = `# Two processes

group 2 lamport
----
a group of 2, order lamport, run 1

ready
----
all are ready after 30 ms
`;

Deno.test("a scenario that matches its recorded output has no differences, and is rewritten unchanged", () => {
  assert.deepEqual(runScenario("s.txt", SCENARIO), { text: SCENARIO, difference: "" });
});

Deno.test("a changed output is shown next to the recorded one", () => {
  const { difference } = runScenario("s.txt", SCENARIO.replace("after 30 ms", "after 31 ms"));
  assert.equal(
    difference,
    "s.txt:7: ready\n- all are ready after 31 ms\n+ all are ready after 30 ms",
  );
});

Deno.test("an update rewrites outputs and leaves comments and commands alone", () => {
  const bare = "# Two processes\n\n\ngroup 2 lamport\n\n# Go.\nready\n----\nwrong\nlines\n";
  const { text, difference } = runScenario("s.txt", bare);
  assert.equal(text, SCENARIO.replace("ready\n----", "# Go.\nready\n----"));
  assert.notEqual(difference, "");
  assert.equal(runScenario("s.txt", text).difference, "");
});

Deno.test("a missing recorded output is a difference, even if nothing happens", () => {
  const { difference } = runScenario("s.txt", `${SCENARIO}\nrun 1s\n----\n\ntick 1ms\n----\n`);
  assert.match(difference, /s\.txt:11: run 1s\n\+ 0 datagrams in 0 ms/);
  assert.match(difference, /s\.txt:14: tick 1ms\n\+ nothing happens/);
});

/** Invalid commands, and their expected errors. */
const INVALID_COMMANDS: [command: string, message: RegExp][] = [
  ["fly", /s\.txt:11: fly: There is no command fly; there are group, ready/],
  ["toString", /There is no command toString/],
  ["drop", /The number of a datagram is expected/],
  ["drop 99", /Datagram 99 is not under way/],
  ["drop 0>1", /Datagram 0>1 is not under way/],
  ["drop x", /A number from 1 to \d+ is expected, not x/],
  ['multicast 2 "a"', /A number from 0 to 1 is expected, not 2/],
  ["multicast 0", /A process and a text are expected/],
  ["multicast 0 a", /A text such as "a" or 3000\*x is expected, not a/],
  ["tick 20", /A time such as 20ms is expected, not 20/],
  ["block 0", /A link such as 0>1 or 0-1 is expected, not 0/],
  ["judge loudly", /judge or judge sorted is expected/],
  [
    "group 2 fastest",
    /An order of none, fifo, causal, lamport, sequencer is expected, not fastest/,
  ],
  ["group 0 lamport", /A number from 1 to 64 is expected, not 0/],
  ["stop", /A process is expected/],
];

for (const [command, message] of INVALID_COMMANDS) {
  Deno.test(`a scenario that says ${command} fails, and the line is named`, () => {
    assert.throws(() => runScenario("s.txt", `${SCENARIO}\n${command}\n----\n`), message);
  });
}

Deno.test("commands reject crashed or paused processes, repeated datagrams and unknown fields", () => {
  const scenario = `${SCENARIO}\nmulticast 0 "a"\n\n`;
  assert.throws(
    () => runScenario("s.txt", `${scenario}crash 1\n\nstop 1\n`),
    /Process 1 has crashed/,
  );
  assert.throws(
    () => runScenario("s.txt", `${scenario}pause 1\n\nreceive 1\n`),
    /Process 1 is paused/,
  );
  assert.throws(
    () => runScenario("s.txt", `${scenario}receive 1 1\n`),
    /A datagram is named twice/,
  );
  assert.throws(
    () => runScenario("s.txt", `${scenario}forge 1 soul=1\n`),
    /There is no field soul/,
  );
});

Deno.test("a file that is no scenario is refused with its line", () => {
  assert.throws(() => parseTranscript("# a\n----\nb\n"), /Line 2: there is no command/);
  assert.throws(() => parseTranscript("\nready\nrun 1s\n----\n"), /Line 3: a blank line/);
  assert.throws(
    () => runScenario("s.txt", "ready\n----\n"),
    /s\.txt:1: ready: .* begins with .* group/,
  );
});

Deno.test("parsing and formatting round-trip", () => {
  const text = "# a\n# b\n\n# c\nready\n----\nx\n  y\n\nlog\n----\n";
  assert.equal(formatTranscript(parseTranscript(text)), text);
});

Deno.test("a recorded output can't accept the violation of a promised property", () => {
  // The forged segment comes first and takes the real one's place at process 1 only.
  const scenario = `${SCENARIO}
multicast 0 "a"

multicast 1 "b"

forge 1 time=5 clock=5

receive 3

run 1s
`;
  assert.throws(() => runScenario("s.txt", scenario), /s\.txt:19: total was violated: /);
});
