/**
 * The persistent multicast section of the page: when each member was online, and which deliveries
 * were immediate or delayed.
 */

import { plural } from "../../../base/plural.ts";
import { formatCount, formatSpan, formatTimestamp } from "../../../report/model/formats.ts";
import {
  chooseInitialViolation,
  type LocatedViolation,
} from "../../../report/model/lanes/violation_marks.ts";
import { type Chart, dataTable } from "../../../report/page/chart.ts";
import { h, scrollBox, sectionElement } from "../../../report/page/elements.ts";
import type { Section } from "../../../report/page/section.ts";
import { createDropdown, type Dropdown } from "../../../report/page/simulated/dropdown.ts";
import {
  createDurationsChart,
  type DurationPoint,
} from "../../../report/page/simulated/durations_chart.ts";
import { dotIcon, ICONS, lineIcon } from "../../../report/page/simulated/icons.ts";
import {
  createLegend,
  createViolationLinks,
  violationLegend,
} from "../../../report/page/simulated/legend.ts";
import { createProcessLegend } from "../../../report/page/simulated/process_shapes.ts";
import {
  createOmittedNote,
  createRunHeadline,
  createRunVerdict,
} from "../../../report/page/simulated/run_verdict.ts";
import { createFaultTable, createTimeline } from "../../../report/page/simulated/timeline.ts";
import {
  COORDINATOR_LANE_NAME,
  LATE_COLOR,
  persistentLanes,
  persistentViolations,
} from "../model/persistent_lanes.ts";
import { persistentSteps } from "../model/persistent_steps.ts";
import type { MemberPeriod, MulticastMessage, PersistentReport } from "../persistent_report.ts";

export const persistentSection: Section = ({ report }) => {
  const { summary } = report;
  const persistent = report.persistent as PersistentReport | null;
  if (persistent === null) return null;
  const { messages, members } = persistent;
  const messageDropdown = createDropdown(
    "Message",
    "none selected",
    messages.map(({ seq, sender, text }) =>
      `${seq} of ${members[sender]}${text === "" ? "" : `: ${text.slice(0, 24)}`}`
    ),
    () => {
      lanes.redraw();
      const message = messages[messageDropdown.value ?? -1];
      if (message !== undefined) lanes.show(message.storedAt);
      details.replaceChildren(
        ...(message === undefined
          ? []
          : [scrollBox("Deliveries", deliveryTable(message, persistent))]),
      );
    },
  );
  const details = h("div", { class: "chosen", "aria-live": "polite" });
  const delaysChart = delayChart(persistent);
  const violations = persistentViolations(persistent);
  const violation = chooseInitialViolation(violations);
  const lanes = lanesChart(persistent, violation, messageDropdown, [delaysChart]);
  return sectionElement(
    "persistent",
    "Persistent multicast",
    ...createRunHeadline(persistent.run, summary, violation),
    lanes.element,
    createOmittedNote(persistent.messagesOmitted, "message"),
    createOmittedNote(persistent.faultsOmitted, "fault"),
    details,
    createRunVerdict(persistent.run, createViolationLinks(violations, messageDropdown, lanes)),
    h("p", { class: "prose" }, summarizeDeliveries(persistent)),
    messages.length === 0 ? null : delaysChart.element,
  );
};

function summarizeDeliveries(
  { immediate, later, immediateMs, tdMs }: PersistentReport,
): string {
  return `${formatCount(immediate)} immediate ${
    immediate === 1 ? "delivery" : "deliveries"
  } (within ` +
    `${formatSpan(immediateMs)} of the message reaching the coordinator), ${formatCount(later)} ` +
    `later. td is ${formatSpan(tdMs)}: a member that was offline for longer gets only the ` +
    `messages sent in the last ${formatSpan(tdMs)} before it reconnected.`;
}

/**
 * Lists when each participant delivered a message, and the participant's state when the message was
 * stored.
 */
function deliveryTable(message: MulticastMessage, report: PersistentReport): HTMLElement {
  const { members, immediateMs } = report;
  const { seq, storedAt, deliveries } = message;
  const deliveriesByMember = Map.groupBy(deliveries, ([member]) => member);
  return dataTable(
    `Deliveries of message ${seq}`,
    ["participant", `when message ${seq} was stored`, "delivered at", "after", "timing"],
    members.flatMap((name, member) => {
      const state = stateAt(report, member, storedAt);
      const memberDeliveries = deliveriesByMember.get(member);
      if (memberDeliveries === undefined) return [[name, state, "never", "–", "–"]];
      // A faulty run may deliver a message to one member several times.
      return memberDeliveries.map(([, at]) => {
        const delayMs = at - storedAt;
        const timing = delayMs <= immediateMs ? "immediate" : "later";
        return [name, state, formatTimestamp(at), formatSpan(delayMs), timing];
      });
    }),
  );
}

