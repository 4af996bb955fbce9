/** What operators do to the disks of a durable group, with real processes. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { runToEnd } from "../../cli/processes.ts";
import { CAN_MOUNT, onTmpfs } from "../../cli/small_disk.ts";
import { ioTest } from "../../permissions.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, delivered, put, send, untilDelivered, untilView } from "./member_processes.ts";

function wipe(group, name) {
  Deno.removeSync(group.directory(name), { recursive: true });
}

ioTest(
  "an empty disk doesn't vote until it has caught up, and its predecessor is refused",
  async () => {
    await using group = new DurableMembers("abc");
    const [a, b, c] = await group.startView("abc");
    await crash(c);
    await put(a, "only on a and b");
    await Promise.all([a, b].map(crash));
    Deno.renameSync(group.directory("b"), `${group.folder}/old`);

    // Together b and c would be a majority that lacks the message.
    const [newB, newC] = [group.start("b", ["--replace"]), group.start("c")];
    assert.deepEqual((await newC.event("waiting")).for, ["a", "b"]);
    assert.deepEqual(newC.events("view"), []);
    await newB.event("waiting");
    const status = await runToEnd([
      "member",
      "status",
      "--machines",
      `${group.folder}/machines.txt`,
    ]);
    assert.match(status.stdout, /without a vote: b$/m);
    const newA = group.start("a");
    await untilView(newB, "abc");
    assert.deepEqual(delivered(newB), ["only on a and b"]);
    await crash(newA);
    await put(newB, "b votes now");

    await crash(newB);
    group.start("a");
    wipe(group, "b");
    Deno.renameSync(`${group.folder}/old`, group.directory("b"));
    const { code, stderr } = await group.start("b").end();
    assert.equal(code, 2);
    assert.match(stderr, /this data directory no longer counts for b/);
  },
);

ioTest("a directory restored from a backup can't undo what was delivered", async () => {
  await using group = new DurableMembers("abc");
  await Promise.all((await group.startView("abc")).map(crash));
  cpSync(group.directory("a"), `${group.folder}/backup`, { recursive: true });
  const [a, b] = await group.startView("ab");
  await put(a, "after the backup");
  await Promise.all([a, b].map(crash));
  wipe(group, "a");
  cpSync(`${group.folder}/backup`, group.directory("a"), { recursive: true });

  // Neither a nor c knows of the message, nor that a has ever had more.
  const [restored, c] = [group.start("a"), group.start("c")];
  assert.deepEqual(
    (await restored.event("waiting", (event) => (event.for as string[]).length === 1)).for,
    ["b"],
  );
  assert.deepEqual(c.events("view"), []);
  group.start("b");
  await restored.complaint(/the data directory has been copied, moved or restored/);
  await untilView(restored, "abc");
  assert.deepEqual(delivered(restored), ["after the backup"]);
});

ioTest("directories that are all copied to new disks resume once all members run", async () => {
  await using group = new DurableMembers("abc");
  const members = await group.startView("abc");
  await put(members[0], "kept");
  await Promise.all(members.map(crash));
  for (const name of "abc") {
    cpSync(group.directory(name), `${group.folder}/copy-${name}`, { recursive: true });
    wipe(group, name);
    Deno.renameSync(`${group.folder}/copy-${name}`, group.directory(name));
  }
  for (const member of await group.startView("abc")) assert.deepEqual(delivered(member), ["kept"]);
});

ioTest("a new disk gets the snapshot and the rest of a pruned log, in a closed group", async () => {
  await using group = new DurableMembers("abc");
  const { stdout: secret } = await runToEnd(["secret"]);
  Deno.writeTextFileSync(`${group.folder}/secret`, secret, { mode: 0o600 });
  const words = ["--secret-file", `${group.folder}/secret`];
  const [a, b, c] = await group.startView("abc", words);
  await crash(c);
  wipe(group, "c");
  const state = new Uint8Array(3_000_001).map((_, i) => i % 251);
  let sentCount = 0;
  for (let round = 1; round <= 3; round++) {
    for (let i = 0; i < 7; i++) await put(a, `${sentCount++}`.padEnd(999_999));
    for (const member of [a, b]) {
      await member.count("snapshot-wanted", round);
      Deno.writeFileSync(member.events("snapshot-wanted")[round - 1].file as string, state);
      await member.type('{"snapshot-written":true}\n');
    }
  }
  await put(a, "last");
  const newC = group.start("c", [...words, "--replace"]);
  await untilDelivered(newC, "last");
  const { file, position } = await newC.event("restore");
  assert.deepEqual(Deno.readFileSync(file as string), state);
  assert.equal((position as number) + delivered(newC).length, sentCount + 1);
});

ioTest("a member whose disk fills up stops, the others go on, and it returns", {
  ignore: !CAN_MOUNT,
}, async () => {
  await using group = new DurableMembers("abc");
  const disk = group.directory("c");
  Deno.mkdirSync(disk);
  // The disk exists only in this namespace, so the same shell makes room and restarts the member.
  const twice = '"$@"; echo "exit code $?" >&2; mount -o remount,size=64m "$0" && exec "$@"';
  const c = group.start("c", [], {
    prefix: [...onTmpfs(disk, "size=3m"), "sh", "-c", twice, disk],
  });
  const [a] = [group.start("a"), group.start("b")];
  await untilView(a, "abc");
  for (let i = 0; i < 20; i++) await send(a, "x".repeat(190_000));
  await put(a, "last");
  await c.complaint(/exit code/);
  assert.match(c.stderr, /(full|space)[^]*exit code 1/);
  await untilDelivered(c, "last");
  const positions = c.events("deliver").map(({ position }) => position);
  assert.deepEqual(positions.slice(-21), Array.from({ length: 21 }, (_, i) => i + 1));
});
