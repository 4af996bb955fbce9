/**
 * The events of a trial in one sequence, as its space-time diagram shows them.
 *
 * @module
 */

import type { FaultSpan } from "../../core/history/network_trace.ts";
import { briefText } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { describeLinks } from "../../report/model/lanes/fault_bars.ts";
import { faultSteps } from "../../report/model/steps/fault_steps.ts";
import { inMicros } from "../../report/simulated_run.ts";
import { firstHeld } from "../../report/judged_properties.ts";
import {
  type Fate,
  type Finding,
  type Flight,
  nodesOf,
  type Transcribed,
  type TrialRecord,
} from "../history/trial_history.ts";

/** `request`, `answer` and `delivery` are between a node and its clients; `send` and `arrival` are the
 * ends of a message on the network. `gap` stands for events that were left out. */
export type EventKind =
  | ("request" | "answer" | "delivery" | "send" | "arrival")
  | ("stderr" | "fault" | "violation" | "gap");

/** Something that happened. */
export interface TrialEvent {
  readonly at: Millis;
  readonly kind: EventKind;
  /** Where; -1 for everywhere. */
  readonly lane: number;
  /** A message's body, a line of stderr, or a sentence. An arrival has its text from its `twin`. */
  readonly text?: string;
  /** The other end of a message: a lane, or a client. */
  readonly other?: number | string;
  /** Of a message on the network. */
  readonly fate?: Fate;
  readonly isDuplicate?: true;
  /** The place of the event at its other end; absent if there is none, or it was left out. */
  readonly twin?: number;
  /** Whether it shows the violation. */
  readonly isWitness?: true;
}

/** The lanes and what happened in them. */
export interface TrialDiagram {
  /** The nodes, and the services that were used. */
  readonly lanes: readonly string[];
  readonly events: readonly TrialEvent[];
}

/** The most events in a report. */
const EVENTS_MAX = 30_000;
/** How much of a message is kept; more of those that show the violation. */
const TEXT_MAX = 300;
const WITNESS_TEXT_MAX = 5000;

/** An event before its place is known. */
interface Draft extends Omit<TrialEvent, "twin"> {
  /** Orders events of the same time. */
  readonly rank: number;
  readonly flight?: Flight;
}

/** Makes the diagram: all events or, of too many, those around the violation. */
export function trialDiagram(
  record: TrialRecord,
  { flights, remarks }: Transcribed,
  faults: readonly FaultSpan[],
  reason: Finding | null,
): TrialDiagram {
  const nodes = nodesOf(record).map((node) => `n${node}`);
  const services = new Set(flights.map(({ to }) => to).filter((name) => name.includes("-")));
  const lanes = [...nodes, ...services];
  const laneOf = new Map(lanes.map((name, lane) => [name, lane]));
  const isWitness = witnessTest(reason);
  const drafts: Draft[] = [
    ...flights.flatMap((flight) => draftsOf(flight, laneOf, isWitness(flight))),
    ...remarks.map(({ node, at, text }): Draft => ({
      at,
      kind: "stderr",
      lane: node,
      text,
      rank: -1,
    })),
    ...faultDrafts(record, faults, nodes),
  ];
  if (reason?.witness) {
    const text = `${reason.property} was violated: ${reason.sentence}`;
    const at = reason.mayMend ? record.endedAt : reason.witness.at;
    drafts.push({ at, kind: "violation", lane: -1, text, isWitness: true, rank: Infinity });
  }
  drafts.sort((one, other) => inMicros(one.at) - inMicros(other.at) || one.rank - other.rank);
  return { lanes, events: finished(excerptOf(drafts, reason?.witness?.at ?? -Infinity)) };
}

/** Tells which messages show the violation. Ask for all flights, in their order. */
function witnessTest(reason: Finding | null): (flight: Flight) => boolean {
  const requests = new Set(reason?.witness?.requests.map(({ client, id }) => `${client} ${id}`));
  const deliveries = new Set(reason?.witness?.deliveries);
  let delivered = 0;
  return ({ from, to, body }) =>
    isDelivery(to, body)
      ? deliveries.has(delivered++)
      : requests.has(`${from} ${body.msg_id}`) || requests.has(`${to} ${body.in_reply_to}`);
}

function isDelivery(to: string, { type }: Flight["body"]): boolean {
  return type === "deliver" && /^(?:app|c\d+)$/.test(to);
}

function draftsOf(
  flight: Flight,
  laneOf: ReadonlyMap<string, number>,
  isWitness: boolean,
): Draft[] {
  const { from, to, body, sentAt, endedAt, sentRank, endedRank, fate, isDuplicate } = flight;
const source = laneOf.get(from);
const target = laneOf.get(to);
  const sent = { at: sentAt, rank: sentRank, flight, ...isWitness && { isWitness } };
  if (source === undefined) return [{ ...sent, kind: "request", lane: target!, other: from }];
  if (target === undefined) {
    return [{
      ...sent,
      kind: isDelivery(to, body) ? "delivery" : "answer",
      lane: source,
      other: to,
    }];
  }
  const copy = { fate, flight, ...isDuplicate && { isDuplicate } };
  const send: Draft = { ...sent, ...copy, kind: "send", lane: source, other: target };
  if (fate !== "arrived") return [send];
  return [send, {
    ...copy,
    at: endedAt,
    rank: endedRank,
    kind: "arrival",
    lane: target,
    other: source,
  }];
}

function faultDrafts(
  { healedAt, endedAt, requests }: TrialRecord,
  faults: readonly FaultSpan[],
  names: readonly string[],
): Draft[] {
  const nameOf = ({ links, process }: FaultSpan) =>
    process === null ? describeLinks(links, names) : names[process]!;
  const { began, ended } = faultSteps(faults, nameOf);
  const healed = healedAt <= endedAt && requests.length > 0
    ? [{ at: healedAt, words: "requests and faults end" }]
    : [];
  return [...ended, ...began, ...healed].map(({ at, words }) => (
    { at, kind: "fault", lane: -1, text: words, rank: -2 }
  ));
}

/** What is near a time, and all faults and witnesses. */
function excerptOf(drafts: readonly Draft[], focus: Millis): Draft[] {
  const place = drafts.findIndex(({ at }) => at >= focus);
  const first = firstHeld(place < 0 ? drafts.length : place, drafts.length, EVENTS_MAX);
  const kept: Draft[] = [];
  let left = 0;
  const closeGap = (at: Millis) => {
    const text = `${left.toLocaleString("en-US")} events are left out`;
    if (left > 0) kept.push({ at, kind: "gap", lane: -1, text, rank: 0 });
    left = 0;
  };
  for (const [i, draft] of drafts.entries()) {
    if (i >= first && i < first + EVENTS_MAX || draft.isWitness || draft.kind === "fault") {
      closeGap(draft.at);
      kept.push(draft);
    } else left++;
  }
  closeGap(drafts.at(-1)?.at ?? 0);
  return kept;
}

function finished(drafts: readonly Draft[]): TrialEvent[] {
  const ends = Map.groupBy(drafts.keys(), (place) => drafts[place]!.flight);
  return drafts.map(({ rank: _, flight, ...event }, place) => {
    const twin = flight && ends.get(flight)!.find((other) => other !== place);
    const hasText = flight !== undefined && (twin === undefined || event.kind === "send");
    return {
      ...event,
      at: inMicros(event.at),
      ...twin !== undefined && { twin },
      ...hasText && { text: briefText(flight.body, event.isWitness ? WITNESS_TEXT_MAX : TEXT_MAX) },
    };
  });
}
