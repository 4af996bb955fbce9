import assert from "node:assert/strict";
import { assertRefused, runToEnd } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, delivered, put, send, untilDelivered, untilView } from "./member_processes.ts";

ioTest("after all members are killed, any majority resumes with every message", async () => {
  await using group = new DurableMembers("abc");
  const first = await group.startView("abc");
  assert.equal((await first[0].event("ready")).start, "first");
  await put(first[0], "one");
  await crash(first[2]);
  await put(first[1], "two");
  await Promise.all(first.slice(0, 2).map(crash));

  // c has missed "two". Alone, it delivers nothing, and says whom it needs.
  const c = group.start("c");
  assert.deepEqual((await c.event("waiting")).for, ["a", "b"]);
  await send(c, "three");
  assert.deepEqual(delivered(c), []);
  const a = group.start("a");
  for (const member of [a, c]) {
    await untilDelivered(member, "three");
    const messages = member.events("deliver").map(({ position, sender, text, self }) =>
      [position, sender, text, self ?? false].join()
    );
    assert.deepEqual(messages, ["1,a,one,false", "2,b,two,false", `3,c,three,${member === c}`]);
    assert.equal((await member.event("ready")).start, "joined");
  }
});

ioTest("a snapshot comes back the way it was given, and replaces the log", async (t) => {
  for (const way of ["inline", "file"]) {
    await t.step(way, async () => {
      await using group = new DurableMembers("a");
      const [a] = await group.startView("a");
      for (let i = 0; i < 7; i++) await send(a, `${i}`.repeat(999_999));
      const { file, position } = await a.event("snapshot-wanted");
      if (way === "file") Deno.writeTextFileSync(file as string, "state");
      await a.type(way === "file" ? '{"snapshot-written":true}\n' : '{"snapshot":"state"}\n');
      await put(a, "last");
      await a.closeInput();
      assert.equal((await a.end()).code, 0);

      const [again] = await group.startView("a");
      const restore = await again.event("restore");
      assert.equal(
        way === "file" ? Deno.readTextFileSync(restore.file as string) : restore.snapshot,
        "state",
      );
      assert.deepEqual([restore.position, restore.own], [position, 0]);
      const positions = again.events("deliver").map((event) => event.position);
      assert.deepEqual(positions, [1, 2, 3, 4, 5, 6, 7, 8].slice(position as number));
    });
  }
});

ioTest(
  "a snapshot that wasn't wanted or wasn't written is an error, and loses nothing",
  async () => {
    await using group = new DurableMembers("a");
    const [a] = await group.startView("a");
    await a.type('{"snapshot-written":true}\n');
    await a.event("error", ({ reason }) => reason === "no snapshot was wanted");
    for (let i = 0; i < 7; i++) await send(a, "x".repeat(999_999));
    const { file } = await a.event("snapshot-wanted");
    await a.type('{"snapshot-written":true}\n');
    await a.event("error", ({ reason }) => (reason as string).includes(file as string));
    await put(a, "last");
    await crash(a);
    const [again] = await group.startView("a");
    assert.equal(delivered(again).length, 8);
  },
);

ioTest("options and directories that don't suit --data are refused", async () => {
  await using group = new DurableMembers("ab");
  const refused = async (words, line) =>
    assertRefused(await group.start("a", words).end(), 2, line);
  await refused(["--order", "fifo"], /--data needs --order lamport/);
  await refused(["--from-now-on"], /can't be used with --from-now-on/);
  const managed = ["member", "--manager", "127.0.0.1:1", "--group", "g", "--data", "d"];
  assertRefused(await runToEnd(managed), 2, /--data needs --machines/);

  const b = group.start("b");
  await b.event("waiting");
  await crash(b);
  Deno.renameSync(group.directory("b"), group.directory("a"));
  await refused([], /belongs to the member b, not to a/);
});

ioTest("a member says so if another one runs without --data", async () => {
  await using group = new DurableMembers("ab");
  group.startInMemory("b");
  await group.start("a").complaint(/b is ignored: it runs without --data/);
});

ioTest("a member that leaves without a majority reports its undelivered messages", async () => {
  await using group = new DurableMembers("ab");
  const [a, b] = await group.startView("ab");
  await b.closeInput();
  assert.equal((await b.end()).code, 0);
  assert.deepEqual((await a.event("cut-off")).from, ["b"]);
  await send(a, "late");
  await a.closeInput();
  const { code, stderr } = await a.end();
  assert.equal(code, 1);
  assert.match(stderr, /1 message of the program may be lost/);
  await Promise.all((await group.startView("ab")).map((member) => untilView(member, "ab")));
});
