/** Groups of real processes that outlive their members. */

import assert from "node:assert/strict";
import { ioTest } from "../../permissions.ts";
import { PeerGroup, type PeerProcess } from "./peer_processes.ts";

/** Whether all of these know that exactly these are in the group. */
function isView(peers: readonly PeerProcess[], ...members: readonly number[]): boolean {
  return peers.every((peer) => peer.members.toSorted((a, b) => a - b).join() === members.join());
}

function assertSameLogs(peers: readonly PeerProcess[]): void {
  const [first, ...others] = peers.map(({ deliveries }) => deliveries);
  for (const deliveries of others) assert.deepEqual(deliveries, first);
}

/** Whether all of these have delivered so much themselves. */
function haveDelivered(peers: readonly PeerProcess[], count: number): boolean {
  return peers.every(({ deliveredCount }) => deliveredCount >= count);
}

ioTest("one of five is killed under load, and the others continue", async () => {
  await using group = await PeerGroup.start(5, { messages: 2000, patienceMs: 20_000 });
  const killed = group.peers[2]!;
  const others = group.peers.filter((peer) => peer !== killed);
  await group.until("load", () => haveDelivered(others, 1000));
  killed.signal("SIGKILL");
  await group.until("view", () => isView(others, 0, 1, 3, 4));
  await group.finish(others);
  assertSameLogs(others);
  // What it delivered, as far as it is known, the others delivered in the same place.
  assert.deepEqual(others[0]!.deliveries.slice(0, killed.deliveries.length), killed.deliveries);
  // The reason varies: the kill may come before the liveness connections are established.
  for (const { journal: { views } } of others) {
    const departures = views.map((
      { number, left },
    ) => [number, left.map(({ process }) => process)]);
    assert.deepEqual(departures, [[1, []], [2, [2]]]);
  }
});

ioTest("a process that is started again joins, and has the log of all others", async () => {
  await using group = await PeerGroup.start(3, { messages: 500, patienceMs: 20_000 });
  const [first, second, killed] = group.peers as [PeerProcess, PeerProcess, PeerProcess];
  await group.until("load", () => haveDelivered([first, second], 100));
  killed.say({ type: "crash" });
  await group.until("view", () => isView([first, second], 0, 1));
  const again = await group.join(killed.member.name);
  const all = [first, second, again];
  await group.until("view with all", () => isView(all, 0, 1, 3));
  await group.finish(all);
  assertSameLogs(all);
  assert.equal(again.deliveries.filter((message) => message.startsWith("3:")).length, 500);
  assert.deepEqual(first.deliveries.slice(0, killed.deliveries.length), killed.deliveries);
});

ioTest("a paused process is excluded, and rejoins when it resumes", async () => {
  await using group = await PeerGroup.start(3, { messages: 500, patienceMs: 300 });
  const [first, second, still] = group.peers as [PeerProcess, PeerProcess, PeerProcess];
  await group.until("load", () => haveDelivered(group.peers, 100));
  still.signal("SIGSTOP");
  await group.until("view without it", () => isView([first, second], 0, 1));
  still.signal("SIGCONT");
  await group.until("view with all", () => isView(group.peers, 0, 1, 2));
  await group.finish(group.peers);
  assertSameLogs(group.peers);
  assert.equal(first.deliveries.length, 1500);
});

ioTest("a process pauses on request, and then continues", async () => {
  await using group = await PeerGroup.start(3, { messages: 100, patienceMs: 300 });
  const [first, second, still] = group.peers as [PeerProcess, PeerProcess, PeerProcess];
  await group.until("group", () => haveDelivered(group.peers, 300));
  still.say({ type: "pause", ms: 1500 });
  await group.until("view without it", () => isView([first, second], 0, 1));
  await group.until("view with all", () => isView(group.peers, 0, 1, 2));
  await group.finish(group.peers);
  assertSameLogs(group.peers);
});

ioTest(
  "a partitioned process blocks, names the unreachable members, and rejoins after the cut",
  async () => {
    await using group = await PeerGroup.start(3, { messages: 100, patienceMs: 300 });
    const [first, second, alone] = group.peers as [PeerProcess, PeerProcess, PeerProcess];
    await group.until("group", () => haveDelivered(group.peers, 300));
    alone.say({ type: "cut", from: [0, 1], ms: 4000 });
    await group.until("view without it", () => isView([first, second], 0, 1));
    await group.until("halt", () => alone.progress!.haltedBy?.join() === "0,1");
    await group.until("view with all", () => isView(group.peers, 0, 1, 2));
    await group.finish(group.peers);
    assertSameLogs(group.peers);
  },
);
