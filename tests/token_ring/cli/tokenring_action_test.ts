import assert from "node:assert/strict";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { shellSplit } from "../../../src/os/shell_quote.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { Ring } from "./rings.ts";

/** Runs an action for a node, and returns its exit code and events. */
async function runAction(ring: Ring, name: string, ...args: string[]): Promise<[number, string]> {
  const { code, events, stderr } = await runHere(ring.words(name, ...args, "--json"));
  const { event, reason = "" } = events.at(-1) ?? { event: stderr };
  return [code!, `${event} ${reason}`.trim()];
}

ioTest("an action has the same effect as the command at the node's prompt", async () => {
  await using ring = Ring.of("a", "b");
  const nodes = ["a", "b"].map((name) => startHere(ring.words(name, "--json", "--pace", "20ms")));
  await using a = nodes[0]!;
  await using b = nodes[1]!;
  for (const node of nodes) await node.event("listening");
  assert.deepEqual(await runAction(ring, "a", "lock"), [
    1,
    "error there is no token yet: start first",
  ]);
  assert.deepEqual(await runAction(ring, "a", "start"), [0, "ok"]);
  await ring.meet(nodes);
  assert.deepEqual(await runAction(ring, "a", "lock"), [0, "locked"]);
  await a.event("locked"); // The node keeps it.
  assert.deepEqual(await runAction(ring, "a", "lock"), [1, "error this node already has the lock"]);

  const [busy] = await Promise.all([runAction(ring, "b", "lock", "--try"), b.event("busy")]);
  assert.match(busy.join(" "), /^75 error a has the lock \(fence \d+\)$/);
  const late = await runAction(ring, "b", "lock", "--timeout", "50ms");
  assert.match(late.join(" "), /^124 error timed out while waiting for the lock/);

  const waiting = runAction(ring, "b", "lock");
  await ring.untilWaiting("b");
  assert.deepEqual(await runAction(ring, "a", "unlock"), [0, "ok"]);
  assert.deepEqual(await waiting, [0, "locked"]);
  assert.deepEqual(await runAction(ring, "a", "unlock"), [1, "error you don't have the lock"]);
  await a.event("unlocked");
});

ioTest("the command that status prints ends a wait that has survived a restart", async () => {
  await using ring = Ring.of("a", "b", "c");
  const oldFile = `${ring.folder}/old.txt`;
  await Deno.writeTextFile(oldFile, `c ${ring.addresses[2]}\n`);
  const words = (name) => ring.words(name, "--start", "--json");
  {
    await using old = startHere(words("c").map((word) => word === ring.file ? oldFile : word));
    await old.event("quorum");
    await using a = startHere(words("a"));
    await a.event("warning", ({ reason }) => /--dead c$/.test(`${reason}`));
  }
  await using a = startHere(words("a"));
  await using b = startHere(words("b"));
  await a.event("listening");
  assert.equal((await runAction(ring, "a", "start"))[0], 1);
  assert.match((await runAction(ring, "a", "start", "--dead", "b"))[1], /names no machine/);
  const { stdout } = await runHere(ring.words("a", "status"));
  const command = shellSplit(/run: mpcomm (.*)/.exec(stdout)![1]);
  assert.equal((await runHere(command)).code, 0);
  await b.event("token", ({ epoch }) => Number(epoch) > 1000);
  assert.equal((await runHere(command)).code, 0);
});

testWith("a Unix-only command")("the command that a blocked job prints needs no node", async () => {
  await using ring = Ring.withLease("1s", "a", "b", "c");
  const oldFile = `${ring.folder}/old.txt`;
  await Deno.writeTextFile(oldFile, `c ${ring.addresses[2]}\n`);
  const runJobs = (options, command) =>
    Promise.all(["a", "b"].map((name) => ring.runLockedHere(name, options, command)));
  let commands;
  {
    const words = ring.words("c", "--start", "--json");
    await using old = startHere(words.map((word) => word === ring.file ? oldFile : word));
    await old.event("quorum");
    const jobs = await runJobs(["--try"], ["true"]);
    commands = jobs.map(({ stderr }) => shellSplit(/run: mpcomm (.*)/.exec(stderr)![1]));
    assert.match((await runHere(commands[0])).stderr, /c could grant the lock.* c at 127/);
  }
  for (const command of commands) assert.equal((await runHere(command)).code, 0);
  const jobs = await runJobs(["--timeout", "5s"], [
    "sh",
    "-c",
    "test $MPCOMM_FENCE -gt 1000000000000",
  ]);
  assert.ok(jobs.some(({ code }) => code === 0), jobs[0].stderr);
});

