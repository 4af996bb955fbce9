/**
 * What a program needs to catch up: the latest snapshot that one has given, and all messages since.
 *
 * So programs needn't know about newcomers. Whoever comes, or comes back, gets the snapshot and the
 * messages that it lacks, and thereby the same state.
 *
 * @module
 */

import type { Member } from "../../multicast/protocol/views/view.ts";
import type { Divergence, MessageRange } from "./divergence.ts";
import { kindOf, ownOf, seqOf } from "./program_message.ts";

/** What has been delivered of one process. */
export interface Sender {
  /** The `id` of the process. */
  readonly id: number;
  readonly name: string;
  /** How many of its messages; and how many of those its program had multicast. */
  readonly seq: number;
  readonly own: number;
}

/** A place in the sequence of all messages. */
export interface Mark {
  /** How many messages are before it. */
  readonly position: number;
  /** Stands for what they are, and for their order. */
  readonly digest: readonly [number, number];
  readonly senders: readonly Sender[];
}

/** A program's state, as it has said it. */
export interface Snapshot {
  /** Whether it is JSON; otherwise it is any bytes. */
  readonly isJson: boolean;
  readonly content: Uint8Array;
}

/** All that a newcomer needs. */
export interface ReplicaState {
  /** Null if the log begins with the first message of all. */
  readonly snapshot: Snapshot | null;
  /** Where the snapshot was taken. */
  readonly from: Mark;
  /** The messages since; null if none are kept. */
  readonly log: Uint8Array | null;
  /** The names of their senders, by `id`. */
  readonly names: ReadonlyMap<number, string>;
}

/** A message that a program hasn't heard yet. */
export interface Missed {
  readonly sender: Pick<Member, "id" | "name">;
  readonly message: Uint8Array;
}

/** What a program has to do to have a state that others gave. */
export interface CatchUp {
  /** Whether it has to begin with the snapshot, or anew if that is null. */
  readonly isReset: boolean;
  readonly snapshot: Snapshot | null;
  /** How many of its own messages are in the snapshot. */
  readonly own: number;
  /** What it then has to hear. */
  readonly missed: readonly Missed[];
  /** How many messages of this process there are in all. */
  readonly seq: number;
  /** The messages of this process that the state lacks. */
  readonly lacking: readonly Uint8Array[];
}

/** Before each message in a log: the `id` of its sender, and its length. */
const RECORD_HEAD_BYTES = 8;

/** FNV-1a's prime, and another odd number, so that two digests rarely agree by chance. */
const PRIMES = [0x01000193, 0x9e3779b1] as const;

/** A log of programs that give snapshots is rarely this long. */
const LONG_BYTES = 64 * 2 ** 20;

const START: Mark = { position: 0, digest: [0, 0], senders: [] };

/** One process's log. */
export class ReplicaLog {
  /** Whether all members deliver in the same order. */
  readonly #isTotal: boolean;
  #isKept: boolean;
  #senders = new Map<number, { id: number; name: string; seq: number; own: number }>();
  #position = 0;
  #digestA = 0;
  #digestB = 0;
  #snapshot: Snapshot | null = null;
  #from: Mark = START;
  #bytes = new Uint8Array(0);
  #length = 0;

  /** @param isKept Whether newcomers get what was multicast before they came. */
  constructor(isTotal: boolean, isKept: boolean) {
    this.#isTotal = isTotal;
    this.#isKept = isKept;
  }

  /** The size of the log since the snapshot, in bytes. */
  get lengthBytes(): number {
    return this.#length;
  }

  /** The size of the snapshot, in bytes. */
  get snapshotBytes(): number {
    return this.#snapshot?.content.length ?? 0;
  }

  /** How many messages the sequence has. */
  get position(): number {
    return this.#position;
  }

  /** Whether it keeps messages for joiners, and a program has sent any. */
  get hasHistory(): boolean {
    return this.#isKept && this.#senders.values().some(({ own }) => own > 0);
  }

