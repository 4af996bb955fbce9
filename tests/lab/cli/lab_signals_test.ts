import assert from "node:assert/strict";
import { ProcessTag, RunningProcess, runsOf } from "../../cli/processes.ts";
import { testWith } from "../../requirements.ts";
import { poll } from "../../waiter.ts";

/** A run that continues until it is stopped. */
const LONG = [
  "lab",
  "--peers",
  "1",
  "--messages",
  "100000",
  "--order",
  "lamport",
  "--topology",
  "lan",
  "--json",
];
/** The lab, its manager, its comparison server and the peer. */
const LONG_PROCESSES = 4;

testWith("Linux with ps")(
  "Ctrl-C at a terminal stops a lab gracefully, and the partial run is checked",
  async () => {
    const tag = new ProcessTag();
    // A session of its own stands for the terminal's group of processes, which all hear it.
    await using lab = await startLong(tag, ["setsid"]);
    Deno.kill(-lab.pid, "SIGINT");
    const ending = await lab.end();
    assert.deepEqual(await tag.processes(), []);
    const [run] = runsOf(ending);
    assert.ok(run !== undefined && run.properties.total !== "violated");
    assert.match(
      ending.stderr,
      /^mpcomm lab: warning: lamport: process 0 \(p0\) did not finish$/m,
    );
    assert.doesNotMatch(ending.stderr, /is gone/);
    assert.equal(ending.code, 130);
  },
);

testWith("Linux with ps")(
  "a second Ctrl-C stops a lab immediately, even if a process hangs",
  async () => {
    const tag = new ProcessTag();
    await using lab = await startLong(tag);
    const others = (await tag.processes()).filter((pid) => pid !== lab.pid);
    for (const pid of others) Deno.kill(pid, "SIGSTOP");
    const askedAt = performance.now();
    lab.kill("SIGINT");
    // The lab asks the comparison server to stop, and makes it go on so that it can. It will wait
    // for seconds for the journals of the others.
    await poll("process that continues", async () => !await areAllStopped(others));
    lab.kill("SIGINT");
    const ending = await lab.end();
    await tag.settle(0);
    const isQuick = performance.now() - askedAt < 5000;
    if (isQuick) assert.deepEqual(ending.events, [], "nobody had the time to judge");
    assert.equal(ending.code, 130);
  },
);

testWith("Linux with ps")("killing a lab stops its processes", async () => {
  const tag = new ProcessTag();
  await using lab = await startLong(tag);
  const others = (await tag.processes()).filter((pid) => pid !== lab.pid);
  const peer = await peerAmong(others);
  // A peer that hangs keeps nobody else from ending.
  Deno.kill(peer, "SIGSTOP");
  lab.kill("SIGKILL");
  await tag.settle(1);
  Deno.kill(peer, "SIGCONT");
  await tag.settle(0);
  assert.equal((await lab.end()).signal, "SIGKILL");
});

testWith("Linux with ps")(
  "a lab that is interrupted while its processes start leaves none behind",
  async () => {
    const tag = new ProcessTag();
    await using lab = RunningProcess.start(LONG, { env: tag.env });
    await lab.complaint(/Starting 1 process/);
    lab.kill("SIGTERM");
    const ending = await lab.end();
    assert.deepEqual(await tag.processes(), []);
    assert.deepEqual(ending.events, []);
    assert.equal(ending.code, 143);
  },
);

async function areAllStopped(pids: readonly number[]): Promise<boolean> {
  return (await look(pids, "stat=")).every((state) => state.startsWith("T"));
}

async function peerAmong(pids: readonly number[]): Promise<number> {
  const commands = await look(pids, "pid=,args=");
  return parseFloat(commands.find((command) => / peer --manager /.test(command))!);
}

/** The output of `ps` for each process. */
async function look(pids: readonly number[], columns: string): Promise<string[]> {
  const args = ["-ww", "-o", columns, "-p", pids.join(",")];
  const { stdout } = await new Deno.Command("ps", { args }).output();
  return new TextDecoder().decode(stdout).trim().split("\n").map((line) => line.trim());
}

/** Starts a long run and waits until it is on. */
async function startLong(tag: ProcessTag, prefix: string[] = []): Promise<RunningProcess> {
  const lab = RunningProcess.start(LONG, { env: tag.env, prefix });
  await lab.complaint(/1 process, 100,000 messages/);
  await tag.settle(LONG_PROCESSES);
  return lab;
}
