import assert from "node:assert/strict";
import fc from "fast-check";
import type { ProcessId } from "../../../src/base/process.ts";
import type { RingMessage } from "../../../src/token_ring/protocol/messages.ts";
import { effort } from "../../effort.ts";
import { assertServed, epochsOf, hold, LEASE_MS, REPAIR_MS, startedRing } from "./started_ring.ts";
import { HOP_MS, VirtualRing } from "./virtual_ring.ts";

/** Cuts all links between one part and the others, in both directions. */
function split(ring: VirtualRing, ...parts: readonly (readonly ProcessId[])[]): void {
  const partOf = (node: ProcessId) => parts.findIndex((part) => part.includes(node));
  ring.fate = (from, to) => partOf(from) === partOf(to) ? [HOP_MS] : [];
}

/** Cuts single links in one direction. */
function cut(ring: VirtualRing, isCut: (from: ProcessId, to: ProcessId) => boolean): void {
  ring.fate = (from, to) => isCut(from, to) ? [] : [HOP_MS];
}

function heal(ring: VirtualRing): void {
  ring.fate = () => [HOP_MS];
}

Deno.test("in a partition, the larger part grants the lock, and the smaller reports no quorum", () => {
  for (const small of [[0, 1], [1, 3], [2, 4], [4]]) {
    const ring = startedRing(5);
    const large = [0, 1, 2, 3, 4].filter((node) => !small.includes(node));
    split(ring, small, large);
    const waiting = small.map((node) => [node, ring.lock(node, 1)] as const);
    assertServed(ring, large, 2 * REPAIR_MS);
    ring.run(5000);
    for (const [node, request] of waiting) {
      assert.equal(ring.isGranted(node, request), false);
      assert.equal(ring.ring(node).status.hasQuorum, false, `${node} of ${small}`);
    }
    for (const node of large) assert.equal(ring.ring(node).status.hasQuorum, true, `${node}`);
    heal(ring);
    ring.runUntilGranted(waiting, REPAIR_MS);
    ring.runUntil(() => ring.running.every((node) => ring.members(node).length === 5), REPAIR_MS);
    ring.run(2000);
    assert.equal(ring.owners.length, 1);
    for (const node of ring.running) assert.equal(ring.ring(node).status.hasQuorum, true);
  }
});

Deno.test("candidates without a majority use up hardly any epochs, however long that lasts", () => {
  const ring = startedRing(5);
  for (const node of [2, 3, 4]) ring.kill(node);
  ring.run(5000);
  const latestVote = () => Math.max(0, ...ring.of("stored").map(({ vote }) => vote.epoch));
  const before = latestVote();
  ring.run(600_000);
  assert.ok(latestVote() <= before + 1, `${latestVote()} after ${before}`);
  ring.boot(2);
  ring.runUntil(() => ring.owners.length === 1, REPAIR_MS);
});

Deno.test("without a majority in any part no request is served; after healing all are", () => {
  const ring = startedRing(5);
  split(ring, [0, 1], [2, 3], [4]);
  ring.run(LEASE_MS);
  const requests = ring.running.map((node) => [node, ring.lock(node, 1)] as const);
  ring.run(10_000);
  assert.deepEqual(ring.grants, []);
  for (const node of ring.running) assert.equal(ring.ring(node).status.hasQuorum, false, `${node}`);
  heal(ring);
  ring.runUntilGranted(requests, 2 * REPAIR_MS);
  ring.run(5000);
  assert.equal(ring.owners.length, 1);
});

Deno.test("a node that can send but not receive doesn't disturb the others", () => {
  for (const deaf of [0, 2, 4]) {
    const ring = startedRing(5);
    cut(ring, (_from, to) => to === deaf);
    const others = ring.running.filter((node) => node !== deaf);
    ring.run(REPAIR_MS); // The token is recreated without it.
    const before = epochsOf(ring).length;
    ring.run(20_000);
    assertServed(ring, others, 200);
    assert.equal(epochsOf(ring).length, before, "and then goes round without it");
    heal(ring);
    assertServed(ring, ring.running, REPAIR_MS);
    assert.ok(epochsOf(ring).length <= before + 1);
  }
});

