import assert from "node:assert/strict";
import { ON_TERMINAL, Onlooker, TIMES } from "../../cli/on_terminal.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { Chats, delivered } from "./chats.ts";

ioTest("chat --trace --json follows a line from its multicast to its delivery", async () => {
  await using chats = Chats.of("alice", "bob");
  const alice = chats.runProcess(chats.words("alice", "--trace", "--json", "--quiet"));
  const bob = chats.start("bob");
  await alice.type("hello\n/quit\n");
  await delivered(bob, "alice", "hello");
  const { code, stdout } = await alice.end();
  assert.equal(code, 0);
  const events = stdout.trimEnd().split("\n").map((line) => JSON.parse(line));
  assert.equal(events[0].event, "listening");
  const { at, ...queue } = events.find(({ type }) => type === "queue");
  assert.ok(Number.isInteger(at));
  assert.deepEqual(queue, {
    event: "trace",
    type: "queue",
    clock: 1,
    text: "queue [alice:1 t=1]: waiting for bob to reach time 1",
    messages: [{ kind: "message", sender: "alice", seq: 1, time: 1 }],
    waitingFor: [{ name: "bob", reason: "clock" }],
  });
  const deliveryIndex = events.findIndex(({ event }) => event === "deliver");
  assert.equal(events[deliveryIndex - 1].type, "deliver");
  assert.deepEqual(bob.events("trace"), []);
});

testWith("a pseudo-terminal")("a trace doesn't disturb the line being typed", async () => {
  await using chats = Chats.of("alice", "bob");
  const alice = chats.runProcess(chats.words("alice", "--trace", "--no-color"), ON_TERMINAL);
  await alice.output(/alice> /);
  await alice.type("good mor");
  await alice.output(/good mor/);
  await chats.start("bob").type("hello\n");
  const person = new Onlooker(TIMES);
  await alice.prints((output) => {
    const screen = person.screenOf(output);
    return /alice delivered bob:1 t=1.*\n.* bob: hello\n/.test(screen) &&
      screen.endsWith("\nalice> good mor") && screen.split("good mor").length === 2;
  });
});
