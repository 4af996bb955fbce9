import assert from "node:assert/strict";
import { SAFE_DATAGRAM_BYTES } from "../../src/codec/tuples.ts";
import { loopbackDatagramBytes } from "../../src/net/datagram_sizes.ts";
import { ioTest } from "../permissions.ts";

ioTest("loopback accepts datagrams of the probed size", async () => {
  const size = await loopbackDatagramBytes();
  assert.ok(size > SAFE_DATAGRAM_BYTES);
  const address = { transport: "udp", hostname: "127.0.0.1", port: 0 } as const;
  const socket = Deno.listenDatagram(address);
  assert.equal(await socket.send(new Uint8Array(size).fill(7), socket.addr), size);
  const [received] = await socket.receive(new Uint8Array(65_536));
  socket.close();
  assert.equal(received.length, size);
});
