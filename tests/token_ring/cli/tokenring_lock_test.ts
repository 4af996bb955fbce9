import assert from "node:assert/strict";
import { GuardConnection } from "../../../src/token_ring/host/guard/guard_connection.ts";
import { commandLine } from "../../../src/os/shell_quote.ts";
import { mpcommWords } from "../../cli/mpcomm.ts";
import { ask } from "../../cli/nodes.ts";
import { runHere, startInteractive } from "../../cli/run_here.ts";
import { writeExecutable } from "../../executable_file.ts";
import { testWith } from "../../requirements.ts";
import { poll } from "../../waiter.ts";
import { lockAtOnce } from "./ring_storm.ts";
import { inRing, Ring, SHORT_LEASE, SHORTEST_LEASE, test } from "./rings.ts";

test("lock runs a command through the running node, and returns its exit code", async () => {
  await using ring = Ring.of("a", "b", "c");
  const [a] = await ring.startAll();
  const echo = ["sh", "-c", 'echo "$MPCOMM_FENCE $@"; exit 7', "sh", "-l", "--name", "--", "x"];
  const first = await ring.runLocked("a", [], echo);
  assert.equal(first.stderr, "");
  assert.match(first.stdout, /^\d+ -l --name -- x\n$/);
  assert.equal(first.code, 7);
  const second = await ring.runLocked("b", [], ["sh", "-c", 'echo "$MPCOMM_FENCE"; kill -9 $$']);
  assert.equal(second.code, 137);
  assert.ok(parseInt(second.stdout) > parseInt(first.stdout));
  assert.ok(a!.events("holder").length > 0, "it was this ring's lock");
});

test("lock without a node joins the ring, creates the token if necessary, and leaves", async () => {
  await using ring = Ring.of("a", "b", "c");
  const all = await Promise.all(ring.names.map((name) => ring.runLockedHere(name, [], note(ring))));
  // A process that starts much earlier than the others warns that it waits for them.
  const waiting = "mpcomm tokenring: warning: (no quorum: )?the ring's first token needs all ";
  for (const { code, stderr } of all) {
    assert.match(stderr, new RegExp(`^(${waiting}.*\\n)*$`));
    assert.equal(code, 0);
  }
  assertNoted(ring, all.length);
});

test("of several locks with one name and no node, one becomes the node, and all are served", async () => {
  await using ring = Ring.of("a");
  const all = await Promise.all([1, 2, 3].map(() => ring.runLockedHere("a", [], note(ring))));
  for (const { code, stderr } of all) assert.deepEqual([code, stderr], [0, ""]);
  assertNoted(ring, all.length);
});

/** A command that writes its fencing number down. */
function note({ folder }: Ring): string[] {
  return ["sh", "-c", 'echo "$MPCOMM_FENCE" >>"$0"', `${folder}/fences`];
}

/** Asserts that this many commands had the lock, each with a different number. */
function assertNoted({ folder }: Ring, count: number): void {
  const fences = Deno.readTextFileSync(`${folder}/fences`).trim().split("\n");
  assert.equal(fences.length, count);
  assert.equal(new Set(fences).size, count);
}

test("--try and --timeout fail with their own exit codes", async () => {
  await using ring = Ring.of("a", "b", "c");
  const [a] = await ring.startAll();
  await ask(a!, "lock");
  const { fence } = await a!.event("locked");
  for (const name of ["a", "b"]) {
    const tried = await ring.runLockedHere(name, ["--try"], note(ring));
    assert.equal(tried.stderr, `mpcomm tokenring: a has the lock (fence ${fence})\n`);
    assert.equal(tried.code, 75);
  }
  const late = await ring.runLockedHere("b", ["--timeout", "200ms"], note(ring));
  assert.match(late.stderr, /^mpcomm tokenring: timed out while waiting for the lock[^\n]*\n$/);
  assert.equal(late.code, 124);
  await ask(a!, "unlock");
  assert.equal((await ring.runLockedHere("b", ["--try"], note(ring))).code, 0);
  assertNoted(ring, 1);
});

test("--try waits while the token of a dead node is replaced", async () => {
  await using ring = Ring.withLease("6s", "a", "b", "c");
  const [a] = await ring.startWithProcess();
  // Only a holder is certain to have the token when it dies.
  await ask(a, "lock");
  await a.event("locked");
  a.kill("SIGKILL");
  await a.end();
  const tried = await ring.runLockedHere("b", ["--try"], note(ring));
  assert.deepEqual([tried.code, tried.stderr], [0, ""]);
  assertNoted(ring, 1);
});

test("--try gives up without a majority, also without a command", async () => {
  await using ring = Ring.withLease("300ms", "a", "b", "c");
  await ring.start("a", "--start").event("listening");
  for (const command of [["--", "true"], []]) {
    const { code, stderr } = await startInteractive(ring.words("a", "lock", "--try", ...command))
      .end();
    assert.match(stderr, /no quorum/);
    assert.equal(code, 1);
  }
});

