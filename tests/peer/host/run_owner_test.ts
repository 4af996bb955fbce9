import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import { Comparison } from "../../../src/compare/host/comparison.ts";
import type { ControlReply } from "../../../src/multicast/wire/control_messages.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import type { TcpConnection } from "../../../src/net/tcp_connection.ts";
import { PeerHost } from "../../../src/peer/host/peer_host.ts";
import { ACCEPTED, END, FakePeer } from "../../compare/host/fake_peer.ts";
import { ioTest } from "../../permissions.ts";

const LOOPBACK = { host: "127.0.0.1", port: 0 };

/** A peer, and comparison servers that connect to it. */
async function openPeer() {
  const link = { topology: null, region: null, link: null };
  const peer = await PeerHost.open({ listen: LOOPBACK, controlPort: 0, ...link });
  return {
    peer,
    connect: () => connectTcp("peer", peer.control),
    [Symbol.asyncDispose]: () => peer.close(),
  };
}

/** Starts a run that goes on until it is cut short. Returns the type of the peer's answer. */
async function start(connection: TcpConnection, more: object = {}): Promise<unknown> {
  const other = { name: "absent", udp: { host: "127.0.0.1", port: 9 }, region: null };
  const self = { ...other, name: "p0" };
  void connection.send({
    type: "start",
    run: 5,
    process: 0,
    members: [self, other],
    messages: 1,
    order: "fifo",
    intervalMinMs: 0,
    intervalMaxMs: 0,
    payloadBytes: 0,
    seed: 1,
    ...more,
  });
  for await (const message of connection) {
    const { type, reason } = message as Record<string, unknown>;
    if (type !== "progress" && type !== "log" && type !== "end") return reason ?? type;
  }
  return connection.closeReason;
}

ioTest("a comparison server that stops sending its heartbeats loses its run", async () => {
  await using open = await openPeer();
  using silent = await open.connect();
  assert.equal(await start(silent, { silenceMs: 300 }), "accepted");
  using next = await open.connect();
  assert.equal(await start(next), "accepted");
  // Its connection ends, so that it learns of it if it was only suspended.
  for await (const _ of silent);
  assert.equal(silent.closeReason, "closed by the other side");
});

ioTest(
  "a server that sends heartbeats keeps its run, and so does one that never promised any",
  async () => {
    await using open = await openPeer();
    using owner = await open.connect();
    assert.equal(await start(owner, { silenceMs: 60_000 }), "accepted");
    using next = await open.connect();
    const answer = start(next);
    const alive = setInterval(() => owner.send({ type: "alive" }), 20);
    assert.equal(await answer, "It takes part in another run");
    clearInterval(alive);
    void owner.send({ type: "release" });
    assert.equal(await start(owner), "accepted");
    assert.equal(await start(next), "It takes part in another run");
  },
);

ioTest("of two that start a run at the same moment one gets the peer", async () => {
  await using open = await openPeer();
  using one = await open.connect();
  using other = await open.connect();
  const answers = await Promise.all([one, other].map((connection) => start(connection)));
  assert.deepEqual(answers.sort(), ["It takes part in another run", "accepted"]);
});

ioTest(
  "a comparison server sends heartbeats only to peers that support them",
  async () => {
    const released = Promise.withResolvers<void>();
    await using knowing = await FakePeer.open("a", async (say) => {
      await say({ ...ACCEPTED, hearsAlive: true } as ControlReply);
      void released.promise.then(() => say(END));
    });
    await using old = await FakePeer.open("b", async (say) => {
      await say(ACCEPTED);
      void released.promise.then(() => say(END));
    });
    const { signal } = new AbortController();
    const comparison = await Comparison.connect([knowing.member, old.member], 2, signal);
    const look = setInterval(() => {
      if (knowing.requests.includes("alive")) released.resolve();
    }, 20);
    await comparison.run(
      {
        order: "fifo",
        messages: 0,
        senders: 2,
        outstanding: null,
        payloadBytes: 0,
        seed: 7,
        intervalMinMs: 0,
        intervalMaxMs: 0,
        log: true,
        timeoutMs: 60_000,
        failureTimeoutMs: 1000,
        plan: EMPTY_FAULT_PLAN,
      },
      { signal, onProgress: () => {} },
    );
    clearInterval(look);
    await comparison.close();
    assert.ok(!old.requests.includes("alive"));
  },
);
