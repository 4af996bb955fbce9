/** The result type shared by the gossip checkers. */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { ViolationLocation } from "../../history/violation_location.ts";
import {
  type GossipProperty,
  type HistoryRumorId,
  type NodeIncarnation,
  rumorKey,
} from "../history/gossip_history.ts";

export interface GossipViolation {
  readonly property: GossipProperty;
  /** A description of the violation: one sentence without a full stop. */
  readonly witness: string;
  /** Where in the run the violation occurred. */
  readonly place: ViolationLocation;
}

export function formatRumor({ origin, run, seq }: HistoryRumorId): string {
  return `rumor ${seq} of node ${origin} (process ${run})`;
}

export function processKey({ node, run }: NodeIncarnation): string {
  return `${node}.${run}`;
}

/**
 * Returns the location of a violation that concerns a rumor. A null `at` means when the rumor was
 * created.
 */
export function rumorLocation(
  rumor: HistoryRumorId,
  processes: readonly ProcessId[],
  at: Millis | null,
): ViolationLocation {
  return { message: rumorKey(rumor), processes, at };
}
