/** `member backup` and `member restore`, with real members. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { newSecret } from "../../../src/net/secret_file.ts";
import { assertRefused, runToEnd } from "../../cli/processes.ts";
import { withFileSizeLimit } from "../../cli/small_disk.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, delivered, put, untilDelivered, untilView } from "./member_processes.ts";

const SMALL_DISK = { prefix: withFileSizeLimit(512) };

function backUp(group: DurableMembers, file: string, words: string[] = [], options = {}) {
  return runToEnd(["member", "backup", file, "--machines", group.file, ...words], options);
}

function restore(file: string, path: string, words: string[] = [], options = {}) {
  return runToEnd(["member", "restore", file, "--data", path, ...words], options);
}

ioTest("a backup of a closed group is restored beside it, with the same names", async () => {
  await using original = new DurableMembers("ab");
  await using drill = new DurableMembers("ab");
  const file = `${original.folder}/backup`;
  const secret = ["--secret-file", `${original.folder}/key`];
  Deno.writeTextFileSync(secret[1], newSecret(null), { mode: 0o600 });
  const [a, b] = await original.startView("ab", secret);
  await put(b, "saved");
  const outsider = await backUp(original, file);
  assert.match(outsider.stderr, /a: its secret is another one/);
  assert.equal(outsider.code, 1);
  const { events } = await backUp(original, file, [...secret, "--json"]);
  const contents = { position: 1, snapshotBytes: 0, messages: 1 };
  assert.deepEqual(events, [{ event: "ok", command: "backup", from: "a", to: file, ...contents }]);
  await put(a, "later");
  assertRefused(await restore(file, original.directory("a"), ["--fresh"]), 1, /stop its member/);

  const [{ nextPosition }] = (await restore(file, drill.directory("b"), ["--json"])).events;
  const [copy] = await drill.startView("ab", [...secret, "--bootstrap", "never"]);
  await put(copy, "drill");
  await put(a, "last");
  assert.deepEqual(delivered(copy), ["saved", "drill"]);
  assert.deepEqual(copy.events("deliver").map(({ position }) => position), [1, nextPosition]);
  assert.ok(nextPosition as number > 1e12);
  assert.deepEqual(delivered(a), ["saved", "later", "last"]);

  await crash(b);
  const before = Deno.readFileSync(file);
  const ending = await backUp(original, file, [...secret, "--timeout", "200ms"]);
  assertRefused(ending, 1, /needs a running majority/);
  assert.deepEqual(Deno.readFileSync(file), before);
});

ioTest("a restore at every member starts no group, until the others are emptied", async () => {
  await using group = new DurableMembers("ab");
  const file = `${group.folder}/backup`;
  const old = await group.startView("ab");
  await put(old[0], "saved");
  await backUp(group, file);
  await put(old[0], "lost");
  await Promise.all(old.map(crash));
  assertRefused(await restore(file, group.directory("a")), 2, /--fresh replaces it/);
  for (const name of "ab") await restore(file, group.directory(name), ["--fresh"]);

  const [a, b] = [group.start("a"), group.start("b")];
  for (const member of [a, b]) {
    await member.event("warning", ({ reason }) => /belongs to another group/.test(`${reason}`));
    await member.event("waiting");
    assert.deepEqual(member.events("view"), []);
  }
  await crash(b);
  Deno.removeSync(group.directory("b"), { recursive: true });
  const empty = group.start("b", ["--replace"]);
  await untilView(a, "ab");
  await put(a, "new");
  await untilDelivered(empty, "new");
  assert.deepEqual(delivered(empty), ["saved", "new"]);
});

testWith("a POSIX shell")("a full disk leaves no partial backup or restore in use", async () => {
  await using group = new DurableMembers("a");
  const file = `${group.folder}/backup`;
  const path = group.directory("a");
  const [a] = await group.startView("a");
  await put(a, "x".repeat(900_000));
  assertRefused(await backUp(group, file, [], SMALL_DISK), 1, /backup: file too large/);
  assert.ok(!existsSync(file) && !existsSync(`${group.folder}/.backup.partial`));
  await backUp(group, file);
  await crash(a);

  Deno.removeSync(path, { recursive: true });
  const { code, stderr } = await restore(file, path, [], SMALL_DISK);
  assert.equal(code, 1);
  assert.match(stderr, /can't be used until you rerun/);
  assertRefused(await group.start("a").end(), 2, /restore hasn't finished/);
  assert.equal((await restore(file, path)).code, 0);
  const [restored] = await group.startView("a");
  await untilDelivered(restored, "x".repeat(900_000));
});
