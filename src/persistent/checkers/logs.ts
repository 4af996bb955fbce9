/**
 * Checks the participants' logs. A log must contain the store's messages unchanged, once, and in
 * the order of the store's timelines, with accurate markers for the messages that the store has
 * lost.
 *
 * A log needs a `restored` marker:
 *
 * - for each logged message that a restore has lost, before the log continues in another timeline;
 * - for each restore that the store has recorded, before the first message stored after that.
 *
 * Both markers are also required by the end of the run, if the member is online then. A participant
 * can't detect a restore that was never recorded and that lost nothing in its log. A `store` marker
 * with an unrelated name is accepted instead of `restored` only if the store has lost everything,
 * including its name.
 *
 * No message may appear twice, even if a restore has lost it and a later one has brought it back.
 */

import type {
  LoggedEvent,
  MarkerEvent,
  MemberNumber,
  PersistentHistory,
  StoredEvent,
} from "../history/persistent_history.ts";
import type { RecordedRestore, Timelines } from "../history/timelines.ts";
import { type PersistentProperty, type PersistentViolation, violationAt } from "./verdict.ts";

/** A violation in a log. `problem` completes the sentence "the log of A ...". */
interface LogViolation {
  readonly property: PersistentProperty;
  readonly problem: string;
  readonly seq: number;
  /** Defaults to the latest message with number `seq`. */
  readonly message?: StoredEvent;
  readonly otherSeq?: number;
}

/** Checks one log, line by line. An `index` is a position in the history's events. */
class LogChecker {
  readonly #timelines: Timelines;
  /** The log's messages in its current timeline. */
  readonly #messages: StoredEvent[] = [];
  /**
   * Every message that the log has ever contained, and whether it has since been marked as lost.
   */
  readonly #isMarkedLost = new Map<StoredEvent, boolean>();
  #store: string | null = null;
  /**
   * The event indexes of the log's first `store` marker, and of its latest marker that records a
   * restore or an unrelated store.
   */
  #firstStoreMarkerIndex = Infinity;
  #restoreMarkerIndex = -1;
  /** Whether the log has had a `restored` marker since its last `store` marker. */
  #mayRenameStore = false;

  constructor(timelines: Timelines) {
    this.#timelines = timelines;
  }

  /** Checks the next message. */
  checkMessage({ seq, at, sender, text }: LoggedEvent, index: number): LogViolation | null {
    const timelines = this.#timelines;
    const message = timelines.find(index, seq, at, text);
    if (message?.sender !== sender) {
      return timelines.withSeq(seq).length === 0
        ? { property: "durable", problem: `has message ${seq} which is not stored`, seq }
        : {
          property: "order",
          problem: `has message ${seq} that differs from the stored one`,
          seq,
        };
    }
    if (this.#isMarkedLost.has(message)) {
      return { property: "once", problem: `has message ${seq} twice`, seq };
    }
    const violation =
      this.#switchTimeline((earlier) => timelines.precedes(earlier, message), seq, index) ??
        this.#checkRestoreMarker(timelines.lastRestoreRecordedBefore(message), seq);
    this.#messages.push(message);
    this.#isMarkedLost.set(message, false);
    return violation;
  }

