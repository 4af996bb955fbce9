/** The steps of ordered multicast that a process's journal records. */

import type { Millis, ProcessId } from "../../base/process.ts";
import { EVENT_KINDS, type Journal } from "../../history/journal.ts";
import {
  describeArrival,
  describeInstalledView,
  describeMessageEvent,
  withTimestamp,
} from "../../multicast/cli/order_sentences.ts";
import type { SimulatedNode } from "../../multicast/simulator/simulated_node.ts";
import { findHandlingMs } from "../model/faults.ts";
import type { Outage, RuleStep } from "../model/run_state.ts";
import type { MessageNamer, TransmissionRecorder } from "./order_transmissions.ts";
import { processName } from "./process_names.ts";

interface MessageEvent {
  readonly rule: typeof EVENT_KINDS[number];
  readonly sender: ProcessId;
  readonly seq: number;
  readonly time: number;
  readonly at: Millis;
}

export function listMessageSteps(
  { number, slot: machine, process: { journal } }: SimulatedNode,
  nameMessage: MessageNamer,
): RuleStep[] {
  return listEvents(journal).map(({ rule, sender, seq, time, at }): RuleStep => {
    const message = nameMessage(sender, seq);
    const text = describeMessageEvent(processName(number), rule, message);
    const step = { at, machine, rule, text };
    if (rule === "multicast") {
      return {
        ...step,
        mark: { kind: "input", text: withTimestamp(message, time), process: sender },
      };
    }
    if (rule === "deliver") {
      // A view change delivers what is left, without the order's own condition.
      const isFlushed = journal.views.some((view) => view.at === at);
      return {
        ...step,
        rule: isFlushed ? "install-view" : rule,
        mark: { kind: "output", text: message, process: sender },
      };
    }
    if (Number.isNaN(time)) return step;
    return { ...step, mark: { kind: "detail", text: `clock ${time}`, process: null } };
  });
}

/** A message that overtakes one of its sender is journaled only when the gap has been filled. */
export function listOvertakingSteps(
  { number, slot: machine, process: { journal } }: SimulatedNode,
  nameMessage: MessageNamer,
  recorder: TransmissionRecorder,
  outages: readonly Outage[],
): RuleStep[] {
  const steps: RuleStep[] = [];
  const latestArrivals = new Map<ProcessId, Millis>();
  for (const { rule, sender, seq, at: receivedAt } of listEvents(journal)) {
    if (rule !== "receive") continue;
    const message = nameMessage(sender, seq);
    // A message that was rebuilt from parity, or forwarded in a view change, needn't have arrived.
    const handledAt = findHandlingMs(outages, machine, recorder.firstArrivalMs(message, number));
    const at = Math.min(receivedAt, handledAt ?? Infinity);
    if (at >= (latestArrivals.get(sender) ?? 0)) {
      latestArrivals.set(sender, at);
      continue;
    }
    const text = `${describeArrival(message, processName(sender), processName(number))} too early`;
    steps.push({
      at,
      machine,
      rule: "overtake",
      text,
      mark: { kind: "detail", text: "held", process: null },
    });
  }
  return steps;
}

export function listViewSteps(node: SimulatedNode): RuleStep[] {
  const { process, views } = node.process.journal;
  return views.filter(({ number }) => number > 1).map(({ at, number, members }) => ({
    at,
    machine: node.slot,
    rule: "install-view",
    mark: { kind: "detail", text: `view ${number}`, process: null },
    text: describeInstalledView(processName(process), number, members.map(processName)),
  }));
}

function listEvents(journal: Journal): MessageEvent[] {
  const { kind, sender, seq, time, at } = journal.columns();
  const events = Array.from(kind, (code, i) => ({
    rule: EVENT_KINDS[code]!,
    sender: sender[i]!,
    seq: seq[i]!,
    time: time[i]!,
    at: at[i]!,
  }));
  // Deliveries from a state transfer have no time.
  return events.filter(({ at }) => !Number.isNaN(at));
}
