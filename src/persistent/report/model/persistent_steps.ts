/**
 * Lists the steps of a persistent multicast run for the stepper. Processes are numbered like the
 * lanes, so the coordinator is 0. Doesn't use the DOM.
 */

import { formatSpan } from "../../../report/model/formats.ts";
import { buildSimulationSteps } from "../../../report/model/steps/fault_steps.ts";
import type { Step } from "../../../report/model/steps/step.ts";
import type { MemberPeriod, MulticastMessage, PersistentReport } from "../persistent_report.ts";
import { COORDINATOR_LANE_NAME, persistentViolations } from "./persistent_lanes.ts";

/** The maximum number of message characters to show. */
const MAX_TEXT_LENGTH = 40;

/** The step text for each way in which a membership can end. */
const MEMBERSHIP_END_TEXTS = {
  request: "deregistered",
  restore: "is not a member in the restored store",
  removal: "was removed again after the restore",
} as const;

const laneIndex = (member: number | null) => member === null ? 0 : member + 1;

/**
 * Returns the steps in time order.
 *
 * @param selected The index of the selected message, or null for all messages.
 */
export function persistentSteps(report: PersistentReport, selected: number | null): Step[] {
  const { members, messages, acknowledged, periods, durationMs } = report;
  const visibleMessages = selected === null ? messages : messages.slice(selected, selected + 1);
  const protocolSteps = [
    ...[...Map.groupBy(periods, ({ member }) => member)].flatMap(([member, memberPeriods]) =>
      membershipSteps(memberPeriods, members[member]!, durationMs)
    ),
    ...visibleMessages.flatMap((message) => messageSteps(message, members)),
    ...acknowledged.filter((ack) =>
      selected === null || findAcknowledged(ack, messages) === visibleMessages[0]
    )
      .map(([at, member, seq]): Step => ({
        at,
        processes: [laneIndex(member), 0],
        kind: "routine",
        text: `${members[member]} received the acknowledgement that its message ${seq} is stored`,
      })),
  ];
  const names = [`the ${COORDINATOR_LANE_NAME}`, ...members];
  return buildSimulationSteps(
    report,
    protocolSteps,
    persistentViolations(report),
    names,
    laneIndex,
  );
}

/** Finds the acknowledged message. After a restore, several messages can have the same number. */
function findAcknowledged(
  [at, member, seq]: PersistentReport["acknowledged"][number],
  messages: readonly MulticastMessage[],
): MulticastMessage | undefined {
  return messages.findLast((message) =>
    message.seq === seq && message.sender === member && message.storedAt <= at
  );
}

function messageSteps(
  { seq, sender, text, storedAt, deliveries }: MulticastMessage,
  members: readonly string[],
): Step[] {
  const label = `message ${seq} of ${members[sender]}`;
  return [
    {
      at: storedAt,
      processes: [0, laneIndex(sender)],
      kind: "normal",
      text: `the ${COORDINATOR_LANE_NAME} stored ${label}${
        text === "" ? "" : `: ${text.slice(0, MAX_TEXT_LENGTH)}`
      }`,
    },
    ...deliveries.map(([member, at]): Step => ({
      at,
      processes: [laneIndex(member), laneIndex(sender)],
      kind: "normal",
      text: `${members[member]} logged ${label}, ${formatSpan(at - storedAt)} later`,
    })),
  ];
}

/** Returns the steps for one member's state changes. */
function membershipSteps(
  periods: readonly MemberPeriod[],
  name: string,
  durationMs: number,
): Step[] {
  const step = ({ member }: MemberPeriod, at: number, action: string): Step => ({
    at,
    processes: [laneIndex(member), 0],
    kind: "normal",
    text: `${name} ${action}`,
  });
  return periods.flatMap((period, i) => {
    const { from, to, endedBy = "request" } = period;
    const start = step(period, from, describeStart(period, periods[i - 1]?.to === from));
    const hasLeft = to < durationMs && periods[i + 1]?.from !== to;
    return hasLeft ? [start, step(period, to, MEMBERSHIP_END_TEXTS[endedBy])] : [start];
  });
}

function describeStart({ state, begunBy }: MemberPeriod, isReconnection: boolean): string {
  if (begunBy === "restore") return `is ${state} in the restored store`;
  if (begunBy === "readmission") return "was readmitted after the restore";
  return state === "offline" ? "went offline" : isReconnection ? "came back online" : "registered";
}
