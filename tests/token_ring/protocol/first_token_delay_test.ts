import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import type { TokenRingOutbox } from "../../../src/token_ring/protocol/outbox.ts";
import type { TokenRingOptions } from "../../../src/token_ring/protocol/ring_options.ts";
import { TokenRing } from "../../../src/token_ring/protocol/token_ring.ts";

/** When node 0 of three, which has heard these nodes, first asks for votes, and in which epoch. */
function firstProposal(heard: readonly number[], more: Partial<TokenRingOptions> = {}) {
  const proposals: [at: number, epoch: number][] = [];
  let now = 0;
  const outbox: Partial<TokenRingOutbox> = {
    send: (_to, message) =>
      void (message.type === "propose" && proposals.push([now, message.epoch])),
    quorumChanged: () => {},
  };
  const options = {
    self: 0,
    size: 3,
    incarnation: 1,
    next: null,
    leaseMs: 1500,
    idleHoldMs: 100,
    vote: { epoch: 0, candidate: 0 },
    isQuarantined: false,
    ...more,
  };
  const ring = new TokenRing(options, outbox as TokenRingOutbox, new Random([1]), now);
  for (const node of heard) ring.receive(node, { type: "hello", incarnation: 2, next: null }, now);
  ring.start(now);
  while (proposals.length === 0) ring.tick(now = ring.deadline);
  if (options.otherRingsEpochFloor === undefined) return proposals[0];
  ring.receive(1, { type: "refuse", epoch: 1, highestEpoch: 0, waitMs: 0 }, now);
  return proposals.at(-1);
}

Deno.test("the first token is delayed only while a machine is silent", () => {
  assert.deepEqual(firstProposal([1], { firstTokenDelayMs: 1000 }), [1000, 1]);
  assert.deepEqual(firstProposal([1, 2], { firstTokenDelayMs: 1000 }), [0, 1]);
});

Deno.test("a node makes its token above the epochs of its other rings", () => {
  assert.deepEqual(firstProposal([1, 2], { otherRingsEpochFloor: 8 }), [0, 9]);
});
