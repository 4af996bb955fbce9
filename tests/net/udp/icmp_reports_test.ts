import assert from "node:assert/strict";
import { PortableDriver } from "../../../src/net/udp/portable_driver.ts";

function receiveFailing(error: Error): Promise<number> {
  const socket = { receive: () => Promise.reject(error) } as unknown as Deno.DatagramConn;
  return new PortableDriver(socket, () => {}).receive();
}

Deno.test("a socket survives the ICMP errors that Windows reports on receiving", async () => {
  assert.equal(await receiveFailing(new Deno.errors.ConnectionReset()), 0);
  assert.equal(await receiveFailing(new Error("In any language. (os error 10052)")), 0);
  await assert.rejects(receiveFailing(new Deno.errors.BadResource()));
});
