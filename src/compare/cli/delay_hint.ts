/** The hint for an experiment whose processes agreed although their order doesn't make them. */

import { findOrderTraits } from "../../base/order_traits.ts";
import type { Millis } from "../../base/process.ts";
import type { RunSummary } from "../../report/run_event.ts";
import type { ComparedRun } from "../host/comparison.ts";
import { MAX_INTERVAL_FOR_DISORDER_MS } from "./compare_prompt.ts";

/**
 * Well above the default interval, so that each process delivers its own first message before it
 * receives another's.
 */
const DELAY_FOR_DISORDER_MS: Millis = 100;

export interface ExperimentSetting {
  /** The delays of emulated links; null if there are none. */
  readonly delays: ComparedRun["delays"];
  readonly intervalMaxMs: Millis;
  /** Whether a lab started the peers, so that the user can't restart them. */
  readonly isLab: boolean;
}

/**
 * Says how to make messages cross on one machine. Returns null if they did, or if delay wouldn't
 * help.
 */
export function delayHint(
  runs: readonly RunSummary[],
  { delays, intervalMaxMs, isLab }: ExperimentSetting,
): string | null {
  const luckyRun = runs.find(couldDisagree);
  if (luckyRun === undefined || !runs.every(hasAgreed)) return null;
  const isOnOneMachine = luckyRun.latencyOf === "last-delivery";
  if (!isOnOneMachine) return null;
  const isDelayed = delays?.every((row, from) =>
    row.every((delayMs, to) => from === to || (delayMs ?? 0) >= DELAY_FOR_DISORDER_MS)
  );
  const link = `--link delay=${DELAY_FOR_DISORDER_MS}ms`;
  const steps: string[] = [];
  if (intervalMaxMs > MAX_INTERVAL_FOR_DISORDER_MS) steps.push("omit --interval");
  if (!isDelayed) {
    steps.push(
      isLab
        ? `add delay: run again with ${link}`
        : `add delay: restart each 'mpcomm peer' with ${link}, and run again`,
    );
  }
  if (steps.length === 0) return null;
  return `With ${luckyRun.order}, the processes agreed only by chance: messages arrived too quickly to cross.\n` +
    `To see disorder, ${steps.join(" and ")}`;
}

function hasAgreed({ properties }: RunSummary): boolean {
  return properties.total === "holds" && properties.agreement === "holds";
}

function couldDisagree({ order, peers, senders = peers, messagesPerPeer }: RunSummary): boolean {
  return findOrderTraits(order)?.isTotal === false && senders > 1 && messagesPerPeer > 0;
}
