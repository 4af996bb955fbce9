import assert from "node:assert/strict";
import { rowChecksum } from "../../../../src/coordinator/host/sqlite/row_checksum.ts";

// The expected values are those of Python's zlib.crc32.
Deno.test("a row's checksum is the CRC-32 that format 3 specifies", () => {
  assert.equal(rowChecksum([7, 1_732_100_000_000, Uint8Array.of(1, 2, 3)]), 1287595741);
  assert.equal(rowChecksum(["é", Uint8Array.of(1), null, 0, null]), 3523534599);
  assert.equal(rowChecksum([null, "a"]), 2172890043);
});
