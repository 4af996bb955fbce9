/** Tests that no well-formed input breaks an invariant of a node, however little sense it makes. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { FENCE_BLOCK, MAX_FENCE } from "../../../src/token_ring/protocol/fencing.ts";
import { MAX_EPOCH } from "../../../src/token_ring/protocol/messages.ts";
import { machineIdOf } from "../../../src/token_ring/protocol/start_rule.ts";
import { TokenRing } from "../../../src/token_ring/protocol/token_ring.ts";
import { RingDatagramCodec } from "../../../src/token_ring/wire/ring_datagrams.ts";
import { effort } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";
import { RING_MESSAGES } from "../wire/ring_fixture.ts";
import { linesOf } from "./machines.ts";

const TYPES = [...Object.keys(RING_MESSAGES), "token", "support", "support", "promise"];
const LINES = linesOf("abcde");

/** Returns values for the fields of all messages, close enough to the node's state to affect it. */
function drawFields(pick, nodes, status, now) {
  const drawVersion = () => ({
    epoch: Math.min(MAX_EPOCH, Math.max(1, status.epoch + pick(-1, 0, 0, 0, 0, 1, 2))),
    sequence: Math.max(0, status.sequence + pick(-1, 0, 1, 5)),
  });
  const drawNodes = () => nodes.filter(() => pick(true, true, false));
  const drawProcess = () => ({ incarnation: pick(1, 1, 1, 2), next: pick(null, ...nodes) });
  const view = {
    number: pick(0, status.view.number + 1),
    members: drawNodes().map((node) => ({ node, ...drawProcess() })),
  };
  const fence = pick(0, 5, 5, FENCE_BLOCK - 1, MAX_FENCE - 1, MAX_FENCE);
  const drawIds = () => drawNodes().map((node) => machineIdOf(LINES[node]));
  return {
    ...drawVersion(),
    ...drawProcess(),
    toIncarnation: pick(1, 1, 1, 2),
    token: { ...drawVersion(), fence, view, waiting: drawNodes() },
    lastToken: drawVersion(),
    view,
    viewNumber: view.number,
    sentAt: now + pick(0, 0, -500, 500),
    isLease: pick(true, true, false),
    fence: pick(null, 7),
    hasQuorum: pick(true, false),
    highestEpoch: drawVersion().epoch,
    waitMs: pick(0, 100),
    fenceLimit: pick(0, FENCE_BLOCK, FENCE_BLOCK, FENCE_BLOCK, MAX_FENCE),
    isBinding: pick(true, false),
    stateId: pick(1, 1, 1, 2),
    hasTakenPart: pick(true, false),
    leaseMs: pick(0, 1000),
    previous: pick([], [], [{ machines: drawIds(), gone: drawIds() }]),
    stateIds: pick([], [1], [2]),
    absent: drawIds(),
    floor: pick(0, drawVersion().epoch),
  };
}

/** Returns the options of node 0, with a state file that needn't be consistent. */
function drawOptions(pick, size) {
  const lines = LINES.slice(0, size);
  return {
    self: 0,
    size,
    incarnation: 1,
    next: null,
    leaseMs: 1000,
    idleHoldMs: 100,
    startQuorum: pick("majority", "all"),
    vote: { epoch: pick(0, 0, 1, 3, MAX_EPOCH), candidate: pick(0, 1, 63) },
    isQuarantined: pick(true, false),
    history: {
      lines,
      state: {
        list: pick([], lines, lines, linesOf("abx")),
        stateId: pick(0, 1),
        start: pick(null, { stateIds: [1], absent: [], floor: 0, fenceLimit: 0 }),
        previous: pick([], [], [linesOf("ab")], [[]]),
        longestLeaseMs: pick(0, 1000),
        floor: pick(0, 0, 2, 2, MAX_EPOCH),
        hasTakenPart: pick(true, false),
        ownLine: "",
      },
      deadNames: pick([], ["b"]),
      unixTimeMs: () => pick(0, 0, 1e18),
    },
  };
}

Deno.test("random well-formed messages and state files break no invariant", () => {
  const random = new Random(firstSeed());
  const pick = (...values) => values[random.below(values.length)];
  const outputs = new Set();
  const outbox = new Proxy({}, { get: (_, name) => () => outputs.add(name) }) as never;
  for (let run = 0; run < effort(400); run++) {
    let now = 0;
    let request = 0;
    const size = pick(1, 2, 3, 3, 5);
    const nodes = Array.from({ length: size }, (_, node) => node);
    const numbers = pick(undefined, nodes.toReversed());
    const codecs = nodes.map((self) => new RingDatagramCodec({ group: 1, self, size, numbers }));
    const ring = new TokenRing(drawOptions(pick, size), outbox, random, now);
    const otherInputs = [
      () => ring.start(now),
      () => ring.lock(++request, now, pick(true, false)),
      () => ring.unlock(request - pick(0, 1, 2), now),
      () => ring.tick(now += pick(100, 1000)),
      () => ring.slept(pick(1, 1000), now),
      () => ring.setStartQuorum("majority", now),
      () => ring.declareDead(["x"], now),
      () => ring.onOtherList(linesOf("abx"), 1000, pick("waiting", "started", "quorum"), now),
    ];
    for (let step = 0; step < 300; step++) {
      now += pick(0, 1, 30);
      if (step === 280) ring.leave(now);
      if (random.chance(0.3)) pick(...otherInputs)();
      const message = { type: pick(...TYPES), ...drawFields(pick, nodes, ring.status, now) };
      const decoded = codecs[0].decode(pick(...codecs).encode(message));
      if (typeof decoded === "object") ring.receive(decoded.from, decoded.message, now);
    }
  }
  for (
    const output of [
      "storeVote",
      "storeFenceLimit",
      "storeListState",
      "granted",
      "extended",
      "lost",
      "left",
    ]
  ) {
    assert.ok(outputs.has(output), `no input led to ${output}`);
  }
});
