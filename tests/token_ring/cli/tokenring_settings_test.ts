/** The lease and the start quorum, which clients take from their node. */

import assert from "node:assert/strict";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { GuardChannel } from "../../../src/token_ring/host/guard/guard_protocol.ts";
import { identifyRing } from "../../../src/token_ring/host/ring_machines.ts";
import { runHere } from "../../cli/run_here.ts";
import { ownSecret } from "../../own_secret.ts";
import { inRing, Ring, SHORT_LEASE, test } from "./rings.ts";

const ALL = ["--start-quorum", "all"];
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

function addressOf(ring: Ring, index: number) {
  return { host: "127.0.0.1", port: Number(ring.addresses[index].split(":")[1]) };
}

test("every client takes the lease from its node, and is refused if it names another", async () => {
  await using ring = Ring.of("a");
  const secret = ["--secret-file", `${ring.folder}/key`];
  Deno.writeTextFileSync(secret[1], (await runHere(["secret"])).stdout, { mode: 0o600 });
  await ring.start("a", ...secret).event("listening");
  // These clients can't read the lease from the node's state file.
  const words = ["tokenring", "a", "--machines", ring.file, "--state", ring.folder, ...secret];
  for (const action of [["status"], ["start"], ["lock"], ["unlock"], JOB]) {
    const refused = await runHere([...words, "--lease", "1.5s", ...action]);
    assert.match(refused.stderr, /a is in another ring: its --lease is 1m, not 1\.5s/);
    assert.equal(refused.code, 1);
    const { code, stderr } = await runHere([...words, ...action]);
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

test("a node of an earlier release reveals its lease, but has no start quorum", async () => {
  await using ring = Ring.of("a");
  const status = { node: "a", isStarted: false, epoch: 0, value: 0, view: [], hasQuorum: null };
  const counts = { reached: 1, machines: 1, waiting: 0, malformed: 0, takesCommands: true };
  const server = await TcpServer.listen(addressOf(ring, 0), async (connection) => {
    const { terms } = await connection.receive() as { terms?: { leaseMs: number } };
    await connection.send(
      terms?.leaseMs === 2500
        ? { type: "status", ...status, ...counts, holder: null, fence: null }
        : { type: "error", reason: "a is in another ring: its --lease is 2.5s, not 1.5s" },
    );
  }, ownSecret());
  ring.defer(() => server.close());
  assert.equal((await statusOf(ring, "a")).node, "a");
  const { code, stderr } = await runClient(ring, "a", ...ALL, "start");
  assert.match(stderr, /doesn't support --start-quorum all/);
  assert.equal(code, 1);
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

test("a lock stands in for a stopped node with its settings, even after the file has changed", async () => {
  await using ring = Ring.of("a", "b", "c");
  const words = ["tokenring", "a", "--machines", ring.file];
  const env = { XDG_STATE_HOME: ring.folder };
  const node = ring.runProcess([...words, "--lease", "7s", ...ALL, "--json"], { env });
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
  ring.start("a", "--start");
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

for (
  const [place, nodeOptions, lockOptions] of [
    ["the node", ALL, []],
    ["a lock that uses the node", [], ALL],
    ["a lock that acts as the node", null, ALL],
  ] as const
) {
  test(`with --start-quorum all at ${place}, the first token waits for every machine`, async () => {
    await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
    if (nodeOptions !== null) await ring.start("a", ...nodeOptions).event("listening");
    const job = ring.lock("a", lockOptions, ["echo", "on"]);
    await job.complaint(/waiting for b, c\b/);
    ring.start("b");
    await job.complaint(/waiting for c\b/);
    const { waitsFor, epoch } = await statusOf(ring, "a");
    assert.match(String(waitsFor), /--start-quorum all\): waiting for c\b/);
    assert.deepEqual([epoch, job.stdout], [0, ""]);
    ring.start("c");
    const { code, stdout, stderr } = await job.end();
    assert.deepEqual([code, stdout], [0, "on\n"]);
    assert.doesNotMatch(stderr, /created without/);
  });
}

/** Gives c, which never runs, another host. Returns the machines. */
function moveLastMachine(ring: Ring) {
  const machines = ring.names.map((name, i) => ({ name, address: addressOf(ring, i) }));
  machines[2].address.host = "127.0.0.2";
  const lines = machines.map(({ name, address }) => `${name} ${address.host}:${address.port}\n`);
  Deno.writeTextFileSync(ring.file, lines.join(""));
  return machines;
}

test("on one host, a first start names the absent nodes only in JSON", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
  const b = ring.start("b");
  await b.event("listening");
  const { code, stderr } = await runClient(ring, "a", ...JOB);
  await b.event("warning", ({ reason }) => /created without c/.test(String(reason)));
  assert.equal(code, 0);
  assert.doesNotMatch(stderr + b.stderr, /created without/);
});

for (const running of [["a", "b"], ["b"]]) {
  test(`a first start names the absent machines once, with the nodes ${running}`, async () => {
    await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
    moveLastMachine(ring);
    const nodes = running.map((name) => ring.start(name));
    for (const node of nodes) await node.event("listening");
    const warning = /first token was created without c\./;
    const first = await runClient(ring, "a", ...JOB);
    assert.deepEqual([first.code, first.stderr.split(warning).length], [0, 2], first.stderr);
    for (const node of nodes) await node.complaint(warning);
    const second = await runClient(ring, "a", ...ALL, ...JOB);
    assert.equal(second.code, 0);
    assert.doesNotMatch(second.stderr, warning);
  });
}

test("a client that hasn't asked for warnings gets none", async () => {
  await using ring = Ring.of("a", "b", "c");
  const machines = moveLastMachine(ring);
  const a = ring.start("a");
  for (const node of [a, ring.start("b")]) await node.event("listening");
  const { group } = await identifyRing(machines, 60_000);
  const connection = await connectTcp("node", addressOf(ring, 0), {
    timeoutMs: 60_000,
    ...ownSecret(),
  });
  await connection.send({ type: "lock", group, node: "a", sentAt: 0 });
  await a.complaint(/created without c/);
  await connection.send({ type: "unlock" });
  for (let type = ""; type !== "unlocked";) {
    ({ type } = await connection.receive() as { type: string });
    assert.notEqual(type, "warning");
  }
  connection.close();
});
