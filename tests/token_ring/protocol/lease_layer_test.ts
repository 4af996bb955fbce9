import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { Acceptor } from "../../../src/token_ring/protocol/acceptor.ts";
import { FENCE_BLOCK } from "../../../src/token_ring/protocol/fencing.ts";
import { LeaseLayer } from "../../../src/token_ring/protocol/lease_layer.ts";
import type { Heartbeat, Token } from "../../../src/token_ring/protocol/messages.ts";
import { computeRingTiming, safeLeaseMs } from "../../../src/token_ring/protocol/ring_options.ts";
import { TokenPassing } from "../../../src/token_ring/protocol/token_passing.ts";
import { TokenRing } from "../../../src/token_ring/protocol/token_ring.ts";
import { TokenTransport } from "../../../src/token_ring/protocol/token_transport.ts";
import { ringContext } from "./ring_context.ts";

const LEASE_MS = 1000;
const NEEDED_MS = computeRingTiming(LEASE_MS).leaseNeededMs(0);
const SPAN_MS = safeLeaseMs(LEASE_MS);
const TOKEN: Token = {
  epoch: 2,
  sequence: 5,
  fence: 8,
  waiting: [],
  view: { number: 1, members: [] },
};

/** Node 0 of three, which has the token, a request for the lock, and a lease since time 0. */
function nodeWithLease() {
  const outputs: unknown[][] = [];
  const record = (method) => (...args) => void outputs.push([method, ...args]);
  const ignore = () => {};
  const [granted, extended, lost] = ["granted", "extended", "lost"].map(record);
  const outbox = {
    granted,
    extended,
    lost,
    send: ignore,
    quorumChanged: ignore,
    storeFenceLimit: ignore,
  } as never;
  const context = ringContext(LEASE_MS, { outbox });
  const ring = new TokenPassing(0, 100);
  const acceptor = new Acceptor(context, 0);
  const transport = new TokenTransport(context, ring, 0);
  const leases = new LeaseLayer(context, ring, acceptor, transport);
  const advance = (now) => leases.grantAndRenew(ring.nextStep(false, now), now);
  const support = (sentAt, fenceLimit = FENCE_BLOCK) => {
    const reply = { epoch: TOKEN.epoch, incarnation: 1, sentAt, isLease: true, fenceLimit };
    for (const node of [1, 2]) {
      leases.receiveHeartbeatAck(node, { type: "support", ...reply }, sentAt);
    }
  };
  ring.lock({ id: 7, isGuarded: false });
  ring.receive(TOKEN, 0);
  advance(0);
  assert.deepEqual(outputs, [], "there is no grant without a lease");
  support(0);
  return { ring, leases, outputs, advance, support };
}

Deno.test("a grant needs enough lease for its user to be warned of the expiry", () => {
  const late = nodeWithLease();
  late.advance(SPAN_MS - NEEDED_MS + 1);
  assert.deepEqual(late.outputs, []);
  const { advance, outputs } = nodeWithLease();
  advance(SPAN_MS - NEEDED_MS - 1);
  assert.deepEqual(outputs, [["granted", 7, 9, SPAN_MS]]);
});

Deno.test("the lease of another epoch's token allows no grant", () => {
  const { ring, advance, outputs } = nodeWithLease();
  ring.receive({ ...TOKEN, epoch: 3 }, 0);
  advance(0);
  assert.deepEqual(outputs, []);
});

Deno.test("more support extends the grant in use, and without it the grant is lost", () => {
  const { ring, leases, outputs, advance, support } = nodeWithLease();
  advance(0);
  support(300);
  assert.deepEqual(outputs.slice(1), [["extended", 7, 300 + SPAN_MS]]);
  assert.equal(leases.expiresAt, 300 + SPAN_MS);
  leases.revokeIfExpired(300 + SPAN_MS - 1);
  assert.equal(ring.holder?.id, 7);
  leases.revokeIfExpired(300 + SPAN_MS);
  leases.revokeIfExpired(300 + SPAN_MS);
  assert.deepEqual(outputs.slice(2), [["lost", 7]]);
  assert.deepEqual([ring.holder, leases.fence, leases.expiresAt], [null, null, Infinity]);
});

Deno.test("a released lease allows no grant", () => {
  const { leases, advance, outputs } = nodeWithLease();
  leases.release();
  advance(0);
  assert.deepEqual(outputs, []);
});

Deno.test("the next block of fencing numbers needs support that names its limit", () => {
  const { ring, advance, outputs, support } = nodeWithLease();
  ring.receive({ ...TOKEN, fence: FENCE_BLOCK }, 1);
  advance(1);
  support(1, FENCE_BLOCK);
  advance(1);
  assert.deepEqual(outputs, []);
  support(1, 2 * FENCE_BLOCK);
  advance(1);
  assert.deepEqual(outputs, [["granted", 7, FENCE_BLOCK + 1, 1 + SPAN_MS]]);
});

Deno.test("a reply from before the loss of the quorum starts no command", () => {
  const requests: Heartbeat[] = [];
  const fences: number[] = [];
  const ignore = () => {};
  const outbox = {
    send: (_to, message) => message.type === "renew" && message.isLease && requests.push(message),
    granted: (_request, fence) => fences.push(fence),
    extended: ignore,
    quorumChanged: ignore,
    storeFenceLimit: ignore,
    tokenArrived: ignore,
    viewChanged: ignore,
  } as never;
  const ring = new TokenRing(ringContext(LEASE_MS), outbox, new Random(1), 0);
  const view = { number: 1, members: [{ node: 0, incarnation: 1, next: null }] };
  ring.lock(7, 0);
  ring.receive(1, { type: "token", toIncarnation: 1, token: { ...TOKEN, view } }, 0);
  let now = 0;
  while (ring.status.hasQuorum !== false) ring.tick(now = ring.deadline);
  ring.receive(1, { ...requests.at(-1)!, type: "support" }, now + 300);
  assert.deepEqual(fences, []);
  ring.receive(1, { ...requests.at(-1)!, type: "support" }, now + 301);
  assert.deepEqual(fences, [9]);
});
