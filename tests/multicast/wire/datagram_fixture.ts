/**
 * Datagrams for tests: written by the writer, or made from the array that docs/wire/multicast.md
 * describes.
 */

import assert from "node:assert/strict";
import type { ProcessId } from "../../../src/base/process.ts";
import {
  Frame,
  FrameFlag,
  FrameKind,
  MAX_FRAGMENTS,
  MAX_GAPS_PER_FRAME,
  MAX_LOGICAL_TIME,
  MAX_POSITIONS_PER_SEGMENT,
  MAX_SEQ,
  SegmentKind,
} from "../../../src/multicast/protocol/frame.ts";
import { positionCount, processAt } from "../../../src/multicast/protocol/positions.ts";
import { DatagramReader, type ReadResult } from "../../../src/multicast/wire/datagram_reader.ts";
import { DatagramWriter } from "../../../src/multicast/wire/datagram_writer.ts";
import { Float, type Value } from "../../codec/any_msgpack.ts";

/** The run of all datagrams here, of 48 bits. */
export const RUN = 0x1234_5678_9abc;
/** The group size of most datagrams here. */
export const SIZE = 3;
/** The process that reads them. */
export const SELF: ProcessId = 0;

/** Text as a payload. */
export function text(payload: string): Uint8Array {
  return new TextEncoder().encode(payload);
}

/** The payload of a stop marker. */
export function stopPayload(messages: number): Uint8Array {
  const payload = new Uint8Array(4);
  new DataView(payload.buffer).setUint32(0, messages);
  return payload;
}

/** A segment: stamp, kind, payload. */
export type Segment = readonly [time: number, kind: number, payload: Uint8Array];

/** The fields of a data frame. */
export interface DataFields {
  readonly from?: ProcessId;
  readonly flags?: number;
  readonly clock?: number;
  readonly sent?: number;
  readonly acks?: readonly number[];
  readonly gaps?: readonly number[];
  readonly firstSeq?: number;
  readonly segments?: readonly Segment[];
}

/** A data frame. Its clock defaults to the last segment's timestamp. */
export function dataFrame(fields: DataFields = {}): Frame {
  const acks = fields.acks ?? [0, 0, 0];
  const frame = new Frame(acks.length);
  frame.kind = FrameKind.data;
  frame.from = fields.from ?? 1;
  frame.flags = fields.flags ?? 0;
  frame.clock = fields.clock ?? fields.segments?.at(-1)?.[0] ?? 0;
  frame.firstSeq = fields.firstSeq ?? 1;
  frame.lastSentSeq = fields.sent ?? frame.firstSeq - 1 + (fields.segments?.length ?? 0);
  frame.acks.set(acks);
  frame.gaps.push(...fields.gaps ?? []);
  for (const segment of fields.segments ?? []) frame.push(...segment);
  return frame;
}

/** A data frame with an announcement. */
export function relayedFrame(
  stableSeq: number,
  safeSeq: number,
  completeTime: number,
  fields: DataFields = {},
): Frame {
  const frame = dataFrame({ ...fields, flags: FrameFlag.relayed });
  return Object.assign(frame, { stableSeq, safeSeq, completeTime });
}

/** A hello frame. */
export function helloFrame(
  sentAt: number,
  echoedSentAt: number,
  flags = 0,
  from: ProcessId = 1,
): Frame {
  const frame = new Frame(SIZE);
  frame.kind = FrameKind.hello;
  Object.assign(frame, { from, flags, sentAt, echoedSentAt } satisfies Partial<Frame>);
  return frame;
}

export function bestEffortFrame(
  bestEffortSeq: number,
  payload: Uint8Array,
  fragmentIndex = 0,
  fragmentCount = 1,
): Frame {
  const frame = new Frame(SIZE);
  frame.kind = FrameKind.bestEffort;
  Object.assign(
    frame,
    { from: 1, bestEffortSeq, fragmentIndex, fragmentCount } satisfies Partial<Frame>,
  );
  frame.payloads.push(payload);
  return frame;
}

/** The datagrams that a frame takes. */
export function datagramsOf(frame: Frame, maxDatagramBytes = 1400, run = RUN): Uint8Array[] {
  const datagrams: Uint8Array[] = [];
  new DatagramWriter(run, maxDatagramBytes).write(frame, (bytes) => datagrams.push(bytes.slice()));
  return datagrams;
}

