import assert from "node:assert/strict";
import { AddressChecker } from "../../../src/gossip/host/address_checker.ts";
import {
  formatRumorId,
  type GossipEvent,
  GossipHost,
  type GossipHostOptions,
  type GossipNodeReport,
} from "../../../src/gossip/host/gossip_host.ts";
import { MAX_RUMOR_BYTES } from "../../../src/gossip/protocol/messages.ts";
import { encodeGossip } from "../../../src/gossip/wire/gossip_messages.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { inTime, poll, Waiter } from "../../waiter.ts";
import { gossip, GOSSIP_BODIES } from "../wire/gossip_fixture.ts";

/** The options that a test may override. */
type Overrides = Partial<Omit<GossipHostOptions, "onEvent">>;

/** A node on this machine, and its events. */
class Node implements AsyncDisposable {
  readonly events: GossipEvent[] = [];
  readonly address: { readonly host: string; readonly port: number };
  readonly name: string;
  host!: GossipHost;
  readonly #changed = new Waiter();

  private constructor(name: string, port: number) {
    this.name = name;
    this.address = { host: "127.0.0.1", port };
  }

  static async open(name: string, choice: Overrides = {}): Promise<Node> {
    const node = new Node(name, choice.address?.port ?? freePort());
    node.host = await GossipHost.open({
      name,
      address: node.address,
      mode: "push",
      reaction: "feedback",
      stop: "counter",
      k: 5,
      fanout: 3,
      intervalMs: 50,
      antiEntropyMs: 1000,
      ...choice,
      onEvent: (event) => {
        node.events.push(event);
        node.#changed.notify();
      },
    });
    return node;
  }

  /** The texts that it has heard. */
  get texts(): string[] {
    return this.events.flatMap((event) => event.type === "rumor" ? [event.rumor.text] : []);
  }

  /** Returns its events about a node, such as "up down up". */
  peerEvents(name: string): string {
    return this.events.flatMap((event) => {
      return event.type === "peer" && event.name === name ? [event.isUp ? "up" : "down"] : [];
    }).join(" ");
  }

  add(other: Node): void {
    this.host.join(other.name, other.address);
  }

  /** Checks the condition after each event. */
  async until(test: () => boolean): Promise<void> {
    await this.#changed.until("such event", test);
  }

  /** Checks in each turn of the event loop, since reports change without an event. */
  async reports(test: (report: GossipNodeReport) => boolean): Promise<void> {
    await poll(`report with ${test}`, () => test(this.host.report));
  }

  async hears(text: string): Promise<void> {
    await this.until(() => this.texts.includes(text));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host.close();
  }
}

/** Nodes that know each other. */
class Nodes extends AsyncDisposableStack {
  readonly all: Node[] = [];

  static async open(count: number, choice: Overrides = {}): Promise<Nodes> {
    const nodes = new Nodes();
    for (let i = 0; i < count; i++) {
      const node = nodes.use(await Node.open(`n${i}`, choice));
      if (i > 0) node.add(nodes.all[i - 1]!);
      nodes.all.push(node);
    }
    for (const node of nodes.all) {
      await node.until(() => node.host.report.up === count - 1);
    }
    return nodes;
  }
}

ioTest("nodes joined in a chain all learn of each other, and deliver all rumors", async () => {
  await using nodes = await Nodes.open(6);
  for (const node of nodes.all) node.host.say(`from ${node.name}`);
  for (const node of nodes.all) {
    for (const other of nodes.all) await node.hears(`from ${other.name}`);
  }
  for (const node of nodes.all) {
    assert.equal(node.texts.length, 6, "each once");
    assert.equal(node.host.rumors.length, 6);
    for (const { origin, hops } of node.host.rumors) {
      assert.ok(origin === node.name ? hops === 0 : hops > 0);
    }
  }
});

for (const mode of ["push", "pull", "push-pull"] as const) {
  for (const reaction of ["feedback", "blind"] as const) {
    for (const stop of ["counter", "coin"] as const) {
      ioTest(`all nodes deliver a rumor with ${mode}, ${reaction} and ${stop}`, async () => {
        await using nodes = await Nodes.open(5, { mode, reaction, stop, k: 2 });
        nodes.all[0]!.host.say("hello");
        for (const node of nodes.all) await node.hears("hello");
      });
    }
  }
}

ioTest("rumors of up to 1 MiB arrive, and larger ones are refused", async () => {
  await using nodes = await Nodes.open(4);
  const [first, second] = nodes.all as [Node, Node];
  const texts = ["x".repeat(MAX_RUMOR_BYTES), "€".repeat(50_000), "tab\tNUL\0\r\n \u2028"];
  for (const text of texts) first.host.say(text);
  for (const node of nodes.all) for (const text of texts) await node.hears(text);
  assert.throws(() => second.host.say(`${texts[0]}x`), RangeError);
  assert.throws(() => second.host.say("€".repeat(MAX_RUMOR_BYTES / 2)), RangeError);
  const { origin, run, seq } = second.host.say("half a \ud800 character");
  assert.equal(formatRumorId({ origin, run, seq }), `n1/${run.toString(16)}/1`);
  await first.hears("half a \ufffd character");
});

ioTest("a late joiner gets all rumors by anti-entropy", async () => {
  await using nodes = await Nodes.open(3);
  for (let i = 0; i < 1000; i++) nodes.all[i % 3]!.host.say(`word ${i}`);
  for (const node of nodes.all) {
    await node.until(() => node.texts.length === 1000);
    await node.reports(({ hot }) => hot === 0);
  }
  await using late = await Node.open("late");
  late.add(nodes.all[1]!);
  await late.until(() => late.texts.length === 1000);
  assert.equal(new Set(late.texts).size, 1000);
  assert.equal(late.host.report.supplied, 1000);
});

