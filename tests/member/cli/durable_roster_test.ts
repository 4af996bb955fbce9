import assert from "node:assert/strict";
import { assertRefused, runToEnd } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, Members, put, untilDelivered, untilView } from "./member_processes.ts";

ioTest("a member is added as a non-voter, votes once it runs, and can be removed", async () => {
  await using group = new DurableMembers("abc");
  const allLines = Deno.readTextFileSync(group.file);
  const [lineA, lineB, lineC] = allLines.split("\n");
  const address = lineC.split(" ")[1];
  const oldFile = `${group.folder}/old.txt`;
  for (const file of [group.file, oldFile]) Deno.writeTextFileSync(file, `${lineA}\n${lineB}\n`);
  await using operator = new Members(["--machines", oldFile]);
  const [a, b] = await group.startView("ab");
  await put(a, "one");

  const added = await operator.run("add", ["c", address, "--json"]);
  assert.equal(added.code, 0, added.stderr);
  assert.partialDeepStrictEqual(added.events, [{ event: "added", name: "c", address, new: true }]);
  assert.match((await operator.run("add", ["c", address])).stdout, /already in the roster/);
  assertRefused(await operator.run("add", ["d", address]), 1, /already has c at/);
  const withNonVoter = await operator.run("status", []);
  assert.equal(withNonVoter.code, 0);
  assert.match(withNonVoter.stdout, /^c .* unreachable[^]*Voters: a.* b\nNon-voters, .*: c\n/m);

  Deno.writeTextFileSync(group.file, allLines);
  const c = group.start("c");
  await untilView(c, "abc");
  await untilDelivered(c, "one");
  await operator.untilStatus(({ roster }) => roster!.every(({ voter }) => voter));

  assertRefused(await operator.run("remove", ["a", "x", "--yes"]), 1, /no member called x/);
  assert.equal((await operator.run("remove", ["a"])).code, 2);
  const removed = await operator.run("remove", ["a", "--yes"]);
  assert.equal(removed.code, 0, removed.stderr);
  assert.equal((await a.end()).code, 2);
  await untilView(b, "bc");
  assertRefused(await operator.run("remove", ["a", "--yes"]), 1, /no member called a/);

  assert.equal((await operator.run("add", ["a", lineA.split(" ")[1]])).code, 0);
  Deno.removeSync(group.directory("a"), { recursive: true });
  await untilDelivered(group.start("a", ["--replace"]), "one");
});

ioTest(
  "a durable group is blocked only without a majority, and then keeps its roster",
  async () => {
    await using group = new DurableMembers("abc");
    await using operator = new Members(["--machines", group.file]);
    const [a, b, c] = await group.startView("abc");
    await crash(c);
    await untilView(a, "ab");
    assert.partialDeepStrictEqual(await operator.status(), { code: 0, health: "running" });
    await crash(b);
    await operator.untilStatus(({ waitingFor }) => waitingFor.join() === "b,c");
    const { code, stdout } = await operator.run("status", []);
    assert.equal(code, 1);
    assert.match(stdout, /Start them.*mpcomm member recover/);
    assert.doesNotMatch(stdout, /member remove/);
    assertRefused(await operator.run("remove", ["c", "--yes"]), 1, /roster can't be changed/);
  },
);

ioTest("member add refuses a group without --data", async () => {
  await using group = new DurableMembers("a");
  const add = () => runToEnd(["member", "add", "b", "127.0.0.1:1", "--machines", group.file]);
  assertRefused(await add(), 1, /No member answers/);
  await untilView(group.startInMemory("a"), "a");
  assertRefused(await add(), 1, /runs without --data/);
});