/** The array that a frame of one datagram is, as docs/wire/multicast.md describes it. */
export function documentedArray(frame: Frame, run = RUN): Value[] {
  const isRelayed = (frame.flags & FrameFlag.relayed) !== 0;
  const head = isRelayed && frame.kind === FrameKind.hello
    ? [1, 10, 0, run, frame.from, frame.flags]
    : [1, frame.kind, run, frame.from, frame.flags];
  if (frame.kind === FrameKind.hello) {
    return [...head, new Float(frame.sentAt), new Float(frame.echoedSentAt)];
  }
  if (frame.kind === FrameKind.bestEffort) {
    return [
      ...head,
      frame.bestEffortSeq,
      frame.fragmentIndex,
      frame.fragmentCount,
      frame.payloads[0]!,
    ];
  }
  const segments = frame.timestamps.flatMap((
    time,
    i,
  ) => [time, frame.kinds[i]!, frame.payloads[i]!]);
  const { clock, lastSentSeq, acks, gaps, firstSeq } = frame;
  if (isRelayed) head.push(frame.stableSeq, frame.safeSeq, frame.completeTime);
  return [...head, clock, lastSentSeq, [...acks], [...gaps], firstSeq, segments];
}

/** The same with floats as bare numbers: what a library decodes. */
export function decoded(value: Value): unknown {
  if (value instanceof Float) return value.value;
  return Array.isArray(value) ? value.map(decoded) : value;
}

export interface ReaderOptions {
  readonly run?: number;
  readonly self?: ProcessId;
  readonly size?: number;
  /** The highest segment kind of the run's order; `stop` by default. */
  readonly highestKind?: number;
}

/** Reads a datagram; a frame that was found has been checked for fields out of range. */
export function read(bytes: Uint8Array, options: ReaderOptions = {}): [ReadResult, Frame] {
  const { run = RUN, self = SELF, size = SIZE, highestKind = SegmentKind.stop } = options;
  const frame = new Frame(size);
  const result = new DatagramReader(run, self, size, highestKind).read(bytes, frame);
  if (result === "frame") assertInRange(frame, self, size, highestKind);
  return [result, frame];
}

/** The fields that count for this kind of frame. */
export function fieldsOf(frame: Frame): unknown {
  return decoded(documentedArray(frame, 0));
}

/** Asserts that a decoded frame needs no further validation by a protocol. */
export function assertInRange(
  frame: Frame,
  self: ProcessId,
  size: number,
  highestKind: number = SegmentKind.stop,
): void {
  assertInteger(frame.from, 0, size - 1);
  assert.notEqual(frame.from, self);
  if (frame.flags & FrameFlag.relayed) {
    assertInteger(frame.flags, 8, 31);
    assert.ok(frame.kind === FrameKind.hello || frame.kind === FrameKind.data);
  } else assertInteger(frame.flags, 0, 7);
  assert.ok([0, 1, 2, FrameKind.parity].includes(frame.kind));
  if (frame.kind === FrameKind.hello) {
    assert.ok(Number.isFinite(frame.sentAt) && Number.isFinite(frame.echoedSentAt));
    assert.equal(frame.payloads.length, 0);
  } else if (frame.kind === FrameKind.bestEffort) {
    assertInteger(frame.bestEffortSeq, 1, MAX_SEQ);
    assertInteger(frame.fragmentCount, 1, MAX_FRAGMENTS);
    assertInteger(frame.fragmentIndex, 0, frame.fragmentCount - 1);
    assert.equal(frame.payloads.length, 1);
  } else {
    assertDataInRange(frame, size, highestKind);
  }
}

function assertDataInRange(frame: Frame, size: number, highestKind: number): void {
  assertInteger(frame.clock, 0, MAX_LOGICAL_TIME);
  assertInteger(frame.lastSentSeq, 0, MAX_SEQ);
  assert.equal(frame.acks.length, size);
  assertInteger(frame.gaps.length / 2, 0, MAX_GAPS_PER_FRAME);
  for (let i = 0; i < frame.gaps.length; i += 2) {
    assertInteger(frame.gaps[i]!, 1, frame.gaps[i + 1]!);
    assertInteger(frame.gaps[i + 1]!, 1, MAX_SEQ);
  }
  const count = frame.timestamps.length;
  assert.equal(frame.kinds.length, count);
  assert.equal(frame.payloads.length, count);
  if (count > 0) assertInteger(frame.firstSeq, 1, frame.lastSentSeq - count + 1);
  for (let i = 0; i < count; i++) {
    assertInteger(frame.timestamps[i]!, frame.timestamps[i - 1] ?? 0, frame.clock);
    assertInteger(frame.kinds[i]!, 0, highestKind);
    assert.ok(frame.payloads[i] instanceof Uint8Array);
    if (frame.kinds[i] === SegmentKind.stop) assert.equal(frame.payloads[i]!.length, 4);
    if (frame.kinds[i] === SegmentKind.order) assertPositionsInRange(frame.payloads[i]!, size);
  }
}

function assertPositionsInRange(payload: Uint8Array, size: number): void {
  const count = positionCount(payload);
  assertInteger(count, 1, MAX_POSITIONS_PER_SEGMENT);
  for (let i = 0; i < count; i++) assertInteger(processAt(payload, i), 0, size - 1);
}

function assertInteger(value: number, min: number, max: number): void {
  assert.ok(Number.isInteger(value) && value >= min && value <= max, `${value} in ${min}..${max}`);
}
