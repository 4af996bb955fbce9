/** Builds the report data for a persistent multicast run from its history. */

import type { Millis } from "../../base/process.ts";
import {
  buildSimulatedRunReport,
  type FoundViolation,
  roundToMicros,
  type SimulatedRunInput,
  type SimulatedRunReport,
  truncateText,
} from "../../report/simulated_run.ts";
import type {
  MemberNumber,
  MembershipChange,
  PersistentEvent,
  PersistentHistory,
  ReconciledEvent,
  StoredEvent,
} from "../history/persistent_history.ts";
import { Timelines } from "../history/timelines.ts";

/**
 * A run of a persistent multicast. Times are in milliseconds since its start, on the observer's
 * clock.
 */
export interface PersistentReport extends SimulatedRunReport {
  /** The names of the participants. */
  readonly members: readonly string[];
  readonly tdMs: Millis;
  /** Deliveries within this time count as immediate. */
  readonly immediateMs: Millis;
  /** The online and offline periods of each member, according to the coordinator. */
  readonly periods: readonly MemberPeriod[];
  /** In storage order. Sequence numbers are reused after a restore. */
  readonly messages: readonly MulticastMessage[];
  /** The number of stored messages that the report omits. */
  readonly messagesOmitted: number;
  /** When senders received acknowledgements; at most the first `MAX_REPORT_MESSAGES`. */
  readonly acknowledged: readonly (readonly [at: Millis, member: MemberNumber, seq: number])[];
  /**
   * For each violated property, the sequence number of the second message involved in the
   * violation, if any.
   */
  readonly otherSeqs: Readonly<Record<string, number>>;
  /** The numbers of immediate and later deliveries, including those of omitted messages. */
  readonly immediate: number;
  readonly later: number;
}

/** A period in which a registered member stayed in one state. */
export interface MemberPeriod {
  readonly member: MemberNumber;
  readonly state: "online" | "offline";
  readonly from: Millis;
  readonly to: Millis;
  /**
   * The member never gets the messages sent between `from` and this time. Null if the td rule
   * withholds nothing, for example while the member is online.
   */
  readonly missesUntil: Millis | null;
  /** What started or ended the period. Omitted if the cause was the member's request. */
  readonly begunBy?: "restore" | "readmission";
  readonly endedBy?: "restore" | "removal";
}

/** A stored message and its deliveries. */
export interface MulticastMessage {
  readonly seq: number;
  /**
   * Identifies the message in violations. Only set if an earlier message had the same sequence
   * number.
   */
  readonly key?: string;
  readonly sender: MemberNumber;
  /** Truncated if long. */
  readonly text: string;
  readonly storedAt: Millis;
  /** In the order in which the members logged the message. */
  readonly deliveries: readonly (readonly [member: MemberNumber, at: Millis])[];
}

/** The maximum numbers of deliveries and messages in a report. */
export const MAX_REPORT_DELIVERIES = 20_000;
export const MAX_REPORT_MESSAGES = 5000;

/** The description of each property, as shown in the report. */
export const PERSISTENT_PROPERTY_DESCRIPTIONS: Readonly<Record<string, string>> = {
  durable:
    "Messages that were acknowledged to their senders stay stored, except in a restore or deletion",
  once: "No request is stored twice, and no message is in a log twice",
  order: "All logs follow the same sequence, and contain what was sent",
  forbidden:
    "No member gets messages that the td rule withholds, or that were sent while it wasn't " +
    "registered",
  promised: "Members that are online get everything that the td rule promises",
  fifo: "A participant's requests take effect in the order that it sent them, or not at all",
  loss: "Logs record exactly the losses that restores and deletions caused",
  place:
    "A process that was replaced by another process of the same member can't act for that member",
  pace: "No member waits longer than network delays, disk delays and the run's faults account for",
  liveness: "After the faults end, the run finishes in time",
};

/** The additional properties of replicated coordinators. */
export const REPLICATION_PROPERTY_DESCRIPTIONS: Readonly<Record<string, string>> = {
  leader: "No coordinator answers a request that it received after another one had taken over",
  time: "A new leader's clock continues from the time that it received from an earlier leader",
};

export interface PersistentReportInput extends SimulatedRunInput {
  readonly history: PersistentHistory;
  readonly violations: readonly (FoundViolation & { readonly otherSeq?: number })[];
  /** When each event of the history happened, on the observer's clock. */
  readonly eventTimes: readonly Millis[];
  readonly endAt: Millis;
  readonly immediateMs: Millis;
}

