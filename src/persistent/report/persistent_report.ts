/**
 * What a report shows of a persistent multicast, and how that is derived.
 *
 * @module
 */

import type {
  MemberNumber,
  MembershipChange,
  PersistentEvent,
  PersistentHistory,
  Reconciled,
  Stored,
} from "../history/persistent_history.ts";
import { Timelines } from "../history/timelines.ts";
import type { Millis } from "../../core/protocol/process.ts";
import {
  beginningOf,
  inMicros,
  type SimulatedRunParts,
  type SimulatedWorld,
  simulatedWorld,
} from "../../report/simulated_run.ts";

/** A run of a persistent multicast. Times are in milliseconds since its start, on the observer's
 * clock. */
export interface PersistentReport extends SimulatedWorld {
  /** The names of the participants. */
  readonly members: readonly string[];
  readonly tdMs: Millis;
  /** Deliveries within this time count as immediate. */
  readonly momentMs: Millis;
  /** When each member was in which state, according to the coordinator. */
  readonly stays: readonly MemberStay[];
  /** In the order in which they were stored. After a restore, numbers are reused. */
  readonly messages: readonly MulticastMessage[];
  /** How many more messages were stored. */
  readonly messagesLeft: number;
  /** When senders were told that a message is stored; the first ones, if there are very many. */
  readonly acknowledged: readonly (readonly [at: Millis, member: MemberNumber, seq: number])[];
  /** Of all messages: how many deliveries were immediate, and how many later. */
  readonly atOnce: number;
  readonly later: number;
}

/** A member in one state. Unregistered ones have none. */
export interface MemberStay {
  readonly member: MemberNumber;
  readonly state: "online" | "offline";
  readonly from: Millis;
  readonly to: Millis;
  /** It never gets messages sent during this stay before this moment; null if the td rule withholds
   * nothing, as when it is online. */
  readonly missesUntil: Millis | null;
  /** What began it, or ended it, if that was no request of the member. */
  readonly begunBy?: "restore" | "readmission";
  readonly endedBy?: "restore" | "removal";
}

/** A message, and who got it when. */
export interface MulticastMessage {
  readonly seq: number;
  /** What violations call it, if an earlier message had the same number. */
  readonly key?: string;
  readonly sender: MemberNumber;
  /** Its text, or the beginning. */
  readonly text: string;
  /** When it was stored. */
  readonly storedAt: Millis;
  /** In the order it came into logs. */
  readonly deliveries: readonly (readonly [member: MemberNumber, at: Millis])[];
}

/** The most deliveries and messages to keep. */
export const DELIVERIES_MAX = 20_000;
export const MESSAGES_MAX = 5000;

/** What a persistent multicast promises, in words. */
export const PERSISTENT_MEANINGS: Readonly<Record<string, string>> = {
  durable:
    "Messages that were acknowledged to their senders stay stored, except in a restore or deletion",
  once: "No request is stored twice, and no message is in a log twice",
  order: "All logs follow the same sequence, and contain what was sent",
  forbidden: "Nobody gets what the td rule withholds, or what was sent while they weren't a member",
  promised: "Members that are online get everything that the td rule promises",
  fifo: "A participant's requests take effect in its own order or not at all",
  loss: "Logs record what restores and deletions have lost, and nothing else",
  place: "Who has been replaced by another process of the same member can't act for it",
  pace: "Nobody waits longer than the network, the disks and the faults of the run explain",
  liveness: "After the faults end, the run finishes in time",
};

/** What coordinators that take turns promise besides. */
export const TERM_MEANINGS: Readonly<Record<string, string>> = {
  leader: "No coordinator answers what it was asked after another one had taken over",
  time: "A new leader continues the time that it has heard from an earlier one",
};

/** What to show of a run. */
export interface PersistentReportParts extends SimulatedRunParts {
  readonly history: PersistentHistory;
  /** When each event in the history was seen. */
  readonly seenAt: readonly Millis[];
  readonly endAt: Millis;
  readonly momentMs: Millis;
}

/** Makes the report of a run. */
export function persistentReport(parts: PersistentReportParts): PersistentReport {
  const { history, endAt, momentMs } = parts;
  const timelines = new Timelines(history.events);
  const all = multicasts(parts, timelines);
  const messages = affordable(all);
  const delays = all.flatMap(({ storedAt, deliveries }) =>
    deliveries.map(([, at]) => at - storedAt)
  );
  const atOnce = delays.filter((delayMs) => delayMs <= momentMs).length;
  return {
    ...simulatedWorld(parts, endAt, meaningsOf(history)),
    members: history.members,
    tdMs: history.tdMs,
    momentMs,
    stays: memberStays(parts, timelines),
    messages,
    messagesLeft: all.length - messages.length,
    acknowledged: acknowledgements(parts),
    atOnce,
    later: delays.length - atOnce,
  };
}

/** The pace isn't judged where the store is on servers. */
function meaningsOf({ terms }: PersistentHistory): Readonly<Record<string, string>> {
  const { pace: _, ...others } = PERSISTENT_MEANINGS;
  return terms === undefined ? PERSISTENT_MEANINGS : { ...others, ...TERM_MEANINGS };
}

/** The state after each change. */
const STATE_AFTER: Readonly<Record<MembershipChange["event"], MemberStay["state"] | null>> = {
  register: "online",
  reconnect: "online",
  disconnect: "offline",
  deregister: null,
};

/** A stay that hasn't ended yet. */
interface OpenStay extends Pick<MemberStay, "state" | "from" | "begunBy"> {
  /** Since when it counts, on the coordinator's clock. */
  readonly since: Millis;
}

