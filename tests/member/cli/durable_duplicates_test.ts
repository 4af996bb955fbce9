import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, Members, put, untilDelivered, untilView } from "./member_processes.ts";

/**
 * A member that a loaded machine holds up must not count as stopped. But each further duplicate is
 * refused only when the one before it has been silent for this long.
 */
const PATIENT = ["--failure-timeout", "12s"];

ioTest("a copy or an empty directory replaces a voter only once that has stopped", async () => {
  await using group = new DurableMembers("abc");
  const [first, b, c] = await group.startView("abc", PATIENT);
  await crash(first);
  cpSync(group.directory("a"), group.directory("copy"), { recursive: true });
  const a = group.start("a", PATIENT);
  await put(a, "one");

  const address = `127.0.0.1:${freePort()}`;
  const file = `${group.folder}/elsewhere.txt`;
  Deno.writeTextFileSync(file, Deno.readTextFileSync(group.file).replace(/^a .*/, `a ${address}`));
  await using elsewhere = new Members(["--machines", file, ...PATIENT]);
  for (const directory of ["copy", "copy", "empty"]) {
    const duplicate = elsewhere.start("a", ["--data", group.directory(directory), "--replace"]);
    assert.equal((await duplicate.end()).code, 2);
    assert.match(String(duplicate.events("error")[0].reason), /a is already running at/);
  }
  await put(a, "two");

  await crash(a);
  const moved = elsewhere.start("a", ["--data", group.directory("copy")]);
  await untilView(moved, "abc");
  await untilDelivered(moved, "two");
  const change = new RegExp(`the voter a has moved from .* to ${address}`);
  for (const member of [b, c]) {
    await member.event("warning", ({ reason }) => change.test(String(reason)));
  }
});
