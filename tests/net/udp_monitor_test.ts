import assert from "node:assert/strict";
import { Authenticator } from "../../src/net/authenticator.ts";
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { TcpServer } from "../../src/net/tcp_server.ts";
import { describeSilence, UdpMonitor } from "../../src/net/udp_monitor.ts";
import { testWith } from "../requirements.ts";
import { inTime } from "../waiter.ts";

testWith("Linux")(
  "a peer that answers from 127.0.0.1, or has another secret, isn't reported",
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const peers = await Promise.all(["answering", "refusing", "silent"].map(async (name) => {
      const host = name === "refusing" ? "127.0.1.2" : "127.0.1.1";
      const server = await TcpServer.listen({ host, port: 0 }, async () => {});
      cleanup.defer(() => server.close());
      return { name, ...server.address };
    }));
    const self = { host: "127.0.0.1", port: 1 };
    const authenticator = new Authenticator();
    authenticator.onRefusedBy("127.0.1.2", "open");
    const socket = { address: self, authenticator } as DatagramSocket;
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
    assert.deepEqual(monitor.silentPeers, [peers[2]]);
  },
);

Deno.test("silence is blamed on a firewall and on the address that may be wrong", () => {
  const ada = { name: "ada", host: "172.31.1.5", port: 7001 };
  const ben = { name: "ben", host: "203.0.113.2", port: 7001 };
  const cases: [string, RegExp][] = [
    [describeSilence(ada, "unreachable", ben), /that address is private/],
    [describeSilence(ben, "unreachable", ada), /that address is out of date/],
    [describeSilence(ben, "running", ada), /172.31.1.5:7001 is private/],
    [
      describeSilence(ada, "running", ben),
      /ada was started with other .*113.2:7001 is out of date/,
    ],
  ];
  for (const [warning, cause] of cases) {
    assert.match(warning, cause);
    assert.match(warning, /firewall.* stop all .* machines file or with --advertise/);
  }
});
