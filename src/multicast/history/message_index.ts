/**
 * An index of a run for the checkers: messages get dense numbers, and delivery logs become arrays
 * of those numbers. Otherwise every checker would look up the same million messages by name.
 *
 * **Three kinds of journals.** A *complete* journal records everything that happened at its
 * process, so a missing event did not happen. An *incomplete* journal (the process crashed, hung or
 * was interrupted) is a prefix: it is in order and has no gaps, but more events may have followed.
 * A *damaged* journal (some lines were unreadable) may have gaps too, so only its recorded events
 * count.
 *
 * **Membership changes.** A process that was permanently excluded isn't required to deliver
 * anything, and its missing events don't make a verdict inconclusive. The remaining members must
 * still deliver the messages that it delivered, unless the order is non-uniform.
 *
 * **Duplicates.** A duplicate delivery violates integrity. The other checkers use a process's first
 * delivery of a message, except that the prefix checker and the round-by-round comparison include
 * duplicates.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import type { ProcessId } from "../../base/process.ts";
import { DELIVER, type JournalColumns, MULTICAST } from "../../history/journal.ts";
import { MessageNumbering } from "../../history/message_numbering.ts";
import type { Run } from "../../history/run.ts";
import { GroupViews } from "./group_views.ts";

/** An event in a witness: a message's position in a process's delivery log, -1 if it is absent. */
export interface WitnessEvent {
  process: ProcessId;
  position: number;
  message: string;
}

/** One process's journal, with messages represented by their dense numbers. */
export interface DeliveryLog {
  readonly process: ProcessId;
  /**
   * Whether the process was permanently excluded from the group, so that it isn't required to
   * deliver anything.
   */
  readonly isExcluded: boolean;
  /** Whether the journal records everything, so that a missing event didn't happen. */
  readonly isComplete: boolean;
  /** Whether the journal may have gaps. A damaged journal is never complete. */
  readonly isDamaged: boolean;
  readonly columns: JournalColumns;
  /** The delivered messages in order, including duplicates. */
  readonly messages: Int32Array;
  /** The index in the journal of each delivery. */
  readonly events: Int32Array;
  /** The delivered messages in order, without duplicates. */
  readonly firstDeliveries: Int32Array;
  /** First deliveries (stored as m) and first multicasts (stored as ~m), in order of occurrence. */
  readonly actions: Int32Array;
}

/** The messages and delivery logs of one run. */
export class MessageIndex {
  readonly run: Run;
  /** The run's views; null if the membership never changed. */
  readonly views: GroupViews | null;
  /**
   * Whether the remaining members must deliver every message that any process delivered, even an
   * excluded one.
   */
  readonly isUniform: boolean;
  /** The available journals, by process number. */
  readonly logs: readonly DeliveryLog[];
  /** The exclusive upper bound of message numbers. */
  readonly messageCount: number;
  /** Maps a message number to the sender's multicast event; -1 if no journal has one. */
  readonly multicastEvents: Int32Array;
  /** Whether any journal has a multicast event. Other programs' logs may have only deliveries. */
  readonly hasMulticasts: boolean;
  readonly #numbering: MessageNumbering;
  readonly #senders: Uint32Array;
  readonly #seqs: Uint32Array;
  readonly #logsByProcess: ReadonlyMap<ProcessId, DeliveryLog>;
  /** The cached result of `positionsIn`, and the log that it belongs to. */
  #positions: Int32Array | null = null;
  #positionsLog: DeliveryLog | null = null;
  /** The cached number of processes that delivered each message. */
  #deliveryCounts: Uint32Array | null = null;
  #sequences: SenderSequences | null = null;
  /** The index in the journal of each first delivery, cached for logs with duplicates. */
  readonly #firstEvents = new Map<DeliveryLog, Int32Array>();
  #viewNumbers: Float64Array | null = null;

