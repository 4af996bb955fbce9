/**
 * When a member is ready, how it has started, and what happens when its program doesn't keep up.
 */

import assert from "node:assert/strict";
import type { BootstrapPolicy } from "../../../src/member/protocol/bootstrap_guard.ts";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { TestProgram, withManager } from "./test_program.ts";

const MEGABYTE = "x".repeat(1_000_000);

/** Under load, large messages mustn't look like a failure. */
const PATIENT = { failureTimeoutMs: 20_000 } as const;

/** Multicasts a text several times, each time after the previous one has been delivered. */
async function put(program: TestProgram, count: number, text: string): Promise<void> {
  for (let i = 0; i < count; i++) {
    const { length } = program.texts;
    program.say({ multicast: text });
    await program.until(() => program.texts.length > length);
  }
}

async function untilReady(program: TestProgram): Promise<void> {
  await program.until(() => program.phase === "ready" && program.of("ready").length > 0);
}

/** Waits until its member has failed and closed, and returns the reason in the last event. */
async function failureOf(program: TestProgram): Promise<string> {
  await program.member.stopRequested;
  program.output.resume();
  await program.member.close();
  await program.until(() => program.of("error").length > 0);
  const reason = program.member.failure?.message;
  assert.deepEqual(program.events.at(-1), { event: "error", reason, fatal: true });
  return reason!;
}

ioTest("ready distinguishes a first start, joining, and a start after total loss", async () => {
  await withManager(async (group) => {
    const start = (name: string, policy: BootstrapPolicy) =>
      TestProgram.start({ name, group, startConditions: { policy, hasRunBefore: false } });
    await using refusing = await start("a", "never");
    assert.match(await failureOf(refusing), /^the group isn't running/); // That is no start.
    await using a = await start("a", "first");
    await untilReady(a);
    await using b = await start("b", "never");
    await untilReady(b);
    await b.member.close();
    await a.member.close();
    assert.equal(a.phase, "leaving");
    await using c = await start("c", "always"); // Only the manager knows.
    await untilReady(c);
    const starts = [a, b, c].map((program) => program.of("ready").map(({ start }) => start));
    assert.deepEqual(starts, [["first"], ["joined"], ["after-loss"]]);
  });
});

ioTest("a member that may not start empty fails before anything is delivered", async () => {
  for (const [bootstrap, hasRunBefore] of [["never", false], ["first", true]] as const) {
    const members = [{ name: "a", address: { host: "127.0.0.1", port: freePort() } }];
    const group = { kind: "static", members } as const;
    const startConditions = { policy: bootstrap, hasRunBefore };
    await using a = await TestProgram.start({ name: "a", group, startConditions });
    a.say({ multicast: "too early" });
    assert.match(await failureOf(a), new RegExp(`--bootstrap ${bootstrap} forbids`));
    assert.deepEqual(a.events.map(({ event }) => event), ["listening", "error"]);
  }
});

ioTest("a refusal by a member with a marker tells a manager that has lost its state", async () => {
  await withManager(async (group) => {
    const startConditions = { policy: "first", hasRunBefore: true } as const;
    await using marked = await TestProgram.start({ name: "a", group, startConditions });
    assert.match(await failureOf(marked), /^the group has run before/);
    await using fresh = await TestProgram.start({ name: "b", group });
    assert.match(await failureOf(fresh), /^the group has run before/);
  });
});

ioTest("a member whose marker can't be written fails before anything is delivered", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group, writeMarker: () => "disk full" });
    a.say({ multicast: "too early" });
    assert.equal(await failureOf(a), "disk full");
    assert.deepEqual(a.events.map(({ event }) => event), ["listening", "error"]);
    await using second = await TestProgram.start({ name: "a", group });
    await untilReady(second);
  });
});

ioTest(
  "the group doesn't wait for a joiner's program, which is ready once it has caught up",
  async () => {
    await withManager(async (group) => {
      await using a = await TestProgram.start({ name: "a", group, ...PATIENT });
      await put(a, 17, MEGABYTE);
      await using b = await TestProgram.start({ name: "b", group, ...PATIENT });
      b.output.pause();
      await b.until(() => b.phase === "loading");
      b.say({ multicast: "from the joiner" });
      await put(a, 3, "small");
      assert.equal(b.phase, "loading");
      assert.ok(!a.texts.includes("from the joiner"), "it doesn't add to its own backlog");
      b.output.resume();
      await untilReady(b);
      for (const program of [a, b]) await program.until(() => program.texts.length === 21);
      const types = b.events.map(({ event }) => event);
      assert.ok(types.indexOf("ready") > types.indexOf("view"));
    });
  },
);

