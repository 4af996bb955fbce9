import assert from "node:assert/strict";
import { decodeValue, encodeValue } from "../../../src/codec/msgpack.ts";
import {
  decodeListPart,
  encodeListPart,
  LIST_KIND,
  type RingListPart,
  splitList,
} from "../../../src/token_ring/wire/list_datagrams.ts";

const MACHINES = Array.from({ length: 64 }, (_, i) => ({
  name: `${"node-".repeat(8)}${i}`,
  address: {
    host: i % 2 === 0 ? `2001:db8::${i}` : `${"very-long.".repeat(9)}example.com`,
    port: 7001,
  },
}));
const HEAD = {
  group: 77,
  from: 3,
  leaseMs: 1500,
  wantsReply: true,
  size: MACHINES.length,
  phase: "quorum",
} as const;

Deno.test("a list arrives in parts that fit into datagrams", () => {
  const read: RingListPart["machines"][number][] = [];
  for (const part of splitList(MACHINES)) {
    const bytes = encodeListPart({ ...HEAD, ...part });
    assert.ok(bytes.length <= 1200, `${bytes.length} bytes`);
    const { firstIndex, machines, ...head } = decodeListPart(bytes)!;
    assert.deepEqual(head, HEAD);
    assert.equal(firstIndex, read.length);
    read.push(...machines);
  }
  assert.deepEqual(read, MACHINES);
});

Deno.test("a part has version 1, and ends with its sender's phase unless the sender waits", () => {
  for (const [phase, tail] of [["waiting", []], ["started", [0]], ["quorum", [1]]] as const) {
    const part = { ...HEAD, firstIndex: 0, machines: [], phase };
    const elements = [1, LIST_KIND, 77, 3, 1500, true, 64, 0, [], ...tail];
    assert.deepEqual(decodeValue(encodeListPart(part)), elements);
    assert.deepEqual(decodeListPart(encodeListPart(part)), part);
  }
});

Deno.test("the last element of a part from release 0.2.0 is read as a phase", () => {
  const phaseOf = (ageMs) =>
    decodeListPart(encodeValue([1, LIST_KIND, 77, 3, 1500, false, 64, 0, [], ageMs]))?.phase;
  assert.deepEqual([812.5, null].map(phaseOf), ["quorum", "waiting"]);
});

Deno.test("other datagrams aren't decoded as parts of a list", () => {
  const valid = { ...HEAD, firstIndex: 62, machines: MACHINES.slice(0, 2) };
  const elements = decodeValue(encodeListPart(valid)) as unknown[];
  assert.equal(elements[1], LIST_KIND);
  assert.equal(
    decodeListPart(encodeListPart({ ...valid, firstIndex: 63 })),
    null,
    "beyond the end",
  );
  assert.equal(
    decodeListPart(encodeListPart({ ...valid, size: 3, firstIndex: 0 })),
    null,
    "no sender",
  );
  const wrong: [number, unknown][] = [[0, 2], [1, 25], [2, -1], [4, "1s"], [6, 65], [8, ["a"]]];
  for (const [i, value] of [...wrong, [8, ["a", "nowhere"]], [8, ["a\n", "b:1"]]] as const) {
    assert.equal(decodeListPart(encodeValue(elements.with(i as number, value))), null, `${i}`);
  }
  for (const bytes of [[], [0xc1], [0x91, 1]]) {
    assert.equal(decodeListPart(Uint8Array.from(bytes)), null);
  }
});
