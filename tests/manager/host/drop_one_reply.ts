/** A proxy in front of a manager, which loses one reply. */

import type { Address } from "../../../src/base/address.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { BOUND_MS } from "../../waiter.ts";

/** Forwards every request, but hangs up instead of replying to the first whose type is chosen. */
export async function dropOneReply(manager: Address, isChosen: (type: string) => boolean) {
  let hasDropped = false;
  const server = await TcpServer.listen({ host: "127.0.0.1", port: 0 }, async (client) => {
    using upstream = await connectTcp("manager", manager, { peerIsServer: true });
    for await (const request of client) {
      await upstream.send(request);
      const reply = await upstream.receive();
      if (!hasDropped && isChosen((request as { type: string }).type)) {
        hasDropped = true;
        return;
      }
      await client.send(reply);
    }
  }, { deadlineMs: BOUND_MS });
  return { address: server.address, [Symbol.asyncDispose]: () => server.close() };
}
