/**
 * The picture of a persistent multicast: who was online when, and who got which message at once or
 * later.
 *
 * @module
 */

import { counted, formatAt, formatCount, formatSpan } from "../../../report/model/formats.ts";
import { h, sectionElement } from "../../../report/page/elements.ts";
import { dataTable, type Figure } from "../../../report/page/figure.ts";
import type { Section } from "../../../report/page/section.ts";
import { type Choice, choice } from "../../../report/page/simulated/choice.ts";
import { type Duration, durationsFigure } from "../../../report/page/simulated/durations_figure.ts";
import { breachLegend, breachLinks, legendOf } from "../../../report/page/simulated/legend.ts";
import { processLegend } from "../../../report/page/simulated/process_shapes.ts";
import { leftBehind, runVerdict } from "../../../report/page/simulated/run_verdict.ts";
import { SIGNS } from "../../../report/page/simulated/signs.ts";
import { faultTable, timeline } from "../../../report/page/simulated/timeline.ts";
import {
  COORDINATOR,
  persistentBreaches,
  persistentLanes,
} from "../model/lanes/persistent_lanes.ts";
import { persistentSteps } from "../model/steps/persistent_steps.ts";
import type { MemberStay, MulticastMessage, PersistentReport } from "../persistent_report.ts";

/** This page section. */
export const persistentSection: Section = ({ report }) => {
  const { story } = report;
  const persistent = report.persistent as PersistentReport | null;
  if (persistent === null) return null;
  const { messages, members } = persistent;
  const chosen = choice(
    "Message",
    "none selected",
    messages.map(({ seq, sender, text }) =>
      `${seq} of ${members[sender]}${text === "" ? "" : `: ${text.slice(0, 24)}`}`
    ),
    () => {
      lanes.redraw();
      const message = messages[chosen.value ?? -1];
      if (message !== undefined) lanes.show(message.storedAt);
      told.replaceChildren(...(message === undefined ? [] : [whoGotIt(message, persistent)]));
    },
  );
  const told = h("div", { class: "scroll chosen", "aria-live": "polite" });
  const delays = delayFigure(persistent);
  const lanes = lanesFigure(persistent, chosen, [delays]);
  return sectionElement(
    "persistent",
    "Persistent multicast",
    ...runVerdict(
      persistent.run,
      story,
      breachLinks(persistentBreaches(persistent), chosen, lanes),
    ),
    h("p", { class: "story" }, summary(persistent)),
    leftBehind(persistent.messagesLeft, "messages"),
    messages.length === 0 ? null : h("p", {}, chosen.element),
    told,
    lanes.element,
    messages.length === 0 ? null : delays.element,
  );
};

function summary({ atOnce, later, momentMs, tdMs }: PersistentReport): string {
  return `${formatCount(atOnce)} ${atOnce === 1 ? "delivery" : "deliveries"} at once (within ${
    formatSpan(momentMs)
  } of the message reaching the coordinator), ` +
    `${formatCount(later)} later. td is ${
      formatSpan(tdMs)
    }: a member that was away for longer gets ` +
    `only what was sent in the last ${formatSpan(tdMs)} before it came back.`;
}

/** When each participant got a message, and its state when the message was sent. */
function whoGotIt(message: MulticastMessage, report: PersistentReport): HTMLElement {
  const { members, momentMs } = report;
  const { seq, storedAt, deliveries } = message;
  const got = Map.groupBy(deliveries, ([member]) => member);
  return dataTable(
    `Who got message ${seq}`,
    ["participant", `when message ${seq} was stored`, "got it at", "after", "which is"],
    members.flatMap((name, member) => {
      const state = stateAt(report, member, storedAt);
      const times = got.get(member);
      if (times === undefined) return [[name, state, "never", "–", "–"]];
      // More than once, if something is wrong.
      return times.map(([, at]) => {
        const delayMs = at - storedAt;
        const which = delayMs <= momentMs ? "at once" : "later";
        return [name, state, formatAt(at), formatSpan(delayMs), which];
      });
    }),
  );
}

