/**
 * Lists the steps of an ordered multicast run: its events, the outcomes of message copies, and
 * faults. Doesn't use the DOM.
 */

import { MULTICAST, RECEIVE } from "../../../history/journal.ts";
import { isPropertyRequired } from "../../checked_properties.ts";
import type { ReportedVerdict, ReportedView } from "../../report_data.ts";
import type { Axis } from "../axis.ts";
import { NONE } from "../event_index.ts";
import { formatEventHeadline, formatMillis } from "../event_text.ts";
import { describeAffected } from "../fault_bands.ts";
import { type FlightLine, type FlightStyle, lineStart } from "../flight_lines.ts";
import type { LinkedView } from "../group_history.ts";
import type { LaneLayout } from "../lane_layout.ts";
import type { Scene } from "../scene.ts";
import { describeInstallation, describeView } from "../view_change_text.ts";
import { findEventsOfVerdict, findVerdictEvent } from "../violation_events.ts";
import { buildFaultSteps, describeViolationStep } from "./fault_steps.ts";
import { sortByTime, type Step } from "./step.ts";

/** A step, with the parts of the diagram that it refers to. */
export interface OrderStep extends Step {
  /** The step's events. An arrival and its immediate delivery form one step. */
  readonly events: readonly number[];
  /** The message copy, if the step is about a copy rather than an event; otherwise null. */
  readonly flight: FlightLine | null;
  /** The verdict, if the step reports a violation. */
  readonly verdict?: ReportedVerdict;
}

/** Returns the position of a step on an axis. */
export function stepPosition({ at, events, flight }: OrderStep, axis: Axis): number {
  const event = events.at(-1);
  if (event !== undefined) return axis.positions[event]!;
  return flight !== null && at === flight.sentAt ? lineStart(flight, axis) : axis.positionAt(at);
}

/** The part of a run that the diagram shows. */
export interface ShownPart {
  readonly scene: Scene;
  readonly isShown: Uint8Array;
  readonly layout: Pick<LaneLayout, "shownProcesses">;
}

/** Returns the steps in time order. */
export function buildOrderSteps({ scene, isShown, layout }: ShownPart): OrderStep[] {
  const { report, flights, healedAt, names } = scene;
  const startAt = report.log?.startAt ?? 0;
  const isVisible = ({ message, flight }: FlightLine) =>
    isShown[message] === 1 && layout.shownProcesses.includes(flight.from) &&
    layout.shownProcesses.includes(flight.to);
  const toOrderSteps = (steps: readonly Step[]) =>
    steps.map((step) => ({ ...step, at: step.at - startAt, events: [], flight: null }));
  const { started, ended } = buildFaultSteps(
    report.trace?.faults ?? [],
    (fault) => describeAffected(fault, names),
  );
  const healed: Step[] = healedAt === null
    ? []
    : [{ at: healedAt + startAt, processes: [], kind: "fault", text: "the network healed" }];
  return sortByTime([
    ...toOrderSteps([...ended, ...healed]),
    ...insertViewSteps(buildEventSteps(scene), scene),
    ...flights.filter(isVisible).flatMap((line) => buildFlightSteps(line, scene)),
    ...toOrderSteps(started),
    ...buildUnlocatedViolationSteps(scene).map((step) => ({ ...step, events: [], flight: null })),
  ]);
}

/**
 * Returns steps for violations without an event, such as a process that never finished. These steps
 * come last.
 */
function buildUnlocatedViolationSteps({ index, report }: Scene): Step[] {
  const lastEventAt = index.columns.at.reduce((latest, time) => time > latest ? time : latest, 0);
  return report.verdicts
    .filter((verdict) =>
      verdict.outcome === "violated" && findVerdictEvent(index, verdict) === NONE
    )
    .map((verdict) => ({ at: lastEventAt, processes: [], ...describeVerdict(verdict) }));
}

function describeVerdict(verdict: ReportedVerdict): Pick<Step, "kind" | "text"> {
  return describeViolationStep(
    verdict.property,
    verdict.sentence ?? "",
    isPropertyRequired(verdict),
  );
}

/** Inserts each view installation between the events that precede and follow it. */
function insertViewSteps(
  steps: readonly OrderStep[],
  { group, names, report }: Scene,
): OrderStep[] {
  if (group === null) return [...steps];
  let pending = buildViewSteps(group.views, names, report.views ?? []);
  const merged: OrderStep[] = [];
  let latestAt = 0;
  const addViewStep = (step: ViewStep) => {
    latestAt = Math.max(latestAt, step.at);
    merged.push({ ...step, at: latestAt, events: [], flight: null });
  };
  for (const step of steps) {
    const event = step.events[0]!;
    const isDue = ({ at, previousEvent, nextEvent }: ViewStep) =>
      previousEvent < event && (nextEvent <= event || at < step.at);
    if (pending.some(isDue)) {
      pending.filter(isDue).forEach(addViewStep);
      pending = pending.filter((pendingStep) => !isDue(pendingStep));
    }
    latestAt = Math.max(latestAt, step.at);
    merged.push({ ...step, at: latestAt });
  }
  pending.forEach(addViewStep);
  return merged;
}

