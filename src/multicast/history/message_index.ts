/**
 * A run, prepared for the checkers: its messages numbered, its delivery logs as arrays of them.
 *
 * Every checker would otherwise look up the same million messages by name.
 *
 * **Three kinds of journals.** A *complete* process's says all that happened there: anything
 * missing did not happen. An *incomplete* one's (crashed, hung, cut short) is a true beginning:
 * what it says counts, in that order and without holes, but more may follow. A *damaged* one (some
 * lines were unreadable) may have holes too: only what it says counts.
 *
 * **Members that come and go.** Whoever the group has left behind for good owes nothing, and what its
 * journal lacks leaves nothing open. What it delivered still counts, except where an order isn't
 * uniform: then nobody who stays can be expected to have it.
 *
 * **Duplicates.** Delivering twice breaks integrity and nothing else: all other checkers look at a
 * process's first delivery of a message. (Prefix and the rounds compare whole logs.)
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import { DELIVER, type JournalColumns, MULTICAST } from "../../core/history/journal.ts";
import { MessageNumbers } from "../../core/history/message_numbers.ts";
import type { Run } from "../../core/history/run.ts";
import { GroupViews } from "./group_views.ts";

/** A message's position in a delivery log; -1: nowhere. */
export interface Sighting {
  process: ProcessId;
  position: number;
  message: string;
}

/** One process's journal, in message numbers. */
export interface DeliveryLog {
  readonly process: ProcessId;
  /** The group went on without this process, to the end: it owes nothing. */
  readonly gone: boolean;
  /** What the journal doesn't say didn't happen. */
  readonly complete: boolean;
  /** The journal may have holes. A damaged journal is never complete. */
  readonly damaged: boolean;
  /** The journal itself. */
  readonly columns: JournalColumns;
  /** What it delivered, in order, duplicates included. */
  readonly messages: Int32Array;
  /** The journal event of each delivery. */
  readonly events: Int32Array;
  /** What it delivered, in order, each message once. */
  readonly firsts: Int32Array;
  /** First deliveries (m) and first multicasts (~m), in order of occurrence. */
  readonly actions: Int32Array;
}

/** The messages and delivery logs of one run. */
export class MessageIndex {
  readonly run: Run;
  /** Who was in the group when; null if the journals don't say, since nobody comes or goes. */
  readonly views: GroupViews | null;
  /** Whether all who stay must deliver what anybody delivered, even somebody who is left behind. */
  readonly isUniform: boolean;
  /** The available journals, by process number. */
  readonly logs: readonly DeliveryLog[];
  /** Upper bound of message numbers. */
  readonly size: number;
  /** Message number to the sender's multicast event; -1 if no journal has one. */
  readonly multicastEvents: Int32Array;
  /** Whether any journal has a multicast event: logs from elsewhere may have deliveries only. */
  readonly multicastsNoted: boolean;
  readonly #numbers: MessageNumbers;
  readonly #senders: Uint32Array;
  readonly #seqs: Uint32Array;
  readonly #logOf: ReadonlyMap<ProcessId, DeliveryLog>;
  /** All -1 except for messages in `#positioned`. */
  #positions: Int32Array | null = null;
  #positioned: DeliveryLog | null = null;
  /** How many processes delivered each message, once that is known. */
  #deliveredBy: Uint32Array | null = null;
  #sequences: SenderSequences | null = null;
  /** The journal event of each first delivery, for logs with duplicates. */
  readonly #firstEvents = new Map<DeliveryLog, Int32Array>();
  #viewOf: Float64Array | null = null;