  /** @param damaged The processes whose journals may have gaps. */
  constructor(run: Run, damaged: ReadonlySet<ProcessId> = new Set(), isUniform = true) {
    this.run = run;
    this.views = GroupViews.fromRun(run);
    this.isUniform = isUniform;
    const journals = [...run.journals].sort(([a], [b]) => a - b)
      .map(([process, journal]) => ({ process, columns: journal.columns() }));
    this.#numbering = numberMessages(journals);
    const seen = new Uint8Array(this.#numbering.size);
    this.logs = journals.map(({ process, columns }) => ({
      process,
      columns,
      isExcluded: this.isExcluded(process),
      isComplete: !run.incomplete.has(process) && !damaged.has(process) &&
        !this.isExcluded(process),
      isDamaged: damaged.has(process),
      ...readActions(process, columns, this.#numbering, seen),
    }));
    this.#logsByProcess = new Map(this.logs.map((log) => [log.process, log]));
    this.messageCount = this.#numbering.size;
    const { senders, seqs } = this.#numbering.messageIds();
    this.#senders = senders;
    this.#seqs = seqs;
    this.multicastEvents = findMulticasts(journals, this.#numbering);
    this.hasMulticasts = this.multicastEvents.some((event) => event >= 0);
  }

  senderOf(m: number): ProcessId {
    return this.#senders[m]!;
  }

  /** Returns the sender's sequence number for message m, starting at 1. */
  seqOf(m: number): number {
    return this.#seqs[m]!;
  }

  /** Formats message m as in reports: "0:17". */
  formatMessage(m: number): string {
    return `${this.#senders[m]}:${this.#seqs[m]}`;
  }

  /** Returns the number of a message, or -1 if it was neither multicast nor delivered. */
  find(sender: ProcessId, seq: number): number {
    return this.#numbering.find(sender, seq);
  }

  logOf(process: ProcessId): DeliveryLog | undefined {
    return this.#logsByProcess.get(process);
  }

  /** Returns whether the process was permanently excluded from the group. */
  isExcluded(process: ProcessId): boolean {
    return this.views?.isExcluded(process) ?? false;
  }

  /**
   * Returns a member that has no journal, preferring one whose messages appear in other journals.
   */
  findProcessWithoutJournal(): ProcessId | undefined {
    const { processes, journals } = this.run;
    if (journals.size >= processes) return undefined;
    const isMissing = (process: ProcessId) =>
      process < processes && !this.#logsByProcess.has(process) && !this.isExcluded(process);
    const knownSender = this.#senders.find(isMissing);
    if (knownSender !== undefined) return knownSender;
    for (let process = 0; process < processes; process++) if (isMissing(process)) return process;
    return undefined;
  }

  /** Returns why part of the run isn't covered by any journal; null if the whole run is covered. */
  findUnobservedReason(): string | null {
    const missingProcess = this.findProcessWithoutJournal();
    if (missingProcess !== undefined) return `there are no events of process ${missingProcess}`;
    const damagedLog = this.logs.find((log) => log.isDamaged);
    if (damagedLog !== undefined) return `process ${damagedLog.process}'s log is damaged`;
    const truncatedLog = this.logs.find(({ process, isExcluded }) =>
      !isExcluded && this.run.cut?.has(process)
    );
    return truncatedLog === undefined ? null : `process ${truncatedLog.process}'s log is truncated`;
  }

  get sequences(): SenderSequences {
    return this.#sequences ??= new SenderSequences(this);
  }

  /**
   * Returns whether m was certainly never multicast: it is missing from its sender's complete
   * journal, or the group has no such sender.
   */
  wasNeverMulticast(m: number): boolean {
    if (!this.hasMulticasts || this.multicastEvents[m]! >= 0) return false;
    const sender = this.senderOf(m);
    const log = this.#logsByProcess.get(sender);
    return log === undefined ? sender >= this.run.processes : log.isComplete;
  }

  /**
   * Maps each message number to its position in `log.firstDeliveries`, or -1 if it was not
   * delivered.
   *
   * The array is reused, so it is only valid until the next call for another log.
   */
  positionsIn(log: DeliveryLog): Int32Array {
    const positions = this.#positions ??= new Int32Array(this.messageCount).fill(-1);
    if (this.#positionsLog === log) return positions;
    if (this.#positionsLog !== null) {
      for (const m of this.#positionsLog.firstDeliveries) positions[m] = -1;
    }
    const { firstDeliveries } = log;
    for (let i = 0; i < firstDeliveries.length; i++) positions[firstDeliveries[i]!] = i;
    this.#positionsLog = log;
    return positions;
  }

  /** Counts how many of these logs delivered each message. */
  countDeliveries(logs: readonly DeliveryLog[]): Readonly<Uint32Array> {
    const includesAllLogs = logs.length === this.logs.length;
    if (includesAllLogs && this.#deliveryCounts !== null) return this.#deliveryCounts;
    const deliveryCounts = new Uint32Array(this.messageCount);
    for (const { firstDeliveries } of logs) {
      for (const m of firstDeliveries) deliveryCounts[m]!++;
    }
    if (includesAllLogs) this.#deliveryCounts = deliveryCounts;
    return deliveryCounts;
  }

  /** Returns a process's first deliveries among the journal events in `[from, to)`. */
  firstDeliveriesBetween(log: DeliveryLog, from: number, to: number): Int32Array {
    const { messages, events, firstDeliveries } = log;
    let firstEvents = messages.length === firstDeliveries.length
      ? events
      : this.#firstEvents.get(log);
    if (firstEvents === undefined) {
      // Skip duplicates by matching against the first deliveries: a duplicate never equals the next
      // expected first delivery.
      let nextIndex = 0;
      firstEvents = events.filter((_, i) =>
        messages[i] === firstDeliveries[nextIndex] && ++nextIndex > 0
      );
      this.#firstEvents.set(log, firstEvents);
    }
    return firstDeliveries.subarray(countBelow(firstEvents, from), countBelow(firstEvents, to));
  }

  /**
   * Returns whether only excluded processes delivered m, under a non-uniform order. In that case,
   * the remaining members can't be expected to deliver m.
   */
  isDeliveredOnlyByExcluded(m: number): boolean {
    if (this.isUniform || this.views === null) return false;
    return (this.#viewNumbers ??= this.#findViewNumbers(this.views))[m] === Infinity;
  }

  /**
   * Returns the messages that a process had before the group delivered them, if it ever did.
   * Non-uniform orders allow that if the process delivered them in a view where it was left behind,
   * or took over the state of such a process.
   */
  nonUniformDeliveries(log: DeliveryLog): ReadonlySet<number> {
    const messages = new Set<number>();
    if (this.isUniform || this.views === null) return messages;
    const viewNumbers = this.#viewNumbers ??= this.#findViewNumbers(this.views);
    const spans = this.views.spansOf(log.process);
    for (const { number, restoredFrom, from, to, isLeftBehind } of spans) {
      for (const m of this.firstDeliveriesBetween(log, restoredFrom, from)) {
        if (viewNumbers[m]! >= number) messages.add(m);
      }
      for (const m of isLeftBehind ? this.firstDeliveriesBetween(log, from, to) : []) {
        if (viewNumbers[m]! > number) messages.add(m);
      }
    }
    return messages;
  }

  /**
   * Finds the number of the view in which the group delivered each message; Infinity for a message
   * that the group never delivered.
   */
  #findViewNumbers(views: GroupViews): Float64Array {
    const viewNumbers = new Float64Array(this.messageCount).fill(Infinity);
    const nextViewNumber = views.sortedViews.at(-1)!.number + 1;
    for (const log of this.logs) {
      const between = (from: number, to: number) => this.firstDeliveriesBetween(log, from, to);
      const assignView = (messages: Int32Array, number: number) => {
        for (const m of messages) viewNumbers[m] = Math.min(viewNumbers[m]!, number);
      };
      const spans = views.spansOf(log.process);
      for (const { number, restoredFrom, from, to, isLeftBehind } of spans) {
        // A state holds earlier views' messages, and those in which its provider is ahead.
        assignView(this.#notProvided(between(restoredFrom, from), views, number), number - 1);
        if (!isLeftBehind) assignView(between(from, to), number);
      }
      assignView(between(spans.at(-1)?.to ?? 0, log.columns.kind.length), nextViewNumber);
    }
    return viewNumbers;
  }

  /** Filters out the messages that a view's first member, which provides the state, had before. */
  #notProvided(messages: Int32Array, views: GroupViews, viewNumber: number): Int32Array {
    if (messages.length === 0) return messages;
    const [record] = views.find(viewNumber)!.records.values();
    const provider = this.#logsByProcess.get(record!.members[0]!);
    const span = provider && views.spansOf(provider.process).find((s) => s.number === viewNumber);
    if (!span?.continuesPrevious) return messages;
    const isProvided = new Uint8Array(this.messageCount);
    for (const m of this.firstDeliveriesBetween(provider!, 0, span.from)) isProvided[m] = 1;
    return messages.filter((m) => !isProvided[m]);
  }

  /** Returns the position of a process's first delivery of m, for a witness. */
  witnessEvent(log: DeliveryLog, m: number): WitnessEvent {
    return {
      process: log.process,
      position: log.messages.indexOf(m),
      message: this.formatMessage(m),
    };
  }
}

/** Counts the sorted numbers that are below `limit`, by binary search. */
function countBelow(numbers: Int32Array, limit: number): number {
  return findFirstTrue(numbers.length, (i) => numbers[i]! >= limit);
}

interface ProcessJournal {
  process: ProcessId;
  columns: JournalColumns;
}

function numberMessages(journals: readonly ProcessJournal[]): MessageNumbering {
  const numbering = new MessageNumbering();
  for (const { process, columns: { kind, sender, seq } } of journals) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === DELIVER) numbering.register(sender[i]!, seq[i]!);
      else if (kind[i] === MULTICAST) numbering.register(process, seq[i]!);
    }
  }
  numbering.layOut();
  for (const { process, columns: { kind, sender, seq } } of journals) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === DELIVER) numbering.add(sender[i]!, seq[i]!);
      else if (kind[i] === MULTICAST) numbering.add(process, seq[i]!);
    }
  }
  return numbering;
}

