import assert from "node:assert/strict";
import { blockThread } from "../../src/os/pause.ts";
import {
  loadBetween,
  LoadMeter,
  parseLoadCounts,
  readLoadCounts,
} from "../../src/os/process_load.ts";
import { testWith } from "../requirements.ts";

const FILES =
  `   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode ref pointer drops            
 2228: 0100007F:0093 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 12777927 2 0000000051a0ab35 7      
 6847: 0100007F:A29E 00000000:0093 07 00000000:00033C00 00:00000000 00000000     0        0 12777926 2 00000000b89101cc 4908   
2094276000 905724000 4
`;

Deno.test("a port's dropped datagrams are those of its own sockets", () => {
  assert.deepEqual([...parseLoadCounts(FILES).dropped], [[0x93, 7], [0xa29e, 4908]]);
  assert.deepEqual(parseLoadCounts(""), { dropped: new Map(), busyMs: 0 });
});

Deno.test("a process is busy while it runs, and while it waits for a processor", () => {
  const [before, after] = [parseLoadCounts(""), parseLoadCounts(FILES)];
  assert.equal(after.busyMs, 3000);
  assert.deepEqual(loadBetween(before, after, 0x93, 4000), { dropped: 7, busyRate: 0.75 });
  assert.equal(loadBetween(before, after, 0xa29e, 4000).dropped, 4908);
  assert.deepEqual(loadBetween(before, after, 0x94, 2000), { dropped: 0, busyRate: 1 });
  assert.deepEqual(loadBetween(after, before, 0x93, 2000), { dropped: 0, busyRate: 0 });
});

Deno.test("without the kernel's counters, a blocked event loop counts as busy", async () => {
  const meter = new LoadMeter(null);
  blockThread(100);
  const { busyRate, dropped } = await meter.read(0);
  assert.ok(busyRate !== undefined && busyRate >= 0.8, `${busyRate}`);
  assert.equal(dropped, undefined);
});

testWith("Linux")("overflowed datagrams and busy time are counted", async () => {
  const address = { transport: "udp", hostname: "127.0.0.1", port: 0 } as const;
  using opened = new DisposableStack();
  const [receiver, sender] = [Deno.listenDatagram(address), Deno.listenDatagram(address)];
  for (const socket of [receiver, sender]) opened.defer(() => socket.close());
  const { port } = receiver.addr as Deno.NetAddr;
  const before = (await readLoadCounts())!;
  assert.equal(before.dropped.get(port), 0);
  const datagram = new Uint8Array(60_000);
  for (let i = 0; i < 500; i++) await sender.send(datagram, receiver.addr);
  assert.ok((await readLoadCounts())!.dropped.get(port)! > 0);
  assert.ok(before.busyMs > 0);
});