  /** @param damaged The processes whose journals may have holes. */
  constructor(run: Run, damaged: ReadonlySet<ProcessId> = new Set(), isUniform = true) {
    this.run = run;
    this.views = GroupViews.of(run);
    this.isUniform = isUniform;
    const journals = [...run.journals].sort(([a], [b]) => a - b)
      .map(([process, journal]) => ({ process, columns: journal.columns() }));
    this.#numbers = numberMessages(journals);
    const seen = new Uint8Array(this.#numbers.size);
    this.logs = journals.map(({ process, columns }) => ({
      process,
      columns,
      gone: this.isGone(process),
      complete: !run.incomplete.has(process) && !damaged.has(process) && !this.isGone(process),
      damaged: damaged.has(process),
      ...readActions(process, columns, this.#numbers, seen),
    }));
    this.#logOf = new Map(this.logs.map((log) => [log.process, log]));
    this.size = this.#numbers.size;
    const { senders, seqs } = this.#numbers.names();
    this.#senders = senders;
    this.#seqs = seqs;
    this.multicastEvents = findMulticasts(journals, this.#numbers);
    this.multicastsNoted = this.multicastEvents.some((event) => event >= 0);
  }

  /** Who multicast message m. */
  senderOf(m: number): ProcessId {
    return this.#senders[m]!;
  }

  /** A sender's messages are counted from 1. */
  seqOf(m: number): number {
    return this.#seqs[m]!;
  }

  /** How reports name message m: "0:17". */
  nameOf(m: number): string {
    return `${this.#senders[m]}:${this.#seqs[m]}`;
  }

  /** The number of a message that was multicast or delivered; -1 if it was neither. */
  find(sender: ProcessId, seq: number): number {
    return this.#numbers.find(sender, seq);
  }

  /** The journal of a process, if it left one. */
  logOf(process: ProcessId): DeliveryLog | undefined {
    return this.#logOf.get(process);
  }

  /** Whether the group went on without this process, to the end. */
  isGone(process: ProcessId): boolean {
    return this.views?.isGone(process) ?? false;
  }

  /** A process that left no journal and isn't gone, if possible one that others have heard from. */
  withoutJournal(): ProcessId | undefined {
    const { processes, journals } = this.run;
    if (journals.size >= processes) return undefined;
    const isMissing = (process: ProcessId) =>
      process < processes && !this.#logOf.has(process) && !this.isGone(process);
    const heard = this.#senders.find(isMissing);
    if (heard !== undefined) return heard;
    for (let process = 0; process < processes; process++) if (isMissing(process)) return process;
    return undefined;
  }

  /** What happened in the run that no journal shows, in a sentence; null if they show everything. */
  unseen(): string | null {
    const missing = this.withoutJournal();
    if (missing !== undefined) return `there are no events of process ${missing}`;
    const damaged = this.logs.find((log) => log.damaged);
    if (damaged !== undefined) return `process ${damaged.process}'s log is damaged`;
    const cut = this.logs.find(({ process, gone }) => !gone && this.run.cut?.has(process));
    return cut === undefined ? null : `process ${cut.process}'s log lacks its end`;
  }

  /** Each sender's messages in sequence. */
  get sequences(): SenderSequences {
    return this.#sequences ??= new SenderSequences(this);
  }

  /** Whether m was certainly never multicast: its sender's journal is complete and lacks it, or
   * the group has no such process. */
  neverMulticast(m: number): boolean {
    if (!this.multicastsNoted || this.multicastEvents[m]! >= 0) return false;
    const sender = this.senderOf(m);
    const log = this.#logOf.get(sender);
    return log === undefined ? sender >= this.run.processes : log.complete;
  }

  /**
   * Message number to position in `log.firsts`, -1 if it was not delivered.
   *
   * The array is reused: it is valid until the next call for another log.
   */
  positionsIn(log: DeliveryLog): Int32Array {
    const positions = this.#positions ??= new Int32Array(this.size).fill(-1);
    if (this.#positioned === log) return positions;
    if (this.#positioned !== null) {
      for (const m of this.#positioned.firsts) positions[m] = -1;
    }
    const { firsts } = log;
    for (let i = 0; i < firsts.length; i++) positions[firsts[i]!] = i;
    this.#positioned = log;
    return positions;
  }

  /** How many of these processes, given by their logs here, delivered each message. */
  countDeliveries(logs: readonly DeliveryLog[]): Readonly<Uint32Array> {
    const areAll = logs.length === this.logs.length;
    if (areAll && this.#deliveredBy !== null) return this.#deliveredBy;
    const deliveredBy = new Uint32Array(this.size);
    for (const { firsts } of logs) {
      for (const m of firsts) deliveredBy[m]!++;
    }
    if (areAll) this.#deliveredBy = deliveredBy;
    return deliveredBy;
  }

  /** What a process first delivered in a part of its journal: from one event to before another. */
  firstsBetween(log: DeliveryLog, from: number, to: number): Int32Array {
    const { messages, events, firsts } = log;
    let own = messages.length === firsts.length ? events : this.#firstEvents.get(log);
    if (own === undefined) {
      // A message that has come before isn't the next first one.
      let next = 0;
      own = events.filter((_, i) => messages[i] === firsts[next] && ++next > 0);
      this.#firstEvents.set(log, own);
    }
    return firsts.subarray(countBelow(own, from), countBelow(own, to));
  }

  /** Whether only processes that were left behind delivered message m, in an order that allows it:
   * then nobody who stays can have it. */
  isStray(m: number): boolean {
    if (this.isUniform || this.views === null) return false;
    return (this.#viewOf ??= this.#findViews(this.views))[m] === Infinity;
  }

  /** What a process delivered where it was left behind, and the group only in a later view, or never:
   * an order that isn't uniform allows it. */
  aheadOf(log: DeliveryLog): ReadonlySet<number> {
    const ahead = new Set<number>();
    if (this.isUniform || this.views === null) return ahead;
    const viewOf = this.#viewOf ??= this.#findViews(this.views);
    for (const { number, from, to, isLeftBehind } of this.views.staysOf(log.process)) {
      if (!isLeftBehind) continue;
      for (const m of this.firstsBetween(log, from, to)) if (viewOf[m]! > number) ahead.add(m);
    }
    return ahead;
  }

  /** Finds the view in which the group delivered each message; Infinity if it didn't. */
  #findViews(views: GroupViews): Float64Array {
    const viewOf = new Float64Array(this.size).fill(Infinity);
    const end = views.all.at(-1)!.number + 1;
    for (const log of this.logs) {
      const note = (from: number, to: number, number: number) => {
        for (const m of this.firstsBetween(log, from, to)) viewOf[m] = Math.min(viewOf[m]!, number);
      };
      let last = 0;
      for (const { number, from, to, isLeftBehind } of views.staysOf(log.process)) {
        note(last, from, number - 1); // It was given these, from earlier views.
        if (!isLeftBehind) note(from, to, number);
        last = to;
      }
      note(last, log.columns.kind.length, end);
    }
    return viewOf;
  }

  /** Where a process first delivered message m, for a witness. */
  sight(log: DeliveryLog, m: number): Sighting {
    return { process: log.process, position: log.messages.indexOf(m), message: this.nameOf(m) };
  }
}

/** How many of these ascending numbers are below a limit. */
function countBelow(numbers: Int32Array, limit: number): number {
  let low = 0;
  let high = numbers.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (numbers[middle]! < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

interface NumberedJournal {
  process: ProcessId;
  columns: JournalColumns;
}

function numberMessages(journals: readonly NumberedJournal[]): MessageNumbers {
  const numbers = new MessageNumbers();
  for (const { process, columns: { kind, sender, seq } } of journals) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === DELIVER) numbers.survey(sender[i]!, seq[i]!);
      else if (kind[i] === MULTICAST) numbers.survey(process, seq[i]!);
    }
  }
  numbers.layOut();
  for (const { process, columns: { kind, sender, seq } } of journals) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === DELIVER) numbers.add(sender[i]!, seq[i]!);
      else if (kind[i] === MULTICAST) numbers.add(process, seq[i]!);
    }
  }
  return numbers;
}

function findMulticasts(
  journals: readonly NumberedJournal[],
  numbers: MessageNumbers,
): Int32Array {
  const events = new Int32Array(numbers.size).fill(-1);
  for (const { process, columns: { kind, seq } } of journals) {
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] !== MULTICAST) continue;
      const m = numbers.find(process, seq[i]!);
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
  numbers: MessageNumbers,
  seen: Uint8Array,
): Pick<DeliveryLog, "messages" | "events" | "firsts" | "actions"> {
  const messages = new Int32Array(kind.length);
  const events = new Int32Array(kind.length);
  // Null until the first duplicate: before that, all deliveries are first.
  let firsts: Int32Array | null = null;
  const actions = new Int32Array(kind.length);
  let deliveries = 0;
  let firstDeliveries = 0;
  let done = 0;
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] === DELIVER) {
      const m = numbers.find(sender[i]!, seq[i]!);
      messages[deliveries] = m;
      events[deliveries++] = i;
      if ((seen[m]! & DELIVERED_BIT) !== 0) {
        firsts ??= messages.slice();
        continue;
      }
      seen[m]! |= DELIVERED_BIT;
      if (firsts !== null) firsts[firstDeliveries] = m;
      firstDeliveries++;
      actions[done++] = m;
    } else if (kind[i] === MULTICAST) {
      const m = numbers.find(process, seq[i]!);
      if ((seen[m]! & MULTICAST_BIT) !== 0) continue;
      seen[m]! |= MULTICAST_BIT;
      actions[done++] = ~m;
    }
  }
  for (let i = 0; i < done; i++) seen[actions[i]! < 0 ? ~actions[i]! : actions[i]!] = 0;
  // Views, not copies: memory never written to takes no space, and a copy doubles the rest.
  return {
    messages: messages.subarray(0, deliveries),
    events: events.subarray(0, deliveries),
    firsts: (firsts ?? messages).subarray(0, firstDeliveries),
    actions: actions.subarray(0, done),
  };
}