export function persistentReport(input: PersistentReportInput): PersistentReport {
  const { history, endAt, immediateMs } = input;
  const timelines = new Timelines(history.events);
  const allMessages = collectMessages(input, timelines);
  const messages = truncateToFit(allMessages);
  const delays = allMessages.flatMap(({ storedAt, deliveries }) =>
    deliveries.map(([, at]) => at - storedAt)
  );
  const immediateCount = delays.filter((delayMs) => delayMs <= immediateMs).length;
  return {
    ...buildSimulatedRunReport(input, endAt, propertyDescriptions(history)),
    members: history.members,
    tdMs: history.tdMs,
    immediateMs,
    periods: memberPeriods(input, timelines),
    messages,
    messagesOmitted: allMessages.length - messages.length,
    acknowledged: collectAcknowledgements(input),
    otherSeqs: Object.fromEntries(
      input.violations.flatMap(({ property, otherSeq }) =>
        otherSeq === undefined ? [] : [[property, otherSeq]]
      ),
    ),
    immediate: immediateCount,
    later: delays.length - immediateCount,
  };
}

/** The latency bounds (`pace`) aren't checked if the store is on external servers. */
function propertyDescriptions({ terms }: PersistentHistory): Readonly<Record<string, string>> {
  const { pace: _, ...otherDescriptions } = PERSISTENT_PROPERTY_DESCRIPTIONS;
  return terms === undefined
    ? PERSISTENT_PROPERTY_DESCRIPTIONS
    : { ...otherDescriptions, ...REPLICATION_PROPERTY_DESCRIPTIONS };
}

/** A member's state after each kind of membership change; null if it is no longer a member. */
const STATE_AFTER: Readonly<Record<MembershipChange["event"], MemberPeriod["state"] | null>> = {
  register: "online",
  reconnect: "online",
  disconnect: "offline",
  deregister: null,
};

/** A period that hasn't ended yet. */
interface OpenPeriod extends Pick<MemberPeriod, "state" | "from" | "begunBy"> {
  /** The start, on the coordinator's clock. */
  readonly since: Millis;
}

function memberPeriods(
  { history, eventTimes, endAt }: PersistentReportInput,
  timelines: Timelines,
): MemberPeriod[] {
  const openPeriods = new Map<MemberNumber, OpenPeriod>();
  const sentMessages: SentMessage[] = [];
  const periods: MemberPeriod[] = [];
  const closePeriod = (member: MemberNumber, to: Millis, endEvent: PersistentEvent | null) => {
    const openPeriod = openPeriods.get(member);
    openPeriods.delete(member);
    if (openPeriod === undefined) return;
    const { since, ...period } = openPeriod;
    const offlinePeriod = { since, from: period.from, to, end: endEvent, tdMs: history.tdMs };
    const missesUntil = period.state === "online" ? null : missedUntil(offlinePeriod, sentMessages);
    const endedBy = endEvent?.event === "restored" ? "restore" : "removal";
    const cause = endEvent === null || isMembershipChange(endEvent) ? {} : { endedBy } as const;
    periods.push({ member, ...period, to, missesUntil, ...cause });
  };
  for (const [i, event] of history.events.entries()) {
    const at = roundToMicros(eventTimes[i]!);
    if (event.event === "stored") sentMessages.push({ sentAt: event.at, seenAt: at });
    if (event.event === "restored") {
      const changes = timelines.at(i).inheritedEvents.filter(changesState);
      for (const member of history.members.keys()) {
        const change = changes.findLast((change) => change.member === member);
        const period = change === undefined ? null : periodAfter(change, at);
        const openPeriod = openPeriods.get(member);
        if (period?.state === openPeriod?.state && period?.since === openPeriod?.since) continue;
        closePeriod(member, at, event);
        if (period !== null) openPeriods.set(member, { ...period, begunBy: "restore" });
      }
    } else if (changesState(event)) {
      closePeriod(event.member, at, event);
      const period = periodAfter(event, at);
      if (period !== null) openPeriods.set(event.member, period);
    }
  }
  for (const member of [...openPeriods.keys()]) closePeriod(member, roundToMicros(endAt), null);
  return periods.sort((a, b) => a.from - b.from || a.member - b.member);
}

function changesState(event: PersistentEvent): event is MembershipChange | ReconciledEvent {
  return isMembershipChange(event) || event.event === "readmitted" || event.event === "removed";
}