Deno.test("whenever one of three stops receiving, the other two go on", () => {
  for (let seed = 1; seed <= effort(30); seed++) {
    const ring = startedRing(3, 1000, { seed });
    const deaf = seed % 3;
    ring.run(seed * 100);
    cut(ring, (_from, to) => to === deaf);
    // With a request, it would keep the token and ask for a lease for ever.
    if (seed % 2 === 0) ring.lock(deaf, 1);
    ring.run(seed % 5 * 400);
    assertServed(ring, ring.running.filter((node) => node !== deaf), 2 * REPAIR_MS);
  }
});

Deno.test("a candidate that hears nothing delays the others only once", () => {
  const ring = startedRing(3);
  ring.kill(0);
  const lastToken = { epoch: 1, sequence: 1e6 };
  const request = ring.lock(1, 1);
  for (let i = 0; i < 2 * REPAIR_MS / 200; i++) {
    for (const node of [1, 2]) {
      ring.forge(0, node, { type: "propose", epoch: 2, incarnation: 1, lastToken });
    }
    ring.run(200);
  }
  assert.ok(ring.isGranted(1, request));
});

Deno.test("an unanswered owner that keeps its token doesn't keep the lock from others", () => {
  const ring = startedRing(3);
  const { view } = ring.ring(0).status;
  ring.kill(0);
  const request = ring.lock(1, 1);
  for (let sentAt = 0; sentAt < REPAIR_MS; sentAt += 100) {
    const state = { epoch: 1, sequence: 1e6, view, incarnation: 1, sentAt };
    for (const node of [1, 2]) {
      ring.forge(0, node, {
        type: "renew",
        ...state,
        isLease: true,
        fenceLimit: 0,
        fence: null,
        hasQuorum: false,
      });
    }
    ring.run(100);
  }
  assert.ok(ring.isGranted(1, request));
});

Deno.test("a resting token isn't passed to a node that has stopped answering", () => {
  const ring = startedRing(3, 1000);
  ring.runUntil(() => ring.of("arrived").at(-1)!.node === 1);
  ring.runUntil(() => ring.of("arrived").at(-1)!.node === 0);
  cut(ring, (_from, to) => to === 1);
  ring.run(10_000);
  assert.equal(epochsOf(ring).length, 1);
  assert.deepEqual(ring.members(0), [0, 2]);
});

Deno.test("a node has a quorum only while a majority answers it, wherever the token is", () => {
  const faults: Record<string, (from: ProcessId, to: ProcessId) => boolean> = {
    mute: (from) => from === 2,
    deaf: (_from, to) => to === 2,
    "only the holder answers": (from, to) => from === 2 && to !== 0,
  };
  for (const [name, isCut] of Object.entries(faults)) {
    const ring = startedRing(5);
    hold(ring, 0);
    const quorums = () => ring.running.map((node) => ring.ring(node).status.hasQuorum);
    cut(ring, isCut);
    ring.run(2 * LEASE_MS);
    assert.deepEqual(quorums(), [true, true, false, true, true], name);
    heal(ring);
    ring.run(LEASE_MS / 5);
    assert.deepEqual(quorums(), [true, true, true, true, true], name);
    assert.deepEqual(ring.of("lost"), [], name);
  }
});

Deno.test("a joiner that can send but not receive isn't added to the view", () => {
  const ring = new VirtualRing({ size: 5, idleHoldMs: 100, absent: [3] });
  cut(ring, (_from, to) => to === 3);
  ring.start(0);
  ring.runUntil(() => ring.members(4).length === 4);
  ring.boot(3);
  ring.lock(3);
  ring.run(20_000);
  assertServed(ring, [0, 1, 2, 4], 200);
  assert.equal(epochsOf(ring).length, 1, "the token is never lost to it");
});

Deno.test("a node that can receive but not send is bypassed, and comes back", () => {
  const ring = startedRing(5);
  cut(ring, (from) => from === 2);
  assertServed(ring, [0, 1, 3, 4], 2 * REPAIR_MS);
  ring.run(5000);
  const before = epochsOf(ring).length;
  ring.run(20_000);
  assert.ok(
    epochsOf(ring).length <= before + 1,
    `${epochsOf(ring).length} epochs, ${before} before`,
  );
  heal(ring);
  assertServed(ring, ring.running, REPAIR_MS);
});

