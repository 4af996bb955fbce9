import assert from "node:assert/strict";
import { TcpServer } from "../../../src/core/host/tcp_server.ts";
import { DeliveryConnections } from "../../../src/persistent/host/delivery_connections.ts";
import type { Open } from "../../../src/persistent/wire/persistent_messages.ts";
import { ioTest } from "../../permissions.ts";

ioTest(
  "a coordinator that stops doesn't wait for participants that are just answering",
  async () => {
    let opened = 0;
    const closed = Promise.withResolvers<void>();
    const connections = new DeliveryConnections({
      linkOpened: () => opened++,
      ...{ linkFailed() {}, acknowledged() {}, linkClosed() {} },
    }, () => "store");
    const participant = await TcpServer.listen(
      { host: "127.0.0.1", port: 0 },
      async (connection) => {
        const { id, session } = await connection.receive() as Open;
        connections.close().then(closed.resolve, closed.reject);
        await connection.send({ type: "opened", id, session, logged: 0 });
        await connection.receive();
      },
    );
    connections.connect(participant.address, { id: "ann", session: "s", after: 0 });
    await closed.promise;
    assert.equal(opened, 0);
    await participant.close();
  },
);
