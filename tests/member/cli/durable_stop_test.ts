/** The snapshots that a real member stores when it stops, and for a backup. */

import assert from "node:assert/strict";
import { ON_TERMINAL } from "../../cli/on_terminal.ts";
import { type RunningProcess, runToEnd } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { DurableMembers } from "./durable_members.ts";
import { delivered, put } from "./member_processes.ts";

/** Answers each request with the delivered texts, until the member has ended. */
function answerSnapshots(member: RunningProcess): void {
  const answer = async () => {
    for (let count = 1;; count++) {
      await member.prints(() => member.events("snapshot-wanted").length >= count);
      const { position } = member.events("snapshot-wanted")[count - 1];
      const snapshot = delivered(member).slice(0, position as number);
      await member.type(`${JSON.stringify({ snapshot })}\n`);
    }
  };
  answer().catch(() => {});
}

async function assertStartsFrom(group: DurableMembers, snapshot: string[]): Promise<void> {
  const [member] = await group.startView("a");
  assert.deepEqual(member.events("restore").map((event) => event.snapshot), [snapshot]);
  assert.deepEqual(delivered(member), []);
}

testWith("a POSIX shell")("after SIGTERM, the next program gets only a snapshot", async () => {
  await using group = new DurableMembers("a");
  const [a] = await group.startView("a");
  answerSnapshots(a);
  await put(a, "one");
  a.kill("SIGTERM");
  assert.doesNotMatch((await a.end()).stderr, /snapshot/);
  await assertStartsFrom(group, ["one"]);
});

ioTest("an answer that the program writes just before it closes its pipe is stored", async () => {
  await using group = new DurableMembers("a");
  const [a] = await group.startView("a");
  await put(a, "one");
  await a.type('{"leave":true}\n');
  await a.event("snapshot-wanted");
  await a.type('{"snapshot":["one"]}\n');
  await a.closeInput();
  assert.equal((await a.end()).code, 0);
  await assertStartsFrom(group, ["one"]);
});

ioTest("a program that closes its pipe is warned that its messages will be replayed", async () => {
  await using group = new DurableMembers("a");
  const [a] = await group.startView("a");
  await put(a, "one");
  await a.closeInput();
  assert.match((await a.end()).stderr, /warning: .*no snapshot.* from position 1 again/);
  assert.equal(a.events("warning").length, 1);
});

testWith("a pseudo-terminal")("after Ctrl-C, nobody is expected to type a snapshot", async () => {
  await using group = new DurableMembers("a");
  const a = group.start("a", [], ON_TERMINAL);
  await a.output(/"ready"/);
  await a.type('{"multicast":"one"}\n');
  await a.output(/"deliver"/);
  await a.type("\x03");
  await a.output(/"snapshot-wanted"/);
  await a.type('{"snapshot":["one"]}\n').catch(() => {});
  await a.output(/gave no snapshot/);
});

ioTest("a restored group replays nothing from before its backup", async () => {
  await using original = new DurableMembers("a");
  await using restored = new DurableMembers("a");
  const [a] = await original.startView("a");
  answerSnapshots(a);
  await put(a, "one");
  const file = `${original.folder}/backup`;
  const { stderr } = await runToEnd(["member", "backup", file, "--machines", original.file]);
  assert.equal(stderr, "");
  await runToEnd(["member", "restore", file, "--data", restored.directory("a")]);
  await assertStartsFrom(restored, ["one"]);
});