/** What is known of one sender. */
interface Sequence {
  /** In the sequence in which it multicast them; what may come later isn't included. */
  readonly messages: readonly number[];
  /** Why there may be more, in a sentence; null if there is nothing else that was delivered. */
  readonly doubt: string | null;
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
  /** Why not all sequences are certain, in a sentence; null if they are. */
  readonly doubt: string | null = null;

  constructor(index: MessageIndex) {
    this.#ranks = new Int32Array(index.size).fill(-1);
    const deliveredBy = index.countDeliveries(index.logs);
    const bySender = new Map<ProcessId, number[]>();
    let first = 1;
    for (let m = 0; m < index.size; m++) {
      const isDelivered = deliveredBy[m]! > 0;
      if (index.multicastEvents[m]! < 0 && (!isDelivered || index.neverMulticast(m))) continue;
      if (index.seqOf(m) === 0) first = 0;
      const own = bySender.get(index.senderOf(m));
      if (own === undefined) bySender.set(index.senderOf(m), [m]);
      else own.push(m);
    }
    for (const [sender, messages] of bySender) {
      messages.sort((a, b) => index.seqOf(a) - index.seqOf(b));
      const sequence = findSequence(index, sender, messages, first, deliveredBy);
      this.#sequences.set(sender, sequence);
      sequence.messages.forEach((m, rank) => this.#ranks[m] = rank);
      this.doubt ??= sequence.doubt;
    }
  }

  /** How many messages its sender multicast before message m; -1 if that isn't certain, or if m was
   * never multicast. */
  rankOf(m: number): number {
    return this.#ranks[m]!;
  }

  /** A sender's message with this rank. */
  at(sender: ProcessId, rank: number): number {
    return this.#sequences.get(sender)!.messages[rank]!;
  }
}

/** Finds the sequence of a sender's messages, given them by number. */
function findSequence(
  index: MessageIndex,
  sender: ProcessId,
  messages: readonly number[],
  first: number,
  deliveredBy: Uint32Array,
): Sequence {
  const { multicastEvents } = index;
  const log = index.multicastsNoted ? index.logOf(sender) : undefined;
  if (log?.damaged === false && areInSequence(messages, multicastEvents)) {
    return { messages, doubt: null }; // The usual case.
  }
  const noted = log === undefined ? [] : messages.filter((m) => multicastEvents[m]! >= 0);
  const isNumbered = noted.every((m, i) =>
    i === 0 || multicastEvents[m]! > multicastEvents[noted[i - 1]!]!
  );
  // A log without holes is a true beginning, and others' numbers continue it.
  const isBeginning = log !== undefined && !log.damaged;
  const sequence = isBeginning
    ? isNumbered ? noted : noted.toSorted((a, b) => multicastEvents[a]! - multicastEvents[b]!)
    : [];
  const others = isBeginning ? messages.filter((m) => multicastEvents[m]! < 0) : messages;
  if (others.length === 0) return { messages: sequence, doubt: null };
  let next = sequence.length === 0 ? first : index.seqOf(sequence.at(-1)!) + 1;
  const known: number[] = [];
  let isOpen = false;
  for (const m of others) {
    if (isNumbered && index.seqOf(m) === next) {
      known.push(m);
      next++;
    } else isOpen ||= deliveredBy[m]! > 0;
  }
  return {
    messages: [...sequence, ...known],
    doubt: !isOpen
      ? null
      : isNumbered
      ? `nobody delivered ${sender}:${next}, and no log says whether process ${sender} multicast it`
      : `process ${sender} didn't number its messages in sequence`,
  };
}

/** Whether the sender's log has all these messages, in this sequence. */
function areInSequence(messages: readonly number[], multicastEvents: Int32Array): boolean {
  let last = -1;
  for (const m of messages) {
    const event = multicastEvents[m]!;
    if (event <= last) return false;
    last = event;
  }
  return true;
}
