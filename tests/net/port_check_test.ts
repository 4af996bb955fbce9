import assert from "node:assert/strict";
import { checkPort } from "../../src/net/port_check.ts";
import { TcpServer } from "../../src/net/tcp_server.ts";
import { ioTest } from "../permissions.ts";

ioTest("a port check finds a running server, which doesn't count it as malformed", async () => {
  const server = await TcpServer.listen(
    { host: "127.0.0.1", port: 0 },
    async (connection) => void await connection.receive(),
  );
  const state = await checkPort(server.address, 60_000);
  await server.close();
  assert.equal(state, "running");
  assert.equal(server.counters.malformed, 0);
});

ioTest("a port at which only the kernel accepts doesn't count as running", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  assert.notEqual(await checkPort({ host: "127.0.0.1", port: listener.addr.port }, 20), "running");
});

ioTest("a server that emulates silence doesn't count as running", async () => {
  const server = await TcpServer.listen(
    { host: "127.0.0.1", port: 0 },
    async (connection) => void await connection.receive(),
    { emulatesSilence: true },
  );
  const state = await checkPort(server.address, 50);
  await server.close();
  assert.notEqual(state, "running");
});
