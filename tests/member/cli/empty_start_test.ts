/** Real members that find no state, although they have run before. */

import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { assertRefused, type RunningProcess } from "../../cli/processes.ts";
import { freePorts } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, delivered, Members, put, untilDelivered, untilView } from "./member_processes.ts";

const ALWAYS = ["--bootstrap", "always"];
const NO_DATA = /has no data, but .* run before.*--replace.*--bootstrap always/;

/** Leaves an empty mount point, and returns a function that mounts the volume again. */
function unmount(path: string): () => void {
  Deno.renameSync(path, `${path}.volume`);
  Deno.mkdirSync(path);
  return () => {
    Deno.removeSync(path, { recursive: true });
    Deno.renameSync(`${path}.volume`, path);
  };
}

async function startOf(member: RunningProcess): Promise<unknown> {
  return (await member.event("ready")).start;
}

function writeMachines(file: string, names: string): void {
  const lines = freePorts(names.length).map((port, i) => `${names[i]} 127.0.0.1:${port}\n`);
  Deno.writeTextFileSync(file, lines.join(""));
}

ioTest("a member doesn't take an empty mount point for a new disk, unless told to", async () => {
  await using group = new DurableMembers("abc");
  const [a, , c] = await group.startView("abc");
  await put(a, "one");
  await crash(c);
  const mount = unmount(group.directory("c"));
  for (const words of [[], ["--bootstrap", "never"]]) {
    const ending = await group.start("c", words).end();
    assertRefused(ending, 2, NO_DATA);
    assert.ok(ending.stderr.includes(group.directory("c")));
  }
  assert.deepEqual(readdirSync(group.directory("c")), []);
  mount();
  const mounted = group.start("c");
  await untilView(mounted, "abc");
  await crash(mounted);
  unmount(group.directory("c"));
  await untilDelivered(group.start("c", ["--replace"]), "one");
});

ioTest("a durable group starts afresh only with --bootstrap always", async () => {
  await using group = new DurableMembers("a");
  const path = group.directory("a");
  await crash((await group.startView("a"))[0]);
  Deno.removeSync(path, { recursive: true });
  writeMachines(group.file, "a");
  assertRefused(await group.start("a").end(), 2, NO_DATA);
  assert.ok(!existsSync(path));

  const { code, stderr } = await group.start("a", ["--replace"]).end();
  assert.equal(code, 1);
  assert.ok(stderr.includes(`${path} and all other members' directories have no data`), stderr);
  // That start has left a database, but no data.
  assertRefused(await group.start("a").end(), 2, NO_DATA);
  assert.equal(await startOf(group.start("a", ALWAYS)), "after-loss");
});

ioTest("a relative --data from another folder is refused, and the old place is named", async () => {
  using folder = new TemporaryFolder();
  writeMachines(`${folder}/machines.txt`, "a");
  await using members = new Members(["--machines", `${folder}/machines.txt`, "--data", "db"]);
  const start = (name: string) => {
    Deno.mkdirSync(`${folder}/${name}`);
    return members.start("a", [], { cwd: `${folder}/${name}` });
  };
  const first = start("here");
  await put(first, "one");
  await crash(first);
  assertRefused(await start("there").end(), 2, /there.db has no data, .* with \S*here.db/);
});

ioTest("a first start that never completed can be repeated", async () => {
  await using group = new DurableMembers("ab");
  const a = group.start("a");
  await a.event("waiting");
  await crash(a);
  Deno.removeSync(group.directory("a"), { recursive: true });
  for (const member of await group.startView("ab")) assert.equal(await startOf(member), "first");
});

ioTest("a member with data gets its marker back, even without a majority", async () => {
  await using group = new DurableMembers("ab");
  await Promise.all((await group.startView("ab")).map(crash));
  const env = { XDG_STATE_HOME: `${group.folder}/new-home` };
  const a = group.start("a", [], { env });
  await a.event("waiting");
  await crash(a);
  unmount(group.directory("a"));
  assertRefused(await group.start("a", [], { env }).end(), 2, NO_DATA);
});

ioTest("a member without a usable state folder starts, and is protected", async () => {
  await using group = new DurableMembers("a");
  const env = { XDG_STATE_HOME: group.file };
  const a = group.start("a", [], { env });
  await put(a, "one");
  await crash(a);
  unmount(group.directory("a"));
  assertRefused(await group.start("a", [], { env }).end(), 2, NO_DATA);
});

ioTest(
  "a member that can't keep a marker anywhere runs with its data, but not without",
  async () => {
    await using group = new DurableMembers("a");
    Deno.writeTextFileSync(`${group.folder}/.mpcomm-member`, "");
    const env = { XDG_STATE_HOME: group.file };
    const unknown = /may have run before: can't keep a marker file.*XDG_STATE_HOME/;
    assertRefused(await group.start("a", [], { env }).end(), 2, unknown);
    const first = group.start("a", ALWAYS, { env });
    await put(first, "one");
    await crash(first);
    const second = group.start("a", [], { env });
    await put(second, "two");
    assert.deepEqual(delivered(second), ["one", "two"]);
    await crash(second);
    await using inMemory = new Members(["--machines", group.file]);
    assert.match((await inMemory.start("a", [], { env }).end()).stderr, unknown);
  },
);

ioTest("one member's marker keeps a group in memory from starting empty", async () => {
  using folder = new TemporaryFolder();
  writeMachines(`${folder}/machines.txt`, "abc");
  await using members = new Members(["--machines", `${folder}/machines.txt`]);
  const start = (name: string, home: string, words: string[] = []) =>
    members.start(name, words, { env: { XDG_STATE_HOME: `${folder}/${home}` } });
  const first = [..."abc"].map((name) => start(name, name));
  await Promise.all(first.map(startOf));
  await Promise.all(first.map(crash));

  const fresh = [start("a", "new-a"), start("b", "new-b")];
  const { code, stderr } = await start("c", "c").end();
  assert.equal(code, 1);
  assert.match(stderr, /the group has run before.*--bootstrap always/);
  for (const member of fresh) {
    await member.event("waiting", (event) => String(event.for) === "c");
    assert.deepEqual(member.events("view"), []);
  }
  assert.equal(await startOf(start("c", "c", ALWAYS)), "after-loss");
});

ioTest("a group without a state starts again and again", async () => {
  using folder = new TemporaryFolder();
  writeMachines(`${folder}/machines.txt`, "a");
  await using members = new Members(["--machines", `${folder}/machines.txt`, "--from-now-on"]);
  for (let run = 0; run < 2; run++) {
    const a = members.start("a");
    await startOf(a);
    await crash(a);
    assert.equal(a.stderr, "");
  }
});
