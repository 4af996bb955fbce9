import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { formatAddress } from "../../../src/base/address.ts";
import { ask, Programs } from "../../cli/nodes.ts";
import { runHere } from "../../cli/run_here.ts";
import { OPEN } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { got, PersistentGroup, runCommands } from "../../persistent/cli/persistent_group.ts";
import { FakeCoordinator, ok } from "../host/fake_coordinator.ts";

ioTest(
  "what is sent offline goes out in order after reconnect, before anything later",
  async () => {
    await using group = await PersistentGroup.start();
    const [a] = await group.startAll("a");
    const queued = await runCommands(a!, "disconnect", "msend one", "msend two");
    assert.deepEqual(queued, { event: "ok", command: "msend", queued: true, waiting: 2 });
    assert.equal((await runCommands(a!, "status")).queued, 2);
    assert.match(String((await ask(a!, "deregister")).reason), /^2 queued messages would be lost/);
    assert.equal((await runCommands(a!, "reconnect", "msend three")).seq, 3);
    assert.deepEqual(a!.events("sent"), [
      { event: "sent", seq: 1, text: "one", waiting: 1 },
      { event: "sent", seq: 2, text: "two", waiting: 0 },
    ]);
    await got(a!, "three");
    assert.deepEqual(group.texts("a"), ["one", "two", "three"]);
    assert.ok(!existsSync(`${group.logPath("a")}.queue`));
  },
);

ioTest("a queue outlives its process and its membership, and goes out before quit", async () => {
  await using group = await PersistentGroup.start();
  const [b] = await group.startAll("b");
  for (const script of ["join; quit", "msend one; quit", "msend two; quit"]) {
    assert.equal((await group.start("a", "--exec", script).end()).code, 0);
  }
  await runHere(["coordinator", "remove", "a", "--coordinator", group.place]);
  const { code, events } = await group.start("a", "--exec", "join; quit").end();
  assert.deepEqual([code, events[0]!.queued], [0, 2]);
  await got(b!, "two");
  assert.deepEqual(group.texts("b"), ["one", "two"]);
});

ioTest("only the process that has the log queues; the next one sends what it left", async () => {
  await using group = await PersistentGroup.start();
  const [first] = await group.startAll("a");
  await runCommands(first!, "disconnect");
  const second = group.start("a");
  assert.match(String((await ask(second, "msend no")).reason), /another process is using it/);
  await runCommands(first!, "msend one", "quit");
  await first!.end();
  await runCommands(second, "join");
  await got(second, "one");
  assert.deepEqual(group.texts("a"), ["one"]);
});

ioTest("each queued message is stored once, wherever its sender is killed", async () => {
  await using group = await PersistentGroup.start();
  const [b] = await group.startAll("b");
  const texts = Array.from({ length: 300 }, (_, i) => String(i));
  const script = ["join", "disconnect", ...texts.map((text) => `msend ${text}`), "quit"];
  await group.start("a", "--exec", script.join(";")).end();
  for (const sent of [1, 5, 20, 3]) {
    const a = group.startProcess("a", "--take-over", "--exec", "join");
    const { queued } = await a.event("ready");
    await a.count("sent", Math.min(sent, Number(queued)));
    a.kill("SIGKILL");
    await a.end();
  }
  await group.start("a", "--take-over", "--exec", "join; msend last; quit").end();
  await got(b!, "last");
  assert.deepEqual(group.texts("b"), [...texts, "last"]);
});

ioTest("a queue that can't be sent holds back msend, fails quit, and is tried again", async () => {
  let isFull = true;
  await using coordinator = await FakeCoordinator.start((request) =>
    request.type === "msend" && isFull
      ? { type: "error", request: request.request, reason: "Not stored: disk full" }
      : ok(request, 7)
  );
  await using programs = new Programs();
  const start = (script: string) =>
    programs.run([
      "participant",
      "--id",
      "a",
      "--log",
      `${programs.folder}/a.log`,
      "--json",
      "--coordinator",
      formatAddress(coordinator.address),
      ...OPEN,
      "--exec",
      script,
    ]);
  const { code, events } = await start("join; disconnect; msend one; join; msend two; quit").end();
  const reason = "1 queued message couldn't be sent: Not stored: disk full";
  assert.deepEqual(
    [code, events.filter(({ event }) => event === "error")],
    [1, ["msend", "quit"].map((command) => ({ event: "error", command, reason }))],
  );
  const a = start("register");
  await a.complaint(/others may get it twice[^]*disk full; trying again/);
  isFull = false;
  await a.event("sent");
  const sent = coordinator.requests.filter((request) => request.type === "msend");
  assert.equal(new Set(sent.map(({ request }) => request)).size, 1);
  assert.ok(sent.every(({ queued }) => queued));
});
