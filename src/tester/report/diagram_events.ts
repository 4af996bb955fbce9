/** The events of a test run in one sequence, for its space-time diagram. */

import { briefJson, truncate } from "../../base/json_text.ts";
import { formatInteger, plural } from "../../base/plural.ts";
import type { Millis } from "../../base/process.ts";
import { propertyTitle } from "../../base/property_title.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import { chooseExcerptStart } from "../../report/checked_properties.ts";
import { describeLinks } from "../../report/model/lanes/fault_bars.ts";
import { buildFaultSteps } from "../../report/model/steps/fault_steps.ts";
import { roundToMicros } from "../../report/simulated_run.ts";
import {
  type Finding,
  type Flight,
  type FlightOutcome,
  type PacketBody,
  type RunRecord,
  type TranscriptData,
} from "../history/run_history.ts";
import { listQuotedWords } from "./run_summary.ts";

/**
 * `request`, `answer` (a reply) and `delivery` are between a node and its clients. `send` and
 * `arrival` are the two ends of a message on the network. `gap` stands for omitted events.
 */
export type EventKind =
  | ("request" | "answer" | "delivery" | "send" | "arrival")
  | ("stderr" | "fault" | "violation" | "gap");

export interface DiagramEvent {
  readonly at: Millis;
  readonly kind: EventKind;
  /** -1 for an event that concerns all lanes. */
  readonly lane: number;
  /**
   * A message's body, a line of stderr, or a description of the event. An arrival uses the text of
   * its send event.
   */
  readonly text?: string;
  /** The other end of a message: a lane, or a client. */
  readonly peer?: number | string;
  /** Only for messages on the network. */
  readonly outcome?: FlightOutcome;
  readonly isDuplicate?: true;
  /**
   * The index of the event at the message's other end; absent if that event doesn't exist or was
   * omitted.
   */
  readonly pairedEvent?: number;
  /** Whether the event is evidence for the violation. */
  readonly isWitness?: true;
}

export interface RunDiagram {
  /** The nodes, and the services that were used. */
  readonly lanes: readonly string[];
  readonly events: readonly DiagramEvent[];
}

const MAX_EVENTS = 30_000;
/**
 * How much of a message's text is kept. The limit is higher for messages that show the violation.
 */
const MAX_TEXT_LENGTH = 300;
const MAX_WITNESS_TEXT_LENGTH = 5000;

/** An event before its index is known. */
interface DraftEvent extends Omit<DiagramEvent, "pairedEvent"> {
  /** Orders events with the same time. */
  readonly rank: number;
  readonly flight?: Flight;
}

/**
 * Builds the diagram from all events or, if there are too many, from those around the violation.
 */
export function buildDiagram(
  record: RunRecord,
  nodeNames: readonly string[],
  { flights, stderrLines, logLines }: TranscriptData,
  faults: readonly FaultSpan[],
  reason: Finding | null,
): RunDiagram {
  const services = flights.map(({ to }) => to).filter((name) => name.includes("-"));
  const lanes = [...new Set([...nodeNames, ...services])];
  const laneByName = new Map(lanes.map((name, lane) => [name, lane]));
  const isWitness = witnessPredicate(reason);
  const words = reason?.details ? listQuotedWords(reason.sentence!) : [];
  const isQuoted = (node: number, text: string) =>
    words.some((word) => text.includes(word)) && reason!.witness!.nodes.includes(node);
  const drafts: DraftEvent[] = [
    ...flights.flatMap((flight) => flightDrafts(flight, laneByName, isWitness(flight))),
    ...stderrLines.map(({ node, at, text }): DraftEvent => ({
      at,
      kind: "stderr",
      lane: node,
      text,
      rank: -1,
    })),
    ...(logLines ?? []).map(({ node, at, text, isWitness }): DraftEvent => ({
      at,
      kind: "delivery",
      lane: node,
      text: truncate(text, MAX_TEXT_LENGTH),
      rank: -1,
      ...(isWitness || isQuoted(node, text)) && { isWitness: true },
    })),
    ...faultDrafts(record, faults, nodeNames),
  ];
  if (reason?.witness) {
    const text = `${propertyTitle(reason.property)} was violated: ${reason.sentence}`;
    const at = reason.mayResolve ? record.endedAt : reason.witness.at;
    drafts.push({ at, kind: "violation", lane: -1, text, isWitness: true, rank: Infinity });
  }
  drafts.sort((a, b) => roundToMicros(a.at) - roundToMicros(b.at) || a.rank - b.rank);
  const excerpt = takeExcerpt(drafts, reason?.witness?.at ?? -Infinity);
  return { lanes, events: finalizeEvents(excerpt, logLines !== undefined) };
}

/**
 * Returns a predicate for the messages that show the violation. The predicate is stateful, so call
 * it for every flight, in order.
 */
