/** Attackers flood the ports of a group, in bounded loops, while the group keeps working. */

import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import { Comparison } from "../../../src/compare/host/comparison.ts";
import type { Member } from "../../../src/manager/wire/manager_messages.ts";
import { Authenticator } from "../../../src/net/authenticator.ts";
import { createGroupCipher } from "../../../src/net/encrypted_stream.ts";
import { PeerHost } from "../../../src/peer/host/peer_host.ts";
import { ioTest } from "../../permissions.ts";

const SPEC = {
  order: "lamport",
  messages: 400,
  senders: 3,
  outstanding: null,
  intervalMinMs: 1,
  intervalMaxMs: 3,
  payloadBytes: 100,
  seed: 23,
  log: true,
  timeoutMs: 60_000,
  failureTimeoutMs: 30_000,
  plan: EMPTY_FAULT_PLAN,
} as const;

/** Greetings of other programs, and frames that claim to be as long as possible. */
const FIRST_WORDS = [
  "GET / HTTP/1.1\r\n\r\n",
  "\x7f\xff\xff\xff",
  "\x40\x00\x00\x00\x93",
  "mpcomm 1",
  "mpcomm 1" + "x".repeat(48),
  "\0\0\0\x01\xc1",
  "",
];

/** Floods the ports of a peer: so many datagrams and connections, which stay open until the end. */
async function flood({ udp, control }: PeerHost): Promise<Deno.TcpConn[]> {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const to = { transport: "udp", hostname: udp.host, port: udp.port } as const;
  for (let i = 0; i < 5000; i++) {
    const datagram = crypto.getRandomValues(new Uint8Array(2 + i % 1400));
    if (i % 2 === 0) datagram.set([0xc1, i % 5]);
    await socket.send(datagram, to);
  }
  socket.close();
  const connections: Deno.TcpConn[] = [];
  for (let i = 0; i < 300; i++) {
    const connection = await Deno.connect({ hostname: control.host, port: control.port });
    connections.push(connection);
    const words = new TextEncoder().encode(FIRST_WORDS[i % FIRST_WORDS.length]);
    await connection.write(words).catch(() => {}); // It may have been sent away.
  }
  return connections;
}

for (const isClosed of [true, false]) {
  ioTest(
    `${isClosed ? "a closed" : "an open"} group works while attackers flood its ports`,
    async () => {
      const open = () =>
        new Authenticator(isClosed ? createGroupCipher(new Uint8Array(32).fill(7)) : null);
      const authenticators = [open(), open(), open()];
      const peers = await Promise.all(authenticators.map((authenticator) =>
        PeerHost.open({
          listen: { host: "127.0.0.1", port: 0 },
          controlPort: 0,
          topology: null,
          region: null,
          link: null,
          authenticator,
        })
      ));
      const members = peers.map(({ udp, control }, p): Member => ({
        name: `p${p}`,
        udp,
        control,
        region: null,
        ageMs: 0,
      }));
      const { signal } = new AbortController();
      const comparison = await Comparison.connect(members, 3, signal, [], open());
      const running = comparison.run(SPEC, { signal, onProgress() {} });
      const attackers = (await Promise.all(peers.map(flood))).flat();
      const { run, problems } = await running;
      assert.deepEqual(problems, []);
      assert.equal(run.incomplete.size, 0);
      for (const { length } of run.journals.values()) assert.ok(length >= 2 * 1200);
      await comparison.close();
      for (const attacker of attackers) attacker.close();
      for (const peer of peers) await peer.close();
      for (const { refusalCounts } of authenticators) {
        // Both kinds of datagrams and connections are counted.
        const { open = 0, foreign = 0, flood = 0, sealed = 0 } = refusalCounts;
        if (isClosed) assert.ok(open > 0 && foreign + flood > 0, JSON.stringify(refusalCounts));
        else assert.ok(sealed > 0, JSON.stringify(refusalCounts));
      }
    },
  );
}