/** Returns a step for each event, followed by steps for the violations that it completes. */
function buildEventSteps(scene: Scene): OrderStep[] {
  const { index, shownEvents, report } = scene;
  const { at, process } = index.columns;
  const violationsByEvent = Map.groupBy(
    report.verdicts.filter(({ outcome }) => outcome === "violated"),
    (verdict) => findLastWitnessEvent(scene, verdict),
  );
  // Clocks may disagree or be missing, but the event order is known, so times are made monotonic.
  let latestAt = 0;
  return [...shownEvents].flatMap((event) => {
    if (at[event]! > latestAt) latestAt = at[event]!;
    const commonFields = { at: latestAt, processes: [process[event]!], flight: null };
    const violations = (violationsByEvent.get(event) ?? []).map((verdict): OrderStep => ({
      ...commonFields,
      events: [event],
      verdict,
      ...describeVerdict(verdict),
    }));
    const arrival = index.arrivalOf[event]!;
    // An immediate delivery is part of its arrival's step.
    if (isImmediateDelivery(scene, event)) {
      return violations.map((step) => ({ ...step, events: [arrival, event] }));
    }
    const delivery = index.deliveryOf[event]!;
    const isDeliveredImmediately = delivery !== NONE && isImmediateDelivery(scene, delivery);
    const step: OrderStep = {
      ...commonFields,
      events: isDeliveredImmediately ? [event, delivery] : [event],
      kind: index.columns.kind[event] === RECEIVE && !isDeliveredImmediately ? "routine" : "normal",
      text: describeEventStep(scene, event, isDeliveredImmediately),
    };
    return [step, ...violations];
  });
}

/** Returns the last of a violation's events that the diagram shows, or {@linkcode NONE}. */
function findLastWitnessEvent({ index, shownEvents }: Scene, verdict: ReportedVerdict): number {
  const events = findEventsOfVerdict(index, verdict);
  return Math.max(NONE, ...events.filter((event) => shownEvents.includes(event)));
}

/** Whether an event is a delivery right after the arrival of its message. */
function isImmediateDelivery({ index }: Scene, event: number): boolean {
  const arrival = index.arrivalOf[event]!;
  return arrival !== NONE && !index.isHeldBack(event);
}

function describeEventStep(scene: Scene, event: number, isDeliveredImmediately: boolean): string {
  const { index } = scene;
  const { kind, at } = index.columns;
  const headline = formatEventHeadline(scene, event);
  if (kind[event] === MULTICAST) {
    return isDeliveredImmediately ? `${headline}, and delivered it to itself` : headline;
  }
  if (kind[event] === RECEIVE) {
    return `${headline}, and ${isDeliveredImmediately ? "delivered it" : "held it back"}`;
  }
  const arrival = index.arrivalOf[event]!;
  if (arrival === NONE) return headline;
  const heldMs = at[event]! - at[arrival]!;
  return `${headline}, held back ${heldMs > 0 ? `for ${formatMillis(heldMs)}` : "until then"}`;
}

/** The text for each way in which a copy can fail to arrive. */
const OUTCOME_TEXTS: Readonly<Partial<Record<FlightStyle, string>>> = {
  lost: "it was lost",
  cut: "it was cut by a partition",
  overflowed: "it was lost, since the receiver's buffer was full",
  unheard: "it arrived at a crashed process",
  underway: "it was still in transit at the end",
};

/** Returns the steps of a copy that was retransmitted, never arrived, or was ignored. */
function buildFlightSteps(line: FlightLine, { index, names }: Scene): OrderStep[] {
  const { flight, message, style, sentAt, dueAt, isIgnored } = line;
  const { from, to, isRetransmission } = flight;
  const name = index.nameOf(message);
  const outcomeText = OUTCOME_TEXTS[style];
  const makeStep = (at: number, kind: Step["kind"], text: string): OrderStep[] => [
    { at, processes: [from, to], kind, text, events: [], flight: line },
  ];
  const sendText = `${names[from]} sent ${name} to ${names[to]}${isRetransmission ? " again" : ""}`;
  return [
    ...(outcomeText === undefined ? [] : makeStep(sentAt, "fault", `${sendText}: ${outcomeText}`)),
    ...(outcomeText === undefined && isRetransmission ? makeStep(sentAt, "routine", sendText) : []),
    ...(isIgnored
      ? makeStep(dueAt, "routine", `${names[to]} received ${name} again, and ignored it`)
      : []),
  ];
}

/** A step that comes between two events of a process. */
interface ViewStep extends Step {
  /** -1 if no event precedes the step. */
  readonly previousEvent: number;
  /** Infinity if no event follows. */
  readonly nextEvent: number;
}

/**
 * Returns the steps for each view except the first: one that announces the new membership, at the
 * view's first installation, and one for each installation.
 */
function buildViewSteps(
  linkedViews: readonly LinkedView[],
  names: readonly string[],
  views: readonly ReportedView[],
): ViewStep[] {
  return linkedViews.slice(1).flatMap(({ view, installations }) => {
    const installationSteps = installations.map((installation): ViewStep => ({
      at: installation.at,
      previousEvent: installation.eventBefore,
      nextEvent: installation.eventAfter === NONE ? Infinity : installation.eventAfter,
      processes: [installation.process],
      kind: "routine",
      text: describeInstallation(installation, view, views, names),
    })).sort((a, b) => a.at - b.at);
    const [first] = installationSteps;
    if (first === undefined) return [];
    const isFault = view.left.some(({ why }) => why !== "left");
    const viewStep: ViewStep = {
      ...first,
      processes: [],
      kind: isFault ? "fault" : "normal",
      text: describeView(view, views, names),
    };
    return [viewStep, ...installationSteps];
  });
}
