import assert from "node:assert/strict";
import fc from "fast-check";
import { MAX_NODES, type RingMember } from "../../../src/token_ring/protocol/messages.ts";
import {
  findOverruledMembers,
  findSuccessor,
  NO_VIEW,
  sortIntoRingOrder,
  viewIncludes,
} from "../../../src/token_ring/protocol/ring_view.ts";

/** Returns members with incarnation 100 + node, and these preferred successors. */
function makeMembers(preferences: Readonly<Record<number, number | null>>): RingMember[] {
  return Object.entries(preferences)
    .map(([node, next]) => ({ node: Number(node), incarnation: 100 + Number(node), next }));
}

/** Returns the ring order, starting at node 0. */
function ringOrder(preferences: Readonly<Record<number, number | null>>): number[] {
  const order = sortIntoRingOrder(makeMembers(preferences)).map(({ node }) => node);
  const first = order.indexOf(0);
  return [...order.slice(first), ...order.slice(0, first)];
}

/** Returns each member's successor. */
function successors(ring: readonly RingMember[]): Map<number, number> {
  return new Map(ring.map(({ node }, i) => [node, ring[(i + 1) % ring.length]!.node]));
}

/**
 * Any members in any order, some with a preferred successor, which may be absent or the member
 * itself.
 */
const anyMembers = fc.uniqueArray(fc.nat(MAX_NODES - 1), { minLength: 1, maxLength: 12 }).chain(
  (nodes) =>
    fc.tuple(...nodes.map((node) =>
      fc.record({
        node: fc.constant(node),
        incarnation: fc.constant(100 + node),
        next: fc.option(fc.oneof(fc.constantFrom(...nodes), fc.nat(MAX_NODES - 1))),
      })
    )),
);

Deno.test("without preferences the ring is in the order of the file", () => {
  assert.deepEqual(ringOrder({ 4: null, 0: null, 2: null }), [0, 2, 4]);
});

Deno.test("a preferred successor is honored", () => {
  assert.deepEqual(ringOrder({ 0: 2, 1: null, 2: null }), [0, 2, 1]);
  assert.deepEqual(ringOrder({ 0: 3, 1: null, 2: null, 3: 1 }), [0, 3, 1, 2]);
});

Deno.test("a ring can be the other way round", () => {
  assert.deepEqual(ringOrder({ 0: 3, 1: 0, 2: 1, 3: 2 }), [0, 3, 2, 1]);
});

Deno.test("a preference for an absent node or for the node itself is ignored", () => {
  assert.deepEqual(ringOrder({ 0: 7, 1: 1, 2: null }), [0, 1, 2]);
});

Deno.test("preferences that would form two rings are honored as far as they form one", () => {
  const order = ringOrder({ 0: 1, 1: 0, 2: 3, 3: 2 });
  assert.deepEqual(order.toSorted(), [0, 1, 2, 3]);
  assert.deepEqual(order, [0, 1, 2, 3]);
});

Deno.test("for any preferences, the result is one ring of all members with their incarnations", () => {
  fc.assert(fc.property(anyMembers, (members) => {
    const ring = sortIntoRingOrder(members);
    const byNode = (one: RingMember, other: RingMember) => one.node - other.node;
    assert.deepEqual(ring.toSorted(byNode), members.toSorted(byNode));
  }));
});

Deno.test("all nodes order the same members in the same way, whatever order they learned of them in", () => {
  fc.assert(fc.property(anyMembers, fc.infiniteStream(fc.nat()), (members, keys) => {
    const shuffled = members.map((member) => [keys.next().value!, member] as const)
      .sort(([one], [other]) => one - other).map(([, member]) => member);
    assert.deepEqual(sortIntoRingOrder(shuffled), sortIntoRingOrder(members));
  }));
});

Deno.test("the only preference in a ring is honored", () => {
  fc.assert(fc.property(anyMembers, fc.nat(), fc.nat(), (members, fromIndex, toIndex) => {
    const plain = members.map((member) => ({ ...member, next: null }));
    const from = plain[fromIndex % plain.length]!;
    const to = plain[toIndex % plain.length]!;
    if (from === to) return;
    const ring = sortIntoRingOrder(
      plain.map((member) => member === from ? { ...member, next: to.node } : member),
    );
    assert.equal(successors(ring).get(from.node), to.node);
  }));
});

Deno.test("preferences that form one ring are all honored", () => {
  const rings = fc.uniqueArray(fc.nat(MAX_NODES - 1), { minLength: 2, maxLength: 12 });
  fc.assert(fc.property(rings, (nodes) => {
    const preferences = new Map(nodes.map((node, i) => [node, nodes[(i + 1) % nodes.length]!]));
    const members = nodes.map((node) => ({ node, incarnation: 1, next: preferences.get(node)! }));
    assert.deepEqual(successors(sortIntoRingOrder(members)), preferences);
  }));
});

Deno.test("the token goes from each member to the next, and from the last to the first", () => {
  const view = { number: 1, members: makeMembers({ 0: null, 2: null, 5: null }) };
  assert.deepEqual([0, 2, 5].map((node) => findSuccessor(view, node)?.node), [2, 5, 0]);
});

Deno.test("a node that is alone or in no view has no successor", () => {
  assert.equal(findSuccessor({ number: 1, members: makeMembers({ 3: null }) }, 3), null);
  assert.equal(findSuccessor(NO_VIEW, 3), null);
});

Deno.test("a view includes a process, and not the one that ran before it", () => {
  const view = { number: 1, members: makeMembers({ 0: null, 1: null }) };
  assert.ok(viewIncludes(view, 1, 101));
  assert.equal(viewIncludes(view, 1, 100), false);
  assert.equal(viewIncludes(view, 2, 102), false);
});

Deno.test("a member is overruled if its successor is taken, or would close a smaller circle", () => {
  const overruled = (preferences) =>
    findOverruledMembers(makeMembers(preferences)).map(({ node }) => node);
  assert.deepEqual(overruled({ 0: 2, 1: 2, 2: null }), [1]);
  assert.deepEqual(overruled({ 0: 1, 1: 0, 2: null }), [1]);
  assert.deepEqual(overruled({ 0: 2, 1: 0, 2: 1 }), [], "a full circle");
  assert.deepEqual(overruled({ 0: 7, 1: null }), [], "an absent successor");
});
