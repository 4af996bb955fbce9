import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { JetStream, Unusable } from "../../../src/persistent/host/replication/jet_stream.ts";

/** Connects to a server that does this with its connection. */
async function connectTo(serve: (socket: Socket) => void): Promise<JetStream> {
  const server = createServer((socket) => serve(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const servers = [{ host: "127.0.0.1", port: (server.address() as AddressInfo).port }];
  try {
    return await JetStream.connect({ servers, name: "mpcomm", isTls: false });
  } finally {
    await once(server.close(), "close");
  }
}

const INFO = 'INFO {"version":"2.10.0","max_payload":1048576,"proto":1,"headers":true}\r\n';

Deno.test("a NATS server that resets its connection doesn't end the process", async () => {
  const reset = (socket: Socket, words: string) =>
    socket.write(words, () => socket.resetAndDestroy());
  for (
    const serve of [
      (socket: Socket) => socket.resetAndDestroy(),
      (socket: Socket) => reset(socket, INFO),
      (socket: Socket) =>
        socket.once("data", () => reset(socket, "-ERR 'Authorization Violation'\r\n")).write(INFO),
    ]
  ) {
    await Promise.all(Array.from({ length: 10 }, () => assert.rejects(connectTo(serve))));
  }
});

Deno.test("another program at a server's port is no NATS server", async () => {
  await assert.rejects(connectTo((socket) => socket.end("SSH-2.0-OpenSSH\r\n")), (error: Error) => {
    assert.match(error.message, /^no NATS server answers \(unexpected response/);
    return !(error instanceof Unusable);
  });
});
