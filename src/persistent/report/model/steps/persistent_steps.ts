/**
 * A persistent multicast, step by step. Steps number the processes as the lanes do: the coordinator
 * is 0. No DOM here.
 *
 * @module
 */

import { formatSpan } from "../../../../report/model/formats.ts";
import { worldSteps } from "../../../../report/model/steps/fault_steps.ts";
import type { Step } from "../../../../report/model/steps/step.ts";
import type { MemberStay, MulticastMessage, PersistentReport } from "../../persistent_report.ts";
import { COORDINATOR, persistentBreaches } from "../lanes/persistent_lanes.ts";

/** The most characters of a message. */
const TEXT_MAX = 40;

/** How a membership can end. */
const ENDINGS = {
  request: "deregistered",
  restore: "is no member in the restored store",
  removal: "was removed again after the restore",
} as const;

const laneOf = (member: number | null) => member === null ? 0 : member + 1;

/** All steps, in order.
 *
 * @param chosen The selected message; null for all. */
export function persistentSteps(report: PersistentReport, chosen: number | null): Step[] {
  const { members, messages, acknowledged, stays, durationMs } = report;
  const shown = chosen === null ? messages : messages.slice(chosen, chosen + 1);
  const own = [
    ...[...Map.groupBy(stays, ({ member }) => member)].flatMap(([member, own]) =>
      membershipSteps(own, members[member]!, durationMs)
    ),
    ...shown.flatMap((message) => messageSteps(message, members)),
    ...acknowledged.filter((told) => chosen === null || messageOf(told, messages) === shown[0])
      .map(([at, member, seq]): Step => ({
        at,
        processes: [laneOf(member), 0],
        kind: "routine",
        words: `${members[member]} was told that its message ${seq} is stored`,
      })),
  ];
  const names = [`the ${COORDINATOR}`, ...members];
  return worldSteps(report, own, persistentBreaches(report), names, laneOf);
}

/** The message that an acknowledgement is about. After a restore, several have its number. */
function messageOf(
  [at, member, seq]: PersistentReport["acknowledged"][number],
  messages: readonly MulticastMessage[],
): MulticastMessage | undefined {
  return messages.findLast((each) =>
    each.seq === seq && each.sender === member && each.storedAt <= at
  );
}

function messageSteps(
  { seq, sender, text, storedAt, deliveries }: MulticastMessage,
  members: readonly string[],
): Step[] {
  const name = `message ${seq} of ${members[sender]}`;
  return [
    {
      at: storedAt,
      processes: [0, laneOf(sender)],
      kind: "usual",
      words: `the ${COORDINATOR} stored ${name}${
        text === "" ? "" : `: ${text.slice(0, TEXT_MAX)}`
      }`,
    },
    ...deliveries.map(([member, at]): Step => ({
      at,
      processes: [laneOf(member), laneOf(sender)],
      kind: "usual",
      words: `${members[member]} logged ${name}, ${formatSpan(at - storedAt)} later`,
    })),
  ];
}

/** How a member came and went, stay by stay. */
function membershipSteps(
  stays: readonly MemberStay[],
  name: string,
  durationMs: number,
): Step[] {
  const step = ({ member }: MemberStay, at: number, what: string): Step => ({
    at,
    processes: [laneOf(member), 0],
    kind: "usual",
    words: `${name} ${what}`,
  });
  return stays.flatMap((stay, i) => {
    const { from, to, endedBy = "request" } = stay;
    const began = step(stay, from, describeBeginning(stay, stays[i - 1]?.to === from));
    const isGone = to < durationMs && stays[i + 1]?.from !== to;
    return isGone ? [began, step(stay, to, ENDINGS[endedBy])] : [began];
  });
}

function describeBeginning({ state, begunBy }: MemberStay, isBack: boolean): string {
  if (begunBy === "restore") return `is ${state} in the restored store`;
  if (begunBy === "readmission") return "was readmitted after the restore";
  return state === "offline" ? "went offline" : isBack ? "came back online" : "registered";
}
