/** The data from which a diagram is drawn, independent of the viewport. */

import { findOrderTexts } from "../../base/order_texts.ts";
import { findOrderTraits } from "../../base/order_traits.ts";
import { MULTICAST } from "../../history/journal.ts";
import { hasMembershipChange, isPropertyRequired } from "../checked_properties.ts";
import type { EventColumns } from "../event_columns.ts";
import type { MulticastRunReport } from "../report_data.ts";
import { type Axis, type AxisKind, buildOrderAxis, buildTimeAxis, clocksAgree } from "./axis.ts";
import { EventIndex, NONE } from "./event_index.ts";
import type { EventContext, RunExtent } from "./event_text.ts";
import { buildFaultBands, type FaultBand } from "./fault_bands.ts";
import { findFailures } from "./featured_runs.ts";
import { buildFlightLines, type FlightLine } from "./flight_lines.ts";
import { processLabels, senderNames } from "./formats.ts";
import { GroupHistory, STALL_COLUMNS } from "./group_history.ts";
import {
  findInitialViolation,
  findRelatedEvents,
  findViolationEvents,
  type ViolationEvent,
} from "./violation_events.ts";

/** A run, prepared for a diagram. */
export interface Scene extends EventContext {
  readonly report: MulticastRunReport;
  readonly axes: Readonly<Record<AxisKind, Axis | null>>;
  /** Whether the messages are ordered by Lamport timestamps, and the logs contain those. */
  readonly hasTimestamps: boolean;
  /** The events that are shown, in order. */
  readonly shownEvents: Int32Array;
  /**
   * Whether the diagram opens at a membership change. A violation of a required property takes
   * precedence.
   */
  readonly opensAtViewChange: boolean;
  /** The violation at which the diagram opens; null to open at the start. */
  readonly initialViolation: ViolationEvent | null;
  /** The events that prove the initial violation; empty if there is none. */
  readonly proofEvents: ReadonlySet<number>;
  readonly violations: readonly ViolationEvent[];
  readonly flights: readonly FlightLine[];
  /** By event: 1 if the network trace shows how the event's message arrived. */
  readonly isTraced: Uint8Array;
  /** The messages in transit, for a run in progress. */
  readonly inTransit: readonly MessageInTransit[];
  readonly faults: readonly FaultBand[];
  /** When the network healed, in milliseconds since the run's first event; null if it didn't. */
  readonly healedAt: number | null;
}

export function indexEvents(
  { log, processes }: MulticastRunReport,
  events: EventColumns,
): EventIndex {
  return new EventIndex(events, processes.length, log?.deliveredBefore, senderNames(processes));
}

export function createScene(report: MulticastRunReport, events: EventColumns): Scene {
  const { log, trace, verdicts, processes } = report;
  const index = indexEvents(report, events);
  const names = processLabels(processes);
  const startAt = log?.startAt ?? 0;
  const timeAxis = buildTimeAxis(index);
  const sharesClock = report.summary.latencyOf === "last-delivery" && timeAxis !== null &&
    clocksAgree(index);
  const extent = runExtent(report, index);
  const flights = trace === null ? [] : buildFlightLines(index, trace, startAt, extent === "part");
  const group = report.views === undefined ? null : new GroupHistory(index, report.views, log);
  const isVisible = (event: number) => group === null || group.isRestored[event] === 0;
  const opensAtViewChange = hasMembershipChange(report);
  const violations = findViolationEvents(index, verdicts);
  const initialViolation = findInitialViolation(
    index,
    opensAtViewChange || findFailures(report).length > 0
      ? verdicts.filter(isPropertyRequired)
      : verdicts,
  );
  return {
    report,
    index,
    names,
    sharesClock,
    extent,
    hasTimestamps: findOrderTraits(report.summary.order)?.hasClock === true &&
      events.time.some((time, event) => events.kind[event] === MULTICAST && !Number.isNaN(time)),
    unloggedCauses: findOrderTexts(report.summary.order)?.unloggedCauses ?? null,
    axes: { order: buildOrderAxis(index, isVisible, stallGaps(group)), time: timeAxis },
    shownEvents: Int32Array.from(events.kind, (_, event) => event).filter(isVisible),
    opensAtViewChange,
    initialViolation,
    proofEvents: findRelatedEvents(
      index,
      violations.filter(({ verdict }) => verdict === initialViolation?.verdict),
      initialViolation?.event ?? NONE,
    ),
    violations,
    flights,
    isTraced: findTracedEvents(index, flights),
    inTransit: extent === "growing"
      ? findMessagesInTransit(
        index,
        (process) => processes[process]!.isComplete && (group === null || group.isMember(process)),
      )
      : [],
    faults: trace === null ? [] : buildFaultBands(trace, startAt, names),
    healedAt: trace === null || trace.healedAt === null ? null : trace.healedAt - startAt,
    group,
  };
}

/** Returns a scene of the same run that shows only some events. */
export function filterScene(scene: Scene, isShown: (event: number) => boolean): Scene {
  const { index, axes, group } = scene;
  const isVisible = (event: number) => isShown(event) && (group?.isRestored[event] ?? 0) === 0;
  const shownEvents = Int32Array.from(index.columns.kind, (_, event) => event).filter(isVisible);
  if (shownEvents.length === index.length && scene.shownEvents.length === index.length) {
    return scene;
  }
  const orderAxis = buildOrderAxis(index, isVisible, stallGaps(group));
  return { ...scene, shownEvents, axes: { ...axes, order: orderAxis } };
}

function stallGaps(group: GroupHistory | null): ReadonlyMap<number, number> {
  const stallEvents = group?.views.map(({ stallEvent }) => stallEvent) ?? [];
  return new Map(stallEvents.filter((event) => event !== NONE).map((e) => [e, STALL_COLUMNS]));
}

function runExtent({ log, summary }: MulticastRunReport, index: EventIndex): RunExtent {
  if (log !== null && index.length < log.total) return "part";
  // In a run with logs, the message count is null until the run finishes.
  return log !== null && summary.messages === null ? "growing" : "whole";
}

function findTracedEvents(index: EventIndex, flights: readonly FlightLine[]): Uint8Array {
  const traced = new Set(
    flights.map(({ message, flight }) => message * index.processes + flight.to),
  );
  const { process } = index.columns;
  return Uint8Array.from(
    index.messageOf,
    (message, e) => traced.has(message * index.processes + process[e]!) ? 1 : 0,
  );
}

/** A message that a process hasn't received yet. */
export interface MessageInTransit {
  readonly multicastEvent: number;
  readonly receiver: number;
}

/** Finds the messages in transit to the processes that report all of their events. */
export function findMessagesInTransit(
  index: EventIndex,
  reportsAllEvents: (process: number) => boolean,
): MessageInTransit[] {
  const { columns: { process }, processes, messages } = index;
  const receivers = Array.from({ length: processes }, (_, receiver) => receiver).filter(
    reportsAllEvents,
  );
  const lastMessageSeen = new Int32Array(processes).fill(NONE);
  const inTransit: MessageInTransit[] = [];
  for (let message = 0; message < messages; message++) {
    const multicastEvent = index.multicastOf(message);
    if (multicastEvent === NONE) continue;
    for (const event of index.eventsOf(message)) lastMessageSeen[process[event]!] = message;
    for (const receiver of receivers) {
      if (lastMessageSeen[receiver] !== message) inTransit.push({ multicastEvent, receiver });
    }
  }
  return inTransit;
}
