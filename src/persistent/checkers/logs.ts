/**
 * Checks what participants' logs contain: the store's messages, unchanged, in the order of its timelines
 * and once, with true remarks about what the store has lost.
 *
 * A log needs a `restored` remark:
 *
 * - for each of its messages that a restore has lost, before it goes on in another timeline;
 * - for each restore that the store has recorded, before the first message stored after that.
 *
 * Both are also due at the end of the run, if the member is online. A restore that is never recorded, and
 * lost nothing that a log has, is unknowable for that log. A message that a restore has lost and the log has
 * marked as lost may come again: its sender may repeat it, or a later backup may bring it back. Only
 * if the store has lost everything, even its name, a `replaced` remark does instead.
 *
 * @module
 */

import type {
  Logged,
  MemberNumber,
  PersistentHistory,
  Remarked,
  Stored,
} from "../history/persistent_history.ts";
import type { KnownRestore, Timelines } from "../history/timelines.ts";
import { type PersistentProperty, type PersistentViolation, violationAt } from "./verdict.ts";

/** What is wrong with a log, as the end of a sentence about it, and at which message. */
interface Flaw {
  readonly property: PersistentProperty;
  readonly what: string;
  readonly seq: number;
  /** Left out if it is the latest message that got this number. */
  readonly message?: Stored;
  readonly otherSeq?: number;
}

/** One log, line by line. Indexes are those of the history's events. */
class Log {
  readonly #timelines: Timelines;
  /** Its messages in the timeline that it is in. */
  readonly #line: Stored[] = [];
  /** All that it ever had, and whether a remark has marked them as lost since. */
  readonly #isMarked = new Map<Stored, boolean>();
  #store: string | null = null;
  /** When it first named a store; and when it last got a `restored` remark. */
  #begunIndex = Infinity;
  #remarkedIndex = -1;
  /** Whether it has such a remark since it last named a store. */
  #isRenameDue = false;

  constructor(timelines: Timelines) {
    this.#timelines = timelines;
  }

  /** It gets a message. */
  append({ seq, at, sender, text }: Logged, index: number): Flaw | null {
    const timelines = this.#timelines;
    const message = timelines.find(index, seq, at, text);
    if (message?.sender !== sender) {
      return timelines.numbered(seq).length === 0
        ? { property: "durable", what: `has message ${seq} which is not stored`, seq }
        : { property: "order", what: `has message ${seq} that differs from the stored one`, seq };
    }
    const isMarked = this.#isMarked.get(message);
    if (isMarked === false) return { property: "once", what: `has message ${seq} twice`, seq };
    const flaw = this.#leave((earlier) => timelines.precedes(earlier, message), seq, index) ??
      this.#lacksRemark(timelines.knownBefore(message), seq);
    this.#line.push(message);
    this.#isMarked.set(message, false);
    return flaw;
  }

