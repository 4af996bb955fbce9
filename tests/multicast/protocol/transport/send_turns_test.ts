import assert from "node:assert/strict";
import {
  BusyGroup,
  LONG_PATHS,
  MESSAGES,
  SHARED_PROCESSOR,
  SIZE,
  SLOW_UPLINKS,
} from "./busy_group.ts";

Deno.test("senders on one processor take turns in rotation, three at a time, and finish sooner", () => {
  const group = new BusyGroup(SHARED_PROCESSOR);
  group.waitUntil(() => group.takingTurns.size === SIZE);
  const first = group.bursts.length;
  let maxOpenCount = 0;
  group.waitUntil(() => {
    maxOpenCount = Math.max(maxOpenCount, group.openBursts.length);
    return group.bursts.length >= first + 3 * SIZE;
  });
  assert.equal(maxOpenCount, 3);
  for (const peer of group.peers) {
    const count = group.bursts.slice(first).filter(({ sender }) => sender === peer).length;
    assert.ok(count >= 2 && count <= 4, `${peer.id} had ${count} turns in three rounds`);
  }
  const durationMs = group.finish();
  group.runFor(1000);
  assert.equal(group.takingTurns.size, 0, "a sender without a backlog gives up its place");
  const withoutTurnsMs = new BusyGroup(SHARED_PROCESSOR, { withoutTurns: 5 }).finish();
  assert.ok(durationMs < withoutTurnsMs / 1.5, `${durationMs} ms against ${withoutTurnsMs} ms`);
});

Deno.test("a quiet sender's message waits for no turn", () => {
  const group = new BusyGroup(SHARED_PROCESSOR, { quiet: 7 });
  const quiet = group.peers[7];
  // By then, no sender holds a message that it has stamped before its first turn.
  group.waitUntil(() => new Set(group.bursts.map(({ sender }) => sender)).size === SIZE - 1);
  const first = group.bursts.length;
  quiet.group.multicast(new TextEncoder().encode("7:1"), group.now);
  group.waitUntil(() => group.peers.every(({ log }) => log.includes("7:1")));
  assert.ok(group.bursts.length - first <= 6, `${group.bursts.length - first} bursts`);
  assert.equal(group.takingTurns.size, SIZE - 1);
  assert.ok(!group.takingTurns.has(quiet));
  group.finish();
});

Deno.test("the others go on after a sender has died in the middle of its burst", () => {
  const group = new BusyGroup(SHARED_PROCESSOR);
  const victim = group.peers[4];
  // Some members get three datagrams of the burst, and the others two.
  let remainingCount = 2.5 * SIZE;
  group.filter = (from) =>
    from !== victim || !group.bursts.some(({ sender }) => sender === victim) ||
    --remainingCount > 0;
  group.waitUntil(() => remainingCount <= 0);
  assert.ok(group.openBursts.some(({ sender }) => sender === victim));
  group.kill(victim.id);
  group.finish();
  const { log, members } = group.peers[0];
  assert.equal(members.length, SIZE - 1);
  for (const { id } of group.alive) assert.ok(log.includes(`${id}:${MESSAGES}`));
});

Deno.test("a sender that keeps turns free for three absent ones gives up, and sends", () => {
  const group = new BusyGroup(SHARED_PROCESSOR, { messages: 150 });
  group.waitUntil(() => group.bursts.length >= 4 * SIZE);
  const rotation = group.bursts.slice(-SIZE).map(({ sender }) => sender);
  const [absent, waiting] = [rotation.slice(3, 6), rotation[SIZE - 4]];
  for (const peer of absent) peer.remainingCount = 0;
  // It misses the frames in which they give up their places.
  group.filter = (from, to, message) =>
    message !== null || to !== waiting || !absent.includes(from) || group.takingTurns.has(from);
  group.waitUntil(() => !group.takingTurns.has(waiting));
  assert.ok(waiting.remainingCount > 0 && absent.every((peer) => !group.takingTurns.has(peer)));
  group.filter = () => true;
  group.finish();
  assert.equal(waiting.group.view!.number, 1);
});

for (
  const [peer, options] of Object.entries({
    "without turns": { withoutTurns: 5 },
    "without turns that leads the handshake": { withoutTurns: 0 },
    "without the relay": { withoutRelay: 5 },
  })
) {
  Deno.test(`a peer ${peer} gets no datagram that it doesn't know`, () => {
    const group = new BusyGroup(SHARED_PROCESSOR, { ...options, messages: 30 });
    group.finish();
    assert.ok(!group.hasTakenTurns);
  });
}

Deno.test("senders on long paths take no turns", () => {
  const group = new BusyGroup(LONG_PATHS, { messages: 50 });
  group.finish();
  assert.ok(!group.hasTakenTurns);
});

Deno.test("senders behind slow uplinks try turns once, and go back to their windows", () => {
  const group = new BusyGroup(SLOW_UPLINKS, { messages: 200 });
  const durationMs = group.finish();
  assert.ok(group.hasTakenTurns);
  assert.ok(group.bursts.length <= 2 * SIZE, `${group.bursts.length} bursts`);
  const withoutTurnsMs = new BusyGroup(SLOW_UPLINKS, { messages: 200, withoutTurns: 5 }).finish();
  // A window takes 50 ms. Turns to the end would take six times as long as no turns.
  assert.ok(durationMs < withoutTurnsMs + 40 * 50, `${durationMs} against ${withoutTurnsMs} ms`);
});

Deno.test("an outage at the start of a backlog doesn't make slow bursts look fast", () => {
  const group = new BusyGroup(SLOW_UPLINKS);
  group.filter = ({ id }, _to, message) =>
    id !== 3 || message !== null || group.now < 600 || group.now > 1300;
  group.finish();
  assert.ok(group.hasTakenTurns);
  for (const peer of group.peers) {
    assert.ok(group.bursts.filter(({ sender }) => sender === peer).length <= 3, `${peer.id}`);
  }
});

Deno.test("a sender that joins the turns late stays, although it was faster while the others waited", () => {
  const group = new BusyGroup(SHARED_PROCESSOR, { quiet: 7, messages: 200 });
  const late = group.peers[7];
  group.waitUntil(() => group.bursts.length >= 2 * SIZE);
  late.remainingCount = MESSAGES;
  group.waitUntil(() => group.takingTurns.has(late));
  group.waitUntil(() => !group.takingTurns.has(late));
  assert.equal(late.remainingCount, 0);
});

Deno.test("messages that take several turns, and the stop markers behind them, are delivered", () => {
  const group = new BusyGroup(SHARED_PROCESSOR, { messages: 1, messageBytes: 100_000 });
  group.waitUntil(() => group.takingTurns.size === SIZE);
  for (const peer of group.peers) peer.group.stop(group.now);
  group.finish();
  group.waitUntil(() => group.peers.every((peer) => peer.group.areAllFinished));
  assert.ok(group.bursts.length > SIZE);
});
