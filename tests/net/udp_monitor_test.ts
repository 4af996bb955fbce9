import assert from "node:assert/strict";
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { TcpServer } from "../../src/net/tcp_server.ts";
import { UdpMonitor } from "../../src/net/udp_monitor.ts";
import { testWith } from "../requirements.ts";
import { inTime } from "../waiter.ts";

testWith("Linux")("a peer at 127.0.1.1 that answers from 127.0.0.1 isn't reported", async () => {
  await using cleanup = new AsyncDisposableStack();
  const peers = await Promise.all(["answering", "silent"].map(async (name) => {
    const server = await TcpServer.listen({ host: "127.0.1.1", port: 0 }, async () => {});
    cleanup.defer(() => server.close());
    return { name, ...server.address };
  }));
  const self = { host: "127.0.0.1", port: 1 };
  const socket = { address: self } as DatagramSocket;
  const warning = Promise.withResolvers<string>();
  const monitor = new UdpMonitor(socket, {
    self,
    listAwaited: () => peers,
    onWarning: warning.resolve,
  });
  cleanup.defer(() => monitor.close());
  const exchangeDatagrams = () => {
    for (const { host, port } of peers) {
      socket.onTraffic?.({ transport: "udp", hostname: host, port }, false);
    }
    socket.onTraffic?.({ transport: "udp", hostname: "127.0.0.1", port: peers[0].port }, true);
  };
  cleanup.adopt(setInterval(exchangeDatagrams, 50), clearInterval);
  assert.match(await inTime(warning.promise, () => "warning"), /from silent at/);
  assert.deepEqual(monitor.silentPeers, [peers[1]]);
});