Deno.test("while one direction of a link is cut, all nodes are served repeatedly", () => {
  for (const [sender, receiver] of [[1, 2], [2, 1], [4, 0], [0, 3]] as const) {
    const ring = startedRing(5);
    cut(ring, (from, to) => from === sender && to === receiver);
    for (let round = 0; round < 3; round++) assertServed(ring, ring.running, 3 * REPAIR_MS);
  }
});

Deno.test("while two nodes can't reach each other, all nodes are served repeatedly", () => {
  const ring = startedRing(5);
  cut(ring, (from, to) => from + to === 3 && from * to === 2);
  for (let round = 0; round < 3; round++) assertServed(ring, ring.running, 3 * REPAIR_MS);
});

Deno.test("no node starves behind cut links while all nodes run jobs in a loop", () => {
  const scenes = [
    // Node 2 doesn't hear the requests of its successor, and forgets them during a long job.
    { size: 3, jobMs: 1000, links: ["0>2"] },
    { size: 3, jobMs: 1000, links: ["0>2", "2>0"] },
    // Node 0 removes one successor and moves the other. Admitting the first undoes that move.
    { size: 5, jobMs: 200, links: ["0>2", "1>0"] },
    { size: 5, jobMs: 1000, links: ["0>1", "2>0"] },
    // Node 0 has lost both of its neighbors.
    { size: 5, jobMs: 1000, links: ["0>1", "0>4"] },
  ];
  for (const { size, jobMs, links } of scenes) {
    const ring = startedRing(size);
    cut(ring, (from, to) => links.includes(`${from}>${to}`));
    const requests = ring.running.map((node) => ring.lock(node, jobMs));
    const runJobs = (durationMs: number) => {
      for (const until = ring.now + durationMs; ring.now < until; ring.run(100)) {
        for (const node of ring.running) {
          if (ring.isGranted(node, requests[node]!)) requests[node] = ring.lock(node, jobMs);
        }
      }
    };
    runJobs(8 * LEASE_MS);
    const grantsBefore = ring.grants.length;
    runJobs(6 * size * jobMs);
    const served = new Set(ring.grants.slice(grantsBefore));
    assert.deepEqual(ring.running.filter((node) => !served.has(node)), [], `${links} of ${size}`);
  }
});

Deno.test("a holder that reaches a majority but receives nothing loses the lock in time", () => {
  const ring = startedRing(5);
  hold(ring, 0);
  ring.run(1000);
  cut(ring, (_from, to) => to === 0);
  const since = ring.now;
  ring.lock(2, 1);
  ring.runUntil(() => ring.of("lost", 0).length === 1, LEASE_MS);
  // Until then it kept renewing, and the others promised not to vote.
  ring.runUntil(() => ring.of("granted", 2).length === 1, 2 * REPAIR_MS);
  assert.ok(ring.now - since <= 2 * REPAIR_MS);
});

Deno.test("candidates that campaign at the same moment soon agree, at any distance", () => {
  for (const size of [2, 3, 5, 20]) {
    for (const hopMs of [0.1, 5, 60]) {
      for (let seed = 1; seed <= 5; seed++) {
        const ring = new VirtualRing({ size, seed, leaseMs: LEASE_MS });
        ring.fate = () => [hopMs];
        for (let node = 0; node < size; node++) ring.start(node);
        ring.runUntil(() => ring.of("arrived").length > 0, 2 * LEASE_MS);
      }
    }
  }
});

Deno.test("all nodes are killed and started again at once: there is one token soon", () => {
  for (let seed = 1; seed <= effort(20); seed++) {
    const ring = startedRing(5, 100, { seed });
    for (const node of ring.running) ring.restart(node);
    const before = epochsOf(ring).length;
    assertServed(ring, ring.running, 2 * REPAIR_MS);
    assert.equal(epochsOf(ring).length, before + 1);
  }
});

Deno.test("a node that resumes after a long pause does no harm and is served", () => {
  for (const pauseMs of [300, 1000, 2000, 10_000]) {
    const ring = startedRing(5);
    ring.runUntil(() => ring.owners[0] === 2);
    ring.pause(2);
    ring.run(pauseMs);
    ring.resume(2);
    assertServed(ring, ring.running, REPAIR_MS);
    ring.run(5000);
    assert.equal(ring.owners.length, 1);
  }
});

