import assert from "node:assert/strict";
import { LabProcesses, type OutputCompleteness } from "../../../src/lab/host/lab_processes.ts";
import type { Launcher } from "../../../src/lab/host/launcher.ts";
import { testWith } from "../../requirements.ts";

/** A place where every process is this script. */
function placeOf(script: string): Launcher {
  return {
    spawn: () =>
      new Deno.Command("sh", {
        args: ["-c", script],
        stdin: "piped",
        stdout: "piped",
        stderr: "piped",
      }).spawn(),
    terminate: (child) => child.kill("SIGKILL"),
    interrupt: () => {}, // It doesn't get there.
    explainTransportError: (code, said) =>
      Promise.resolve(code === 255 ? `ssh: ${said.trim()}` : null),
  };
}

/** Runs a script to its end, of which so much is received. */
async function run(
  script: string,
  received: OutputCompleteness,
  signal = new AbortController().signal,
) {
  const reader = async (stdout: ReadableStream<Uint8Array>) => {
    for await (const _bytes of stdout) continue;
    return received;
  };
  const how = { launcher: placeOf(script), signal, drainTimeoutMs: 50 };
  return await new LabProcesses({}).relayToCompletion(["compare"], reader, how);
}

const NOISY = "echo 'disks are full' >&2;";

testWith("a POSIX shell")(
  "a process that produced output keeps its own exit code, regardless of the shell",
  async () => {
    for (const code of [0, 1, 3]) assert.equal(await run(`${NOISY} exit ${code}`, "all"), code);
  },
);

testWith("a POSIX shell")("incomplete output is reported with a reason", async () => {
  const cases: readonly (readonly [string, OutputCompleteness, string])[] = [
    [`${NOISY} exit 1`, "nothing", "disks are full"],
    ["exit 1", "nothing", "mpcomm compare ended with exit code 1"],
    ["exit 0", "partial", "its output is incomplete"],
    [`${NOISY} exit 255`, "all", "ssh: disks are full"],
    ["kill -KILL $$", "all", "mpcomm compare ended with exit code 137"],
  ];
  for (const [script, received, message] of cases) {
    await assert.rejects(run(script, received), new Error(message));
  }
});

testWith("a POSIX shell")(
  "an interrupted process that stops producing output is killed and reported",
  async () => {
    await assert.rejects(
      run("exec cat", "all", AbortSignal.abort()),
      /^Error: no output for 0\.05 s: the remaining output is lost$/,
    );
  },
);
