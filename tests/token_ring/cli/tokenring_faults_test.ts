import assert from "node:assert/strict";
import { ask } from "../../cli/nodes.ts";
import { ProcessTag, RunningProcess } from "../../cli/processes.ts";
import { testWith } from "../../requirements.ts";
import { inRing, Ring, SHORT_LEASE, test } from "./rings.ts";

/** A command that runs until it is ended. */
const LONG = ["sh", "-c", "echo on; exec sleep 120"];

test("Ctrl-C at the holder passes the token on at once", async () => {
  await using ring = Ring.of("a", "b", "c");
  const [a, b] = await ring.startWithProcess();
  await ask(a, "lock");
  const { fence } = await a.event("locked");
  await ask(b!, "lock");
  await b!.event("busy");
  a.kill("SIGINT");
  const next = await b!.event("locked");
  assert.equal(next.fence, Number(fence) + 1, "in the same epoch: nobody waited for a lease's end");
  assert.equal((await a.end()).code, 130);
  assert.equal(a.events("unlocked").length, 1);
});

test("kill -9 of the holder: the next waiter gets the lock, with a higher number", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
  const [a, b] = await ring.startWithProcess();
  await ask(a, "lock");
  const { fence } = await a.event("locked");
  await ask(b!, "lock");
  await b!.event("busy");
  a.kill("SIGKILL");
  const after = await b!.event("locked");
  assert.ok(Number(after.fence) > Number(fence));
  // The node restarts with its stored vote.
  await inRing(ring.start("a"), ring.names);
});

test("a holder that is stopped for longer than its lease is notified that it has lost the lock", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
  const [a, b] = await ring.startWithProcess();
  await ask(a, "lock");
  await a.event("locked");
  await ask(b!, "lock");
  await b!.event("busy");
  a.kill("SIGSTOP");
  await b!.event("locked");
  a.kill("SIGCONT");
  await a.event("lost");
  assert.equal((await ask(a, "unlock")).reason, "you don't have the lock");
});

test("a restarted node waits out what it promised before it was killed", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
  const [a, b] = await ring.startWithProcess();
  a.kill("SIGKILL");
  await a.end();
  await inRing(ring.start("a"), ring.names);
  await ask(b!, "lock");
  await b!.event("locked");
});

testWith("Linux")(
  "kill -9 of mpcomm terminates its command before others get the lock",
  async () => {
    await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
    const [, , c] = await ring.startAll();
    const tag = new ProcessTag();
    await using holder = RunningProcess.start(ring.words("b", "lock", "--", ...LONG), tag);
    await holder.output(/on/);
    await ask(c!, "lock");
    holder.kill("SIGKILL");
    await c!.event("locked");
    assert.deepEqual(await tag.processes(), []);
  },
);

test("a holder that is stopped for longer than its lease has its command terminated", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
  const [a, b] = await ring.startAll();
  const holder = ring.lock("a", [], LONG);
  await holder.output(/on/);
  holder.kill("SIGSTOP");
  await ask(b!, "lock");
  await b!.event("locked");
  await ask(b!, "unlock");
  holder.kill("SIGCONT");
  const ended = await holder.end();
  assert.equal(ended.code, 76);
  assert.match(ended.stderr, /the lock was lost while the command ran/);
  await a!.event("holder", ({ name }) => name === null);
});

test("kill -9 of the node through which a command has the lock terminates the command in time", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c");
  const [a, b] = await ring.startWithProcess();
  const holder = ring.lock("a", [], LONG);
  await holder.output(/on/);
  a.kill("SIGKILL");
  await ask(b!, "lock");
  await b!.event("locked");
  assert.equal((await holder.end()).code, 76);
  // The name's next process takes over what the killed one had promised.
  await ask(b!, "unlock");
  assert.equal((await ring.runLockedHere("a", [], ["true"])).code, 0);
});