test("lock fails without taking the lock if its guard doesn't start", async () => {
  await using ring = Ring.of("a");
  const { open } = GuardConnection;
  GuardConnection.open = () => Promise.reject(new Error("No guard"));
  using restore = new DisposableStack();
  restore.defer(() => GuardConnection.open = open);
  const withoutNode = await ring.runLockedHere("a", [], note(ring));
  const [a] = await ring.startAll();
  const withNode = await ring.runLockedHere("a", [], note(ring));
  for (const { code, stderr } of [withoutNode, withNode]) {
    assert.deepEqual([code, stderr], [1, "mpcomm tokenring: No guard\n"]);
  }
  assert.deepEqual(a!.events("holder"), []);
});

test("a missing command is reported before waiting for the lock", async () => {
  await using ring = Ring.of("a", "b", "c");
  const missing = await ring.runLockedHere("a", [], ["no-such-command"]);
  assert.equal(missing.stderr, "mpcomm tokenring: Command not found: no-such-command\n");
  assert.equal(missing.code, 127);
  const unfit = await ring.runLockedHere("a", [], [ring.file]);
  assert.equal(unfit.code, 126);
});

test("a command whose interpreter is missing fails as in a shell", async () => {
  await using ring = Ring.of("a");
  const script = `${ring.file}.sh`;
  writeExecutable(script, "#!/no/such/interpreter\n");
  const { code, stderr } = await ring.runLockedHere("a", [], [script]);
  assert.match(stderr, /names an interpreter that is missing\n$/);
  assert.equal(code, 127);
});

test("a signal cancels the wait, and is forwarded to a running command", async () => {
  await using ring = Ring.of("a", "b", "c");
  const [, , c] = await ring.startAll();
  const script = 'trap "echo caught; exit 9" TERM; echo on; sleep 120 & wait';
  const holder = ring.lock("a", [], ["sh", "-c", script]);
  await holder.output(/on/);
  const waiter = ring.lock("b", [], ["echo", "never"]);
  await ring.untilWaiting("b");
  await ask(c!, "lock");
  waiter.kill("SIGINT");
  const ended = await waiter.end();
  assert.deepEqual([ended.code, ended.stdout], [130, ""]);
  assert.deepEqual(c!.events("locked"), []);
  holder.kill("SIGTERM");
  const { code, stdout } = await holder.end();
  assert.deepEqual([code, stdout], [9, "on\ncaught\n"]);
  await c!.event("locked");
});

test("a lock keeps waiting by itself when its node exits", async () => {
  await using ring = Ring.of("a", "b", "c");
  const [a, b] = await ring.startAll();
  await ask(b!, "lock");
  await b!.event("locked");
  const waiting = ring.runLockedHere("a", [], note(ring));
  await ring.untilWaiting("a");
  await ask(a!, "quit");
  assert.equal((await a!.end()).code, 0);
  await ask(b!, "unlock");
  const { code, stderr } = await waiting;
  assert.deepEqual([code, stderr], [0, ""]);
  assertNoted(ring, 1);
});

test("a lock that is suspended at its turn keeps waiting, because its command never ran", async () => {
  await using ring = Ring.withLease(SHORTEST_LEASE, "a", "b", "c");
  const [a, , c] = await ring.startAll();
  await ask(c!, "lock");
  await c!.event("locked");
  const waiter = ring.lock("a", [], note(ring));
  await ring.untilWaiting("a");
  waiter.kill("SIGSTOP");
  await ask(c!, "unlock");
  const { fence } = await a!.event("holder", ({ name }) => name === "a");
  await ask(c!, "lock");
  await c!.event("locked", (event) => Number(event.fence) > Number(fence));
  waiter.kill("SIGCONT");
  await ask(c!, "unlock");
  const { code, stderr } = await waiter.end();
  assert.deepEqual([code, stderr], [0, ""]);
  assertNoted(ring, 1);
});

test("a node takes over from a lock's temporary node once the command has exited", async () => {
  await using ring = Ring.of("a", "b", "c");
  const [first] = await ring.startAll();
  await ask(first!, "quit");
  await first!.end();
  const script = 'trap "exit 9" TERM; echo "$MPCOMM_FENCE"; sleep 120 & wait';
  const holder = ring.lock("a", [], ["sh", "-c", script]);
  const fence = parseInt(await holder.output(/\d+\n/));
  const waiting = ring.runLockedHere("a", [], note(ring));
  await ring.untilWaiting("a");
  const a = ring.start("a");
  await a.event("warning"); // The node warns that it is waiting.
  holder.kill("SIGTERM");
  assert.equal((await holder.end()).code, 9);
  assert.deepEqual(await waiting.then(({ code, stderr }) => [code, stderr]), [0, ""]);
  await inRing(a, ring.names);
  const next = Deno.readTextFileSync(`${ring.folder}/fences`);
  assert.equal(Number(next), fence + 1, "nobody had to make a new token");
});

