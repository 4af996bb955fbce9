/** Maps violations to events, and finds where a diagram opens. */

import { DELIVER } from "../../history/journal.ts";
import { isLocatedByEvent, isPropertyRequired } from "../checked_properties.ts";
import type { ReportedVerdict, ViolatingDelivery } from "../report_data.ts";
import { type EventIndex, NONE } from "./event_index.ts";

/**
 * Returns the event of a delivery that a checker reported, or {@linkcode NONE} if the index doesn't
 * contain it.
 */
export function findDeliveryEvent(
  index: EventIndex,
  property: string,
  { process, position, message }: ViolatingDelivery,
): number {
  if (process >= index.processes || position < 0) return NONE;
  const event = isLocatedByEvent(property)
    ? index.lane(process)[position] ?? NONE
    : index.deliveryAt(process, position);
  if (event === NONE) return NONE;
  const messageNumber = index.messageOf[event]!;
  return `${index.senderOf(messageNumber)}:${index.seqOf(messageNumber)}` === message
    ? event
    : NONE;
}

/**
 * Returns the first event of a verdict's violation. A message that was never delivered is
 * represented by its multicast.
 */
export function findVerdictEvent(index: EventIndex, verdict: ReportedVerdict): number {
  const { property, violatingDeliveries } = verdict;
  const deliveries = violatingDeliveries.map((delivery) =>
    findDeliveryEvent(index, property, delivery)
  );
  return deliveries.find((event) => event !== NONE) ?? findEventsOfVerdict(index, verdict)[0] ??
    NONE;
}

/**
 * Returns the events of a violation. A missing delivery is represented by the message's last event
 * at that process, or else by its multicast.
 */
export function findEventsOfVerdict(
  index: EventIndex,
  { property, violatingDeliveries }: ReportedVerdict,
): number[] {
  return violatingDeliveries.map((delivery) => {
    if (delivery.position >= 0) return findDeliveryEvent(index, property, delivery);
    const message = findMessage(index, delivery.message);
    if (message < 0) return NONE;
    return lastEventAt(index, message, delivery.process) ?? index.multicastOf(message);
  }).filter((event) => event !== NONE);
}

/** One event of a violation. */
export interface ViolationEvent {
  readonly event: number;
  readonly verdict: ReportedVerdict;
}

/**
 * Returns the violation at which a diagram opens: the earliest violation of a required property or,
 * failing that, of any property. Returns null if there is none.
 */
export function findInitialViolation(
  index: EventIndex,
  verdicts: readonly ReportedVerdict[],
): ViolationEvent | null {
  const located = verdicts.filter(({ outcome }) => outcome === "violated")
    .map((verdict) => ({ event: findVerdictEvent(index, verdict), verdict }))
    .filter(({ event }) => event !== NONE)
    .sort((a, b) => a.event - b.event);
  return located.find(({ verdict }) => isPropertyRequired(verdict)) ?? located[0] ?? null;
}

/** Returns the events of all violations. */
export function findViolationEvents(
  index: EventIndex,
  verdicts: readonly ReportedVerdict[],
): ViolationEvent[] {
  return verdicts.filter(({ outcome }) => outcome === "violated").flatMap((verdict) =>
    findEventsOfVerdict(index, verdict).map((event) => ({ event, verdict }))
  );
}

/** Returns the events of each violation that includes the given event. */
export function violationsAt(violations: readonly ViolationEvent[], event: number): number[][] {
  return violations.filter((violation) => violation.event === event).map(({ verdict }) =>
    violations.filter((violation) => violation.verdict === verdict).map((violation) =>
      violation.event
    )
  );
}

/**
 * Returns all events that are mentioned in the descriptions of the violations at `event`: the
 * violating events, the multicasts and arrivals of their messages, and each sender's earlier
 * deliveries of the other messages.
 */
export function findRelatedEvents(
  index: EventIndex,
  violations: readonly ViolationEvent[],
  event: number,
): ReadonlySet<number> {
  const violatingEvents = violationsAt(violations, event).flat();
  const messages = [
    ...new Set(violatingEvents.map((violatingEvent) => index.messageOf[violatingEvent]!)),
  ];
  const multicasts = messages.map((message) => index.multicastOf(message));
  const earlierDeliveries = multicasts.flatMap((multicast) =>
    messages.map((message) => deliveryBefore(index, message, multicast))
  );
  const arrivals = [...violatingEvents, ...earlierDeliveries].map((relatedEvent) =>
    index.arrivalOf[relatedEvent] ?? NONE
  );
  const related = new Set([...violatingEvents, ...multicasts, ...earlierDeliveries, ...arrivals]);
  related.delete(NONE);
  return related;
}

/**
 * Returns the event at which the sender of `multicast` had earlier delivered `message`, or
 * {@linkcode NONE}.
 */
function deliveryBefore(index: EventIndex, message: number, multicast: number): number {
  if (multicast === NONE) return NONE;
  const { kind, process } = index.columns;
  return index.eventsOf(message).find((event) =>
    event < multicast && kind[event] === DELIVER && process[event] === process[multicast]
  ) ?? NONE;
}

function lastEventAt(index: EventIndex, message: number, process: number): number | undefined {
  return index.eventsOf(message).findLast((event) => index.columns.process[event] === process);
}

/**
 * Given a name such as "2:17", returns the message's number in the index, or -1 if the message has
 * no events.
 */
function findMessage(index: EventIndex, name: string): number {
  const [sender, seq] = name.split(":").map(Number);
  return index.find(sender ?? NaN, seq ?? NaN);
}
