/**
 * What processes of a group send each other, before it is encoded, and the interfaces they use.
 *
 * One class serves all kinds and is reused for every datagram, in both directions: a recipient
 * reads the frame before returning and keeps only the payloads.
 *
 * @module
 */

import type { Millis, Order, ProcessId } from "../../core/protocol/process.ts";

/** What a frame is for. */
export const FrameKind = {
  /** The handshake: "I am here; have you heard from me?" */
  hello: 0,
  /** Knowledge (acknowledgements, clock) and segments of the reliable stream. */
  data: 1,
  /** One fragment of a best-effort message. */
  loose: 2,
  /** Tries a size of datagrams, or answers that. */
  size: 3,
  /** How fast the others may send to this process. */
  pace: 4,
  /** Makes up for datagrams that are lost. */
  parity: 5,
  /** How many of the receiver's datagrams are lost. */
  lost: 6,
} as const;

/** What frames say that are about paths, not about messages. */
export const PATH_KINDS: readonly number[] = [FrameKind.size, FrameKind.pace, FrameKind.lost];

/** Bits of {@linkcode Frame.flags}. */
export const FrameFlag = {
  /** The receiver must answer at once with a frame of the same kind. */
  replyWanted: 1,
  /** hello: the sender has heard from every member. data: it has delivered every stop marker. */
  done: 2,
} as const;

/** What a segment of the reliable stream is. */
export const SegmentKind = {
  /** A message, or its last fragment. */
  last: 0,
  /** A fragment with more to follow. */
  more: 1,
  /** The sender's stop marker; its payload is its number of messages, 4 bytes, big-endian. */
  stop: 2,
  /** Not a message: what the sender says about the order, as positions. Only in `causal` and
   * `sequencer` order. */
  order: 3,
} as const;

/** The highest segment kind allowed in this order. */
export function highestSegmentKind(order: Order): number {
  return order === "causal" || order === "sequencer" ? SegmentKind.order : SegmentKind.stop;
}

/** A position's size, in bytes. */
export const POSITION_BYTES = 8;

/** The most positions in one `order` segment. */
export const MAX_POSITIONS = 32;

/** Whether a segment of this kind may have this payload in a group of `size` processes. */
export function fitsKind(kind: number, payload: Uint8Array, size: number): boolean {
  if (kind < SegmentKind.stop) return true;
  const length = payload.length;
  if (kind === SegmentKind.stop) return length === 4;
  if (length === 0 || length > MAX_POSITIONS * POSITION_BYTES) return false;
  if (length % POSITION_BYTES !== 0) return false;
  for (let at = 0; at < length; at += POSITION_BYTES) {
    // The process. By hand, since a DataView would cost more than all else here.
    const word = (payload[at]! << 24) | (payload[at + 1]! << 16) | (payload[at + 2]! << 8) |
      payload[at + 3]!;
    if (word >>> 0 >= size) return false;
  }
  return true;
}

/** The highest logical time accepted from the wire. A million ticks a second for eight years stay
 * below it; a forged stamp near 2^53 is rejected. */
export const MAX_TIME = 2 ** 48 - 1;

/** A clock this far above one's own is refused: no process gets four thousand million ahead of
 * idle ones, and a forged clock can't use up all numbers at once. */
export const MAX_TIME_JUMP = 2 ** 32;

/** The highest segment sequence number: they travel as 32 bits. */
export const MAX_SEQ = 2 ** 32 - 1;

/** The largest message, in bytes. */
export const MAX_MESSAGE_BYTES = 2 ** 20;

/** The most processes in a group: in each datagram, the acknowledgement vector must leave room for
 * a fragment. */
export const MAX_GROUP_SIZE = 200;

/** How far a process has got in a run. */
export const GROUP_STATES = ["handshake", "running", "waiting", "finished"] as const;

/** `handshake`: not all are known to be ready; `running`: still multicasting; `waiting`: for
 * others' messages or acknowledgements; `finished`: everything is delivered everywhere. */
export type GroupState = (typeof GROUP_STATES)[number];

