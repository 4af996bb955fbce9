/**
 * Encodes stream positions as the payload of a segment. A position is a process number and one of
 * its sequence numbers, 4 bytes each, big-endian.
 *
 * ```ts
 * import { positionCount, processAt, seqAt, writePositions } from "./positions.ts";
 *
 * const payload = writePositions([[2, 17]]);
 * console.assert(positionCount(payload) === 1 && processAt(payload, 0) === 2);
 * console.assert(seqAt(payload, 0) === 17);
 * ```
 */

import { readUint32 } from "../../base/bytes.ts";
import type { ProcessId } from "../../base/process.ts";
import { POSITION_BYTES } from "./frame.ts";

export function writePositions(positions: readonly (readonly [ProcessId, number])[]): Uint8Array {
  const payload = new Uint8Array(positions.length * POSITION_BYTES);
  const view = new DataView(payload.buffer);
  for (const [i, [process, seq]] of positions.entries()) {
    view.setUint32(i * POSITION_BYTES, process);
    view.setUint32(i * POSITION_BYTES + 4, seq);
  }
  return payload;
}

export function positionCount(payload: Uint8Array): number {
  return payload.length / POSITION_BYTES;
}

/** The process of position `i`. */
export function processAt(payload: Uint8Array, i: number): ProcessId {
  return readUint32(payload, i * POSITION_BYTES);
}

/** The sequence number of position `i`. */
export function seqAt(payload: Uint8Array, i: number): number {
  return readUint32(payload, i * POSITION_BYTES + 4);
}