function memberStays(
  { history, seenAt, endAt }: PersistentReportParts,
  timelines: Timelines,
): MemberStay[] {
  const current = new Map<MemberNumber, OpenStay>();
  const sent: SentMessage[] = [];
  const stays: MemberStay[] = [];
  const leave = (member: MemberNumber, to: Millis, end: PersistentEvent | null) => {
    const began = current.get(member);
    current.delete(member);
    if (began === undefined) return;
    const { since, ...stay } = began;
    const away = { since, from: stay.from, to, end, tdMs: history.tdMs };
    const missesUntil = stay.state === "online" ? null : missedUntil(away, sent);
    const endedBy = end?.event === "restored" ? "restore" : "removal";
    const cause = end === null || isChange(end) ? {} : { endedBy } as const;
    stays.push({ member, ...stay, to, missesUntil, ...cause });
  };
  for (const [i, event] of history.events.entries()) {
    const at = inMicros(seenAt[i]!);
    if (event.event === "stored") sent.push({ sentAt: event.at, seenAt: at });
    if (event.event === "restored") {
      const changes = timelines.at(i).inherited.filter(changesStay);
      for (const member of history.members.keys()) {
        const change = changes.findLast((each) => each.member === member);
        const stay = change === undefined ? null : stayAfter(change, at);
        const open = current.get(member);
        if (stay?.state === open?.state && stay?.since === open?.since) continue;
        leave(member, at, event);
        if (stay !== null) current.set(member, { ...stay, begunBy: "restore" });
      }
    } else if (changesStay(event)) {
      leave(event.member, at, event);
      const stay = stayAfter(event, at);
      if (stay !== null) current.set(event.member, stay);
    }
  }
  for (const member of [...current.keys()]) leave(member, inMicros(endAt), null);
  return stays.sort((one, other) => one.from - other.from || one.member - other.member);
}

function changesStay(event: PersistentEvent): event is MembershipChange | Reconciled {
  return isChange(event) || event.event === "readmitted" || event.event === "removed";
}

/** Null if it is no member then. */
function stayAfter(event: MembershipChange | Reconciled, from: Millis): OpenStay | null {
  if (event.event === "removed") return null;
  if (event.event === "readmitted") {
    return { state: "offline", from, since: event.since, begunBy: "readmission" };
  }
  const state = STATE_AFTER[event.event];
  return state === null ? null : { state, from, since: event.at };
}

function isChange(event: PersistentEvent): event is MembershipChange {
  return Object.hasOwn(STATE_AFTER, event.event);
}

/** When a message was sent, on the coordinator's and the observer's clocks. */
interface SentMessage {
  readonly sentAt: Millis;
  readonly seenAt: Millis;
}

/** A time offline between two changes of membership, on the observer's clock. */
interface TimeAway {
  /** Its beginning on the coordinator's clock. */
  readonly since: Millis;
  readonly from: Millis;
  readonly to: Millis;
  /** What ended it; null if the run ended first. */
  readonly end: PersistentEvent | null;
  readonly tdMs: Millis;
}

/** Up to when the td rule, which uses the coordinator's clock, withholds messages from an absent
 * member; null if it withholds none. A member still away at the end of the run may yet come
 * back. */
function missedUntil(away: TimeAway, sent: readonly SentMessage[]): Millis | null {
  const { since, from, to, end, tdMs } = away;
  if (end !== null && end.event !== "reconnect") return to;
  const awayMs = end === null ? to - from : end.at - since;
  if (awayMs <= tdMs) return null;
  const oldest = Math.max(from, to - tdMs);
  if (end === null) return oldest;
  // If the coordinator's clock was set meanwhile, the messages show on which side they are.
  const meanwhile = sent.filter(({ seenAt }) => seenAt >= from);
  const kept = meanwhile.find(({ sentAt }) => sentAt >= end.at - tdMs);
  const missed = meanwhile.findLast(({ sentAt }) => sentAt < end.at - tdMs);
  return Math.max(missed?.seenAt ?? from, Math.min(kept?.seenAt ?? to, oldest));
}

function acknowledgements(
  { history: { events }, seenAt }: PersistentReportParts,
): PersistentReport["acknowledged"] {
  const all = events.flatMap((event, i) =>
    event.event === "acknowledged" ? [[inMicros(seenAt[i]!), event.member, event.seq] as const] : []
  );
  return all.slice(0, MESSAGES_MAX);
}

function multicasts(
  { history, seenAt }: PersistentReportParts,
  timelines: Timelines,
): MulticastMessage[] {
  const messages = new Map<Stored, MulticastMessage & { deliveries: [MemberNumber, Millis][] }>();
  for (const [i, event] of history.events.entries()) {
    if (event.event === "stored") {
      const { seq, sender, text } = event;
      const storedAt = inMicros(seenAt[i]!);
      const key = timelines.keyOf(event);
      const names = key === String(seq) ? { seq } : { seq, key };
      messages.set(event, { ...names, sender, text: beginningOf(text), storedAt, deliveries: [] });
    } else if (event.event === "logged") {
      // The verdict reports what was never stored, or differs.
      const { member, seq, at, text } = event;
      const message = timelines.find(i, seq, at, text) ?? timelines.find(i, seq);
      if (message !== undefined) {
        messages.get(message)?.deliveries.push([member, inMicros(seenAt[i]!)]);
      }
    }
  }
  return [...messages.values()];
}

/** The first ones, as far as there is room. */
function affordable(messages: readonly MulticastMessage[]): MulticastMessage[] {
  let left = DELIVERIES_MAX;
  const count = messages.findIndex(({ deliveries }, i) =>
    i >= MESSAGES_MAX || (left -= deliveries.length) < 0
  );
  return messages.slice(0, count < 0 ? messages.length : count);
}
