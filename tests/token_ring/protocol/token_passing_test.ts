/** Tests the classic algorithm without its layers, on a ring in which nothing fails. */

import assert from "node:assert/strict";
import fc from "fast-check";
import { Random } from "../../../src/base/random.ts";
import type { Token } from "../../../src/token_ring/protocol/messages.ts";
import { TokenPassing } from "../../../src/token_ring/protocol/token_passing.ts";
import { effort } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";

const IDLE_MS = 10;

function tokenFor(order: number[]): Token {
  const members = order.map((node) => ({ node, incarnation: 1, next: null }));
  return { epoch: 1, sequence: 0, fence: 0, waiting: [], view: { number: 1, members } };
}

/** Nodes that each take one step in a millisecond. The token starts at the first in the order. */
class ClassicRing {
  readonly nodes: TokenPassing[];
  /** The nodes at which the token has arrived, and those that have granted the lock. */
  readonly visits: number[] = [];
  readonly grants: number[] = [];
  now = 0;
  #requests = 0;

  constructor(order: number[]) {
    this.nodes = order.map((_, node) => new TokenPassing(node, IDLE_MS));
    this.nodes[order[0]].receive(tokenFor(order), 0);
  }

  lock(node: number): void {
    this.nodes[node].lock({ id: ++this.#requests, isGuarded: false });
  }

  unlock(node: number): void {
    this.nodes[node].unlock(this.nodes[node].holder!.id, this.now);
  }

  get holders(): number[] {
    return [...this.nodes.keys()].filter((node) => this.nodes[node].holder !== null);
  }

  step(): void {
    const owner = this.nodes.find(({ token }) => token !== null)!;
    const areOthersWaiting = this.nodes.some((node) => node !== owner && node.queue.length > 0);
    const step = owner.nextStep(areOthersWaiting, ++this.now);
    if (step === "grant") {
      owner.grant();
      this.grants.push(this.nodes.indexOf(owner));
    } else if (step === "pass") {
      const { node } = owner.successor!;
      this.nodes[node].receive(owner.pass(), this.now);
      this.visits.push(node);
    }
  }
}

Deno.test("an unwanted token goes around in ring order, and rests at each node", () => {
  const ring = new ClassicRing([0, 2, 1]);
  while (ring.now < 4 * IDLE_MS) ring.step();
  assert.deepEqual(ring.visits, [2, 1, 0, 2]);
});

Deno.test("the token stays while the lock is held, and then moves on at once to a waiting node", () => {
  const ring = new ClassicRing([0, 1, 2]);
  ring.lock(0);
  ring.step();
  ring.lock(2);
  while (ring.now < 5 * IDLE_MS) ring.step();
  assert.deepEqual([ring.holders, ring.visits], [[0], []]);
  ring.unlock(0);
  for (let i = 0; i < 3; i++) ring.step();
  assert.deepEqual([ring.holders, ring.visits], [[2], [1, 2]]);
});

Deno.test("nodes that lock in a loop take turns in ring order", () => {
  const ring = new ClassicRing([0, 2, 1]);
  for (const node of [0, 1, 2]) ring.lock(node);
  while (ring.grants.length < 6) {
    ring.step();
    for (const holder of ring.holders) {
      ring.unlock(holder);
      ring.lock(holder);
    }
  }
  assert.deepEqual(ring.grants, [2, 1, 0, 2, 1, 0]);
});

Deno.test("under any load, one node holds the lock at most, and none waits for over a rotation", () => {
  const random = new Random(firstSeed());
  for (let run = 0; run < effort(40); run++) {
    const size = 2 + random.below(5);
    const ring = new ClassicRing(Array.from({ length: size }, (_, node) => node));
    /** The number of hops so far, at the time of each request. */
    const hopsAtRequest: number[] = [];
    while (ring.now < 300 || ring.grants.length < hopsAtRequest.length) {
      if (ring.now < 300 && random.chance(0.3)) {
        ring.lock(random.below(size));
        hopsAtRequest.push(ring.visits.length);
      }
      ring.step();
      assert.ok(ring.holders.length <= 1);
      for (const { id } of ring.nodes.flatMap(({ queue }) => queue)) {
        assert.ok(ring.visits.length - hopsAtRequest[id - 1] <= size, `request ${id} was skipped`);
      }
      for (const holder of ring.holders) if (random.chance(0.5)) ring.unlock(holder);
      assert.ok(ring.now < 10_000, "a request starves");
    }
  }
});

Deno.test("a leaving node drops its requests, and passes the token at once", () => {
  const ring = new ClassicRing([0, 1]);
  ring.lock(0);
  ring.lock(0);
  ring.step();
  ring.nodes[0].leave();
  ring.step();
  assert.deepEqual([ring.holders, ring.nodes[0].queue, ring.visits], [[], [], [1]]);
});

Deno.test("while others wait, a visit serves in order the requests that were waiting at its start", () => {
  const steps = fc.array(fc.constantFrom("lock", "withdraw", "serve", "visit"), { maxLength: 60 });
  fc.assert(fc.property(steps, fc.infiniteStream(fc.nat()), (all, picks) => {
    const node = new TokenPassing(0, IDLE_MS);
    let waiting: number[] = [];
    let due: number[] = [];
    let requests = 0;
    node.receive(tokenFor([0, 1]), 0);
    for (const step of all) {
      if (step === "lock") {
        waiting.push(++requests);
        node.lock({ id: requests, isGuarded: false });
      } else if (step === "visit") {
        due = [...waiting];
        node.receive(node.pass(), 0);
      } else if (step === "withdraw") {
        const id = picks.next().value! % (requests + 1);
        waiting = waiting.filter((each) => each !== id);
        due = due.filter((each) => each !== id);
        assert.equal(node.unlock(id, 0), false);
      } else if (due.length > 0) {
        assert.equal(node.grant().id, due.shift());
        assert.equal(node.nextStep(true, 0), "hold");
        assert.equal(node.unlock(waiting.shift()!, 0), true);
      }
      assert.equal(node.nextStep(true, 0), due.length > 0 ? "grant" : "pass");
      assert.deepEqual(node.queue.map(({ id }) => id), waiting);
    }
  }));
});
