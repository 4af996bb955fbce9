import assert from "node:assert/strict";
import type { Flight } from "../../../../src/tester/protocol/run_record.ts";
import {
  MAX_FAILED_DESTINATIONS,
  MAX_FLIGHTS,
  PacketSwitch,
} from "../../../../src/tester/protocol/sockets/packet_switch.ts";
import { decodePacket } from "../../../../src/tester/wire/sockets/ip_codec.ts";

const DATAGRAM = decodePacket(
  Uint8Array.fromHex("4500001d0000400040110000c0000201c0000202000700090009000078"),
)!;

const IDLE_KERNEL = { drops: 0, datagramsRead: [0, 0] };

/** Two hosts that are 10 ms apart. */
function createSwitch() {
  const hosts = [{ name: "a", address: "192.0.2.1" }, { name: "b", address: "192.0.2.2" }];
  const linkOf = () => ({ delayMs: 10, next: () => [10] });
  const flights: Flight[] = [];
  const counts: number[] = [];
  const network = new PacketSwitch({ hosts, keepsFlights: true, linkOf }, {
    forward() {},
    reject() {},
    keep: (flight) => flights.push(flight),
    report: ({ count }) => counts.push(count),
  });
  return { network, flights, counts };
}

Deno.test("an extra delay applies to its link alone, and ends without reordering", () => {
  const { network, flights } = createSwitch();
  network.handleRequest({ kind: "delay", from: [1], to: [0], delayMs: 500 });
  for (let now = 0; now <= 300; now++) {
    const delayMs = { 5: 100, 15: 0 }[now];
    if (delayMs !== undefined) {
      network.handleRequest({ kind: "delay", from: [0], to: [1], delayMs });
    }
    if ([0, 10, 20, 30, 200].includes(now)) network.receive(0, DATAGRAM, now);
    network.tick(now);
  }
  assert.deepEqual(
    flights.map(({ sentAt, endedAt }) => `${sentAt} ${endedAt}`),
    ["0 10", "10 120", "20 121", "30 121", "200 210"],
  );
});

Deno.test("of the words with a watched ending, only the first is followed", () => {
  const { network, counts } = createSwitch();
  network.handleRequest({ kind: "watch", word: "from0" });
  for (const text of ["1 figfrom0", "2 plumfrom0", "3 plumfrom0 figfrom0"]) {
    const bytes = new TextEncoder().encode(text);
    network.receive(0, { ...DATAGRAM, bytes, payloadOffset: 0 }, 0);
  }
  assert.deepEqual(counts, [1, 2]);
});

Deno.test("only packets with the watched word are reported, up to the first beyond the limit", () => {
  const { network, counts } = createSwitch();
  for (const word of ["y", "x"]) {
    network.handleRequest({ kind: "watch", word });
    for (let i = 0; i < 100; i++) network.receive(0, DATAGRAM, 0);
    assert.deepEqual(counts, Array.from({ length: word === "x" ? 61 : 0 }, (_, i) => i + 1));
  }
});

Deno.test("the switch's partitions count from the start of its clock", () => {
  const { network, flights } = createSwitch();
  network.startClock([{ parts: [[0], [1]], fromMs: 20, untilMs: 40 }], 1000);
  for (let now = 1000; now <= 1060; now++) {
    if ((now - 1000) % 15 === 0) network.receive(0, DATAGRAM, now);
    network.tick(now);
  }
  const { clockStartedAt } = network.close(IDLE_KERNEL, 1060);
  assert.deepEqual(
    flights.map(({ sentAt, outcome }) => `${sentAt - clockStartedAt} ${outcome}`),
    ["0 arrived", "15 cut", "30 cut", "45 arrived", "60 underway"],
  );
});

Deno.test("a flooded switch counts its drops apart from losses, and recovers", () => {
  const { network, flights } = createSwitch();
  for (let i = 0; i < 130_000; i++) network.receive(0, DATAGRAM, 0);
  network.tick(10);
  network.receive(0, DATAGRAM, 10);
  network.tick(100);
  const { overload, hosts, traffic, hitFlightLimit } = network.close(IDLE_KERNEL, 100);
  assert.ok(overload.queueDrops > 0);
  assert.equal(hosts[1].received + overload.queueDrops, 130_001);
  assert.deepEqual([traffic.lost, overload.latePackets], [0, 1]);
  assert.deepEqual([flights.length, hitFlightLimit], [MAX_FLIGHTS, true]);
});

Deno.test("a TCP segment without data is shown, but isn't an exchange of payload", () => {
  const { network, flights } = createSwitch();
  const syn = "450000280000400040060000c0000201c00002020007000900000001000000005002ffff00000000";
  network.receive(0, decodePacket(Uint8Array.fromHex(syn))!, 0);
  network.tick(10);
  const { hosts } = network.close(IDLE_KERNEL, 10);
  assert.deepEqual([hosts[0].sent, hosts[1].received], [0, 0]);
  assert.deepEqual(flights[0].body, {
    type: "tcp",
    flags: "SYN",
    src: "192.0.2.1:7",
    dest: "192.0.2.2:9",
  });
});

Deno.test("the list of unknown addresses is bounded", () => {
  const { network } = createSwitch();
  for (let i = 0; i < 4000; i++) network.receive(0, { ...DATAGRAM, destination: i % 2000 }, 0);
  const counts = network.close(IDLE_KERNEL, 0).unknownAddresses.map(({ packets }) => packets);
  assert.deepEqual(counts, Array(MAX_FAILED_DESTINATIONS).fill(2));
});
