/**
 * The log of a replicated program: its latest snapshot, and all later messages.
 *
 * With this log, programs needn't handle joiners themselves. A member that joins or rejoins
 * receives the snapshot and the messages that it is missing, and so reaches the same state as the
 * other members.
 *
 * Asking the program for its state at each join would require every program to answer promptly.
 *
 * A joiner also checks that its own deliveries are a prefix of the group's. If they aren't, it
 * leaves gracefully, so that the other side keeps its quorum.
 */

import { assert } from "../../base/assert.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type { Divergence, MessageRange } from "./divergence.ts";
import { readKind, readProgramSeq, readSeq } from "./program_message.ts";

/** The delivery counts of one sender. */
export interface SenderCounts {
  /** The member ID. */
  readonly id: number;
  readonly name: string;
  /**
   * `seq` counts all of the sender's delivered messages. `own` counts only the messages from the
   * sender's program; this field name is part of the wire format.
   */
  readonly seq: number;
  readonly own: number;
}

/** A position in the sequence of all messages. */
export interface LogPosition {
  /** The number of messages before it. */
  readonly position: number;
  /** A hash of those messages' identities and order. */
  readonly digest: readonly [number, number];
  readonly senders: readonly SenderCounts[];
}

/** A program's serialized state. */
export interface Snapshot {
  /** Whether the content is JSON rather than arbitrary bytes. */
  readonly isJson: boolean;
  readonly content: Uint8Array;
}

/** The state that a joiner receives. */
export interface ReplicaState {
  /** Null if the log starts with the group's first message. */
  readonly snapshot: Snapshot | null;
  /** The position of the snapshot. */
  readonly from: LogPosition;
  /** The messages since the snapshot; null if none are kept. */
  readonly log: Uint8Array | null;
  /** The names of the messages' senders, by member ID. */
  readonly names: ReadonlyMap<number, string>;
}

/** A message that hasn't been delivered to the program yet. */
export interface MissedMessage {
  readonly sender: Pick<Member, "id" | "name">;
  readonly message: Uint8Array;
}

/** The steps that bring a program up to date with a transferred state. */
export interface CatchUpPlan {
  /**
   * Whether the program has to be reset to the snapshot, or to its initial state if the snapshot is
   * null.
   */
  readonly needsReset: boolean;
  readonly snapshot: Snapshot | null;
  /** The number of this program's messages that the snapshot includes. */
  readonly ownCount: number;
  /** The messages to deliver afterwards. */
  readonly missedMessages: readonly MissedMessage[];
  /** The number of this process's messages in the state. */
  readonly sentCountInState: number;
  /** This process's messages that the state is missing. */
  readonly toResend: readonly Uint8Array[];
}

/** Each log record starts with the sender's ID and the message's length. */
const RECORD_HEADER_BYTES = 8;

/**
 * The multipliers of the digest's two halves: FNV-1a's prime and another odd number. Using two
 * makes collisions rare.
 */
const DIGEST_MULTIPLIERS = [0x01000193, 0x9e3779b1] as const;

/** A log rarely gets this long if programs provide snapshots. */
const LARGE_LOG_BYTES = 64 * 2 ** 20;

const INITIAL_POSITION: LogPosition = { position: 0, digest: [0, 0], senders: [] };

export class ReplicaLog {
  /** Whether all members deliver in the same order. */
  readonly #isTotalOrder: boolean;
  #keepsLog: boolean;
  #senders = new Map<number, { id: number; name: string; seq: number; own: number }>();
  #position = 0;
  #digestA = 0;
  #digestB = 0;
  #snapshot: Snapshot | null = null;
  #snapshotPosition: LogPosition = INITIAL_POSITION;
  #bytes = new Uint8Array(0);
  #lengthBytes = 0;

  /**
   * @param keepsLog Whether joiners receive the messages that were multicast before they joined.
   */
  constructor(isTotalOrder: boolean, keepsLog: boolean) {
    this.#isTotalOrder = isTotalOrder;
    this.#keepsLog = keepsLog;
  }

  /** The size of the log since the snapshot. */
  get lengthBytes(): number {
    return this.#lengthBytes;
  }

  get snapshotBytes(): number {
    return this.#snapshot?.content.length ?? 0;
  }

  /** The number of messages in the sequence. */
  get position(): number {
    return this.#position;
  }

  /** Whether the log keeps messages for joiners, and some program has sent a message. */
  get hasHistory(): boolean {
    return this.#keepsLog && this.#senders.values().some(({ own }) => own > 0);
  }

