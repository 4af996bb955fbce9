/**
 * What went on around a violation, as advice: a trial knows the faults, so it can say which of them a
 * program hasn't survived. It can't know why, so it asks.
 *
 * @module
 */

import { separates } from "../../core/protocol/fault_plan.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { goneIn, type TrialRecord } from "../history/trial_history.ts";
import { at, counted, seconds } from "./finding.ts";

/** What is sent shortly before a cut may be on its way when that begins. */
const UNDERWAY_MS = 200;

/** Why a node may lack what another one has had since some time. */
export function whyMissing(record: TrialRecord, from: number, to: number, since: Millis): string {
  const { plan, traffic } = record;
  const restarted = whyForgotten(record, [to, from], since);
  if (restarted !== null) return restarted;
  if (from === to) return "Does it keep what it acknowledges?";
  const crash = plan.crashes.find(({ process }) => process === from);
  if (crash !== undefined && goneIn(record).has(from)) {
    return `n${from} crashed ${at(crash.atMs)}: do the others pass on what they got from it, and ` +
      "does it wait for them where it has to?";
  }
  const cut = plan.cuts.find((each) =>
    separates(each, from, to) && each.fromMs - UNDERWAY_MS <= since && since <= each.untilMs
  );
  const again = "is a message sent again until it is acknowledged?";
  if (cut !== undefined) {
    const start = seconds(cut.fromMs);
const end = seconds(cut.untilMs);
    const besides = traffic.lost === 0
      ? ""
      : `, and the network lost ${counted(traffic.lost, "message")}`;
    return `n${from} and n${to} were cut off from each other from ${start} to ${end}${besides}: ${again}`;
  }
  const dropped = traffic.lost + traffic.cut;
  if (dropped > 0) return `The network dropped ${counted(dropped, "message")}: ${again}`;
  if (traffic.messages === 0) return "The nodes never sent each other a message";
  return "No message was lost: does each node pass on what it gets? If it only takes longer, " +
    "allow more with --settle";
}

/** That one of these nodes was started again after some time; null if none was. */
export function whyForgotten(
  { plan }: TrialRecord,
  nodes: readonly number[],
  since: Millis,
): string | null {
  const restart = plan.restarts.find(({ process, atMs }) =>
    nodes.includes(process) && atMs > since
  );
  if (restart === undefined) return null;
  return `n${restart.process} was killed, and started again ${at(restart.atMs)}: does it store ` +
    "what it knows before it answers, and read it at init?";
}

/** Why something may have happened twice. */
export function whyTwice({ traffic: { duplicated } }: TrialRecord): string {
  const cause = duplicated === 0
    ? "A message may be sent again, or come on two ways"
    : `The network doubled ${counted(duplicated, "message")}`;
  return `${cause}: does a node notice what it has seen before?`;
}
