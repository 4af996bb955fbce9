/** Two chats that start separately and merge. */

import assert from "node:assert/strict";
import { effort } from "../../effort.ts";
import { type Chatter, gather, isView, VirtualChat } from "./virtual_chat.ts";

/** Whether all of these have delivered all lines that any of them has sent. */
function haveAll(chatters: readonly Chatter[]): boolean {
  return chatters.every(({ lines }) =>
    chatters.every(({ said }) => said.every((line) => lines.includes(line)))
  );
}

/** Asserts that each has delivered each line once, and those of each sender in their order. */
function assertOnce(chatters: readonly Chatter[]): void {
  for (const { name, lines } of chatters) {
    for (const { name: sender, said } of chatters) {
      assert.deepEqual(lines.filter((line) => line.startsWith(`${sender}:`)), said, name);
    }
  }
}

Deno.test("a member that was paused while a joiner created a chat exchanges lines with it", () => {
  for (let seed = 1; seed <= effort(10); seed++) { // Either chat may yield.
    const chat = new VirtualChat({ kind: "open", seed });
    const [a] = gather(chat, "a");
    a.say("the meeting is at 5");
    chat.run(1000);
    a.isStopped = true;
    const b = chat.start("b");
    assert.ok(chat.runUntil(() => isView([b], "b"), 3000));
    b.say("when is the meeting?");
    chat.run(300);
    a.isStopped = false;
    assert.ok(chat.runUntil(() => isView([a, b], "a", "b"), 5000));
    a.say("as I said");
    assert.ok(chat.runUntil(() => haveAll([a, b]), 1000), `seed ${seed}`);
    assertOnce([a, b]);
  }
});

Deno.test("a member that has created a chat alone finds the others and sends its lines before it leaves", () => {
  for (let seed = 1; seed <= effort(10); seed++) {
    const chat = new VirtualChat({ kind: "open", seed });
    const [a, b] = gather(chat, "a", "b");
    chat.forget(); // As after a manager restart.
    const [script] = gather(chat, "script");
    script.say("backup failed");
    script.group.leave();
    chat.run(4000);
    chat.register(a, b);
    assert.ok(chat.runUntil(() => script.group.hasLeft, 3000), `seed ${seed}`);
    assert.equal(script.group.unreplicatedCount, 0);
    for (const { lines } of [a, b]) assert.deepEqual(lines, ["script:1:backup failed"]);
  }
});

Deno.test("when two halves merge, all members see the other half's lines", () => {
  const chat = new VirtualChat({ kind: "open" });
  const [a, b] = gather(chat, "a", "b");
  const here = [a.self.port, b.self.port];
  chat.setNetworkModel((from, to) => here.includes(from) === here.includes(to) ? [1] : []);
  const [c, d, e] = ["c", "d", "e"].map((name) => chat.start(name)) as [Chatter, Chatter, Chatter];
  assert.ok(chat.runUntil(() => isView([c, d, e], "c", "d", "e"), 5000));
  const all = [a, b, c, d, e];
  for (let i = 0; i < 20; i++) {
    for (const each of all) each.say(`apart ${i}`);
    chat.run(10);
  }
  chat.setNetworkModel(() => [1]);
  for (const each of all) each.say("is anybody else here?");
  assert.ok(chat.runUntil(() => isView(all, "a", "b", "c", "d", "e"), 10_000));
  for (const each of all) each.say("together");
  assert.ok(chat.runUntil(() => haveAll(all), 2000));
  assertOnce(all);
  for (const { group } of all) assert.equal(group.inFlightCount, 0);
});