ioTest(
  "a graceful leave is noticed immediately; a restarted node is up again, with new rumors",
  async () => {
    await using nodes = await Nodes.open(3);
    const [first, second, third] = nodes.all as [Node, Node, Node];
    third.host.say("before");
    await first.hears("before");
    await third.host.leave();
    for (const node of [first, second]) {
      await node.until(() => node.peerEvents("n2") === "up down");
    }
    await using again = await Node.open("n2", { address: third.address });
    again.add(first);
    await again.hears("before");
    again.host.say("after");
    for (const node of [first, second]) {
      await node.hears("after");
      assert.equal(node.peerEvents("n2"), "up down up");
    }
  },
);

ioTest(
  "a killed node is down, and up again after a restart, though it adds no peer",
  async () => {
    await using nodes = await Nodes.open(3);
    const [first, second, third] = nodes.all as [Node, Node, Node];
    await third.host.close();
    for (const node of [first, second]) await node.until(() => node.peerEvents("n2") === "up down");
    first.host.say("meanwhile");
    await using again = await Node.open("n2", { address: third.address });
    again.host.setMachines(nodes.all);
    await again.hears("meanwhile");
    await second.until(() => second.peerEvents("n2") === "up down up");
  },
);

ioTest("of two nodes with one name at two addresses, the one started first exits", async () => {
  await using nodes = await Nodes.open(2);
  await using duplicate = await Node.open("n0");
  duplicate.add(nodes.all[1]!);
  await assert.rejects(nodes.all[0]!.host.failed, {
    message:
      `another node, at 127.0.0.1:${duplicate.address.port}, is also called n0, and was started later: ` +
      "names must differ",
  });
});

ioTest("the store is bounded, and evicts the oldest rumors first", async () => {
  await using node = await Node.open("a", { keepRumors: 3, keepBytes: 10_000_000 });
  for (let i = 0; i < 5; i++) node.host.say(`word ${i}`);
  assert.deepEqual(node.host.rumors.map(({ text }) => text), ["word 2", "word 3", "word 4"]);
  assert.equal(node.texts.length, 5);
  await using other = await Node.open("b", { keepBytes: 50_000 });
  for (let i = 0; i < 100; i++) other.host.say("x".repeat(1000));
  const { storedCount } = other.host.report;
  assert.ok(storedCount > 10 && storedCount <= 50, `${storedCount}`);
});

ioTest("an origin learns which nodes its rumor reached, and at what cost", async () => {
  await using nodes = await Nodes.open(5);
  const [first] = nodes.all as [Node];
  first.host.say("hello");
  for (const node of nodes.all) await node.hears("hello");
  await first.reports(({ spreadStats }) => spreadStats[0]!.reached === 4);
  const { spreadStats, seenCount, rumorsSent, peers } = first.host.report;
  const [measure] = spreadStats;
  // On a busy machine anti-entropy may reach some of them before the rumor does.
  const supplied = nodes.all.reduce((sum, { host }) => sum + host.report.supplied, 0);
  assert.deepEqual([measure!.peerCount, measure!.reached], [4, 4]);
  assert.ok(measure!.missed <= supplied, `${measure!.missed} of ${supplied}`);
  assert.ok(measure!.lastHops >= 1 && measure!.lastMs! > 0);
  assert.equal(seenCount, 1);
  assert.ok(rumorsSent >= 1);
  assert.deepEqual(peers.map(({ name }) => name), ["n1", "n2", "n3", "n4"]);
});

ioTest("a lone node delivers its own rumors and leaves immediately", async () => {
  await using node = await Node.open("a");
  node.host.say("anybody there?");
  assert.deepEqual(node.texts, ["anybody there?"]);
  await node.host.leave();
  node.host.close();
});

ioTest(
  "a node survives arbitrary input from outsiders, and counts the malformed messages",
  async () => {
    await using nodes = await Nodes.open(2);
    const [first, second] = nodes.all as [Node, Node];
    const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
    const to: Deno.NetAddr = { transport: "udp", hostname: "127.0.0.1", port: first.address.port };
    const valid = Object.values(GOSSIP_BODIES).map((body) => gossip(body));
    for (let round = 0; round < 20; round++) {
      for (const message of valid) {
        const bytes = encodeGossip(message);
        await socket.send(bytes, to);
        await socket.send(bytes.subarray(round % bytes.length), to);
      }
      await first.reports(({ malformed }) => malformed >= round);
    }
    socket.close();
    // Outsiders' own records are accepted, and their rumors are delivered once.
    assert.equal(new Set(first.texts).size, first.texts.length);
    first.host.say("still here");
    await second.hears("still here");
  },
);

ioTest("two nodes can't have one address", async () => {
  await using a = await Node.open("a");
  await assert.rejects(Node.open("b", { address: a.address }), {
    message: `Port ${a.address.port} on 127.0.0.1 is already in use`,
  });
});

Deno.test("a node that sends from another address is reported only if its own doesn't answer", async () => {
  const warning = Promise.withResolvers<string>();
  const checkedHosts: string[] = [];
  const checker = new AddressChecker(warning.resolve, ({ host }) => {
    checkedHosts.push(host);
    return Promise.resolve(host === "10.0.0.1" ? "running" : "unreachable");
  });
  for (const host of ["203.0.113.1", "vm.example", "10.0.0.1", "10.0.0.2", "10.0.0.2"]) {
    checker.observe({ name: "ada", address: `${host}:7001` }, { host: "203.0.113.1", port: 9 });
  }
  assert.match(await inTime(warning.promise, () => "warning"), /10.0.0.2:7001.* private/);
  assert.deepEqual(checkedHosts, ["10.0.0.1", "10.0.0.2", "10.0.0.2"]);
});