function stateAt({ periods }: PersistentReport, member: number, at: number): string {
  const period = periods.find((period) =>
    period.member === member && period.from <= at && at < period.to
  );
  return period?.state ?? "not a member";
}

function describeCatchUp({ to, missesUntil }: MemberPeriod): string {
  if (missesUntil === null) return "yes";
  return missesUntil < to ? `from ${formatTimestamp(missesUntil)} on` : "no";
}

function lanesChart(
  report: PersistentReport,
  violation: LocatedViolation | null,
  messageDropdown: Dropdown,
  linkedCharts: readonly Chart[],
) {
  const { durationMs, members, periods, faults } = report;
  return createTimeline({
    title: "Online periods and deliveries",
    durationMs,
    violation,
    selector: report.messages.length === 0 ? null : messageDropdown.element,
    items: () =>
      persistentLanes(report, messageDropdown.value, (message) => messageDropdown.select(message)),
    steps: () => persistentSteps(report, messageDropdown.value),
    names: [COORDINATOR_LANE_NAME, ...members],
    linkedCharts,
    description:
      `The coordinator and ${plural(members.length, "participant")}, one lane each: online ` +
      "periods, when messages were stored and delivered, and faults",
    legend: createLegend([
      { icon: ICONS.running, text: "online, according to the coordinator" },
      { icon: ICONS.offline, text: "offline; will get the messages that it misses" },
      { icon: ICONS.missed, text: "offline; will never get the messages that it misses" },
      { icon: ICONS.input, text: "message stored; its height shows the sender's lane" },
      { icon: ICONS.output, text: "delivered immediately" },
      { icon: dotIcon(LATE_COLOR), text: "delivered later" },
      { icon: ICONS.pause, text: "paused, or the disk is full" },
      { icon: ICONS.crash, text: "crashed" },
      ...violationLegend(persistentViolations(report)),
    ]),
    table: () =>
      h(
        "div",
        {},
        dataTable(
          "When participants were members",
          ["participant", "state", "from", "to", "gets messages sent meanwhile"],
          periods.map((period) => [
            members[period.member]!,
            period.state,
            formatTimestamp(period.from),
            formatTimestamp(period.to),
            describeCatchUp(period),
          ]),
        ),
        createFaultTable(faults, members, COORDINATOR_LANE_NAME),
      ),
  });
}

/** Plots how long each delivery took. */
function delayChart(report: PersistentReport): Chart {
  const { immediateMs, durationMs } = report;
  const durations = deliveryDurations(report);
  return createDurationsChart({
    title: "How long deliveries took",
    durations,
    durationMs,
    markedMs: immediateMs,
    xLabel: "stored at, in seconds",
    yLabel: "delivered after, in milliseconds",
    description: `${plural(durations.length, "delivery", "deliveries")}: the time from when the ` +
      `coordinator had a message until it was in a participant's log; the line is at ${immediateMs} ms`,
    legend: h(
      "div",
      {},
      createProcessLegend(report.members),
      createLegend([{
        icon: lineIcon("var(--muted)", "4 3"),
        text: `${formatSpan(immediateMs)}: deliveries below this line count as immediate`,
      }]),
    ),
    table: () => delayTable(report),
  });
}

function deliveryDurations(
  { members, messages }: PersistentReport,
): DurationPoint[] {
  return messages.flatMap(({ seq, storedAt, deliveries }) =>
    deliveries.map(([member, at]): DurationPoint => {
      const elapsedMs = at - storedAt;
      return {
        at: storedAt,
        elapsedMs,
        shape: member,
        isFilled: true,
        tooltip: `message ${seq} to ${members[member]}: ${formatSpan(elapsedMs)}`,
      };
    })
  );
}

function delayTable({ members, messages }: PersistentReport): HTMLElement {
  return dataTable(
    "Messages",
    ["message", "sender", "stored", ...members],
    messages.map(({ seq, sender, storedAt, deliveries }) => {
      const deliveredAt = new Map(deliveries);
      const delays = members.map((_, member) =>
        deliveredAt.has(member) ? formatSpan(deliveredAt.get(member)! - storedAt) : "–"
      );
      return [String(seq), members[sender]!, formatTimestamp(storedAt), ...delays];
    }),
  );
}
