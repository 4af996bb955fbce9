/** The lease, which clients take from their node, and the start quorum. */

import assert from "node:assert/strict";
import { GuardChannel } from "../../../src/token_ring/host/guard/guard_protocol.ts";
import { runHere, startInteractive } from "../../cli/run_here.ts";
import { inRing, Ring, SHORT_LEASE, test } from "./rings.ts";

const MAJORITY = ["--start-quorum", "majority"];
const JOB = ["lock", "--", "true"];
const ENDLESS_JOB = ["lock", "--", "sh", "-c", "echo on; exec sleep 600"];

function runClient(ring: Ring, name: string, ...args: string[]) {
  return runHere(ring.wordsWithoutLease(name, ...args));
}

async function statusOf(ring: Ring, name: string) {
  const { code, events, stderr } = await runClient(ring, name, "status", "--json");
  assert.equal(code, 0, stderr);
  return events[0];
}

test("every client takes the lease from its node, and is refused if it names another", async () => {
  await using ring = Ring.of("a");
  const secret = ["--secret-file", `${ring.folder}/key`];
  Deno.writeTextFileSync(secret[1], (await runHere(["secret"])).stdout, { mode: 0o600 });
  await ring.start("a", ...secret).event("listening");
  // These clients can't read the lease from the node's state file.
  const words = ["tokenring", "a", "--machines", ring.file, "--state", ring.folder, ...secret];
  for (const action of [["status"], ["start"], ["lock"], ["unlock"], JOB]) {
    const refused = await startInteractive([...words, "--lease", "1.5s", ...action]).end();
    assert.match(refused.stderr, /a is in another ring: its --lease is 1m, not 1\.5s/);
    assert.equal(refused.code, 1);
    const { code, stderr } = await startInteractive([...words, ...action]).end();
    assert.equal(code, 0, stderr);
  }
});

test("the guard's deadlines scale with the ring's lease, not with what is left of it", async () => {
  await using ring = Ring.of("a");
  const leases = new Set();
  const { send } = GuardChannel.prototype;
  using cleanup = new DisposableStack();
  cleanup.defer(() => GuardChannel.prototype.send = send);
  GuardChannel.prototype.send = function (message) {
    if ("leaseMs" in message) leases.add(message.leaseMs);
    send.call(this, message);
  };
  const node = ring.start("a");
  await node.event("listening");
  assert.equal((await runClient(ring, "a", ...JOB)).code, 0);
  await node.stop();
  assert.equal((await runClient(ring, "a", ...JOB)).code, 0);
  assert.deepEqual([...leases], [60_000]);
});

test("a client with another machines file is told only that difference", async () => {
  await using ring = Ring.of("a", "b");
  await ring.start("a").event("listening");
  Deno.writeTextFileSync(ring.file, `a ${ring.addresses[0]}\n`);
  const { code, stderr } = await runClient(ring, "a", "status");
  assert.match(stderr, /a is in another ring: its machines file also lists b/);
  assert.equal(code, 1);
});

test("without --lease, a ring on loopback has a lease of 1.5 s", async () => {
  await using ring = Ring.of("a");
  await ring.run(ring.wordsWithoutLease("a", "--json")).event("listening");
  assert.equal((await statusOf(ring, "a")).leaseMs, 1500);
});

test("a lock keeps waiting for a suspended node, and says so", async () => {
  await using ring = Ring.of("a");
  const [a] = await ring.startProcesses();
  a.kill("SIGSTOP");
  const job = ring.run(ring.wordsWithoutLease("a", ...JOB));
  await job.complaint(/The node .* didn't answer/);
  a.kill("SIGCONT");
  assert.equal((await job.end()).code, 0);
});

test("a lock stands in for a stopped node with its lease, even after the file has changed", async () => {
  await using ring = Ring.of("a", "b", "c");
  const words = ["tokenring", "a", "--machines", ring.file];
  const env = { XDG_STATE_HOME: ring.folder };
  const node = ring.runProcess([...words, "--lease", "7s", "--json"], { env });
  await node.event("listening");
  await node.stop();
  const lines = Deno.readTextFileSync(ring.file).trim().split("\n");
  for (const file of [lines, lines.slice(0, 2)]) {
    Deno.writeTextFileSync(ring.file, file.join("\n"));
    const job = ring.runProcess([...words, ...JOB], { env });
    await job.complaint(/needs all machines/);
    const { isTemporary, leaseMs } = await statusOf(ring, "a");
    assert.deepEqual([isTemporary, leaseMs], [true, 7000]);
    await job.stop();
  }
});

test("a lock without a state file takes the lease from a machine that has no quorum", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b");
  await ring.start("a").event("listening");
  await ring.runProcess(ring.wordsWithoutLease("b", ...ENDLESS_JOB)).output(/on/);
  assert.equal((await statusOf(ring, "b")).leaseMs, 5000);
});

test("a lock with an outdated state file takes the lease of the running ring", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
  const c = ring.run(ring.wordsWithoutLease("c", "--lease", "8s", "--json"));
  await c.event("listening");
  await c.stop();
  ring.start("a", "--start", ...MAJORITY);
  await inRing(ring.start("b"), ["a", "b"]);
  const { code, stderr } = await runClient(ring, "c", ...JOB);
  assert.equal(code, 0, stderr);
});

test("a node takes over from a waiting lock that has another lease", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b");
  const job = ring.run(ring.wordsWithoutLease("a", ...JOB));
  await job.complaint(/no quorum/);
  await ring.start("a").event("listening");
  ring.start("b");
  assert.equal((await job.end()).code, 0);
});

for (const place of ["uses a node", "acts as the node"]) {
  test(`for a lock that ${place}, the first token waits for every machine`, async () => {
    await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
    if (place === "uses a node") await ring.start("a").event("listening");
    const job = ring.lock("a", [], ["echo", "on"]);
    await job.complaint(/waiting for b, c\b/);
    ring.start("b");
    await job.complaint(/waiting for c\b/);
    const { waitsFor, epoch } = await statusOf(ring, "a");
    assert.match(String(waitsFor), /needs all machines: waiting for c\b/);
    assert.deepEqual([epoch, job.stdout], [0, ""]);
    ring.start("c");
    const { code, stdout } = await job.end();
    assert.deepEqual([code, stdout], [0, "on\n"]);
  });
}

for (
  const [place, nodeOptions, lockOptions] of [
    ["the node", MAJORITY, []],
    ["a lock that uses the node", [], MAJORITY],
    ["a lock that acts as the node", null, MAJORITY],
  ] as const
) {
  test(`with --start-quorum majority at ${place}, a minority may be absent`, async () => {
    await using ring = Ring.of("a", "b", "c");
    if (nodeOptions !== null) await ring.start("a", ...nodeOptions).event("listening");
    await ring.start("b").event("listening");
    const { code, stderr } = await runClient(ring, "a", ...lockOptions, ...JOB);
    assert.equal(code, 0, stderr);
  });
}
