import assert from "node:assert/strict";
import fc from "fast-check";
import { computeParity, reconstructBlocks } from "../../../src/multicast/wire/erasure_code.ts";
import { effort } from "../../effort.ts";

Deno.test("any missing blocks are reconstructed from as many parities", () => {
  fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ minLength: 1, maxLength: 40 }), { minLength: 1, maxLength: 32 }),
      fc.infiniteStream(fc.nat()),
      (data, numbers) => {
        const next = (below: number) => numbers.next().value! % below;
        const missing = new Set(Array.from({ length: 1 + next(8) }, () => next(data.length)));
        const parities = new Map<number, Uint8Array>();
        while (parities.size < missing.size) {
          const j = next(20);
          parities.set(j, computeParity(data, j));
        }
        const restored = reconstructBlocks(
          data.map((block, i) => missing.has(i) ? null : block),
          parities,
        );
        const expected = data.filter((_, i) => missing.has(i));
        const length = [...parities.values()][0]!.length;
        for (const [i, block] of expected.entries()) {
          const filled = new Uint8Array(length);
          filled.set(block);
          assert.deepEqual(restored[i], filled);
        }
        assert.equal(restored.length, expected.length);
      },
    ),
    { numRuns: effort(300) },
  );
});
