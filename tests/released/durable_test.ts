/**
 * Data directories as `member --data` has written them, for a group of one that was killed at the
 * end. Its program gave a snapshot after two of three large messages, and sent two more.
 */

import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { runToEnd } from "../cli/processes.ts";
import { DurableMembers } from "../member/cli/durable_members.ts";
import { delivered, put } from "../member/cli/member_processes.ts";
import { ioTest } from "../permissions.ts";

ioTest("a member goes on from a directory of format 1", async () => {
  await using group = new DurableMembers("a");
  const path = group.directory("a");
  const files = `${import.meta.dirname}/durable/format_1`;
  Deno.mkdirSync(path);
  for (const { name } of Deno.readDirSync(files)) {
    const bytes = gunzipSync(Deno.readFileSync(`${files}/${name}`));
    Deno.writeFileSync(`${path}/${name.replace(/\.gz$/, "")}`, bytes);
  }
  const [{ condition, position, snapshot }] =
    (await runToEnd(["member", "inspect", path, "--json"])).events;
  assert.deepEqual([condition, position], ["intact", 5]);
  assert.deepEqual(snapshot, { position: 2, format: "json", sizeBytes: 14 });

  const [a] = await group.startView("a");
  await put(a, "last");
  assert.deepEqual((await a.event("restore")).snapshot, { sky: "blue" });
  assert.deepEqual(delivered(a), ["x".repeat(999_999), "first", "tab\tand é", "last"]);
  assert.deepEqual(a.events("deliver").map((event) => event.position), [3, 4, 5, 6]);
});

ioTest("a backup of format 1 becomes a group with other names", async () => {
  await using group = new DurableMembers("xy");
  const file = `${import.meta.dirname}/durable/format_1.backup`;
  const { code } = await runToEnd(["member", "restore", file, "--data", group.directory("y")]);
  assert.equal(code, 0);
  const [x] = await group.startView("xy");
  await put(x, "last");
  assert.deepEqual((await x.event("restore")).snapshot, { sky: "blue" });
  assert.deepEqual(delivered(x), ["first", "tab\tand é", "last"]);
});