  /**
   * Checks the next marker.
   *
   * @param deletedSeqs The sequence numbers of the messages that have been deleted so far.
   */
  checkMarker(
    { marker }: MarkerEvent,
    index: number,
    deletedSeqs: ReadonlySet<number>,
  ): LogViolation | null {
    const seq = this.#messages.at(-1)?.seq ?? 0;
    switch (marker.type) {
      case "store": {
        this.#markLostIfReplaced(marker.store, index);
        const isRenamed = this.#store !== null && this.#store !== marker.store;
        const mayRename = this.#mayRenameStore;
        this.#store = marker.store;
        this.#firstStoreMarkerIndex = Math.min(this.#firstStoreMarkerIndex, index);
        this.#mayRenameStore = false;
        if (!isRenamed || mayRename) return null;
        return {
          property: "loss",
          problem: "names another store without recording a restore",
          seq,
        };
      }
      case "restored":
        this.#restoreMarkerIndex = index;
        this.#mayRenameStore = true;
        for (const message of this.#messages) {
          const isInRange = marker.after < message.seq && message.seq <= marker.upTo;
          if (isInRange && this.#timelines.wasLost(message, index)) {
            this.#isMarkedLost.set(message, true);
          }
        }
        if (this.#timelines.firstRestoreIndex < index) return null;
        return { property: "loss", problem: "records a restore, but there was none", seq };
      case "deleted":
        return this.#checkDeletedMarker(marker.first, marker.last, index, deletedSeqs);
      case "deregistered":
        return null;
    }
  }

  /** If the log's store has lost everything, an unrelated name counts as a `restored` marker. */
  #markLostIfReplaced(store: string, index: number): void {
    // All names of one store have the same prefix: at most 24 characters, up to a `~`.
    const isUnrelated = this.#store?.startsWith(store.split("~")[0]!.slice(0, 24)) === false;
    if (!isUnrelated || !this.#timelines.wasEmptied(index)) return;
    this.#restoreMarkerIndex = index;
    this.#mayRenameStore = true;
    for (const message of this.#messages) {
      if (this.#timelines.wasLost(message, index)) this.#isMarkedLost.set(message, true);
    }
  }

  /** Checks the log at the end of the run, if its process is online. */
  checkEnd(index: number): LogViolation | null {
    const { messages } = this.#timelines.at(index);
    const seq = this.#messages.at(-1)?.seq ?? 0;
    return this.#switchTimeline(
      (message) => messages.get(message.seq) === message,
      Infinity,
      index,
    ) ??
      this.#checkRestoreMarker(this.#timelines.lastRecordedRestore, seq);
  }

  /**
   * Switches to the timeline of message `nextSeq`. The log's last messages may be absent from that
   * timeline only if a restore lost them.
   */
  #switchTimeline(
    isInTimeline: (message: StoredEvent) => boolean,
    nextSeq: number,
    index: number,
  ): LogViolation | null {
    for (
      let last;
      (last = this.#messages.at(-1)) !== undefined && !isInTimeline(last);
      this.#messages.pop()
    ) {
      const { seq } = last;
      if (!this.#timelines.wasLost(last, index)) {
        // At the end of the run, this means that the sequence number was used twice, which
        // `checkSequence` reports.
        if (nextSeq === Infinity) return null;
        const problem = `has message ${nextSeq} after message ${seq}`;
        return { property: "order", problem, seq: nextSeq, otherSeq: seq };
      }
      if (this.#isMarkedLost.get(last)) continue;
      return {
        property: "loss",
        problem: `doesn't record that a restore lost its message ${seq}`,
        seq,
        message: last,
      };
    }
    return null;
  }

  #checkRestoreMarker(restore: RecordedRestore | undefined, seq: number): LogViolation | null {
    if (restore === undefined || restore.restoredIndex < this.#firstStoreMarkerIndex) return null;
    if (restore.restoredIndex < this.#restoreMarkerIndex) return null;
    return {
      property: "loss",
      problem: "doesn't record a restore that the store has recorded",
      seq,
    };
  }

  #checkDeletedMarker(
    first: number,
    last: number,
    index: number,
    deletedSeqs: ReadonlySet<number>,
  ): LogViolation | null {
    for (let seq = first; seq <= last; seq++) {
      const isLogged = this.#messages.some((message) =>
        message.seq === seq && !this.#timelines.wasLost(message, index)
      );
      if (deletedSeqs.has(seq) && !isLogged) continue;
      const reason = isLogged ? "also contains it" : "it wasn't deleted";
      return { property: "loss", problem: `skips message ${seq} as deleted, but ${reason}`, seq };
    }
    return null;
  }
}

/** Checks all logs. */
export function checkLogs(history: PersistentHistory, timelines: Timelines): PersistentViolation[] {
  const { events, members, isSettled } = history;
  const violations: PersistentViolation[] = [];
  const logCheckers = members.map(() => new LogChecker(timelines));
  const deletedSeqs = new Set<number>();
  /** The members whose latest request brought their first process online. */
  const onlineMembers = new Set<MemberNumber>();
  const report = (member: MemberNumber, index: number, logViolation: LogViolation | null) => {
    if (logViolation === null) return;
    const message = logViolation.message ?? timelines.find(index, logViolation.seq);
    const key = message === undefined ? logViolation.seq : timelines.keyOf(message);
    const witness = `the log of ${members[member]} ${logViolation.problem}`;
    const violation = violationAt(logViolation.property, witness, key, member);
    const { otherSeq } = logViolation;
    violations.push(otherSeq === undefined ? violation : { ...violation, otherSeq });
  };
  for (let index = 0; index < events.length; index++) {
    const event = events[index]!;
    switch (event.event) {
      case "logged":
        report(event.member, index, logCheckers[event.member]!.checkMessage(event, index));
        break;
      case "marker":
        report(
          event.member,
          index,
          logCheckers[event.member]!.checkMarker(event, index, deletedSeqs),
        );
        break;
      case "deleted":
        for (let seq = event.first; seq <= event.lastDeleted; seq++) deletedSeqs.add(seq);
        break;
      case "register":
      case "reconnect":
        if (event.log === undefined) onlineMembers.add(event.member);
        else onlineMembers.delete(event.member);
        break;
      case "disconnect":
      case "deregister":
        onlineMembers.delete(event.member);
    }
  }
  for (const member of isSettled ? onlineMembers : []) {
    report(member, events.length, logCheckers[member]!.checkEnd(events.length));
  }
  return violations;
}
