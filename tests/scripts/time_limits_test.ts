import assert from "node:assert/strict";
import { outputUntilSilent } from "../../scripts/run_tests/watchdog.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { BOUND_MS } from "../waiter.ts";

const RUNNER = new URL("../../scripts/run_tests/", import.meta.url);

function spawn(command: string, args: string[], env = {}) {
  const options = { args, env: { NO_COLOR: "1", ...env } };
  return new Deno.Command(command, { ...options, stdout: "piped", stderr: "piped" }).spawn();
}

ioTest("a test that hangs fails under its name and line, and the next one runs", async () => {
  using folder = new TemporaryFolder();
  const file = `${folder}/hangs_test.js`;
  Deno.writeTextFileSync(
    file,
    `Deno.test("spins", () => { for (;;); });
    Deno.test("listens", {}, () => Deno.listen({ hostname: "127.0.0.1", port: 0 }).accept());
    Deno.test({ name: "ticks", fn: () => new Promise(() => setInterval(() => {}, 5)) });
    Deno.test("has its own", { timeout: ${BOUND_MS} }, () => new Promise((r) => setTimeout(r, 99)));
    // Deno loads its timers on first use, and a timeout in the middle of that breaks them.
    await new Promise((resolve) => setTimeout(resolve));
    Deno.listen({ hostname: "127.0.0.1", port: 0 }).close();`,
  );
  const args = ["test", "-A", "--no-config", `--preload=${RUNNER}default_timeout.ts`, file];
  const child = spawn(Deno.execPath(), args, { MPCOMM_TEST_BOUND_MS: "20" });
  const { code, output } = await outputUntilSilent(child, BOUND_MS);
  for (const [i, name] of ["spins", "listens", "ticks"].entries()) {
    const failure = `${name} => .*hangs_test.js:${i + 1}:\\d+\nerror: Test timed out after 50ms`;
    assert.match(output, new RegExp(failure));
  }
  assert.match(output, /1 passed \| 3 failed/);
  assert.equal(code, 1);
});

ioTest("the limits grow with the effort, but don't shrink with it", async () => {
  const code = `console.log((await import("${RUNNER}time_limits.ts")).BOUND_MS)`;
  const [sample, campaign] = await Promise.all(["0.15", "30"].map(async (effort) => {
    const env = { MPCOMM_EFFORT: effort, MPCOMM_TEST_BOUND_MS: "" };
    const child = spawn(Deno.execPath(), ["eval", "--no-config", code], env);
    return Number((await outputUntilSilent(child, BOUND_MS)).output);
  }));
  assert.equal(campaign / sample, 30);
});

testWith("a POSIX shell")("the watchdog kills a silent process", async () => {
  const { signal, output } = await outputUntilSilent(spawn("sleep", ["600"]), 10);
  assert.equal(signal, "SIGKILL");
  assert.match(output, /Killed after 10 ms without output/);
});

testWith("a POSIX shell")("the watchdog doesn't wait for a leaked process", async () => {
  // The leaked cat has the output open until its input ends.
  const child = new Deno.Command("sh", {
    args: ["-c", "exec 3<&0; cat <&3 &"],
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  await child.status;
  assert.equal((await outputUntilSilent(child, 10)).output, "");
  await child.stdin.close();
});