function findMulticasts(
  journals: readonly ProcessJournal[],
  numbering: MessageNumbering,
): Int32Array {
  const events = new Int32Array(numbering.size).fill(-1);
  for (const { process, columns: { kind, seq } } of journals) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] !== MULTICAST) continue;
      const m = numbering.find(process, seq[i]!);
      if (events[m] === -1) events[m] = i;
    }
  }
  return events;
}

const DELIVERED_BIT = 1;
const MULTICAST_BIT = 2;

/** @param seen Scratch space with an entry for each message: all zero before and after the call. */
function readActions(
  process: ProcessId,
  { kind, sender, seq }: JournalColumns,
  numbering: MessageNumbering,
  seen: Uint8Array,
): Pick<DeliveryLog, "messages" | "events" | "firstDeliveries" | "actions"> {
  const messages = new Int32Array(kind.length);
  const events = new Int32Array(kind.length);
  // Null until the first duplicate, because until then it equals `messages`.
  let firstDeliveries: Int32Array | null = null;
  const actions = new Int32Array(kind.length);
  let deliveryCount = 0;
  let firstDeliveryCount = 0;
  let actionCount = 0;
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] === DELIVER) {
      const m = numbering.find(sender[i]!, seq[i]!);
      messages[deliveryCount] = m;
      events[deliveryCount++] = i;
      if ((seen[m]! & DELIVERED_BIT) !== 0) {
        firstDeliveries ??= messages.slice();
        continue;
      }
      seen[m]! |= DELIVERED_BIT;
      if (firstDeliveries !== null) firstDeliveries[firstDeliveryCount] = m;
      firstDeliveryCount++;
      actions[actionCount++] = m;
    } else if (kind[i] === MULTICAST) {
      const m = numbering.find(process, seq[i]!);
      if ((seen[m]! & MULTICAST_BIT) !== 0) continue;
      seen[m]! |= MULTICAST_BIT;
      actions[actionCount++] = ~m;
    }
  }
  for (let i = 0; i < actionCount; i++) seen[actions[i]! < 0 ? ~actions[i]! : actions[i]!] = 0;
  // Return subarrays rather than copies. The unused capacity takes no memory, since its pages are
  // never touched, whereas copying would double the memory of the used part.
  return {
    messages: messages.subarray(0, deliveryCount),
    events: events.subarray(0, deliveryCount),
    firstDeliveries: (firstDeliveries ?? messages).subarray(0, firstDeliveryCount),
    actions: actions.subarray(0, actionCount),
  };
}

