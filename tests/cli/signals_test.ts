import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { catchSignals } from "../../src/cli/signals.ts";
import { Terminal } from "../../src/cli/terminal/terminal.ts";
import { testWith } from "../requirements.ts";
import { FakeStreams } from "./fake_streams.ts";
import { Program } from "./processes.ts";

const WAITER = fileURLToPath(new URL("./signals_fixture.ts", import.meta.url));

for (const [signal, code] of [["SIGHUP", 129], ["SIGINT", 130], ["SIGTERM", 143]] as const) {
  testWith("POSIX signals")(`${signal} asks to stop and decides the exit code`, async () => {
    await using program = new Program("waiter", start("graceful"));
    await program.output(/^waiting\n/);
    program.kill(signal);
    const ending = await program.end();
    assert.equal(ending.stdout, `waiting\nstopped by ${signal}\n`);
    assert.deepEqual([ending.stderr, ending.code], ["", code]);
  });
}

testWith("POSIX signals")("a program that was started to ignore SIGHUP ignores it", async () => {
  await using program = new Program("waiter", start("graceful", "trap '' HUP"));
  await program.output(/^waiting\n/);
  program.kill("SIGHUP");
  program.kill("SIGTERM");
  const ending = await program.end();
  assert.equal(ending.stdout, "waiting\nstopped by SIGTERM\n");
  assert.deepEqual([ending.stderr, ending.code], ["", 143]);
});

Deno.test("without a signal the exit code is the program's own", () => {
  using signals = catchSignals();
  assert.equal(signals.caught, null);
  assert.ok(!signals.stop.aborted);
  assert.equal(signals.exitCode(3), 3);
});

Deno.test("a closed output counts as SIGPIPE", () => {
  const streams = new FakeStreams();
  streams.stdout.writeSync = () => {
    throw new Deno.errors.BrokenPipe("Broken pipe");
  };
  const terminal = new Terminal({ command: "mpcomm", streams });
  using before = catchSignals({ terminal });
  terminal.print("lost");
  assert.equal(before.exitCode(0), 141);
  using after = catchSignals({ terminal });
  assert.equal(after.exitCode(0), 141);
});

Deno.test("a terminal whose window is gone counts as SIGHUP, and throws nothing", () => {
  const streams = new FakeStreams(["stdin", "stdout", "stderr"]);
  streams.stdout.writeSync = failToWrite;
  const terminal = new Terminal({ command: "mpcomm", streams });
  streams.stdout.isTerminal = () => false; // A terminal that is gone says so.
  using signals = catchSignals({ terminal });
  terminal.print("lost");
  terminal.print("lost as well");
  assert.equal(signals.exitCode(0), 129);
});

Deno.test("a failure to read from a terminal is the end of its input, and counts as SIGHUP", async () => {
  const streams = new FakeStreams(["stdin", "stdout", "stderr"]);
  streams.stdin.read = () => Promise.reject(inputOutputError());
  const terminal = new Terminal({ command: "mpcomm", streams });
  using signals = catchSignals({ terminal });
  assert.equal(await terminal.nextLine(), null);
  assert.equal(signals.exitCode(0), 129);
});

Deno.test("a file that can't be written is an error, not a hang-up", () => {
  const streams = new FakeStreams(["stdin"]);
  streams.stdout.writeSync = failToWrite;
  const terminal = new Terminal({ command: "mpcomm", streams });
  assert.throws(() => terminal.print("lost"), /Input\/output error/);
});

function failToWrite(): number {
  throw inputOutputError();
}

function inputOutputError(): Error {
  return Object.assign(new Error("Input/output error (os error 5)"), { code: "EIO" });
}

for (const [signal, code] of [["SIGINT", 130], ["SIGTERM", 143]] as const) {
  testWith("POSIX signals")(`a second ${signal} exits the program immediately`, async () => {
    await using program = new Program("waiter", start("stubborn"), "SIGKILL");
    await program.output(/^waiting\n/);
    program.kill(signal);
    await program.output(/\nstopping\n/);
    program.kill(signal);
    const ending = await program.end();
    assert.equal(ending.stdout, "waiting\nstopping\nsecond\n");
    assert.deepEqual([ending.stderr, ending.code], ["", code]);
  });
}

testWith("POSIX signals")(
  "a program whose output is closed stops quietly with code 141",
  async () => {
    const child = start("flood");
    await child.stdin.close();
    const output = child.stdout.getReader();
    assert.match(new TextDecoder().decode((await output.read()).value), /^waiting\n/);
    await output.cancel();
    assert.equal((await child.status).code, 141);
    assert.equal(await new Response(child.stderr).text(), "");
  },
);

/** Starts the fixture from a shell that runs a setup command first. */
function start(mode: "graceful" | "stubborn" | "flood", first = ":"): Deno.ChildProcess {
  const args = [Deno.execPath(), "run", "--quiet", "-A", WAITER, mode];
  return new Deno.Command("sh", {
    args: ["-c", `${first}; exec "$@"`, "sh", ...args],
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
}
