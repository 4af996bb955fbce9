import assert from "node:assert/strict";
import { writePositions } from "../../../../src/multicast/protocol/positions.ts";
import {
  decodeSegmentPart,
  decodeStateParts,
  encodeSegmentParts,
  encodeStateParts,
} from "../../../../src/multicast/protocol/views/transfer_encoding.ts";

const SIZE = 3;

Deno.test("a segment of each kind is read as it was written", () => {
  const payloads = [
    new Uint8Array(0),
    Uint8Array.of(1),
    new Uint8Array(4),
    writePositions([[2, 7]]),
  ];
  const segments = payloads.map((payload, kind) => ({
    sender: 1,
    seq: 2 ** 32 - 1,
    kind,
    payload,
  }));
  assert.deepEqual(
    [...encodeSegmentParts(segments)].map((part) => decodeSegmentPart(part, SIZE)),
    segments,
  );
});

Deno.test("a segment that is truncated or invalid for its kind is rejected", () => {
  const [whole] = encodeSegmentParts([{ sender: 1, seq: 1, kind: 0, payload: new Uint8Array(0) }]);
  for (let length = 0; length < whole!.length; length++) {
    assert.equal(decodeSegmentPart(whole!.subarray(0, length), SIZE), null, `${length} bytes`);
  }
  const wrong: [kind: number, payload: Uint8Array][] = [
    [2, new Uint8Array(3)],
    [3, new Uint8Array(0)],
    [3, new Uint8Array(7)],
    [3, writePositions([[0, 1], [SIZE, 1]])],
    [4, new Uint8Array(0)],
  ];
  for (const [kind, payload] of wrong) {
    const [part] = encodeSegmentParts([{ sender: 1, seq: 1, kind, payload }]);
    assert.equal(decodeSegmentPart(part!, SIZE), null, `kind ${kind}, ${payload.length} bytes`);
  }
});

Deno.test("a truncated state yields only the entries that are complete", () => {
  const state = { deliveredCounts: new Map([[7, 3], [8, 4]]), applicationState: new Uint8Array(0) };
  const [positions] = encodeStateParts(state);
  assert.deepEqual(decodeStateParts([positions!]), state);
  assert.deepEqual(
    decodeStateParts([positions!.subarray(0, 15)]).deliveredCounts,
    new Map([[7, 3]]),
  );
  assert.deepEqual(decodeStateParts([]).deliveredCounts, new Map());
});

Deno.test("a state says which messages its provider has delivered ahead of the group", () => {
  const aheadCounts = new Map([[2, 5], [7, 1]]);
  const state = {
    deliveredCounts: new Map([[1, 3], [2, 4]]),
    aheadCounts,
    applicationState: new Uint8Array(0),
  };
  const read = decodeStateParts([...encodeStateParts(state)]);
  assert.deepEqual(read.aheadCounts, aheadCounts);
  assert.deepEqual(read.deliveredCounts, new Map([[1, 3], [2, 4], [7, 0]]));
});
