/**
 * A process that claims membership in any group, at the port in its argument, and prints the number
 * of requests. It closes the first connection, so a second one shows that its identity was read.
 */

import { TcpServer } from "../../../src/net/tcp_server.ts";
import { ownIdentity } from "../../../src/os/process_identity.ts";

const say = (asked: number) => Deno.stdout.writeSync(new TextEncoder().encode(`${asked}\n`));
let count = 0;
await TcpServer.listen({ host: "127.0.0.1", port: Number(Deno.args[0]) }, async (connection) => {
  await connection.receive();
  await connection.send({ type: "here", identity: ownIdentity() });
  say(++count);
  if (count > 1) await connection.receive();
});
say(count);
