/** Chats of a whole class, in virtual time. */

import assert from "node:assert/strict";
import { MAX_GROUP_SIZE } from "../../../src/base/process.ts";
import { SAFE_DATAGRAM_BYTES } from "../../../src/codec/tuples.ts";
import { hasViewMessageType, isViewDatagram } from "../../../src/multicast/wire/view_messages.ts";
import { type Chatter, gather, isView, VirtualChat } from "./virtual_chat.ts";

function students(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `student-number-${i}`);
}

/** Returns how long a line takes to reach all these chatters. */
function timeLine(chat: VirtualChat, chatters: Chatter[]): number {
  const [sender] = chatters;
  const saidAt = chat.now;
  sender.say("hello");
  const line = sender.said.at(-1)!;
  assert.ok(chat.runUntil(() => chatters.every(({ lines }) => lines.includes(line))));
  return chat.now - saidAt;
}

Deno.test("a class that starts at once forms its chat without IP fragments", () => {
  let longestBytes = 0;
  const chat = new VirtualChat({
    kind: "open",
    networkModel(_from, _to, _now, bytes) {
      longestBytes = Math.max(longestBytes, bytes.length);
      return [1];
    },
  });
  const names = students(60);
  const chatters = gather(chat, ...names);
  assert.ok(chatters[0].group.view!.number <= 3);
  chatters.push(chat.start("latecomer"));
  assert.ok(chat.runUntil(() => isView(chatters, ...names, "latecomer")));
  timeLine(chat, chatters);
  assert.ok(longestBytes <= SAFE_DATAGRAM_BYTES, `${longestBytes} bytes`);
  assert.ok(chatters.every(({ malformed }) => malformed === 0));
});

Deno.test("a joiner that never learns of its admission blocks the chat once, and joins after a repair", () => {
  const chat = new VirtualChat({ kind: "open" });
  const names = students(14);
  const chatters = gather(chat, ...names);
  const joiner = chat.start("joiner");
  chat.setNetworkModel((_from, to, _now, bytes) => {
    const isReply = isViewDatagram(bytes) && hasViewMessageType(bytes, "inside");
    return to === joiner.self.port && !isReply ? [] : [1];
  });
  chat.run(5000);
  const { number } = chatters[0].group.view!;
  for (let i = 0; i < 20; i++) {
    assert.ok(timeLine(chat, chatters) < 20);
    chat.run(1000);
  }
  assert.ok(isView(chatters, ...names));
  assert.equal(chatters[0].group.view!.number, number);

  chat.setNetworkModel(() => [1]);
  assert.ok(chat.runUntil(() => isView([...chatters, joiner], ...names, "joiner"), 5000));
});

Deno.test("the survivors of a large chat's majority continue when one of them gives the others up", () => {
  const chat = new VirtualChat({ kind: "open" });
  const chatters = gather(chat, ...students(16));
  chat.run(2000);
  const survivors = chatters.splice(-4);
  const names = survivors.map(({ name }) => name);
  for (const chatter of chatters) chat.kill(chatter);
  assert.ok(!chat.runUntil(() => isView(survivors, ...names), 10_000));
  chat.giveUp(survivors[2]);
  assert.ok(chat.runUntil(() => isView(survivors, ...names), 1000));
});

Deno.test("a full chat tells a joiner so, and admits it when a member has left", () => {
  const chat = new VirtualChat({ kind: "open" });
  const names = students(MAX_GROUP_SIZE);
  const chatters = gather(chat, ...names);
  const { number } = chatters[0].group.view!;
  const joiner = chat.start("joiner");
  chat.run(1500);
  assert.deepEqual(joiner.warnings, [
    "the chat is full: it has 200 members, and admits joiner only when one has left",
  ]);
  assert.equal(chatters[0].group.view!.number, number);
  chat.kill(chatters.pop()!);
  assert.ok(chat.runUntil(() => joiner.members.length === MAX_GROUP_SIZE));
});
