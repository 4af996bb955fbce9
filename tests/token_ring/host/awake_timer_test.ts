import assert from "node:assert/strict";
import { AwakeTimer } from "../../../src/token_ring/host/awake_timer.ts";
import { ioTest } from "../../permissions.ts";

/** Blocks the thread, like a suspended process. */
function blockThread(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

Deno.test("time in which the process was paused doesn't count", async () => {
  const begun = performance.now();
  const fired = new Promise<void>((resolve) => new AwakeTimer(200, resolve));
  blockThread(500);
  await fired;
  const tookMs = performance.now() - begun;
  assert.ok(tookMs >= 500 + 200 / 2, `${tookMs}`);
});

ioTest("input that arrived during a pause is handled first", async () => {
  const order: string[] = [];
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const client = await Deno.connect({ port: listener.addr.port });
  const server = await listener.accept();
  const read = client.read(new Uint8Array(1)).then(() => order.push("answer"));
  const fired = new Promise<void>((resolve) => {
    new AwakeTimer(10, () => resolve(void order.push("timer")));
  });
  await server.write(new Uint8Array(1));
  blockThread(100);
  await Promise.all([read, fired]);
  assert.deepEqual(order, ["answer", "timer"]);
  for (const each of [client, server, listener]) each.close();
});

Deno.test("a stopped or unlimited timer never fires", async () => {
  const fail = () => assert.fail("it fired");
  new AwakeTimer(1, fail).stop();
  new AwakeTimer(Infinity, fail);
  await new Promise<void>((resolve) => new AwakeTimer(20, resolve));
});
