import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { runProgram } from "../../../src/app/cli/program.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";
import { ioTest } from "../../permissions.ts";
import { TABLE } from "./program_fixture.ts";

const FIXTURE = fileURLToPath(new URL("./program_fixture.ts", import.meta.url));

async function end(args: string, env: Record<string, string> = {}) {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "--quiet",
      "--no-prompt",
      "--allow-env",
      "--allow-read",
      FIXTURE,
      ...args.split(" "),
    ],
    env,
    stdin: "null",
  }).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

ioTest("the program exits with the command's code", async () => {
  assert.deepEqual(await end("violated"), { code: 3, stdout: "violated\n", stderr: "" });
});

ioTest("every error is one line without a stack", async () => {
  const lines: Readonly<Record<string, readonly [code: number, line: string]>> = {
    usage: [2, "mpcomm usage: peers.txt:3: No address"],
    failure: [1, "mpcomm failure: Port 5678 is in use on this machine"],
    nameless: [1, "mpcomm nameless: TypeError"],
    text: [1, "mpcomm text: Not even an error"],
  };
  for (const [command, [code, line]] of Object.entries(lines)) {
    const streams = new FakeStreams();
    assert.equal(await runProgram(TABLE, [command], streams), code);
    assert.deepEqual([streams.out, streams.err], ["", `${line}\n`]);
  }
});

ioTest("on a terminal an error is wrapped at spaces, except with --json", async () => {
  for (const [options, separator] of [[[], "\n"], [["--json"], " "]] as const) {
    const streams = Object.assign(new FakeStreams(["stderr"]), { columns: () => 40 });
    await runProgram(TABLE, ["failure", ...options], streams);
    assert.equal(
      stripVTControlCharacters(streams.err),
      `mpcomm failure: Port 5678 is in use on${separator}this machine\n`,
    );
  }
});

ioTest("an uncaught error is one line too, and exits the program", async () => {
  const stderr = "mpcomm: Rejected where nobody waits\n";
  assert.deepEqual(await end("rejection"), { code: 1, stdout: "", stderr });
});

ioTest("with --log-format json every error is a record, wherever it comes from", async () => {
  const reported: Readonly<Record<string, readonly [command: string, message: string]>> = {
    "failure --log-format json": ["mpcomm failure", "Port 5678 is in use on this machine"],
    "usage --log-format=json": ["mpcomm usage", "peers.txt:3: No address"],
    "usage --log-format json --pear": ["mpcomm usage", 'unknown option "--pear"'],
    "rejection --log-format json": ["mpcomm", "Rejected where nobody waits"],
  };
  for (const [args, [command, message]] of Object.entries(reported)) {
    const { stdout, stderr } = await end(args);
    assert.equal(stdout, "");
    const { time, ...record } = JSON.parse(stderr);
    assert.deepEqual(record, { level: "error", command, message });
    assert.equal(new Date(time).toISOString(), time);
  }
});

ioTest("MPCOMM_DEBUG adds the stack trace", async () => {
  const { code, stdout, stderr } = await end("callback", { MPCOMM_DEBUG: "1" });
  assert.deepEqual({ code, stdout }, { code: 1, stdout: "" });
  assert.match(stderr, /^mpcomm: Thrown in a callback\nError: Thrown in a callback\n {4}at /);
});
