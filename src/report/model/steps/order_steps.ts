/**
 * A run of ordered multicast, step by step: its events, what the network did to copies of messages,
 * and faults. No DOM here.
 *
 * @module
 */

import { MULTICAST, RECEIVE } from "../../event_columns.ts";
import { isDemanded } from "../../judged_properties.ts";
import type { ReportedVerdict, ReportedView } from "../../report_data.ts";
import type { Axis } from "../axis.ts";
import { describeStart, describeView } from "../change_words.ts";
import { NONE } from "../event_index.ts";
import { headOf, milliseconds } from "../event_words.ts";
import { affected } from "../fault_bands.ts";
import { type FlightLine, type FlightSign, startOf } from "../flight_lines.ts";
import type { LinkedView } from "../group_history.ts";
import type { LaneLayout } from "../lane_layout.ts";
import type { Scene } from "../scene.ts";
import { eventOfVerdict } from "../violation_events.ts";
import { faultSteps, violationWords } from "./fault_steps.ts";
import { inOrder, type Step } from "./step.ts";

/** A step, with what the diagram has of it. */
export interface OrderStep extends Step {
  /** An arrival with the delivery that follows at once is one step. */
  readonly events: readonly number[];
  /** A copy of a message that caused no event; null for other steps. */
  readonly flight: FlightLine | null;
}

/** The position of a step on an axis. */
export function placeOfStep({ at, events, flight }: OrderStep, axis: Axis): number {
  const event = events.at(-1);
  if (event !== undefined) return axis.places[event]!;
  return flight !== null && at === flight.sentAt ? startOf(flight, axis) : axis.placeOf(at);
}

/** The part of a run that the diagram shows. */
export interface ShownPart {
  readonly scene: Scene;
  readonly isShown: Uint8Array;
  readonly layout: Pick<LaneLayout, "shown">;
}

/** All steps, in order. */
export function orderSteps({ scene, isShown, layout }: ShownPart): OrderStep[] {
  const { report, flights, healedAt, names } = scene;
  const startAt = report.log?.startAt ?? 0;
  const isIn = ({ message, flight }: FlightLine) =>
    isShown[message] === 1 && layout.shown.includes(flight.from) &&
    layout.shown.includes(flight.to);
  const ofDiagram = (steps: readonly Step[]) =>
    steps.map((step) => ({ ...step, at: step.at - startAt, events: [], flight: null }));
  const { began, ended } = faultSteps(
    report.trace?.faults ?? [],
    (fault) => affected(fault, names),
  );
  const healed: Step[] = healedAt === null
    ? []
    : [{ at: healedAt + startAt, processes: [], kind: "fault", words: "the network healed" }];
  return inOrder([
    ...ofDiagram([...ended, ...healed]),
    ...withViews(eventSteps(scene), scene),
    ...flights.filter(isIn).flatMap((line) => flightSteps(line, scene)),
    ...ofDiagram(began),
    ...placelessViolations(scene).map((step) => ({ ...step, events: [], flight: null })),
  ]);
}

/** Violations that no event shows, such as a process that never finished. They come at the end. */
function placelessViolations({ index, report }: Scene): Step[] {
  const at = index.columns.at.reduce((latest, each) => each > latest ? each : latest, 0);
  return report.verdicts
    .filter((verdict) => verdict.outcome === "violated" && eventOfVerdict(index, verdict) === NONE)
    .map((verdict) => ({ at, processes: [], ...wordsOf(verdict) }));
}

function wordsOf(verdict: ReportedVerdict): Pick<Step, "kind" | "words"> {
  return violationWords(verdict.property, verdict.sentence ?? "", isDemanded(verdict));
}

/** Puts the beginnings of views between the last event before them and the first one after them. */
function withViews(steps: readonly OrderStep[], { group, names, report }: Scene): OrderStep[] {
  if (group === null) return [...steps];
  let waiting = viewSteps(group.views, names, report.views ?? []);
  const all: OrderStep[] = [];
  let latest = 0;
  const begin = (step: ViewStep) => {
    latest = Math.max(latest, step.at);
    all.push({ ...step, at: latest, events: [], flight: null });
  };
  for (const step of steps) {
    const event = step.events[0]!;
    const isDue = ({ at, after, before }: ViewStep) =>
      after < event && (before <= event || at < step.at);
    if (waiting.some(isDue)) {
      waiting.filter(isDue).forEach(begin);
      waiting = waiting.filter((each) => !isDue(each));
    }
    latest = Math.max(latest, step.at);
    all.push({ ...step, at: latest });
  }
  waiting.forEach(begin);
  return all;
}