/** Returns the period that the event starts, or null if the event ends the membership. */
function periodAfter(event: MembershipChange | ReconciledEvent, from: Millis): OpenPeriod | null {
  if (event.event === "removed") return null;
  if (event.event === "readmitted") {
    return { state: "offline", from, since: event.since, begunBy: "readmission" };
  }
  const state = STATE_AFTER[event.event];
  return state === null ? null : { state, from, since: event.at };
}

function isMembershipChange(event: PersistentEvent): event is MembershipChange {
  return Object.hasOwn(STATE_AFTER, event.event);
}

/**
 * When a message was sent: `sentAt` on the coordinator's clock, and `seenAt` on the observer's
 * clock.
 */
interface SentMessage {
  readonly sentAt: Millis;
  readonly seenAt: Millis;
}

/** An offline period. `from` and `to` are on the observer's clock. */
interface OfflinePeriod {
  /** The start, on the coordinator's clock. */
  readonly since: Millis;
  readonly from: Millis;
  readonly to: Millis;
  /** The event that ended the period; null if the run ended first. */
  readonly end: PersistentEvent | null;
  readonly tdMs: Millis;
}

/**
 * Returns the time until which the td rule withholds messages from an offline member, or null if it
 * withholds none. The rule uses the coordinator's clock. A member that is still offline at the end
 * of the run is treated as if it might reconnect.
 */
function missedUntil(offline: OfflinePeriod, sentMessages: readonly SentMessage[]): Millis | null {
  const { since, from, to, end, tdMs } = offline;
  if (end !== null && end.event !== "reconnect") return to;
  const offlineMs = end === null ? to - from : end.at - since;
  if (offlineMs <= tdMs) return null;
  const cutoffTime = Math.max(from, to - tdMs);
  if (end === null) return cutoffTime;
  // The coordinator's clock may have jumped, so adjust the cutoff to agree with the messages'
  // timestamps.
  const sentWhileOffline = sentMessages.filter(({ seenAt }) => seenAt >= from);
  const firstRetained = sentWhileOffline.find(({ sentAt }) => sentAt >= end.at - tdMs);
  const lastMissed = sentWhileOffline.findLast(({ sentAt }) => sentAt < end.at - tdMs);
  return Math.max(lastMissed?.seenAt ?? from, Math.min(firstRetained?.seenAt ?? to, cutoffTime));
}

function collectAcknowledgements(
  { history: { events }, eventTimes }: PersistentReportInput,
): PersistentReport["acknowledged"] {
  const allAcknowledgements = events.flatMap((event, i) =>
    event.event === "acknowledged"
      ? [[roundToMicros(eventTimes[i]!), event.member, event.seq] as const]
      : []
  );
  return allAcknowledgements.slice(0, MAX_REPORT_MESSAGES);
}

function collectMessages(
  { history, eventTimes }: PersistentReportInput,
  timelines: Timelines,
): MulticastMessage[] {
  const messages = new Map<
    StoredEvent,
    MulticastMessage & { deliveries: [MemberNumber, Millis][] }
  >();
  for (const [i, event] of history.events.entries()) {
    if (event.event === "stored") {
      const { seq, sender, text } = event;
      const storedAt = roundToMicros(eventTimes[i]!);
      const key = timelines.keyOf(event);
      const identifiers = key === String(seq) ? { seq } : { seq, key };
      messages.set(event, {
        ...identifiers,
        sender,
        text: truncateText(text),
        storedAt,
        deliveries: [],
      });
    } else if (event.event === "logged") {
      // A logged message may never have been stored, or may differ from the stored one. Reporting
      // that is left to the checker.
      const { member, seq, at, text } = event;
      const message = timelines.find(i, seq, at, text) ?? timelines.find(i, seq);
      if (message !== undefined) {
        messages.get(message)?.deliveries.push([member, roundToMicros(eventTimes[i]!)]);
      }
    }
  }
  return [...messages.values()];
}

/** Returns the longest prefix within `MAX_REPORT_MESSAGES` and `MAX_REPORT_DELIVERIES`. */
function truncateToFit(messages: readonly MulticastMessage[]): MulticastMessage[] {
  let remainingDeliveries = MAX_REPORT_DELIVERIES;
  const firstOmittedIndex = messages.findIndex(({ deliveries }, i) =>
    i >= MAX_REPORT_MESSAGES || (remainingDeliveries -= deliveries.length) < 0
  );
  return messages.slice(0, firstOmittedIndex < 0 ? messages.length : firstOmittedIndex);
}