function witnessPredicate(reason: Finding | null): (flight: Flight) => boolean {
  const witnessRequestKeys = new Set(
    reason?.witness?.requests.map(({ client, id }) => `${client} ${id}`),
  );
  const witnessDeliveries = new Set(reason?.witness?.deliveries);
  let deliveryCount = 0;
  return ({ from, to, body }) =>
    isDelivery(to, body)
      ? witnessDeliveries.has(deliveryCount++)
      : witnessRequestKeys.has(`${from} ${body.msg_id}`) ||
        witnessRequestKeys.has(`${to} ${body.in_reply_to}`);
}

function isDelivery(to: string, { type }: Flight["body"]): boolean {
  return type === "deliver" && /^(?:app|c\d+)$/.test(to);
}

function flightDrafts(
  flight: Flight,
  laneByName: ReadonlyMap<string, number>,
  isWitness: boolean,
): DraftEvent[] {
  const { from, to, body, sentAt, endedAt, sentRank, endedRank, outcome, isDuplicate } = flight;
  const source = laneByName.get(from);
  const target = laneByName.get(to);
  const sendFields = { at: sentAt, rank: sentRank, flight, ...isWitness && { isWitness } };
  if (source === undefined) return [{ ...sendFields, kind: "request", lane: target!, peer: from }];
  if (target === undefined) {
    return [{
      ...sendFields,
      kind: isDelivery(to, body) ? "delivery" : "answer",
      lane: source,
      peer: to,
    }];
  }
  const copyFields: Pick<DraftEvent, "outcome" | "flight" | "isDuplicate"> = {
    outcome,
    flight,
    ...isDuplicate && { isDuplicate },
  };
  const send: DraftEvent = {
    ...sendFields,
    ...copyFields,
    kind: "send",
    lane: source,
    peer: target,
  };
  if (outcome !== "arrived") return [send];
  return [send, {
    ...copyFields,
    at: endedAt,
    rank: endedRank,
    kind: "arrival",
    lane: target,
    peer: source,
  }];
}

function faultDrafts(
  { healedAt, endedAt, requests }: RunRecord,
  faults: readonly FaultSpan[],
  names: readonly string[],
): DraftEvent[] {
  const nameOf = ({ links, process }: FaultSpan) =>
    process === null ? describeLinks(links, names) : names[process]!;
  const { started, ended } = buildFaultSteps(faults, nameOf);
  const healed = healedAt <= endedAt && requests.length > 0
    ? [{ at: healedAt, text: "requests and faults end" }]
    : [];
  return [...ended, ...started, ...healed].map(({ at, text }) => (
    { at, kind: "fault", lane: -1, text, rank: -2 }
  ));
}

/** Keeps the events near `focusAt`, and all faults and witnesses. */
function takeExcerpt(drafts: readonly DraftEvent[], focusAt: Millis): DraftEvent[] {
  const index = drafts.findIndex(({ at }) => at >= focusAt);
  const first = chooseExcerptStart(index < 0 ? drafts.length : index, drafts.length, MAX_EVENTS);
  const excerpt: DraftEvent[] = [];
  let omittedCount = 0;
  const closeGap = (at: Millis) => {
    const text = `${formatInteger(omittedCount)} events are omitted`;
    if (omittedCount > 0) excerpt.push({ at, kind: "gap", lane: -1, text, rank: 0 });
    omittedCount = 0;
  };
  for (const [i, draft] of drafts.entries()) {
    if (i >= first && i < first + MAX_EVENTS || draft.isWitness || draft.kind === "fault") {
      closeGap(draft.at);
      excerpt.push(draft);
    } else omittedCount++;
  }
  closeGap(drafts.at(-1)?.at ?? 0);
  return excerpt;
}

/** Formats a packet as its payload, followed by a summary of its headers. */
function formatPacket(packet: PacketBody): string {
  const { type, data, bytes, flags, closedPort, fragmentOffset, src, dest } = packet;
  const headers = [
    flags === undefined ? type.toUpperCase() : `TCP ${flags}`,
    ...closedPort === undefined ? [] : [`port ${closedPort} is closed`],
    ...fragmentOffset === undefined ? [] : [`fragment at offset ${fragmentOffset}`],
    ...bytes === undefined ? [] : [plural(bytes, "byte")],
    `${src} → ${dest}`,
  ].join(", ");
  return data === undefined ? `(${headers})` : `${data}  (${headers})`;
}

function finalizeEvents(drafts: readonly DraftEvent[], hasPackets: boolean): DiagramEvent[] {
  const formatBody = (body: Flight["body"], isWitness = false) =>
    hasPackets
      ? formatPacket(body as PacketBody)
      : briefJson(body, isWitness ? MAX_WITNESS_TEXT_LENGTH : MAX_TEXT_LENGTH);
  const eventsByFlight = Map.groupBy(drafts.keys(), (index) => drafts[index]!.flight);
  return drafts.map(({ rank: _, flight, ...event }, index) => {
    const pairedEvent = flight && eventsByFlight.get(flight)!.find((i) => i !== index);
    const hasText = flight !== undefined && (pairedEvent === undefined || event.kind === "send");
    return {
      ...event,
      at: roundToMicros(event.at),
      ...pairedEvent !== undefined && { pairedEvent },
      ...hasText && { text: formatBody(flight.body, event.isWitness) },
    };
  });
}