/** The known part of one sender's sequence of multicasts. */
interface Sequence {
  /** The messages in multicast order, without those whose position is uncertain. */
  readonly messages: readonly number[];
  /** Why `messages` may be incomplete; null if it has all of the sender's delivered messages. */
  readonly uncertaintyReason: string | null;
}

/**
 * Each sender's messages in the order in which it multicast them, as far as the logs show it.
 *
 * Sequence numbers may start at 0 or 1, have gaps, or be out of order, so the sender's own log is
 * authoritative. Without that log, consecutive numbers define the order.
 */
export class SenderSequences {
  readonly #ranks: Int32Array;
  readonly #sequences = new Map<ProcessId, Sequence>();
  /** Why some sender's sequence may be incomplete; null if all are complete. */
  readonly uncertaintyReason: string | null = null;

  constructor(index: MessageIndex) {
    this.#ranks = new Int32Array(index.messageCount).fill(-1);
    const deliveryCounts = index.countDeliveries(index.logs);
    const messagesBySender = new Map<ProcessId, number[]>();
    let firstSeq = 1;
    for (let m = 0; m < index.messageCount; m++) {
      const isDelivered = deliveryCounts[m]! > 0;
      if (index.multicastEvents[m]! < 0 && (!isDelivered || index.wasNeverMulticast(m))) continue;
      if (index.seqOf(m) === 0) firstSeq = 0;
      const senderMessages = messagesBySender.get(index.senderOf(m));
      if (senderMessages === undefined) messagesBySender.set(index.senderOf(m), [m]);
      else senderMessages.push(m);
    }
    for (const [sender, messages] of messagesBySender) {
      messages.sort((a, b) => index.seqOf(a) - index.seqOf(b));
      const sequence = findSequence(index, sender, messages, firstSeq, deliveryCounts);
      this.#sequences.set(sender, sequence);
      sequence.messages.forEach((m, rank) => this.#ranks[m] = rank);
      this.uncertaintyReason ??= sequence.uncertaintyReason;
    }
  }

  /**
   * Returns the number of messages that m's sender multicast before it; -1 if that is uncertain or
   * m was never multicast.
   */
  rankOf(m: number): number {
    return this.#ranks[m]!;
  }

  /** Returns a sender's message with this rank. */
  at(sender: ProcessId, rank: number): number {
    return this.#sequences.get(sender)!.messages[rank]!;
  }
}

/**
 * Determines the multicast order of a sender's messages, which are given sorted by sequence number.
 */
function findSequence(
  index: MessageIndex,
  sender: ProcessId,
  messages: readonly number[],
  firstSeq: number,
  deliveryCounts: Uint32Array,
): Sequence {
  const { multicastEvents } = index;
  const log = index.hasMulticasts ? index.logOf(sender) : undefined;
  if (log?.isDamaged === false && areLoggedInOrder(messages, multicastEvents)) {
    return { messages, uncertaintyReason: null }; // The common case.
  }
  const loggedMessages = log === undefined ? [] : messages.filter((m) => multicastEvents[m]! >= 0);
  const isLoggedInSeqOrder = loggedMessages.every((m, i) =>
    i === 0 || multicastEvents[m]! > multicastEvents[loggedMessages[i - 1]!]!
  );
  // An undamaged log gives a prefix of the sequence. The sequence numbers in other logs extend that
  // prefix.
  const isPrefix = log !== undefined && !log.isDamaged;
  const sequence = isPrefix
    ? isLoggedInSeqOrder
      ? loggedMessages
      : loggedMessages.toSorted((a, b) => multicastEvents[a]! - multicastEvents[b]!)
    : [];
  const unloggedMessages = isPrefix ? messages.filter((m) => multicastEvents[m]! < 0) : messages;
  if (unloggedMessages.length === 0) return { messages: sequence, uncertaintyReason: null };
  let nextSeq = sequence.length === 0 ? firstSeq : index.seqOf(sequence.at(-1)!) + 1;
  const continuation: number[] = [];
  let isUncertain = false;
  for (const m of unloggedMessages) {
    if (isLoggedInSeqOrder && index.seqOf(m) === nextSeq) {
      continuation.push(m);
      nextSeq++;
    } else isUncertain ||= deliveryCounts[m]! > 0;
  }
  return {
    messages: [...sequence, ...continuation],
    uncertaintyReason: !isUncertain
      ? null
      : isLoggedInSeqOrder
      ? `nobody delivered ${sender}:${nextSeq}, and no log says whether process ${sender} multicast it`
      : `process ${sender} didn't number its messages in sequence`,
  };
}

/** Returns whether the sender's log has all these messages, in this order. */
function areLoggedInOrder(messages: readonly number[], multicastEvents: Int32Array): boolean {
  let previousEvent = -1;
  for (const m of messages) {
    const event = multicastEvents[m]!;
    if (event <= previousEvent) return false;
    previousEvent = event;
  }
  return true;
}
