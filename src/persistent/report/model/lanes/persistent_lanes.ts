/**
 * A persistent multicast as lanes: the coordinator first, then the participants. No DOM here.
 *
 * @module
 */

import type { MemberStay, MulticastMessage, PersistentReport } from "../../persistent_report.ts";
import {
  breachMarks,
  breachRules,
  type ShownBreach,
  shownBreaches,
} from "../../../../report/model/lanes/breaches.ts";
import { otherFaults, phaseRules, processFaults } from "../../../../report/model/lanes/fault_bars.ts";
import {
  bar,
  type LaneBar,
  type LaneItems,
  type LaneLine,
  type LaneMark,
} from "../../../../report/model/lanes/lane_items.ts";
import { formatAt, formatSpan, processColor } from "../../../../report/model/formats.ts";

/** The name of the top lane. */
export const COORDINATOR = "coordinator";

/** Everything to draw.
 *
 * @param chosen The index of the selected message; null for none. */
export function persistentLanes(
  report: PersistentReport,
  chosen: number | null,
  onChoose: (message: number) => void,
): LaneItems {
  const { members, faults, durationMs, stays, messages, healedAt } = report;
  const breaches = persistentBreaches(report);
  const named = messagesNamed(breaches.filter(({ message }) => message === chosen));
  const isSeen = (message: number) =>
    chosen === null || chosen === message || named.has(messages[message]!.seq);
  return {
    lanes: [COORDINATOR, ...members],
    bars: [
      ...otherFaults(faults, COORDINATOR, 0, durationMs),
      ...processFaults(faults, members, (member) => member + 1, durationMs),
      ...stays.flatMap((stay) => stayBars(stay, report)),
    ],
    marks: [
      ...messages.flatMap((message, i) =>
        messageMarks(message, report, isSeen(i)).map((mark) => ({
          ...mark,
          onChoose: () => onChoose(i),
          rank: rankOf(mark, chosen === i),
        }))
      ).sort((one, other) => one.rank - other.rank),
      ...breachMarks(breaches, (member) => member + 1),
    ],
    lines: linesOf(messages[chosen ?? -1]),
    rules: [
      ...phaseRules(healedAt),
      ...faults.filter(({ kind }) => kind === "restore" || kind === "deletion")
        .map(({ at, kind }) => ({ at, label: kind })),
      ...breachRules(breaches),
    ],
  };
}

/** The violations that have a place. */
export function persistentBreaches({ run, messages }: PersistentReport): ShownBreach[] {
  return shownBreaches(
    run,
    messages.map(({ seq, key = String(seq), storedAt, deliveries }) => ({
      key,
      sentAt: storedAt,
      arrivals: deliveries,
    })),
  );
}

/** The messages that the descriptions of violations name: "C got message 3 after message 5". */
function messagesNamed(breaches: readonly ShownBreach[]): ReadonlySet<number> {
  return new Set(
    breaches.flatMap(({ sentence }) =>
      Array.from(sentence.matchAll(/\bmessage (\d+)/g), ([, seq]) => Number(seq))
    ),
  );
}

/** Later items are painted on top: the selection above the rest, and in both, late deliveries above
 * immediate ones, which are more numerous. */
function rankOf({ symbol }: LaneMark, isChosen: boolean): number {
  return (isChosen ? 2 : 0) + (symbol === "diamond" ? 1 : 0);
}

/** Online, or offline: first the part whose messages it never gets, then the part it gets. */
function stayBars(stay: MemberStay, { members }: PersistentReport): LaneBar[] {
  const { member, state, from, to, missesUntil } = stay;
  const lane = member + 1;
  const tip = `${members[member]} was ${state} for ${formatSpan(to - from)}\n` +
    `${formatAt(from)} to ${formatAt(to)}`;
  const color = processColor(member);
  if (state === "online") {
    const place = { top: 0.26, bottom: 0.74 };
    return [bar({ kind: state, lane, from, to, ...place, fill: color, opacity: 0.42, tip })];
  }
  const until = missesUntil ?? from;
  const missed = bar({
    kind: "missed",
    lane,
    from,
    to: until,
    top: 0.475,
    bottom: 0.525,
    fill: "var(--muted)",
    tip: `${tip}\nnever gets what is sent ${
      until < to ? `before ${formatAt(until)}` : "meanwhile"
    }`,
  });
  const kept = bar({
    kind: "kept",
    lane,
    from: until,
    to,
    top: 0.42,
    bottom: 0.58,
    fill: "var(--bg)",
    stroke: "var(--fg)",
    tip: `${tip}\ngets what is sent ${until > from ? `from ${formatAt(until)} on` : "meanwhile"}`,
  });
  return [...(from < until ? [missed] : []), ...(until < to ? [kept] : [])];
}

/** Where it was stored, and where it was delivered. */
function messageMarks(
  { seq, sender, text, storedAt, deliveries }: MulticastMessage,
  { members, momentMs }: PersistentReport,
  isSeen: boolean,
): LaneMark[] {
  const what = `message ${seq} of ${members[sender]}${text === "" ? "" : `: ${text.slice(0, 40)}`}`;
  const color = (member: number) => isSeen ? processColor(member) : "var(--line)";
  return [
    {
      lane: 0,
      at: storedAt,
      // From the first participant at the top to the last at the bottom, as in the lanes below.
      place: 0.16 + 0.68 * (sender + 0.5) / members.length,
      symbol: "tick",
      isFilled: true,
      color: color(sender),
      tip: `${what}\nstored at ${formatAt(storedAt)}`,
    },
    ...deliveries.map(([member, at]): LaneMark => {
      const isAtOnce = at - storedAt <= momentMs;
      return {
        lane: member + 1,
        at,
        place: 0.5,
        symbol: isAtOnce ? "circle" : "diamond",
        isFilled: isAtOnce,
        color: isSeen ? "var(--fg)" : "var(--line)",
        tip: `${members[member]} got ${what}\n${formatAt(at)}, after ${formatSpan(at - storedAt)}`,
      };
    }),
  ];
}

/** From the coordinator to all who got it. */
function linesOf(message: MulticastMessage | undefined): LaneLine[] {
  if (message === undefined) return [];
  return message.deliveries.map(([member, at]) => ({
    fromLane: 0,
    toLane: member + 1,
    from: message.storedAt,
    to: at,
  }));
}