/** A command that holds the lock until its input ends. */
const UNTIL_EOF = ["sh", "-c", "echo on; cat"];

/** Returns the status of a node; undefined if none is running. */
async function statusOf(ring: Ring, name: string, ...options: string[]) {
  return (await runHere(ring.words(name, "status", "--json", ...options))).events[0];
}

test("a loser's temporary node stays for the holder, serves the next lock, and then ends", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b");
  const secret = ["--secret-file", `${ring.folder}/key`];
  Deno.writeTextFileSync(secret[1], (await runHere(["secret"])).stdout, { mode: 0o600 });
  const node = ring.start("b", ...secret);
  const holder = ring.lock("a", secret, UNTIL_EOF);
  await holder.output(/on/);
  await node.stop();
  // As in cron, the output is read to its end. So is a further copy of the pipe.
  const loser = [...mpcommWords(), ...ring.words("b", "lock", "--try", ...secret, "--", "true")];
  const args = ["-c", 'exec "$@" 7>&1', "sh", ...loser];
  assert.equal((await new Deno.Command("sh", { args }).output()).code, 75);
  assert.equal((await statusOf(ring, "b", ...secret))?.isTemporary, true);
  assert.equal((await ring.runLockedHere("b", ["--try", ...secret], note(ring))).code, 75);
  await holder.closeInput();
  assert.equal((await holder.end()).code, 0);
  await poll("the node's exit", async () => await statusOf(ring, "b", ...secret) === undefined);
});

test("a temporary node stays for the next holder, until a permanent one takes over", async () => {
  await using ring = Ring.withLease(SHORT_LEASE, "a", "b");
  const b = ring.start("b");
  const first = ring.lock("a", [], UNTIL_EOF);
  await first.output(/on/);
  const second = ring.lock("b", [], UNTIL_EOF);
  await ring.untilWaiting("b");
  await first.closeInput();
  assert.equal((await first.end()).code, 0);
  assert.equal((await statusOf(ring, "a"))?.isTemporary, true);
  await second.output(/on/);
  await ring.start("a").event("listening");
  await second.closeInput();
  assert.equal((await second.end()).code, 0);
  await b.stop();
});

/** Returns a shell command that runs `lock` at a node. */
function lockLine(ring: Ring, name: string, ...more: string[]): string {
  return commandLine([...mpcommWords(), ...ring.words(name, "lock", ...more)]);
}

test("a nested lock on the same ring is refused at once, even inside another ring's", async () => {
  await using ring = Ring.of("a", "b");
  await using other = Ring.of("a");
  await ring.startAll();
  const script = [
    `unset MPCOMM_FENCE; ${lockLine(ring, "a", "--", "true")}`,
    lockLine(ring, "b", "--timeout", "1h", "--", "true"),
    lockLine(ring, "a", "--try", "--", "true"),
    lockLine(other, "a", "--", "sh", "-c", `echo other; ${lockLine(ring, "a", "--", "true")}`),
  ].map((line) => `${line}; echo $?`).join("\n");
  const { stdout, stderr } = await ring.runLocked("a", [], ["sh", "-c", script]);
  assert.equal(stdout, "2\n124\n75\nother\n2\n");
  assert.equal(stderr.match(/nested lock/g)?.length, 4, stderr);
});

testWith("Linux")("a daemon that a command has started gets the lock after it", async () => {
  await using ring = Ring.of("a");
  await ring.startAll();
  const daemon = `setsid ${lockLine(ring, "a", "--", "echo", "next")}`;
  const holder = ring.lock("a", [], ["sh", "-c", `${daemon} & cat`]);
  await holder.complaint(/warning: nested lock/);
  await holder.closeInput();
  await holder.output(/next/);
});

test("status prints the node's state", async () => {
  await using ring = Ring.of("a", "b", "c");
  const [a] = await ring.startAll();
  await ask(a!, "lock");
  const { fence } = await a!.event("locked");
  const { code, events } = await runHere(ring.words("a", "status", "--json"));
  assert.equal(code, 0);
  const { event, holder, machines, hasQuorum, ...rest } = events[0]!;
  assert.deepEqual(
    [event, holder, rest.fence, machines, hasQuorum],
    ["status", "a", fence, 3, true],
  );
  await ask(a!, "quit");
  await a!.end();
  const none = await runHere(ring.words("a", "status"));
  assert.equal(none.code, 1);
  assert.match(
    none.stderr,
    /^mpcomm tokenring: No node of a token ring at 127\.0\.0\.1:\d+ \(connection refused.*\)\n$/,
  );
});

// `deno task campaigns ring` has five of them do it 200 times, and then kills, stops and restarts 200 times.
test("three nodes at once, each twice: no inner flock fails", async () => {
  assert.equal(await lockAtOnce(2, ["a", "b", "c"]), 6);
});
