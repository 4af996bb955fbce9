/** Checks that rumors outlive rolling restarts, and that nodes become ready, but not too early. */

import type { Millis, ProcessId } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import {
  type GossipHistory,
  type HistoryRumorId,
  type RollingRestart,
  rumorKey,
} from "../history/gossip_history.ts";
import { formatRumor, type GossipViolation, rumorLocation } from "./violation.ts";

export function checkRestarts(history: GossipHistory): GossipViolation | null {
  for (const restart of history.rollingRestarts) {
    const violation = findEarlyReadiness(history, restart) ?? findLoss(restart);
    if (violation !== null) return violation;
  }
  const { settledAt, finalStates, endAt } = history;
  const node = finalStates.findIndex((state) => state?.isReady === false);
  if (settledAt === Infinity || node === -1) return null;
  const place = { message: null, processes: [node], at: endAt };
  return { property: "restarts", witness: `node ${node} never became ready`, place };
}

function findEarlyReadiness(
  { events }: GossipHistory,
  { storedByAll, readyProcesses }: RollingRestart,
): GossipViolation | null {
  for (const { node, run, at } of readyProcesses) {
    const heard = new Set(
      events.flatMap((event) =>
        event.event === "heard" && event.run === run && event.at <= at ? rumorKey(event.rumor) : []
      ),
    );
    const rumor = storedByAll.find((rumor) => !heard.has(rumorKey(rumor)));
    if (rumor !== undefined) return violation(`node ${node} was ready without`, rumor, [node], at);
  }
  return null;
}

function findLoss({ storedBefore, storedAfter, endAt }: RollingRestart): GossipViolation | null {
  const keys = new Set(storedAfter.map(rumorKey));
  const rumor = storedBefore.find((rumor) => !keys.has(rumorKey(rumor)));
  return rumor === undefined ? null : violation("a rolling restart had lost", rumor, [], endAt);
}

function violation(
  description: string,
  rumor: HistoryRumorId,
  nodes: readonly ProcessId[],
  at: Millis,
): GossipViolation {
  const witness = `at ${formatTime(at)}, ${description} ${formatRumor(rumor)}`;
  return { property: "restarts", witness, place: rumorLocation(rumor, nodes, at) };
}