testWith("a Unix-only command")(
  "a client that stops waiting for the lock doesn't get it later",
  async () => {
    await using ring = Ring.of("a");
    await using a = startHere(ring.words("a", "--start", "--json"));
    await a.event("token");
    assert.deepEqual(await runAction(ring, "a", "lock", "--timeout", "1m"), [0, "locked"]);
    assert.deepEqual(await runAction(ring, "a", "unlock"), [0, "ok"]);
    // A holder elsewhere, through the same node.
    const command = ring.lock("a", [], ["sleep", "60"]);
    await a.event("holder", ({ fence }) => Number(fence) % 10 === 2);
    const [, refusal] = await runAction(ring, "a", "unlock");
    assert.equal(
      refusal,
      "error you don't have the lock: a 'lock -- COMMAND' holds it until the command exits",
    );
    const waiting = startHere(ring.words("a", "lock", "--json"));
    await ring.untilWaiting("a");
    waiting.kill("SIGINT");
    assert.equal((await waiting.end()).code, 130);
    await a.event("ok", ({ command }) => command === "unlock");
    await a.count("ok", 4); // lock, unlock, lock, unlock
    command.kill("SIGTERM");
    await command.end();
    assert.deepEqual(await runAction(ring, "a", "unlock"), [1, "error you don't have the lock"]);
  },
);

ioTest("a waiting client is notified when its node exits", async () => {
  await using ring = Ring.of("a", "b");
  await using a = startHere(ring.words("a", "--start", "--json"));
  await a.event("ok", ({ command }) => command === "start");
  const waiting = runAction(ring, "a", "lock"); // Without b, the lock can't be granted.
  await a.event("ok", ({ command }) => command === "lock");
  await a.type("quit\n");
  assert.deepEqual(await waiting, [1, "error the node is stopping"]);
});

ioTest("a missing or outdated node is reported with a hint", async () => {
  await using ring = Ring.of("a");
  const [code, complaint] = await runAction(ring, "a", "lock");
  assert.equal(code, 1);
  assert.match(complaint, /connection refused.*\): run a first, or use lock -- COMMAND$/);
  const port = Number(ring.addresses[0]!.split(":")[1]);
  const rest = { node: "a", isStarted: true, epoch: 1, value: 1, view: ["a"], hasQuorum: true };
  const counts = { reached: 1, machines: 1, waiting: 0, malformed: 0 };
  const server = await TcpServer.listen({ host: "127.0.0.1", port }, async (connection) => {
    await connection.receive();
    await connection.send({ type: "status", ...rest, ...counts, holder: null, fence: null });
  }, ownSecret());
  assert.match(
    (await runAction(ring, "a", "unlock")).join(" "),
    /^1 .*a runs an earlier version of mpcomm: type 'unlock' in the terminal where that node runs$/,
  );
  await server.close();
});

ioTest(
  "a lock doesn't count if the connection ends before the node has got the confirmation",
  async () => {
    await using ring = Ring.of("a");
    const port = Number(ring.addresses[0]!.split(":")[1]);
    const rest = { node: "a", isStarted: true, epoch: 1, value: 1, view: ["a"], hasQuorum: true };
    const counts = { reached: 1, machines: 1, waiting: 0, malformed: 0, takesCommands: true };
    const server = await TcpServer.listen({ host: "127.0.0.1", port }, async (connection) => {
      const { type } = await connection.receive() as { type: string };
      await connection.send(
        type === "status"
          ? { type, ...rest, ...counts, holder: null, fence: null }
          : { type: "done", story: "", fence: 1, willRepeat: true },
      );
    }, ownSecret());
    assert.match((await runAction(ring, "a", "lock")).join(" "), /^1 .*No answer from the node/);
    await server.close();
  },
);

ioTest("a node listens where --listen says, and --advertise must agree with the file", async () => {
  await using ring = Ring.of("a");
  const listen = ["--listen", `127.0.0.1:${freePort()}`];
  const a = ring.start("a", "--start", ...listen, "--advertise", ring.addresses[0]!);
  assert.equal((await a.event("listening")).address, listen[1]);
  assert.deepEqual(await runAction(ring, "a", "lock", ...listen), [0, "locked"]);
  for (const wrong of [["--advertise", "127.0.0.2:0"], ["--listen", "127.0.0.1:0"]]) {
    const [code, complaint] = await runAction(ring, "a", ...wrong);
    assert.equal(code, 2);
    assert.ok(complaint.includes(`${wrong[0]}: `), complaint);
    assert.match(complaint, /Omit --advertise|needs a fixed port/);
  }
});