function stateAt({ stays }: PersistentReport, member: number, at: number): string {
  const stay = stays.find((one) => one.member === member && one.from <= at && at < one.to);
  return stay?.state ?? "not a member";
}

function whatItGets({ to, missesUntil }: MemberStay): string {
  if (missesUntil === null) return "yes";
  return missesUntil < to ? `from ${formatAt(missesUntil)} on` : "no";
}

function lanesFigure(report: PersistentReport, chosen: Choice, others: readonly Figure[]) {
  const { durationMs, members, stays, faults } = report;
  return timeline({
    title: "Who was online, and when messages arrived",
    durationMs,
    opensWith: null,
    items: () => persistentLanes(report, chosen.value, (message) => chosen.choose(message)),
    steps: () => persistentSteps(report, chosen.value),
    names: [COORDINATOR, ...members],
    others,
    description:
      `The coordinator and ${counted(members.length, "participant")}, one lane each: when it ` +
      "was online, when messages were stored and delivered, and what went wrong",
    legend: legendOf([
      { sign: SIGNS.life, text: "online, according to the coordinator" },
      { sign: SIGNS.offline, text: "offline; will get the messages that it misses" },
      { sign: SIGNS.missed, text: "offline; will never get the messages that it misses" },
      { sign: SIGNS.tick, text: "message stored: the lower, the lower its sender's lane" },
      { sign: SIGNS.dot, text: "delivered at once" },
      { sign: SIGNS.diamond, text: "delivered later" },
      { sign: SIGNS.pause, text: "paused, or the disk is full" },
      { sign: SIGNS.crash, text: "crashed" },
      ...breachLegend(persistentBreaches(report)),
    ]),
    table: () =>
      h(
        "div",
        {},
        dataTable(
          "When participants were members",
          ["participant", "state", "from", "to", "gets messages sent meanwhile"],
          stays.map((stay) => [
            members[stay.member]!,
            stay.state,
            formatAt(stay.from),
            formatAt(stay.to),
            whatItGets(stay),
          ]),
        ),
        faultTable(faults, members, COORDINATOR),
      ),
  });
}

/** The figure. */
function delayFigure(report: PersistentReport): Figure {
  const { momentMs, durationMs } = report;
  const durations = durationsOf(report);
  return durationsFigure({
    title: "How long deliveries took",
    durations,
    durationMs,
    markedMs: momentMs,
    xLabel: "stored at, in seconds",
    yLabel: "delivered after, in milliseconds",
    description: `${counted(durations.length, "delivery", "deliveries")}: the time from when the ` +
      `coordinator had a message until it was in a participant's log; the line is at ${momentMs} ms`,
    legend: h(
      "div",
      {},
      processLegend(report.members),
      legendOf([
        { sign: SIGNS.dot, text: `filled: at once, within ${formatSpan(momentMs)}` },
        { sign: SIGNS.circle, text: "hollow: later" },
      ]),
    ),
    table: () => delayTable(report),
  });
}

function durationsOf({ members, messages, momentMs }: PersistentReport): Duration[] {
  return messages.flatMap(({ seq, storedAt, deliveries }) =>
    deliveries.map(([member, at]): Duration => {
      const tookMs = at - storedAt;
      return {
        at: storedAt,
        tookMs,
        shape: member,
        isFilled: tookMs <= momentMs,
        tip: `message ${seq} to ${members[member]}: ${formatSpan(tookMs)}`,
      };
    })
  );
}

function delayTable({ members, messages }: PersistentReport): HTMLElement {
  return dataTable(
    "Messages",
    ["message", "sender", "stored", ...members],
    messages.map(({ seq, sender, storedAt, deliveries }) => {
      const at = new Map(deliveries);
      const delays = members.map((_, member) =>
        at.has(member) ? formatSpan(at.get(member)! - storedAt) : "–"
      );
      return [String(seq), members[sender]!, formatAt(storedAt), ...delays];
    }),
  );
}