  /** The range of each program's messages in the sequence. */
  get ranges(): MessageRange[] {
    return [...this.#senders.values()].filter(({ own }) => own > 0)
      .map(({ name, own }) => ({ name, first: 1, last: own }));
  }

  /** Returns the `programSeq` of the latest message from the member with this ID, or 0. */
  getProgramSeq(id: number): number {
    return this.#senders.get(id)?.own ?? 0;
  }

  /**
   * Returns the part of this process's history that conflicts with a group's state, or null if the
   * process has only missed messages.
   *
   * Without a total order, a member may deliver a message before the other members have received
   * it. So a message that the group is missing counts as divergence only when two groups merge.
   */
  findDivergence({ from, log }: ReplicaState, isMerge: boolean): Divergence | null {
    if (this.#position === 0 || (!this.#isTotalOrder && !isMerge)) return null;
    const records = parseRecords(log ?? EMPTY_LOG);
    const groupProgramSeqs = new Map(from.senders.map(({ id, own }) => [id, own]));
    for (const { id, message } of records) groupProgramSeqs.set(id, readProgramSeq(message));
    const missing = [...this.#senders.values()]
      .map(({ id, name, own }) => ({ name, first: (groupProgramSeqs.get(id) ?? 0) + 1, last: own }))
      .filter(({ first, last }) => first <= last);
    if (missing.length > 0) return { missing };
    // A snapshot hides the order of the messages that it covers.
    const isComparable = this.#isTotalOrder && this.hasHistory && this.#position >= from.position &&
      this.#position <= from.position + records.length;
    return isComparable && !this.#isPrefixOf(from, records, new Map()) ? { missing } : null;
  }

  /**
   * Appends a message. Returns false for a duplicate, which occurs if a group dissolved before the
   * sender learned that the message was delivered.
   */
  add({ id, name }: Pick<Member, "id" | "name">, message: Uint8Array): boolean {
    const seq = readSeq(message);
    let sender = this.#senders.get(id);
    if (sender === undefined) {
      sender = { id, name, seq: 0, own: 0 };
      this.#senders.set(id, sender);
    }
    if (seq <= sender.seq) return false;
    sender.seq = seq;
    sender.own = readProgramSeq(message);
    this.#position++;
    this.#digestA = extendDigest(this.#digestA, id, seq, DIGEST_MULTIPLIERS[0]);
    this.#digestB = extendDigest(this.#digestB, id, seq, DIGEST_MULTIPLIERS[1]);
    if (this.#keepsLog) this.#append(id, message);
    return true;
  }

  /** Returns the current position and the log's size, to be passed to `compact` later. */
  mark(): LogPosition & { readonly lengthBytes: number } {
    const senders = [...this.#senders.values()].map((sender) => ({ ...sender }));
    const digest = [this.#digestA, this.#digestB] as const;
    return { position: this.#position, digest, senders, lengthBytes: this.#lengthBytes };
  }

  /** Stores a snapshot taken at a mark, and discards the log before the mark. */
  compact(snapshot: Snapshot, { lengthBytes, ...mark }: ReturnType<ReplicaLog["mark"]>): void {
    assert(
      mark.position >= this.#snapshotPosition.position && lengthBytes <= this.#lengthBytes,
      "a snapshot covers a prefix of the log",
    );
    this.#snapshot = snapshot;
    this.#snapshotPosition = mark;
    this.#bytes.copyWithin(0, lengthBytes, this.#lengthBytes);
    this.#lengthBytes -= lengthBytes;
  }

  get state(): ReplicaState {
    const names = new Map([...this.#senders.values()].map(({ id, name }) => [id, name]));
    if (!this.#keepsLog) return { snapshot: null, from: this.mark(), log: null, names };
    const log = this.#bytes.subarray(0, this.#lengthBytes);
    return { snapshot: this.#snapshot, from: this.#snapshotPosition, log, names };
  }

  /**
   * Adopts the state of a group that has continued, or started, without this process.
   *
   * @param selfId This process's member ID.
   */
  restore({ snapshot, from, log, names }: ReplicaState, selfId: number): CatchUpPlan {
    const records = parseRecords(log ?? EMPTY_LOG);
    const oldRecords = parseRecords(this.#bytes.subarray(0, this.#lengthBytes));
    const deliveredSeqs = new Map([...this.#senders.values()].map(({ id, seq }) => [id, seq]));
    const allNames = new Map([...names, ...this.state.names]);
    const needsReset = log !== null && !this.#isPrefixOf(from, records, deliveredSeqs);
    this.#resetTo(from);
    this.#keepsLog = log !== null;
    this.#snapshot = snapshot;
    const missedMessages: MissedMessage[] = [];
    const replay = ({ id, message }: LogRecord) => {
      const sender = { id, name: allNames.get(id) ?? "" };
      const isNew = needsReset || readSeq(message) > (deliveredSeqs.get(id) ?? 0);
      if (this.add(sender, message) && isNew) missedMessages.push({ sender, message });
    };
    for (const record of records) replay(record);
    const sentCountInState = this.#senders.get(selfId)?.seq ?? 0;
    const toResend = oldRecords.filter(({ id, message }) =>
      id === selfId && readSeq(message) > sentCountInState
    );
    // Without a total order, the other members will still deliver the old log's messages. Add these
    // messages back, so that this process doesn't deliver them twice.
    if (!this.#isTotalOrder) { for (const record of oldRecords) replay(record); }
    return {
      needsReset,
      snapshot,
      ownCount: from.senders.find(({ id }) => id === selfId)?.own ?? 0,
      missedMessages,
      sentCountInState,
      toResend: toResend.map(({ message }) => message),
    };
  }

  /**
   * Whether this process's history is a prefix of a transferred state's history, and includes
   * everything that the state's snapshot covers.
   */
  #isPrefixOf(
    from: LogPosition,
    records: readonly LogRecord[],
    deliveredSeqs: ReadonlyMap<number, number>,
  ): boolean {
    // Without a total order, the sequences differ, so only the counts are compared.
    if (!this.#isTotalOrder) {
      return from.senders.every(({ id, seq }) => (deliveredSeqs.get(id) ?? 0) >= seq);
    }
    const countSinceSnapshot = this.#position - from.position;
    if (countSinceSnapshot < 0 || countSinceSnapshot > records.length) return false;
    let [a, b] = from.digest;
    for (const { id, message } of records.slice(0, countSinceSnapshot)) {
      a = extendDigest(a, id, readSeq(message), DIGEST_MULTIPLIERS[0]);
      b = extendDigest(b, id, readSeq(message), DIGEST_MULTIPLIERS[1]);
    }
    return a === this.#digestA && b === this.#digestB;
  }

  #resetTo(from: LogPosition): void {
    this.#snapshotPosition = from;
    this.#senders = new Map(from.senders.map((sender) => [sender.id, { ...sender }]));
    this.#position = from.position;
    [this.#digestA, this.#digestB] = from.digest;
    this.#bytes = new Uint8Array(0);
    this.#lengthBytes = 0;
  }

  #append(id: number, message: Uint8Array): void {
    const end = this.#lengthBytes + RECORD_HEADER_BYTES + message.length;
    if (end > this.#bytes.length) this.#grow(end);
    writeUint32(this.#bytes, this.#lengthBytes, id);
    writeUint32(this.#bytes, this.#lengthBytes + 4, message.length);
    this.#bytes.set(message, this.#lengthBytes + RECORD_HEADER_BYTES);
    this.#lengthBytes = end;
  }

  /**
   * Grows the buffer. Copying a log temporarily doubles its memory use, so a large buffer grows
   * tenfold to make copies rare. Untouched pages use no memory.
   */
  #grow(neededBytes: number): void {
    const length = this.#bytes.length;
    const newBytes = new Uint8Array(
      Math.max(neededBytes, (length < LARGE_LOG_BYTES ? 2 : 10) * length, 4096),
    );
    newBytes.set(this.#bytes.subarray(0, this.#lengthBytes));
    this.#bytes = newBytes;
  }
}

interface LogRecord {
  /** The sender's member ID. */
  readonly id: number;
  readonly message: Uint8Array;
}

const EMPTY_LOG = new Uint8Array(0);

function parseRecords(log: Uint8Array): LogRecord[] {
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  const records: LogRecord[] = [];
  let offset = 0;
  while (offset + RECORD_HEADER_BYTES <= log.length) {
    const start = offset + RECORD_HEADER_BYTES;
    const end = start + view.getUint32(offset + 4);
    if (end > log.length) break; // The log is truncated.
    const message = log.subarray(start, end);
    if (readKind(message) !== -1) records.push({ id: view.getUint32(offset), message });
    offset = end;
  }
  return records;
}

/** Avoids `DataView`, because creating one per message would dominate the cost. */
function writeUint32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
}

/** Extends a digest by one message. */
function extendDigest(digest: number, id: number, seq: number, multiplier: number): number {
  return Math.imul(Math.imul(digest ^ id, multiplier) ^ seq, multiplier) ^ (digest >>> 15);
}
