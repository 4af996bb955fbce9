import assert from "node:assert/strict";
import { bind } from "../../src/net/bind.ts";
import { ioTest } from "../permissions.ts";

/** Binds a name that has these addresses. */
function listen(port: number, ...addresses: string[]): Promise<Deno.TcpListener> {
  const resolve = () => Promise.resolve(addresses);
  return bind({ host: "c", port }, (hostname) => Deno.listen({ hostname, port }), resolve);
}

ioTest("a name is bound at its first address that belongs to this machine", async () => {
  using listener = await listen(0, "203.0.113.1", "127.0.0.1");
  assert.equal(listener.addr.hostname, "127.0.0.1");
  await assert.rejects(
    listen(0, "203.0.113.1", "203.0.113.2"),
    /c is not an address of this machine/,
  );
});

ioTest("a port that is in use isn't bound at the name's next address instead", async () => {
  using listener = await listen(0, "127.0.0.1");
  await assert.rejects(listen(listener.addr.port, "127.0.0.1", "::1"), /already in use/);
});
