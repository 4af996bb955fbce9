/**
 * Judges a persistent multicast by what was observed: what the coordinator stored, what senders
 * were told, and what is in the participants' logs. `td_rule.ts` checks the td rule.
 *
 * @module
 */

import type { Logged, PersistentHistory, Stored } from "../history/persistent_history.ts";
import { checkPace } from "./pace.ts";
import { checkTdRule } from "./td_rule.ts";
import { checkGroupTime, checkLeaders } from "./terms.ts";
import {
  breach,
  PERSISTENT_PROPERTIES,
  type PersistentProperty,
  type PersistentViolation,
} from "./verdict.ts";

/** Returns at most one violation per property; none if all were kept. */
export function judgePersistent(history: PersistentHistory): PersistentViolation[] {
  const stored = storedMessages(history);
  const found = [
    checkDurable(history, stored),
    checkSequence(history),
    ...checkLogs(history, stored),
    ...checkTdRule(history, stored),
    checkPace(history),
    checkLeaders(history),
    checkGroupTime(history),
  ];
  return PERSISTENT_PROPERTIES.flatMap((property) =>
    found.find((violation) => violation?.property === property) ?? []
  );
}

/** The stored messages by number. Of two with the same number, the first counts. */
function storedMessages({ events }: PersistentHistory): ReadonlyMap<number, Stored> {
  const stored = new Map<number, Stored>();
  for (const event of events) {
    if (event.event === "stored" && !stored.has(event.seq)) stored.set(event.seq, event);
  }
  return stored;
}

/** Checks the sequence itself: numbers have no gaps, each request is there once, and times match
 * the clock and never go back. */
function checkSequence({ events, members }: PersistentHistory): PersistentViolation | null {
  const seqOf = new Map<string, number>();
  let last = { seq: 0, at: -Infinity };
  for (const event of events) {
    if (event.event !== "stored") continue;
    const { seq, at, handledAt, sender, request } = event;
    const key = `${sender} ${request}`;
    const name = `message ${seq} of ${members[sender]}`;
    if (seqOf.has(key)) {
      return breach("once", `${name} is also stored as message ${seqOf.get(key)}`, seq);
    }
    seqOf.set(key, seq);
    if (seq !== last.seq + 1) return breach("order", `${name} follows message ${last.seq}`, seq);
    if (at < last.at) {
      return breach("order", `${name} has time ${at}, and the one before it ${last.at}`, seq);
    }
    if (at !== handledAt) {
      return breach("order", `${name} has time ${at}, but the clock showed ${handledAt}`, seq);
    }
    last = event;
  }
  return null;
}

/** Checks that senders were told the truth. */
function checkDurable(
  { events, members }: PersistentHistory,
  stored: ReadonlyMap<number, Stored>,
): PersistentViolation | null {
  for (const event of events) {
    if (event.event !== "acknowledged") continue;
    const { member, request, seq } = event;
    const message = stored.get(seq);
    if (message?.sender === member && message.request === request) continue;
    const what = message === undefined ? "is not stored" : "is a different one";
    const name = members[member];
    const witness = `${name} was told that its message is number ${seq}, which ${what}`;
    return breach("durable", witness, seq);
  }
  return null;
}

/** Checks that every log has the messages of the one sequence, unchanged, in order, and once.
 * Returns at most one violation per property. */
function checkLogs(
  { events, members }: PersistentHistory,
  stored: ReadonlyMap<number, Stored>,
): PersistentViolation[] {
  const found = new Map<string, PersistentViolation>();
  const seen = members.map(() => new Set<number>());
  const last = members.map(() => 0);
  for (const event of events) {
    if (event.event !== "logged") continue;
    const { member, seq } = event;
    const wrong = wrongIn(event, seen[member]!, last[member]!, stored.get(seq));
    seen[member]!.add(seq);
    last[member] = seq;
    if (wrong === null || found.has(wrong.property)) continue;
    const witness = `the log of ${members[member]} has message ${seq} ${wrong.how}`;
    found.set(wrong.property, breach(wrong.property, witness, seq, member));
  }
  return [...found.values()];
}

/** What is wrong with a message in a log, and how; null if nothing is. */
function wrongIn(
  { seq, at, sender, text }: Logged,
  seen: ReadonlySet<number>,
  last: number,
  message: Stored | undefined,
): { readonly property: PersistentProperty; readonly how: string } | null {
  if (seen.has(seq)) return { property: "once", how: "twice" };
  if (seq < last) return { property: "order", how: `after message ${last}` };
  if (message === undefined) return { property: "durable", how: "which is not stored" };
  const isSame = message.at === at && message.sender === sender && message.text === text;
  return isSame ? null : { property: "order", how: "that differs from the stored one" };
}
