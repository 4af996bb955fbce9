import assert from "node:assert/strict";
import { MessageVector } from "../../../src/net/udp/message_vector.ts";
import { linuxTest } from "./datagrams.ts";

linuxTest("a payload may reach the end of the data", () => {
  const vector = new MessageVector(2, 100);
  vector.data.set([1, 2, 3], 97);
  vector.setPayload(1, 97, 3);
  assert.deepEqual(vector.datagrams(1), [Uint8Array.of(1, 2, 3)]);
});

linuxTest("a payload outside the vector is rejected, and changes nothing", () => {
  const vector = new MessageVector(2, 100);
  const bytes = new Uint8Array(vector.data.buffer);
  const before = bytes.slice();
  const valid = { message: 0, start: 0, length: 1 };
  const changes = [
    [{ message: -1 }, { message: 2 }, { message: NaN }],
    [{ start: -1 }, { start: 100 }, { start: NaN }],
    [{ length: -1 }, { length: 101 }, { length: NaN }],
  ].flat();
  for (const change of changes) {
    const { message, start, length } = { ...valid, ...change };
    assert.throws(() => vector.setPayload(message, start, length), RangeError);
  }
  assert.throws(() => vector.setAddress(2, new Uint8Array(28)), RangeError);
  assert.deepEqual(bytes, before);
});
