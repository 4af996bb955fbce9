import assert from "node:assert/strict";
import {
  LOOKUP_REFRESH_MS,
  LOOKUP_RETRY_MS,
  MAX_FAN_OUT,
  SILENCE_TIMEOUT_MS,
} from "../../src/base/address_cache.ts";
import { AddressBook } from "../../src/net/address_book.ts";
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";

const PORT = 7001;
const STEP_MS = 100;
/** Long enough to notice a silence and to resolve the name again. */
const RECOVERY_MS = 2 * SILENCE_TIMEOUT_MS + LOOKUP_RETRY_MS;

/** A book with a fake clock and name server, and peers that answer what is sent to them. */
class Network {
  readonly names = new Map<string, readonly string[]>();
  readonly answering = new Set<string>();
  lookups = 0;
  isHanging = false;
  #now = 0;
  readonly #socket: Pick<DatagramSocket, "address" | "onAccepted"> = {
    address: { host: "0.0.0.0", port: PORT },
    onAccepted: null,
  };
  readonly #book = new AddressBook(this.#socket, {
    now: () => this.#now,
    resolve: (host) => {
      this.lookups++;
      if (this.isHanging) return new Promise(() => {});
      const addresses = this.names.get(host);
      return addresses ? Promise.resolve(addresses) : Promise.reject(new Error("Unknown host"));
    },
  });

  /** Where a datagram for the host goes now. */
  route(host: string): string[] {
    return this.#book.find({ host, port: PORT }).addresses.map(({ hostname }) => hostname);
  }

  hear(hostname: string, port = PORT): void {
    this.#socket.onAccepted!({ transport: "udp", hostname, port });
  }

  /** Sends heartbeats to the hosts for a time. */
  async run(durationMs: number, ...hosts: string[]): Promise<void> {
    for (const end = this.#now + durationMs; this.#now < end; this.#now += STEP_MS) {
      for (const address of hosts.flatMap((host) => this.route(host))) {
        if (this.answering.has(address)) this.hear(address);
      }
      for (let turn = 0; turn < 3; turn++) await Promise.resolve();
    }
  }

  /** Starts a peer, and points its name there. */
  place(host: string, address: string): void {
    this.names.set(host, [address]);
    this.answering.add(address);
  }
}

async function withPeerAt(address: string): Promise<Network> {
  const network = new Network();
  network.place("c", address);
  await network.run(SILENCE_TIMEOUT_MS, "c");
  assert.deepEqual(network.route("c"), [address]);
  return network;
}

Deno.test("an IP literal needs no lookup, and one of the other family has no route", async () => {
  const network = new Network();
  await network.run(RECOVERY_MS, "10.0.0.1", "::1");
  assert.deepEqual([network.route("10.0.0.1"), network.route("::1")], [["10.0.0.1"], []]);
  assert.equal(network.lookups, 0);
});

Deno.test("a name that is unknown at first is found later", async () => {
  const network = new Network();
  await network.run(RECOVERY_MS, "c");
  assert.deepEqual(network.route("c"), []);
  network.place("c", "10.0.0.3");
  await network.run(RECOVERY_MS, "c");
  assert.deepEqual(network.route("c"), ["10.0.0.3"]);
});

Deno.test("a silent peer is followed to its new address", async () => {
  const network = await withPeerAt("10.0.0.3");
  network.answering.clear();
  network.place("c", "10.0.0.4");
  await network.run(RECOVERY_MS, "c");
  assert.deepEqual(network.route("c"), ["10.0.0.4"]);
});

Deno.test("a peer that answers at its old address keeps it, and is rarely looked up", async () => {
  const network = await withPeerAt("10.0.0.3");
  network.place("c", "10.0.0.4");
  await network.run(2 * LOOKUP_REFRESH_MS, "c");
  network.hear("10.0.0.4");
  assert.deepEqual(network.route("c"), ["10.0.0.3"]);
  assert.ok(network.lookups <= 3, `${network.lookups} lookups`);
});

Deno.test("a peer that pauses is found at its old address although its name is wrong", async () => {
  const network = await withPeerAt("10.0.0.3");
  network.answering.clear();
  network.names.set("c", ["10.0.0.9"]);
  await network.run(RECOVERY_MS, "c");
  network.answering.add("10.0.0.3");
  await network.run(STEP_MS, "c");
  assert.deepEqual(network.route("c"), ["10.0.0.3"]);
});

Deno.test("all addresses of a name are tried until one answers from the peer's port", async () => {
  const network = new Network();
  network.names.set("c", ["10.0.0.9", "10.0.0.3"]);
  await network.run(STEP_MS, "c");
  network.hear("10.0.0.9", PORT + 1);
  assert.deepEqual(network.route("c"), ["10.0.0.9", "10.0.0.3"]);
  network.hear("10.0.0.3");
  assert.deepEqual(network.route("c"), ["10.0.0.3"]);
});

Deno.test("the many addresses of a name are tried in rotation", async () => {
  const addresses = Array.from({ length: 2 * MAX_FAN_OUT + 1 }, (_, at) => `10.0.0.${at + 1}`);
  for (const alive of addresses) {
    const network = new Network();
    network.names.set("c", addresses);
    await network.run(STEP_MS, "c");
    assert.ok(network.route("c").length <= MAX_FAN_OUT);
    network.answering.add(alive);
    await network.run(4 * SILENCE_TIMEOUT_MS, "c");
    assert.deepEqual(network.route("c"), [alive]);
  }
});

Deno.test("a failed lookup keeps the last addresses, and is repeated at a bounded rate", async () => {
  const network = await withPeerAt("10.0.0.3");
  network.answering.clear();
  network.names.clear();
  await network.run(10 * LOOKUP_RETRY_MS, "c");
  assert.deepEqual(network.route("c"), ["10.0.0.3"]);
  assert.ok(network.lookups > 2 && network.lookups <= 11, `${network.lookups} lookups`);
});

Deno.test("a lookup that hangs isn't repeated, and sending goes on", async () => {
  const network = await withPeerAt("10.0.0.3");
  network.answering.clear();
  network.isHanging = true;
  await network.run(10 * LOOKUP_RETRY_MS, "c");
  assert.deepEqual([network.route("c"), network.lookups], [["10.0.0.3"], 2]);
});

Deno.test("a peer isn't mistaken for another that has taken over its address", async () => {
  const network = await withPeerAt("10.0.0.3");
  network.place("b", "10.0.0.3");
  network.place("c", "10.0.0.4");
  await network.run(2 * RECOVERY_MS, "b", "c");
  assert.deepEqual([network.route("b"), network.route("c")], [["10.0.0.3"], ["10.0.0.4"]]);
});

Deno.test("two peers that swap their addresses without falling silent are distinguished", async () => {
  const network = await withPeerAt("10.0.0.3");
  network.place("b", "10.0.0.2");
  await network.run(RECOVERY_MS, "b", "c");
  network.place("b", "10.0.0.3");
  network.place("c", "10.0.0.2");
  await network.run(LOOKUP_REFRESH_MS + RECOVERY_MS, "b", "c");
  assert.deepEqual([network.route("b"), network.route("c")], [["10.0.0.3"], ["10.0.0.2"]]);
});

Deno.test("a socket that has taken over a peer's address doesn't talk to itself for ever", async () => {
  const network = await withPeerAt("127.0.0.1");
  network.place("c", "10.0.0.4");
  await network.run(LOOKUP_REFRESH_MS + RECOVERY_MS, "c");
  assert.deepEqual(network.route("c"), ["10.0.0.4"]);
});