/** The events, each followed by the violations that it shows. */
function eventSteps(scene: Scene): OrderStep[] {
  const { index, shown, report } = scene;
  const { at, process } = index.columns;
  const broken = Map.groupBy(
    report.verdicts.filter(({ outcome }) => outcome === "violated"),
    (verdict) => eventOfVerdict(index, verdict),
  );
  // Clocks may differ, or say nothing; the order of the events is known all the same.
  let latest = 0;
  return [...shown].flatMap((event) => {
    if (at[event]! > latest) latest = at[event]!;
    const moment = { at: latest, processes: [process[event]!], flight: null };
    const violations = (broken.get(event) ?? []).map((verdict): OrderStep => ({
      ...moment,
      events: [event],
      ...wordsOf(verdict),
    }));
    const arrival = index.arrivalOf[event]!;
    // Told with its arrival.
    if (isAtOnce(scene, event)) {
      return violations.map((step) => ({ ...step, events: [arrival, event] }));
    }
    const delivery = index.deliveryOf[event]!;
    const isDelivered = delivery !== NONE && isAtOnce(scene, delivery);
    const step: OrderStep = {
      ...moment,
      events: isDelivered ? [event, delivery] : [event],
      kind: index.columns.kind[event] === RECEIVE && !isDelivered ? "routine" : "usual",
      words: eventWords(scene, event, isDelivered),
    };
    return [step, ...violations];
  });
}

/** Whether an event is a delivery right after the arrival of its message. */
function isAtOnce({ index }: Scene, event: number): boolean {
  const arrival = index.arrivalOf[event]!;
  return arrival !== NONE && !index.isHeldBack(event);
}

function eventWords(scene: Scene, event: number, isDelivered: boolean): string {
  const { index } = scene;
  const { kind, at } = index.columns;
  const head = headOf(scene, event);
  if (kind[event] === MULTICAST) return isDelivered ? `${head}, and delivered it to itself` : head;
  if (kind[event] === RECEIVE) {
    return `${head}, and ${isDelivered ? "delivered it" : "held it back"}`;
  }
  const arrival = index.arrivalOf[event]!;
  if (arrival === NONE) return head;
  const heldMs = at[event]! - at[arrival]!;
  return `${head}, held back ${heldMs > 0 ? `for ${milliseconds(heldMs)}` : "until then"}`;
}

/** What became of a copy that didn't arrive. */
const FATES: Readonly<Partial<Record<FlightSign, string>>> = {
  lost: "it was lost",
  cut: "it was cut by a partition",
  overflowed: "it was lost, since the receiver's buffer was full",
  unheard: "it arrived at a crashed process",
  underway: "it was still in transit at the end",
};

/** A copy that was sent again, never arrived, or changed nothing when it did. */
function flightSteps(line: FlightLine, { index, names }: Scene): OrderStep[] {
  const { flight, message, sign, sentAt, dueAt, isIgnored } = line;
  const { from, to, isRetransmission } = flight;
  const name = index.nameOf(message);
  const fate = FATES[sign];
  const step = (at: number, kind: Step["kind"], words: string): OrderStep[] => [
    { at, processes: [from, to], kind, words, events: [], flight: line },
  ];
  const sent = `${names[from]} sent ${name} to ${names[to]}${isRetransmission ? " again" : ""}`;
  return [
    ...(fate === undefined ? [] : step(sentAt, "fault", `${sent}: ${fate}`)),
    ...(fate === undefined && isRetransmission ? step(sentAt, "routine", sent) : []),
    ...(isIgnored
      ? step(dueAt, "routine", `${names[to]} received ${name} once more, and ignored it`)
      : []),
  ];
}

/** A step that comes between two events of a process. */
interface ViewStep extends Step {
  /** -1 if no event comes before it. */
  readonly after: number;
  /** Infinity if no event follows. */
  readonly before: number;
}

/** Each view but the first: who is in it as soon as one member begins it, and what it meant to each
 * of them. */
function viewSteps(
  linked: readonly LinkedView[],
  names: readonly string[],
  views: readonly ReportedView[],
): ViewStep[] {
  return linked.slice(1).flatMap(({ view, starts }) => {
    const began = starts.map((start): ViewStep => ({
      at: start.at,
      after: start.before,
      before: start.after === NONE ? Infinity : start.after,
      processes: [start.process],
      kind: "routine",
      words: describeStart(start, view, views, names),
    })).sort((one, other) => one.at - other.at);
    const [first] = began;
    if (first === undefined) return [];
    const isFault = view.left.some(({ why }) => why !== "left");
    const whole: ViewStep = {
      ...first,
      processes: [],
      kind: isFault ? "fault" : "usual",
      words: describeView(view, views, names),
    };
    return [whole, ...began];
  });
}