ioTest("a joiner that can't catch up leaves with an error, and the group continues", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group, ...PATIENT });
    await put(a, 2, MEGABYTE);
    const catchUpSlackBytes = 2 ** 20;
    await using b = await TestProgram.start({ name: "b", group, catchUpSlackBytes, ...PATIENT });
    b.output.pause();
    await b.until(() => b.phase === "loading");
    await put(a, 2, MEGABYTE);
    assert.match(await failureOf(b), /^the program can't catch up/);
    await a.untilTogether("a");
    assert.deepEqual(a.of("view").at(-1)!.departed, [{ name: "b", why: "left" }]);
  });
});

ioTest("a member whose program gives no snapshots warns, and leaves at its limit", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group, logBytes: 1000 });
    await using b = await TestProgram.start({ name: "b", group, logBytes: 1000 });
    a.givesSnapshots = true;
    for (const program of [a, b]) await program.untilTogether("a", "b");
    await put(a, 8, "x".repeat(1000));
    await b.until(() => b.of("warning").length > 0);
    assert.match(String(b.of("warning")[0]!.reason), /will stop at .*answer snapshot-wanted/);
    const writing = put(a, 60, "x".repeat(1000));
    await b.member.stopRequested;
    assert.ok(b.member.stats.logBytes < 40_000, "the group has paused for it");
    assert.match(await failureOf(b), /reached its limit.*answer snapshot-wanted.*--from-now-on/);
    await writing;
    assert.deepEqual([a.of("warning"), a.member.failure], [[], null]);
  });
});

ioTest("if all logs are full, one member stays until a joiner has the whole state", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group, logBytes: 1000 });
    await untilReady(a);
    await using b = await TestProgram.start({ name: "b", group, logBytes: 1000 });
    for (const program of [a, b]) await program.untilTogether("a", "b");
    await put(a, 1, "x".repeat(3000));
    await put(a, 1, "x".repeat(40_000));
    assert.match(await failureOf(b), /reached its limit/);
    await a.untilTogether("a");
    await using c = await TestProgram.start({ name: "c", group, logBytes: 1000 });
    await untilReady(c);
    assert.deepEqual(c.texts, a.texts);
    assert.match(await failureOf(a), /reached its limit/);
    await c.untilTogether("c");
  });
});

ioTest(
  "a member started before its manager joins later, and sends its queued messages",
  async () => {
    const manager = { host: "127.0.0.1", port: freePort() };
    await using a = await TestProgram.start({ name: "a", group: { kind: "manager", manager } });
    a.input.write('{"multicast":5}\n');
    a.say({ multicast: "early" });
    // It has run for long: nobody waits for members that it may have forgotten.
    let offsetMs = -60_000;
    const server = await ManagerServer.listen(manager, { now: () => performance.now() + offsetMs });
    offsetMs = 0;
    try {
      await a.until(() => a.texts.length > 0);
      assert.equal(a.of("deliver")[0]!.seq, 2);
      assert.equal(a.events[0]!.event, "listening");
      await a.member.close();
    } finally {
      await server.close();
    }
  },
);

ioTest("a member that is waiting for its manager leaves when its program exits", async () => {
  const group = { kind: "manager", manager: { host: "127.0.0.1", port: freePort() } } as const;
  await using a = await TestProgram.start({ name: "a", group });
  a.input.end();
  await a.member.stopRequested;
  await a.member.close();
  assert.deepEqual([a.events.at(-1), a.member.failure], [{ event: "left" }, null]);
});

ioTest("a program that reports what it has applied is ready only once it has", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group, features: ["applied"] });
    await put(a, 2, "read, but not applied");
    a.say({ applied: "all" });
    await a.until(() => a.of("error").length > 0);
    assert.equal(a.phase, "loading");
    assert.equal(a.of("applied-wanted").length, 1);
    a.say({ applied: 0 });
    await untilReady(a);
  });
});

ioTest("a member that is joining reads all calls at once, so that it can stamp them", async () => {
  const members = ["a", "b"].map((name) => ({
    name,
    address: { host: "127.0.0.1", port: freePort() },
  }));
  const group = { kind: "static", members } as const;
  await using a = await TestProgram.start({ name: "a", group, features: ["expired"] });
  for (let i = 0; i < 70; i++) a.say({ multicast: MEGABYTE });
  await a.until(() => a.of("waiting").length > 0);
  const isPaused = a.input.isPaused();
  a.member.onEvent({ type: "failed", reason: "Leaving would wait for the group" });
  assert.ok(!isPaused);
});
