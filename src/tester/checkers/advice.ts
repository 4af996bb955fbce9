/**
 * Suggests likely causes of a violation. The tester knows which faults it injected, but not why the
 * program failed to survive them, so the advice is phrased as questions.
 */

import { blocks } from "../../base/fault_plan.ts";
import { formatSeconds } from "../../base/format_seconds.ts";
import { plural } from "../../base/plural.ts";
import type { Millis } from "../../base/process.ts";
import { crashedNodes, type RunRecord } from "../history/run_history.ts";
import { formatAt } from "./finding.ts";

/** A message sent this long before a partition may still be in flight when the partition starts. */
const IN_FLIGHT_MS = 200;

/** Suggests why node `to` is missing data that node `from` has had since a given time. */
export function explainMissing(record: RunRecord, from: number, to: number, since: Millis): string {
  const { plan, traffic } = record;
  const restartAdvice = explainRestart(record, [to, from], since);
  if (restartAdvice !== null) return restartAdvice;
  if (from === to) return "Does the program store every write that it acknowledges?";
  const crash = plan.crashes.find(({ process }) => process === from);
  if (crash !== undefined && crashedNodes(record).has(from)) {
    return `n${from} crashed ${
      formatAt(crash.atMs)
    }: do the other nodes forward what they received ` +
      `from n${from}, and does n${from} wait for their acknowledgements where necessary?`;
  }
  const cut = plan.cuts.find((candidate) =>
    blocks(candidate, from, to) && candidate.fromMs - IN_FLIGHT_MS <= since &&
    since <= candidate.untilMs
  );
  const retransmitHint = "is a message retransmitted until it is acknowledged?";
  if (cut !== undefined) {
    const start = formatSeconds(cut.fromMs);
    const end = formatSeconds(cut.untilMs);
    const lossNote = traffic.lost === 0
      ? ""
      : `, and the network lost ${plural(traffic.lost, "message")}`;
    const effect = cut.shape === "one-way"
      ? `Messages from n${from} to n${to} were dropped`
      : `n${from} and n${to} were cut off from each other`;
    return `${effect} from ${start} to ${end}${lossNote}: ${retransmitHint}`;
  }
  const dropped = traffic.lost + traffic.cut;
  if (dropped > 0) return `The network dropped ${plural(dropped, "message")}: ${retransmitHint}`;
  if (traffic.messages === 0) return "The nodes never sent each other a message";
  return "No message was lost: does each node forward what it receives? If the program just needs " +
    "longer to converge, raise --settle";
}

/**
 * Suggests a restart as the cause, if one of `nodes` restarted after `since`. Otherwise returns
 * null.
 */
export function explainRestart(
  { plan }: RunRecord,
  nodes: readonly number[],
  since: Millis,
): string | null {
  const restart = plan.restarts.find(({ process, atMs }) =>
    nodes.includes(process) && atMs > since
  );
  if (restart === undefined) return null;
  return `n${restart.process} was killed, and restarted ${
    formatAt(restart.atMs)
  }: does it persist its ` +
    "state before it answers, and load it at init?";
}

/** Suggests why a message or request took effect twice. */
export function explainDuplicate({ traffic: { duplicated } }: RunRecord): string {
  const cause = duplicated === 0
    ? "A message may be retransmitted, or arrive by two routes"
    : `The network duplicated ${plural(duplicated, "message")}`;
  return `${cause}: does a node detect duplicates?`;
}
