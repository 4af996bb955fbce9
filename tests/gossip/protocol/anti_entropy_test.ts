import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { AntiEntropy } from "../../../src/gossip/protocol/anti_entropy.ts";
import type { Rumor, RumorMessage } from "../../../src/gossip/protocol/messages.ts";
import { RumorStore } from "../../../src/gossip/protocol/rumor_store.ts";
import { SeenRumors } from "../../../src/gossip/protocol/seen_rumors.ts";

/** One node's rumors and anti-entropy. */
class Side {
  readonly seen = new SeenRumors();
  readonly store = new RumorStore(10_000, 100_000_000);
  readonly antiEntropy: AntiEntropy;

  constructor(intervalMs: number | null = 10_000, seed = 1) {
    this.antiEntropy = new AntiEntropy(this.seen, this.store, intervalMs, new Random(seed), 0);
  }

  hear(origin: string, seq: number, text = "word"): void {
    this.take({ origin, run: 1, seq, text, wantsReceipt: false, hops: 1 });
  }

  /** Returns whether it is new. */
  take(rumor: Rumor): boolean {
    if (!this.seen.add(rumor)) return false;
    this.store.add(rumor);
    return true;
  }

  /** Receives an empty supply. */
  answered(): void {
    const nothing = { type: "supply", rumors: [], isMore: false } as const;
    this.antiEntropy.receiveSupply(nothing, false, 0, () => assert.fail("nothing is to be said"));
  }

  get list(): string[] {
    return [...this.store.all].map(({ origin, seq }) => `${origin}${seq}`).toSorted();
  }
}

/** Passes messages back and forth until the exchange ends. Returns their types. */
function exchange(asking: Side, other: Side): string[] {
  const said: string[] = [];
  const queue: { to: Side; from: Side; message: RumorMessage }[] = [];
  const say = (from: Side, to: Side) => (message: RumorMessage) => {
    said.push(message.type);
    queue.push({ to, from, message });
  };
  say(asking, other)(asking.antiEntropy.openingDigest());
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const { to, from, message } = next;
    if (message.type === "digest") to.antiEntropy.replyToDigest(message, 0, say(to, from));
    else if (message.type === "supply") {
      const isAnyNew = message.rumors.map((rumor) => to.take(rumor)).includes(true);
      to.antiEntropy.receiveSupply(message, isAnyNew, 0, say(to, from));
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
  bob.seen.add({ origin: "x", run: 1, seq: 1 });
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
    assert.equal(side.antiEntropy.takeDuePartner(at - 0.001), null);
    assert.equal(side.antiEntropy.takeDuePartner(at), "random");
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
  assert.deepEqual(side.antiEntropy.takeDuePartner(at), { name: "a", address: "10.0.0.7:7001" });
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
    assert.equal(side.antiEntropy.takeDuePartner(next), "random");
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
    if (side.antiEntropy.takeDuePartner(now) !== null) asked++;
  }
  assert.equal(asked, 4);
});

Deno.test("without an interval there are no exchanges", () => {
  const side = new Side(null);
  side.antiEntropy.onPeerUp({ name: "a", address: "10.0.0.7:7001" }, 100);
  assert.equal(side.antiEntropy.deadline, Infinity);
  assert.equal(side.antiEntropy.takeDuePartner(1e9), null);
});
