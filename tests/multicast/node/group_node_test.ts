import assert from "node:assert/strict";
import { ORDER_TRAITS } from "../../../src/base/order_traits.ts";
import { ORDERS } from "../../../src/base/process.ts";
import { Random } from "../../../src/base/random.ts";
import { type Datagram, GroupNode } from "../../../src/multicast/node/group_node.ts";
import { encodeViewMessage } from "../../../src/multicast/wire/view_messages.ts";
import { ioTest } from "../../permissions.ts";

const member = (id) => ({ id, incarnation: 0, name: `p${id}`, host: "localhost", port: 7000 + id });

class Replica {
  log: number[] = [];
  /** For each view, its members and the number of deliveries before it. */
  views: [number[], number][] = [];
  node;

  constructor(id, options = {}) {
    this.node = new GroupNode(member(id), this, options);
  }

  deliver(payload) {
    this.log.push(payload[0]);
  }

  saveState() {
    return Uint8Array.from(this.log);
  }

  restoreState(state) {
    this.log = [...state];
  }

  onEvent(event) {
    if (event.type !== "view") return;
    this.views.push([event.members.map(({ id }) => id), this.log.length]);
  }
}

/** A lossy network, which polls a node only at its deadline and after input. */
class Network {
  replicas = new Map();
  now = 0;
  #random = new Random(1);
  #inFlight: Datagram[] = [];

  runUntil(isDone) {
    for (const limit = this.now + 30_000; !isDone(); this.now++) {
      assert.ok(this.now < limit, `timed out: ${isDone}`);
      const arrivals = this.#inFlight.splice(0).filter(() => this.#random.chance(0.9));
      for (const [id, { node }] of this.replicas) {
        const own = arrivals.filter(({ to }) => to.id === id);
        for (const { bytes } of own) {
          node.receive(bytes, this.now);
          bytes.fill(0);
        }
        if (own.length > 0 || node.deadline <= this.now) {
          this.#inFlight.push(...node.poll(this.now));
        }
      }
    }
  }

  multicast({ node }, value) {
    const payload = Uint8Array.of(value);
    this.runUntil(() => node.multicast(payload, this.now));
    payload.fill(0);
  }
}

for (const order of ORDERS.filter((order) => ORDER_TRAITS[order].isReliable)) {
  Deno.test(`nodes agree through loss, a crash, a join and a leave (${order})`, () => {
    const network = new Network();
    const [a, b, c, d] = [0, 1, 2, 3].map((id) => new Replica(id, { order }));
    for (const [id, replica] of [a, b, c].entries()) {
      network.replicas.set(id, replica);
      replica.node.create(1, [0, 1, 2].map(member), 0);
    }
    network.multicast(a, 1);
    network.multicast(c, 2);
    network.runUntil(() => a.log.length === 2 && b.log.length === 2);

    network.replicas.delete(2);
    network.multicast(b, 3);
    network.runUntil(() => a.views.length === 2 && a.log.length === 3);

    network.replicas.set(3, d);
    d.node.join([member(1)]);
    assert.equal(d.node.multicast(Uint8Array.of(9), network.now), false);
    network.multicast(d, 4);
    network.multicast(a, 5);
    a.node.leave();
    assert.equal(a.node.multicast(Uint8Array.of(9), network.now), false);
    network.runUntil(() => a.node.hasLeft);
    network.replicas.delete(0);
    network.runUntil(() =>
      [b, d].every(({ log, views }) => log.length === 5 && views.at(-1)![0].length === 2)
    );

    assert.deepEqual(b.views.map(([ids]) => ids), [[0, 1, 2], [0, 1], [0, 1, 3], [1, 3]]);
    assert.deepEqual(d.views, b.views.slice(2));
    assert.deepEqual(d.log.toSorted(), [1, 2, 3, 4, 5]);
    if (ORDER_TRAITS[order].isTotal) assert.deepEqual(d.log, b.log);
  });
}

Deno.test("a node refuses misuse, and stays usable", () => {
  assert.throws(() => new Replica(0, { order: "none" }), /has no views/);
  assert.throws(() => new Replica(0, { order: "total" }), RangeError);
  assert.throws(() => new Replica(0, { failureTimeoutMs: NaN }), /must be positive/);
  const { node, log } = new Replica(0);
  assert.throws(() => node.create(1, [member(1)], 0), /must include this node/);
  for (const number of [0, -1, 1.5, 2 ** 48]) {
    assert.throws(() => node.create(number, [member(0)], 0), RangeError);
  }
  assert.throws(() => node.create(1, [member(0), member(0)], 0), /different members/);
  assert.throws(() => node.join([]), RangeError);
  assert.throws(() => node.join([member(0)]), /another node/);
  assert.throws(() => node.join([{ ...member(1), port: 0 }]), /port/);
  node.create(1, [member(0)], 0);
  assert.throws(() => node.join([member(1)]), /already/);
  node.receive(Uint8Array.of(1, 2, 3), 0);
  assert.ok(node.multicast(Uint8Array.of(7), 0));
  node.poll(0);
  assert.deepEqual(log, [7]);
});

Deno.test("a node that has left can't start", () => {
  const { node } = new Replica(0);
  node.leave();
  assert.throws(() => node.create(1, [member(0)], 0), /has left/);
  assert.throws(() => node.join([member(1)]), /has left/);
});

Deno.test("a node that hasn't started ignores its admission to a group", () => {
  const { node } = new Replica(1);
  const successor = { members: [0, 1].map(member), joiners: [1], left: [], cut: [0], time: 0 };
  const body = { type: "decided", successor } as const;
  node.receive(encodeViewMessage({ group: 1, view: 1, from: member(0), body }), 0);
  assert.deepEqual(node.poll(0), []);
  node.join([member(0)]);
  assert.equal(node.poll(0).length, 1);
});

Deno.test("an application can't call its node from a callback", () => {
  const replica = new Replica(0);
  replica.onEvent = () => replica.node.leave();
  assert.throws(() => replica.node.create(1, [member(0)], 0), /from a callback/);
});

ioTest("the example in ARCHITECTURE.md prints the same text for each replica", async () => {
  const root = new URL("../../../", import.meta.url);
  const page = await Deno.readTextFile(new URL("ARCHITECTURE.md", root));
  const [, code] = /```ts(.*?)```/s.exec(page)!;
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", "--check", "-"],
    cwd: root,
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  await new Blob([code]).stream().pipeTo(child.stdin);
  const output = new TextDecoder().decode((await child.output()).stdout);
  assert.match(output, /^(\w{3}) \1 \1\n$/);
  assert.deepEqual([...output.slice(0, 3)].sort(), ["a", "b", "c"]);
});