  /** All messages of programs that the sequence has. */
  get ranges(): MessageRange[] {
    return [...this.#senders.values()].filter(({ own }) => own > 0)
      .map(({ name, own }) => ({ name, first: 1, last: own }));
  }

  /** The number of the latest message of this process's program. */
  ownOf(id: number): number {
    return this.#senders.get(id)?.own ?? 0;
  }

  /**
   * What this process has delivered that a group's state contradicts; null if it is only behind.
   *
   * Without a total order, a member delivers messages before the others have them, so that only counts
   * when it comes from another group.
   */
  divergence({ from, log }: ReplicaState, isMerge: boolean): Divergence | null {
    if (this.#position === 0 || (!this.#isTotal && !isMerge)) return null;
    const records = recordsOf(log ?? NOTHING);
    const theirs = new Map(from.senders.map(({ id, own }) => [id, own]));
    for (const { id, message } of records) theirs.set(id, ownOf(message));
    const missing = [...this.#senders.values()]
      .map(({ id, name, own }) => ({ name, first: (theirs.get(id) ?? 0) + 1, last: own }))
      .filter(({ first, last }) => first <= last);
    if (missing.length > 0) return { missing };
    // A snapshot hides the order of the messages that it covers.
    const isComparable = this.#isTotal && this.hasHistory && this.#position >= from.position &&
      this.#position <= from.position + records.length;
    return isComparable && !this.#isBehind(from, records, new Map()) ? { missing } : null;
  }

  /** Takes in a message. Returns whether it is new: a group may have ended before it could tell its sender
   * that it had delivered it. */
  note({ id, name }: Pick<Member, "id" | "name">, message: Uint8Array): boolean {
    const seq = seqOf(message);
    let sender = this.#senders.get(id);
    if (sender === undefined) {
      sender = { id, name, seq: 0, own: 0 };
      this.#senders.set(id, sender);
    }
    if (seq <= sender.seq) return false;
    sender.seq = seq;
    sender.own = ownOf(message);
    this.#position++;
    this.#digestA = digestOf(this.#digestA, id, seq, PRIMES[0]);
    this.#digestB = digestOf(this.#digestB, id, seq, PRIMES[1]);
    if (this.#isKept) this.#append(id, message);
    return true;
  }

  /** Where the sequence is now. */
  mark(): Mark & { readonly lengthBytes: number } {
    const senders = [...this.#senders.values()].map((sender) => ({ ...sender }));
    const digest = [this.#digestA, this.#digestB] as const;
    return { position: this.#position, digest, senders, lengthBytes: this.#length };
  }

  /** The program's state at a mark, so that what was before it can be forgotten. */
  compact(snapshot: Snapshot, { lengthBytes, ...mark }: ReturnType<ReplicaLog["mark"]>): void {
    this.#snapshot = snapshot;
    this.#from = mark;
    this.#bytes.copyWithin(0, lengthBytes, this.#length);
    this.#length -= lengthBytes;
  }

  /** What a newcomer needs. */
  get state(): ReplicaState {
    const names = new Map([...this.#senders.values()].map(({ id, name }) => [id, name]));
    if (!this.#isKept) return { snapshot: null, from: this.mark(), log: null, names };
    const log = this.#bytes.subarray(0, this.#length);
    return { snapshot: this.#snapshot, from: this.#from, log, names };
  }

  /** Takes over the state of a group that has gone on, or begun, without this process.
   *
   * @param self The `id` of this process. */
  restore({ snapshot, from, log, names }: ReplicaState, self: number): CatchUp {
    const records = recordsOf(log ?? NOTHING);
    const former = recordsOf(this.#bytes.subarray(0, this.#length));
    const known = new Map([...this.#senders.values()].map(({ id, seq }) => [id, seq]));
    const everybody = new Map([...names, ...this.state.names]);
    const isReset = log !== null && !this.#isBehind(from, records, known);
    this.#begin(from);
    this.#isKept = log !== null;
    this.#snapshot = snapshot;
    const missed: Missed[] = [];
    const hear = ({ id, message }: LogRecord) => {
      const sender = { id, name: everybody.get(id) ?? "" };
      const isNew = isReset || seqOf(message) > (known.get(id) ?? 0);
      if (this.note(sender, message) && isNew) missed.push({ sender, message });
    };
    for (const record of records) hear(record);
    const own = this.#senders.get(self)?.seq ?? 0;
    const lacking = former.filter(({ id, message }) => id === self && seqOf(message) > own);
    // Without a total order, the others will have these too, but they aren't delivered here again.
    if (!this.#isTotal) { for (const record of former) hear(record); }
    return {
      isReset,
      snapshot,
      own: from.senders.find(({ id }) => id === self)?.own ?? 0,
      missed,
      seq: own,
      lacking: lacking.map(({ message }) => message),
    };
  }

  /** Whether this process has only delivered what is in a state, and in its order, and the snapshot has
   * nothing that it lacks. */
  #isBehind(
    from: Mark,
    records: readonly LogRecord[],
    known: ReadonlyMap<number, number>,
  ): boolean {
    // Without a total order, no two have the same sequence.
    if (!this.#isTotal) return from.senders.every(({ id, seq }) => (known.get(id) ?? 0) >= seq);
    const missing = this.#position - from.position;
    if (missing < 0 || missing > records.length) return false;
    let [a, b] = from.digest;
    for (const { id, message } of records.slice(0, missing)) {
      a = digestOf(a, id, seqOf(message), PRIMES[0]);
      b = digestOf(b, id, seqOf(message), PRIMES[1]);
    }
    return a === this.#digestA && b === this.#digestB;
  }

  #begin(from: Mark): void {
    this.#from = from;
    this.#senders = new Map(from.senders.map((sender) => [sender.id, { ...sender }]));
    this.#position = from.position;
    [this.#digestA, this.#digestB] = from.digest;
    this.#bytes = new Uint8Array(0);
    this.#length = 0;
  }

  #append(id: number, message: Uint8Array): void {
    const end = this.#length + RECORD_HEAD_BYTES + message.length;
    if (end > this.#bytes.length) this.#grow(end);
    writeUint32(this.#bytes, this.#length, id);
    writeUint32(this.#bytes, this.#length + 4, message.length);
    this.#bytes.set(message, this.#length + RECORD_HEAD_BYTES);
    this.#length = end;
  }

  /** Copying a long log needs twice its memory, so that is done rarely. Unused pages cost nothing. */
  #grow(neededBytes: number): void {
    const length = this.#bytes.length;
    const larger = new Uint8Array(
      Math.max(neededBytes, (length < LONG_BYTES ? 2 : 10) * length, 4096),
    );
    larger.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = larger;
  }
}

interface LogRecord {
  /** The `id` of the sender. */
  readonly id: number;
  readonly message: Uint8Array;
}

const NOTHING = new Uint8Array(0);

function recordsOf(log: Uint8Array): LogRecord[] {
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  const records: LogRecord[] = [];
  let at = 0;
  while (at + RECORD_HEAD_BYTES <= log.length) {
    const start = at + RECORD_HEAD_BYTES;
    const end = start + view.getUint32(at + 4);
    if (end > log.length) break; // It was cut off.
    const message = log.subarray(start, end);
    if (kindOf(message) !== -1) records.push({ id: view.getUint32(at), message });
    at = end;
  }
  return records;
}

/** A `DataView` for each message would cost more than all else here. */
function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** What a sequence comes to with one message more. */
function digestOf(before: number, id: number, seq: number, prime: number): number {
  return Math.imul(Math.imul(before ^ id, prime) ^ seq, prime) ^ (before >>> 15);
}
