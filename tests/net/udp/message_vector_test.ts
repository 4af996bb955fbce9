import assert from "node:assert/strict";
import { MessageVector } from "../../../src/net/udp/message_vector.ts";
import { linuxTest } from "./datagrams.ts";

linuxTest("a part may reach the end of the data", () => {
  const vector = new MessageVector(2, 3, 100);
  vector.data.set([1, 2, 3], 97);
  vector.setPart(1, 2, 97, 3);
  assert.deepEqual(vector.part(1, 2), Uint8Array.of(1, 2, 3));
});

linuxTest("a part outside the vector is rejected, and changes no header", () => {
  const vector = new MessageVector(2, 3, 100);
  const headers = vector.headers.slice();
  const valid = { message: 0, index: 0, start: 0, length: 1 };
  const changes = [
    [{ message: -1 }, { message: 2 }, { message: NaN }],
    [{ index: -1 }, { index: 3 }, { index: NaN }],
    [{ start: -1 }, { start: 100 }, { start: NaN }],
    [{ length: -1 }, { length: 101 }, { length: NaN }],
  ].flat();
  for (const change of changes) {
    const { message, index, start, length } = { ...valid, ...change };
    assert.throws(() => vector.setPart(message, index, start, length), RangeError);
  }
  assert.throws(() => vector.prepareSend(2, new Uint8Array(28)), RangeError);
  assert.throws(() => vector.prepareReceive(2), RangeError);
  assert.throws(() => vector.setSegmentBytes(2, 10), RangeError);
  assert.deepEqual(vector.headers, headers);
});
