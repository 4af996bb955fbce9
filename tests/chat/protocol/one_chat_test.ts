/** No second chat starts while the first may be running, unless a user says so. */

import assert from "node:assert/strict";
import { type Chatter, gather, isView, VirtualChat } from "./virtual_chat.ts";

function isolate(chat: VirtualChat, ...chatters: Chatter[]): void {
  const ports = chatters.map(({ self }) => self.port);
  chat.setNetworkModel((from, to) => ports.includes(from) === ports.includes(to) ? [1] : []);
}

function hasFailed({ events }: Chatter): boolean {
  return events.some(({ type }) => type === "failed");
}

Deno.test("a newcomer that can't reach the chat says so, and sends its lines once it can", () => {
  const chat = new VirtualChat({ kind: "open" });
  const [a] = gather(chat, "a");
  isolate(chat, a);
  const b = chat.start("b");
  a.say("I take the last seat");
  b.say("No, I take it");
  chat.run(30_000);
  assert.deepEqual([b.lines, b.latest("waiting")], [[], ["a"]]);
  isolate(chat);
  assert.ok(chat.runUntil(() => a.lines.length === 2 && b.lines.length === 1));
  assert.deepEqual(a.lines, ["a:1:I take the last seat", "b:1:No, I take it"]);
  assert.ok(b.events.some((event) => event.type === "earlier" && event.sender === "a"));
});

Deno.test("a newcomer that is admitted at once reports no wait", () => {
  const chat = new VirtualChat({ kind: "open" });
  gather(chat, "a");
  const b = chat.start("b");
  assert.ok(chat.runUntil(() => isView([b], "a", "b")));
  assert.equal(b.latest("waiting"), undefined);
});

Deno.test("refused connections don't make both members of a chat continue alone", () => {
  const chat = new VirtualChat({ kind: "open" });
  const [a, b] = gather(chat, "a", "b");
  isolate(chat, a);
  a.group.suspect(b.self);
  b.group.suspect(a.self);
  for (const each of [a, b]) each.say("mine");
  chat.run(30_000);
  assert.deepEqual([a.lines, b.lines], [[], []]);
  isolate(chat);
  assert.ok(chat.runUntil(() => a.lines.length === 2 && b.lines.length === 2));
  assert.deepEqual(a.lines, b.lines);
});

for (const kind of ["static", "open"] as const) {
  Deno.test(`one step ends the wait for members that have left or vanished: ${kind}`, () => {
    const names = ["a", "b", "c", "d", "e", "f"];
    const chat = new VirtualChat({
      kind,
      names: kind === "static" ? names : [],
      hasLivenessConnections: false,
    });
    const [a, b, c, d, e, f] = gather(chat, "a", "b", "c", "d", "e", "f");
    a.say("before");
    chat.run(100);
    f.group.leave();
    assert.ok(chat.runUntil(() => f.group.hasLeft));
    for (const each of [a, b, c]) chat.kill(each);
    e.say("after");
    chat.run(10_000);
    assert.deepEqual(e.latest("blocked"), ["a", "b", "c"]);
    chat.giveUp(e);
    assert.ok(chat.runUntil(() => isView([d, e], "d", "e") && d.lines.length === 2, 1000));
    assert.deepEqual(d.lines, ["a:1:before", "e:1:after"]);
  });
}

Deno.test("a member that was given up rejoins if it has seen nothing else", () => {
  const chat = new VirtualChat({ names: ["a", "b"] });
  const [a, b] = gather(chat, "a", "b");
  b.say("I close my laptop");
  chat.run(1000);
  b.isStopped = true;
  a.say("alone");
  chat.run(5000);
  chat.giveUp(a);
  chat.run(5000);
  b.isStopped = false;
  assert.ok(chat.runUntil(() => isView([a, b], "a", "b") && b.lines.length === 2));
  assert.deepEqual(b.lines, a.lines);
});

Deno.test("if a user has started a second chat, the smaller one ends, and no line is resent", () => {
  const chat = new VirtualChat({ kind: "open" });
  const [a, b] = gather(chat, "a", "b");
  isolate(chat, a, b);
  const c = chat.start("c");
  chat.run(2000);
  chat.giveUp(c);
  a.say("here");
  c.say("there");
  assert.ok(chat.runUntil(() => b.lines.length === 1 && c.lines.length === 1));
  isolate(chat);
  assert.ok(chat.runUntil(() => c.group.hasLeft && isView([a, b], "a", "b")));
  assert.deepEqual([a, b, c].map(hasFailed), [false, false, true]);
  assert.deepEqual([a.lines, b.lines, c.lines], [["a:1:here"], ["a:1:here"], ["c:1:there"]]);
});
