/**
 * What transfers carry, as bytes: the state of a group for newcomers, and segments for members that
 * lack some.
 *
 * @module
 */

import { sumBy } from "../../../core/protocol/sum.ts";
import { join } from "../fragmentation.ts";
import { fitsKind, SegmentKind } from "../frame.ts";
import { positionCount, processAt, seqAt, writePositions } from "../positions.ts";
import type { Segment } from "../links/retained_segments.ts";
import type { Member } from "./view.ts";

/** The application's state is cut into parts of this size. */
const PART_BYTES = 64 * 1024;

/** The bytes before a segment's payload: its sender, its number and its kind. */
const SEGMENT_HEAD_BYTES = 9;

/** A group's state at the boundary of a view. */
export interface GroupState {
  /** How many messages of each process have been delivered, by its `id`. */
  readonly delivered: ReadonlyMap<number, number>;
  /** The counts that are higher in the application's state: in `fifo` and `causal` order, a provider may
   * have delivered messages before it was excluded that the group will deliver only later. */
  readonly ahead?: ReadonlyMap<number, number>;
  /** What the application makes of them. */
  readonly application: Uint8Array;
}

/** How many messages of each of these had been delivered, by position. */
export function countsOf(members: readonly Member[], { delivered }: GroupState): number[] {
  return members.map(({ id }) => delivered.get(id) ?? 0);
}

/** Cuts a state into parts. */
export function* partsOfState(
  { delivered, ahead, application }: GroupState,
): Generator<Uint8Array> {
  // A process that is ahead has two entries. Earlier releases read only the second.
  const extra = [...ahead ?? []];
  const missing = extra.filter(([id]) => !delivered.has(id)).map((
    [id],
  ): [number, number] => [id, 0]);
  yield writePositions([...extra, ...delivered, ...missing]);
  for (let at = 0; at < application.length; at += PART_BYTES) {
    yield application.subarray(at, at + PART_BYTES);
  }
}

/** Puts a state together. */
export function readState([first, ...rest]: readonly Uint8Array[]): GroupState {
  const delivered = new Map<number, number>();
  const ahead = new Map<number, number>();
  // If it was cut off, only whole positions count.
  for (let i = 0; first !== undefined && i + 1 <= positionCount(first); i++) {
    const id = processAt(first, i);
    if (delivered.has(id)) ahead.set(id, delivered.get(id)!);
    delivered.set(id, seqAt(first, i));
  }
  const bytes = sumBy(rest, (part) => part.length);
  return { delivered, ...(ahead.size > 0 && { ahead }), application: join(rest, bytes) };
}

/** Writes each segment as a part. */
export function* partsOfSegments(segments: Iterable<Segment>): Generator<Uint8Array> {
  for (const { sender, seq, kind, payload } of segments) {
    const part = new Uint8Array(SEGMENT_HEAD_BYTES + payload.length);
    const view = new DataView(part.buffer);
    view.setUint32(0, sender);
    view.setUint32(4, seq);
    view.setUint8(8, kind);
    part.set(payload, SEGMENT_HEAD_BYTES);
    yield part;
  }
}

/** Reads a segment of a view of `size` members back; null if it is malformed. */
export function readSegment(part: Uint8Array, size: number): Segment | null {
  if (part.length < SEGMENT_HEAD_BYTES) return null;
  const view = new DataView(part.buffer, part.byteOffset, part.length);
  const kind = view.getUint8(8);
  const payload = part.subarray(SEGMENT_HEAD_BYTES);
  if (kind > SegmentKind.order || !fitsKind(kind, payload, size)) return null;
  return { sender: view.getUint32(0), seq: view.getUint32(4), kind, payload };
}
