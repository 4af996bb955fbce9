import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { AntiEntropy } from "../../../src/gossip/protocol/anti_entropy.ts";
import type { GossipOutbox } from "../../../src/gossip/protocol/gossip_options.ts";
import type { Digest, SupplyMessage } from "../../../src/gossip/protocol/messages.ts";
import type { Overlay } from "../../../src/gossip/protocol/overlay.ts";
import { Receipts } from "../../../src/gossip/protocol/receipts.ts";
import { RumorDatabase } from "../../../src/gossip/protocol/rumor_database.ts";
import { KNOBS } from "./virtual_gossip.ts";

/** The partner that the overlay chooses, and the sender of every message. */
const RANDOM = {
  name: "random",
  address: "10.0.0.9:7001",
  incarnation: 1,
  state: "alive",
} as const;

/** One node's rumors and anti-entropy. */
class Side {
  readonly database: RumorDatabase;
  readonly antiEntropy: AntiEntropy;
  readonly sent: { to: string; body: Digest | SupplyMessage }[] = [];

  constructor(antiEntropyMs: number | null = 10_000) {
    const self = { name: "self", address: "10.0.0.1:7001", run: 1, incarnation: 1 };
    const options = { ...KNOBS, ...self, antiEntropyMs, keepRumors: 10_000, keepBytes: 1e8 };
    const overlay = {
      choosePartners: () => [RANDOM],
      send: ({ name }, body) => this.sent.push({ to: name, body }),
    } as unknown as Overlay;
    const outbox = { deliver() {} } as unknown as GossipOutbox;
    this.database = new RumorDatabase(options, outbox, new Receipts(options, overlay), 0, () => {});
    this.antiEntropy = new AntiEntropy(options, this.database, overlay, new Random(1), 0);
  }

  hear(origin: string, seq: number, text = "word"): void {
    const rumors = [{ origin, run: 1, seq, text, wantsReceipt: false, hops: 1 }];
    this.database.merge({ type: "push", rumors }, 0);
  }

  receive(body: Digest | SupplyMessage): void {
    this.antiEntropy.receive({ ...body, from: RANDOM, updates: [] }, 0);
  }

  /** Returns the name of the partner with which an exchange starts now, if any. */
  tick(now: number): string | null {
    this.antiEntropy.tick(now);
    return this.sent.pop()?.to ?? null;
  }

  /** Receives an empty supply. */
  answered(): void {
    this.receive({ type: "supply", rumors: [], isMore: false });
    assert.deepEqual(this.sent, [], "nothing is to be said");
  }

  get list(): string[] {
    return [...this.database.stored.all].map(({ origin, seq }) => `${origin}${seq}`).toSorted();
  }
}

/** Passes messages back and forth until the exchange ends. Returns their types. */
function exchange(asking: Side, other: Side): string[] {
  const said: string[] = [];
  asking.antiEntropy.tick(asking.antiEntropy.deadline);
  for (let [from, to] = [asking, other]; from.sent.length > 0; [from, to] = [to, from]) {
    for (const { body } of from.sent.splice(0)) {
      said.push(body.type);
      to.receive(body);
    }
    assert.ok(said.length < 1000, "it comes to an end");
  }
  return said;
}

Deno.test("two nodes with the same rumors exchange only a digest and an empty supply", () => {
  const ada = new Side();
  const bob = new Side();
  for (const side of [ada, bob]) side.hear("x", 1);
  assert.deepEqual(exchange(ada, bob), ["digest", "supply"]);
});

Deno.test("each node supplies what the other is missing", () => {
  const ada = new Side();
  const bob = new Side();
  for (const seq of [1, 2, 4]) ada.hear("x", seq);
  for (const seq of [2, 3]) bob.hear("x", seq);
  bob.hear("y", 1);
  assert.deepEqual(exchange(ada, bob), ["digest", "supply", "digest", "supply"]);
  assert.deepEqual(ada.list, ["x1", "x2", "x3", "x4", "y1"]);
  assert.deepEqual(bob.list, ada.list);
});

Deno.test("thousands of rumors, and large ones, all arrive in several supplies", () => {
  const ada = new Side();
  const bob = new Side();
  for (let seq = 1; seq <= 2000; seq++) bob.hear("x", seq);
  for (let seq = 1; seq <= 5; seq++) bob.hear("y", seq, "z".repeat(100_000));
  const said = exchange(ada, bob);
  assert.ok(said.filter((type) => type === "supply").length >= 8, said.join(" "));
  assert.deepEqual(ada.list, bob.list);
});

Deno.test("evicted rumors can't be supplied", () => {
  const ada = new Side();
  const bob = new Side();
  bob.database.seen.add({ origin: "x", run: 1, seq: 1 });
  bob.hear("x", 2);
  exchange(ada, bob);
  assert.deepEqual(ada.list, ["x2"]);
  assert.deepEqual(exchange(ada, bob), ["digest", "supply"]);
});

Deno.test("an exchange with a random partner is due about every interval", () => {
  const side = new Side(10_000);
  let last = 0;
  for (let i = 0; i < 100; i++) {
    const at = side.antiEntropy.deadline;
    assert.ok(at - last >= 5000 && at - last <= 15_000);
    assert.equal(side.tick(at - 0.001), null);
    assert.equal(side.tick(at), "random");
    side.answered();
    last = at;
  }
});

Deno.test("nodes that come up trigger one early exchange", () => {
  const side = new Side(10_000);
  side.antiEntropy.onPeerUp({ name: "a", address: "10.0.0.7:7001" }, 100);
  side.antiEntropy.onPeerUp({ name: "b", address: "10.0.0.8:7001" }, 100);
  const at = side.antiEntropy.deadline;
  assert.ok(at >= 100 && at <= 1100);
  assert.equal(side.tick(at), "a");
  side.answered();
  assert.ok(side.antiEntropy.deadline >= at + 5000);
});

Deno.test("early exchanges follow when rumors have cooled, and then the regular interval resumes", () => {
  const side = new Side(10_000);
  side.antiEntropy.scheduleEarlyExchanges(100);
  const at = side.antiEntropy.deadline;
  assert.ok(at >= 100 && at <= 1100);
  side.antiEntropy.scheduleEarlyExchanges(at - 0.5);
  assert.ok(side.antiEntropy.deadline <= at, "not later");
  for (let next = at, i = 0; i < 2; i++, next = side.antiEntropy.deadline) {
    assert.ok(next <= at + i * 1500, "soon");
    assert.equal(side.tick(next), "random");
    side.answered();
  }
  assert.ok(side.antiEntropy.deadline >= at + 5000, "and then in their time");
  const without = new Side(null);
  without.antiEntropy.scheduleEarlyExchanges(100);
  assert.equal(without.antiEntropy.deadline, Infinity);
});

Deno.test("an unanswered digest is retried a few times", () => {
  const side = new Side(10_000);
  const first = side.antiEntropy.deadline;
  let asked = 0;
  for (let now = first; now < first + 4500; now += 10) {
    if (side.tick(now) !== null) asked++;
  }
  assert.equal(asked, 4);
});

Deno.test("without an interval there are no exchanges", () => {
  const side = new Side(null);
  side.antiEntropy.onPeerUp({ name: "a", address: "10.0.0.7:7001" }, 100);
  assert.equal(side.antiEntropy.deadline, Infinity);
  assert.equal(side.tick(1e9), null);
});