/** The most fragments of a best-effort message. */
export const MAX_FRAGMENTS = 16_384;

/** The most datagrams in a row that shares its parities, and the most parities of a row. */
export const MAX_ROW = 32;

/** The most gaps reported in one frame; the others wait for the next. */
export const MAX_GAPS = 64;

/** A reusable frame. */
export class Frame {
  kind: number = FrameKind.data;
  /** Who sent it. */
  from: ProcessId = 0;
  flags = 0;

  /** hello: the sender's clock, to be echoed. */
  at: Millis = 0;
  /** hello: the `at` being answered, or -1. */
  echo: Millis = -1;

  /** data: the logical clock when the frame left; the sender's later stamps are higher. */
  clock = 0;
  /** data: the sender's last segment so far. It reveals a lost tail. */
  sent = 0;
  /** data: for each process p, everything of p up to this segment has been received. */
  readonly acks: Uint32Array;
  /** data: segments missing from the addressee's stream, as pairs first, last. */
  readonly gaps: number[] = [];
  /** data: number of the first segment; the others follow consecutively. */
  firstSeq = 0;
  /** data: the segments' Lamport timestamps. */
  readonly times: number[] = [];
  /** data: the segments' kinds. */
  readonly kinds: number[] = [];
  /** data: the segments' payloads. loose: the only one. */
  readonly payloads: Uint8Array[] = [];
  /** data: the row of datagrams to which its datagrams belong, if parities are to follow; otherwise 0.
   * parity, to be sent: whose it is. */
  row = 0;

  /** loose: the sender's message number, from 1. */
  looseSeq = 0;
  /** loose: which fragment of it, from 0. */
  fragment = 0;
  /** loose: how many fragments it has. */
  fragments = 1;

  /** size: who is to answer, and how many bytes the datagram has. */
  probed: ProcessId = 0;
  probedBytes = 0;

  /** pace: bytes a second. */
  bytesPerSecond = 0;

  /** lost: the share of the datagrams. */
  lostRate = 0;

  /** parity: which of its row's. */
  parity = 0;
  /** parity, when it has come: how many segments each datagram of its row has, from `firstSeq` on. */
  readonly counts: number[] = [];
  /** parity, when it has come: how many datagrams had the segments that it brings, from `firstSeq` on. */
  datagrams = 0;

  /** The largest datagram that it may take; 0 for the size that passes everywhere. */
  datagramBytes = 0;

  /** A frame for a group of `size` processes. */
  constructor(size: number) {
    this.acks = new Uint32Array(size);
  }

  /** Removes all segments and gaps. */
  clear(): void {
    this.firstSeq = 0;
    // Most frames carry neither, and setting an empty array's length costs as much as a full one's.
    if (this.gaps.length > 0) this.gaps.length = 0;
    if (this.payloads.length === 0) return;
    this.times.length = 0;
    this.kinds.length = 0;
    this.payloads.length = 0;
  }

  /** Appends the next consecutive segment. */
  push(time: number, kind: number, payload: Uint8Array): void {
    this.times.push(time);
    this.kinds.push(kind);
    this.payloads.push(payload);
  }
}

// --- what a protocol needs from outside: an outbox enqueues and returns, and never calls it back

/** The network, as a protocol sees it. Frames may be lost, duplicated and reordered. The caller
 * may reuse a frame after the call. */
export interface FrameOutbox {
  /** Sends to one process. */
  send(to: ProcessId, frame: Frame): void;
  /** Sends the same to every other member. */
  multicast(frame: Frame): void;
}

/** The network below and the application above. `time` is the logical clock at the event, NaN if
 * the order has none. */
export interface GroupOutbox extends FrameOutbox {
  /** This process has multicast its message `seq`, counted from 1. */
  multicasted(seq: number, time: number, sizeBytes: number): void;
  /** A message has arrived from the wire. */
  received(sender: ProcessId, seq: number, time: number): void;
  /** Hands a message to the application, which may read `payload` but not keep it. */
  deliver(sender: ProcessId, seq: number, time: number, payload: Uint8Array): void;
}
