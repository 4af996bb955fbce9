/** `member inspect` and `member recover`, on the directories of real members. */

import assert from "node:assert/strict";
import { cpSync, existsSync, linkSync } from "node:fs";
import { shellQuote } from "../../../src/os/shell_quote.ts";
import { assertRefused, type PrintedEvent, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { ON_TERMINAL } from "../../cli/on_terminal.ts";
import { ioTest } from "../../permissions.ts";
import { has } from "../../requirements.ts";
import { readFiles } from "../host/storage/directories.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, delivered, put, untilDelivered, untilView } from "./member_processes.ts";

async function inspect(path: string): Promise<PrintedEvent> {
  const { code, events, stderr } = await runToEnd(["member", "inspect", path, "--json"]);
  assert.equal(events.length, 1, stderr);
  return { code, ...events[0] };
}

function recover(path: string, ...words: string[]) {
  return runToEnd(["member", "recover", path, ...words]);
}

/** Leaves the directory of a group of one, with one message. */
async function runAlone(group: DurableMembers): Promise<string> {
  const [a] = await group.startView("a");
  await put(a, "one");
  await crash(a);
  return group.directory("a");
}

/** Like a snapshot of a stopped machine, this keeps each file's content and, by a link, its inode. */
function takeSnapshot(path: string): () => void {
  const files = readFiles(path);
  Deno.mkdirSync(`${path}.inodes`);
  for (const name of files.keys()) linkSync(`${path}/${name}`, `${path}.inodes/${name}`);
  return () => {
    Deno.removeSync(path, { recursive: true });
    Deno.renameSync(`${path}.inodes`, path);
    for (const [name, bytes] of files) Deno.writeFileSync(`${path}/${name}`, bytes);
  };
}

ioTest("a member keeps what a reverted majority has lost, and says how to recover it", async () => {
  await using group = new DurableMembers("abc");
  await Promise.all((await group.startView("abc")).map(crash));
  const reverts = [..."ab"].map((name) => takeSnapshot(group.directory(name)));
  // Without b, c is no learner, which would deliver before it syncs.
  const old = await group.startView("ac");
  await put(old[1], "paid");
  await Promise.all(old.map(crash));
  for (const revert of reverts) revert();
  const reverted = await group.startView("ab");
  await put(reverted[0], "later");

  const c = group.start("c");
  await c.complaint(/To continue from this member's messages/);
  await Promise.all([c, ...reverted].map(crash));
  assert.ok(c.stderr.includes(`mpcomm member recover ${shellQuote(group.directory("c"))} `));
  assert.equal((await recover(group.directory("c"), "--yes")).code, 0);
  const [recovered] = await group.startView("c");
  await untilDelivered(recovered, "paid");
  assert.deepEqual(delivered(recovered), ["paid"]);
});

ioTest("a group that has lost half of its disks goes on from the most advanced one", async () => {
  await using group = new DurableMembers("abcd");
  const old = await group.startView("abcd");
  await put(old[1], "one");
  await crash(old[1]);
  await untilView(old[0], "acd");
  await put(old[0], "two");
  await Promise.all(old.map(crash));
  for (const name of "cd") Deno.removeSync(group.directory(name), { recursive: true });

  const ofA = await inspect(group.directory("a"));
  const ofB = await inspect(group.directory("b"));
  assert.deepEqual([ofA.code, ofA.condition, ofA.name, ofA.group], [0, "intact", "a", ofB.group]);
  assert.equal(ofA.position, 2);
  // On a busy machine b may have been a learner, which delivers before it syncs.
  assert.ok([0, 1].includes(ofB.position as number));
  assert.ok((ofA.view as number) > (ofB.view as number));
  assert.deepEqual((ofA.members as string[]).toSorted(), ["a", "c", "d"]);
  assert.equal(
    (ofA.roster as Record<string, unknown>[]).find(({ name }) => name === "b")!.disk,
    ofB.disk,
  );

  const { code, events } = await recover(group.directory("a"), "--yes", "--json");
  assert.equal(code, 0);
  const [warning, recovered] = events;
  assert.match(warning.reason as string, /up to position 2; any .* will be lost/);
  assert.notEqual(recovered.group, ofA.group);
  assert.deepEqual(recovered.nonVoters, ["b", "c", "d"]);
  assert.deepEqual(recovered.learners, recovered.nonVoters);

  // The old directory of b has no part in the new group.
  const outdated = group.start("b");
  const [a] = await group.startView("a");
  await put(a, "three");
  const positions = a.events("deliver").map(({ position }) => position);
  assert.deepEqual(positions, [1, 2, recovered.nextPosition]);
  assert.ok((recovered.nextPosition as number) > 1e12);
  await outdated.event("waiting");
  await crash(outdated);
  assert.deepEqual(delivered(outdated), []);

  Deno.removeSync(group.directory("b"), { recursive: true });
  const [b, c] = [group.start("b", ["--replace"]), group.start("c", ["--replace"])];
  await Promise.all([a, b, c].map((member) => untilView(member, "abc")));
  await crash(a);
  await put(b, "four");
  await untilDelivered(c, "four");
  assert.deepEqual(delivered(c), ["one", "two", "three", "four"]);
  await crash(c);
  const ofC = await inspect(group.directory("c"));
  assert.deepEqual([ofC.group, ofC.recoveries, ofC.position], [
    recovered.group,
    1,
    (recovered.nextPosition as number) + 1,
  ]);
});

ioTest("recovering the same backup again gives higher positions", async () => {
  await using group = new DurableMembers("a");
  const path = await runAlone(group);
  const backup = `${path}.backup`;
  cpSync(path, backup, { recursive: true });
  await recover(path, "--yes");
  const [a] = await group.startView("a");
  await put(a, "lost");
  await crash(a);
  const [, { nextPosition }] = (await recover(backup, "--yes", "--json")).events;
  assert.ok((nextPosition as number) > (a.events("deliver").at(-1)!.position as number));
});

ioTest("a backup of one member restores the group", async () => {
  await using group = new DurableMembers("ab");
  const old = await group.startView("ab");
  await put(old[0], "one");
  await Promise.all(old.map(crash));
  const backup = `${group.folder}/backup`;
  cpSync(group.directory("b"), backup, { recursive: true });
  for (const name of "ab") Deno.removeSync(group.directory(name), { recursive: true });
  cpSync(backup, group.directory("b"), { recursive: true });

  const { code, stdout } = await recover(group.directory("b"), "--yes");
  assert.equal(code, 0);
  assert.match(stdout, /Start b as usual.*\nThen move the old data of a aside,/);
  await group.startView("b");
  await untilDelivered(group.start("a", ["--replace"]), "one");
});

ioTest("an inspection and an unconfirmed recovery change nothing", async () => {
  await using group = new DurableMembers("a");
  const path = await runAlone(group);
  const before = readFiles(path);
  const { stdout } = await runToEnd(["member", "inspect", path]);
  assert.match(stdout, /is intact.*\nname +a\n[^]*\nposition +1\n[^]*\nlog +1 message from/);
  const { code, stderr } = await recover(path);
  assert.equal(code, 2);
  assert.match(stderr, /will be lost[^]*Nothing was changed: confirm with --yes/);
  assert.deepEqual(readFiles(path), before);
});

ioTest(
  "on a terminal, member recover asks first",
  { ignore: !has("a pseudo-terminal") },
  async () => {
    await using group = new DurableMembers("a");
    const path = await runAlone(group);
    const cases = [["\n", false, 1], ["y\n", true, 1], ["y\n", false, 0]] as const;
    for (const [answer, isUsedMeanwhile, code] of cases) {
      await using command = RunningProcess.start(["member", "recover", path], ON_TERMINAL);
      await command.output(/will\s+be\s+lost[^]*Make\s+a\s+new\s+group\s+from\s[^]*\?\s+\[y\/N\]/);
      if (isUsedMeanwhile) await runAlone(group);
      await command.type(answer);
      assert.equal((await command.end()).code, code);
      assert.equal((await inspect(path)).recoveries, code === 0 ? 1 : 0);
    }
  },
);

ioTest("directories that are missing, empty, in use or damaged aren't recovered", async () => {
  await using group = new DurableMembers("ab");
  const path = group.directory("a");
  assertRefused(await recover(path, "--yes"), 2, /a: no such file or folder/);
  assertRefused(await runToEnd(["member", "inspect", path]), 2, /a: no such file or folder/);
  assert.ok(!existsSync(path));
  assertRefused(await recover(group.file, "--yes"), 2, /isn't a directory/);

  Deno.mkdirSync(path);
  assertRefused(await recover(path, "--yes"), 2, /holds no member's data/);
  assert.equal((await inspect(path)).condition, "empty");
  assert.deepEqual(readFiles(path), new Map());

  const a = group.start("a");
  await a.event("waiting");
  assertRefused(await recover(path, "--yes"), 1, /is using it; stop all members first/);
  assertRefused(await runToEnd(["member", "inspect", path]), 1, /is using it.*member status/);
  assertRefused(await group.start("a").end(), 1, /another process is using it/);
  await crash(a);
  assertRefused(await recover(path, "--yes"), 2, /never finished joining a group/);

  Deno.removeSync(`${path}/member.db-wal`);
  const before = readFiles(path);
  assertRefused(await recover(path, "--yes"), 2, /is damaged: .*lost its latest changes/);
  const { code, condition, damage } = await inspect(path);
  assert.deepEqual([code, condition], [2, "damaged"]);
  assert.match(damage as string, /lost its latest changes/);
  assert.deepEqual(readFiles(path), before);
});

ioTest("a read-only directory can be inspected, but not used", async () => {
  await using group = new DurableMembers("a");
  const path = await runAlone(group);
  const before = readFiles(path);
  // Root may write anything, unless it gives up that capability.
  const prefix = Deno.uid() === 0 ? ["setpriv", "--bounding-set=-dac_override"] : [];
  for (const name of before.keys()) Deno.chmodSync(`${path}/${name}`, 0o400);
  Deno.chmodSync(path, 0o500);
  try {
    assert.match((await runToEnd(["member", "inspect", path], { prefix })).stdout, /is intact/);
    assertRefused(await group.start("a", [], { prefix }).end(), 2, /a: no permission/);
    const { code, stderr } = await runToEnd(["member", "recover", path, "--yes"], { prefix });
    assert.equal(code, 2);
    assert.match(stderr, /a: no permission/);
    assert.deepEqual(readFiles(path), before);
  } finally {
    Deno.chmodSync(path, 0o700);
  }
});

ioTest("member inspect prints the message at a position, also after a recovery", async () => {
  await using group = new DurableMembers("a");
  const path = await runAlone(group);
  const [, { nextPosition: position }] = (await recover(path, "--yes", "--json")).events;
  const [a] = await group.startView("a");
  await put(a, "\0mpcomm-call:order-7\0red\x1b[31m\n");
  await crash(a);
  const show = (...words) => runToEnd(["member", "inspect", path, "--position", ...words]);
  assert.deepEqual((await show(`${position}`, "--json")).events, [
    { event: "message", position, sender: "a", seq: 1, id: "order-7", text: "red\x1b[31m\n" },
  ]);
  assert.match((await show(`${position}`)).stdout, /^call ID +order-7\ntext +red\\u001b\[31m\\n$/m);
  assertRefused(await show("2"), 2, /no message at position 2: a recovery or restore skipped it/);
});