  /** It gets a remark.
   *
   * @param deleted The numbers of the messages that were deleted so far. */
  remark({ remark }: Remarked, index: number, deleted: ReadonlySet<number>): Flaw | null {
    const seq = this.#line.at(-1)?.seq ?? 0;
    switch (remark.type) {
      case "store": {
        const isRenamed = this.#store !== null && this.#store !== remark.store;
        const isExplained = this.#isRenameDue;
        this.#store = remark.store;
        this.#begunIndex = Math.min(this.#begunIndex, index);
        this.#isRenameDue = false;
        if (!isRenamed || isExplained) return null;
        return { property: "loss", what: "names another store, but no restore", seq };
      }
      case "restored":
        this.#remarkedIndex = index;
        this.#isRenameDue = true;
        for (const message of this.#line) {
          const isNamed = remark.after < message.seq && message.seq <= remark.upTo;
          if (isNamed && this.#timelines.wasLost(message, index)) this.#isMarked.set(message, true);
        }
        if (this.#timelines.firstRestoreIndex < index) return null;
        return { property: "loss", what: "records a restore, but there was none", seq };
      case "replaced":
        this.#remarkedIndex = index;
        this.#isRenameDue = true;
        for (const message of this.#line) {
          if (this.#timelines.wasLost(message, index)) this.#isMarked.set(message, true);
        }
        if (this.#timelines.wasEmptied(index)) return null;
        return { property: "loss", what: "takes its own store for another one", seq };
      case "deleted":
        return this.#skip(remark.first, remark.last, index, deleted);
      case "deregistered":
        return null;
    }
  }

  /** The run is over, and its process is online. */
  end(index: number): Flaw | null {
    const { messages } = this.#timelines.at(index);
    const seq = this.#line.at(-1)?.seq ?? 0;
    return this.#leave((message) => messages.get(message.seq) === message, Infinity, index) ??
      this.#lacksRemark(this.#timelines.knownAtEnd, seq);
  }

  /** Goes on at message `next` of a timeline. Its last messages may be missing there only if they were lost. */
  #leave(isThere: (message: Stored) => boolean, next: number, index: number): Flaw | null {
    for (let last; (last = this.#line.at(-1)) !== undefined && !isThere(last); this.#line.pop()) {
      const { seq } = last;
      if (!this.#timelines.wasLost(last, index)) {
        if (next === Infinity) return null; // Its number is stored twice, which is reported there.
        const what = `has message ${next} after message ${seq}`;
        return { property: "order", what, seq: next, otherSeq: seq };
      }
      if (this.#isMarked.get(last)) continue;
      return {
        property: "loss",
        what: `doesn't record that a restore lost its message ${seq}`,
        seq,
        message: last,
      };
    }
    return null;
  }

  #lacksRemark(known: KnownRestore | undefined, seq: number): Flaw | null {
    if (known === undefined || known.restoredIndex < this.#begunIndex) return null;
    if (known.restoredIndex < this.#remarkedIndex) return null;
    return { property: "loss", what: "doesn't record a restore that the store knows of", seq };
  }

  #skip(first: number, last: number, index: number, deleted: ReadonlySet<number>): Flaw | null {
    for (let seq = first; seq <= last; seq++) {
      const isHad = this.#line.some((message) =>
        message.seq === seq && !this.#timelines.wasLost(message, index)
      );
      if (deleted.has(seq) && !isHad) continue;
      const but = isHad ? "has it" : "it wasn't";
      return { property: "loss", what: `skips message ${seq} as deleted, but ${but}`, seq };
    }
    return null;
  }
}

/** Checks all logs. Returns at most one violation per property. */
export function checkLogs(history: PersistentHistory, timelines: Timelines): PersistentViolation[] {
  const { events, members, isSettled } = history;
  const found = new Map<PersistentProperty, PersistentViolation>();
  const logs = members.map(() => new Log(timelines));
  const deleted = new Set<number>();
  /** The members whose latest request brought their first process online. */
  const online = new Set<MemberNumber>();
  const report = (member: MemberNumber, index: number, flaw: Flaw | null) => {
    if (flaw === null) return;
    const message = flaw.message ?? timelines.find(index, flaw.seq);
    const key = message === undefined ? flaw.seq : timelines.keyOf(message);
    const witness = `the log of ${members[member]} ${flaw.what}`;
    const violation = violationAt(flaw.property, witness, key, member);
    const { otherSeq } = flaw;
    found.getOrInsert(
      flaw.property,
      otherSeq === undefined ? violation : { ...violation, otherSeq },
    );
  };
  for (let index = 0; index < events.length; index++) {
    const event = events[index]!;
    switch (event.event) {
      case "logged":
        report(event.member, index, logs[event.member]!.append(event, index));
        break;
      case "remarked":
        report(event.member, index, logs[event.member]!.remark(event, index, deleted));
        break;
      case "deleted":
        for (let seq = event.first; seq <= event.last; seq++) deleted.add(seq);
        break;
      case "register":
      case "reconnect":
        if (event.log === undefined) online.add(event.member);
        else online.delete(event.member);
        break;
      case "disconnect":
      case "deregister":
        online.delete(event.member);
    }
  }
  for (const member of isSettled ? online : []) {
    report(member, events.length, logs[member]!.end(events.length));
  }
  return [...found.values()];
}