Deno.test("all nodes are paused for longer than the lease, and resume", () => {
  const ring = startedRing(5);
  ring.lock(1, 10);
  ring.lock(3, 10);
  for (const node of ring.running) ring.pause(node);
  ring.run(10_000);
  for (const node of ring.running) ring.resume(node);
  assertServed(ring, ring.running, 2 * REPAIR_MS);
});

Deno.test("clocks that differ by a hundredth, and are set differently, change nothing", () => {
  const ring = new VirtualRing({
    size: 5,
    clock: (node, trueMs) => trueMs * (node % 2 === 0 ? 0.995 : 1.005) + 1e5 * (5 - node),
  });
  ring.start(0);
  hold(ring, 1);
  ring.run(10_000);
  assert.deepEqual(ring.of("lost"), []);
  ring.kill(1);
  assertServed(ring, ring.running, REPAIR_MS); // The virtual ring checks by the holder's clock.
});

/** A fault, and how long it lasts. */
const faults = fc.array(
  fc.record({
    what: fc.constantFrom("split", "deaf", "mute", "kill", "pause", "loss", "late", "leave"),
    node: fc.nat(4),
    other: fc.nat(4),
    ms: fc.integer({ min: 1, max: 2500 }),
  }),
  { minLength: 1, maxLength: 12 },
);

Deno.test("under any faults the lock is exclusive, and in the end all nodes are served", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 1e6 }), faults, (seed, all) => {
      const ring = startedRing(5, 50, { seed });
      const absent = new Set<ProcessId>();
      let sent = seed;
      for (const { what, node, other, ms } of all) {
        const isThere = ring.running.includes(node);
        heal(ring);
        if (what === "split") split(ring, [node, other], [0, 1, 2, 3, 4]);
        else if (what === "deaf") cut(ring, (_from, to) => to === node);
        else if (what === "mute") cut(ring, (from) => from === node);
        else if (what === "loss") ring.fate = () => sent++ % 3 === 0 ? [] : [HOP_MS];
        else if (what === "late") ring.fate = () => [HOP_MS + sent++ * 7919 % 400, 800];
        else if (isThere && what === "kill") {
          ring.restart(node);
          absent.delete(node); // If it was about to leave, it isn't any more.
        } else if (isThere && what === "pause") ring.pause(node);
        else if (isThere && what === "leave") {
          ring.leave(node);
          absent.add(node);
        }
        for (const each of [node, other]) if (ring.running.includes(each)) ring.lock(each, ms / 2);
        ring.run(ms);
        if (isThere && what === "pause") ring.resume(node);
        for (const each of absent) {
          if (ring.running.includes(each)) continue;
          ring.boot(each);
          absent.delete(each);
        }
      }
      heal(ring);
      ring.run(1000); // Nodes that were leaving have left.
      for (const each of absent) if (!ring.running.includes(each)) ring.boot(each);
      assertServed(ring, ring.running, 12 * 2500 + 3 * REPAIR_MS);
      ring.run(3000);
      assert.equal(ring.owners.length, 1);
    }),
    { numRuns: effort(50) },
  );
});

Deno.test("a promise redirected to another candidate creates no second token", () => {
  for (let seed = 1; seed <= effort(20); seed++) {
    const ring = new VirtualRing({ size: 3, seed });
    const promises: { to: ProcessId; message: RingMessage }[] = [];
    ring.fate = (from, to, message) => {
      if (message.type === "promise") promises.push({ to, message });
      // Candidates that hear each other would give way.
      return from + to === 1 + 2 ? [] : [HOP_MS];
    };
    const requests = [1, 2].map((node) => [node, ring.lock(node, 1)] as const);
    for (const [node] of requests) ring.start(node);
    while (!requests.every(([node, request]) => ring.isGranted(node, request))) {
      ring.run(HOP_MS);
      for (const { to, message } of promises.splice(0)) ring.forge(0, 1 + 2 - to, message);
    }
  }
});

Deno.test("every node notices a machine that crashes while the lock is held", () => {
  const ring = startedRing(5);
  hold(ring, 0);
  ring.kill(4);
  ring.runUntil(() => ring.running.every((node) => ring.ring(node).isAwaited(4)), 7 * LEASE_MS);
  ring.boot(4);
  ring.runUntil(() => ring.running.every((node) => !ring.ring(node).isAwaited(4)), 2 * LEASE_MS);
});
