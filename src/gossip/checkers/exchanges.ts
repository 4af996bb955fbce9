/**
 * Checks each step of anti-entropy. The final state isn't enough, since rumor mongering and later
 * exchanges make up for a failed exchange.
 */

import { formatTime } from "../../history/violation_location.ts";
import type {
  Digest,
  ExchangeLimits,
  ExchangeMessage,
  ExchangeStep,
  Rumor,
  Supply,
} from "../history/exchange_steps.ts";
import { type GossipHistory, rumorKey } from "../history/gossip_history.ts";
import { HeardRumors } from "../history/heard_rumors.ts";
import type { GossipViolation } from "./violation.ts";

/**
 * Checks that a digest lists exactly the rumors that its sender has seen; that it is answered with
 * as many of the oldest missing rumors as fit; and that a process sends a digest back exactly when
 * its partner has more for it.
 */
export function checkExchanges({ exchanges, limits }: GossipHistory): GossipViolation | null {
  for (const { node, steps } of exchanges) {
    const heard = new HeardRumors(limits.maxPieces);
    for (const step of steps) {
      if (step.step === "heard") heard.add({ origin: 0, run: step.rumor.run, seq: step.rumor.seq });
      const problem = checkStep(step, heard, limits.exchange);
      if (problem === null) continue;
      const { at } = step;
      const witness = `at ${formatTime(at)}, node ${node} ${problem}`;
      return { property: "exchanges", witness, place: { message: null, processes: [node], at } };
    }
  }
  return null;
}

function checkStep(step: ExchangeStep, heard: HeardRumors, limits: ExchangeLimits): string | null {
  switch (step.step) {
    case "opened": {
      const { message } = step.sent;
      if (message.type === "digest" && message.isQuestion) return checkDigest(message, heard);
      return "started an exchange with something other than a question";
    }
    case "digest": {
      const [first, ...rest] = step.sent;
      if (first?.message.type !== "supply" || first.to !== step.from) {
        return "didn't answer a digest with a supply";
      }
      const missing = step.kept.filter((rumor) => !isListed(step.message, rumor));
      const hasMoreToGet = step.message.isQuestion && !hasAll(heard, step.message);
      return checkSupply(first.message, missing, limits) ??
        checkReply(rest, hasMoreToGet ? step.from : null, heard);
    }
    case "supply": {
      if (!step.message.rumors.every(({ run, seq }) => heard.has(runRumorKey(run, seq)))) {
        return "ignored a rumor in a supply";
      }
      const hasMoreToGet = step.message.isMore && step.isAnyNew;
      return checkReply(step.sent, hasMoreToGet ? step.from : null, heard);
    }
    default:
      return null; // The other steps only matter for the schedule.
  }
}

function checkDigest(digest: Digest, heard: HeardRumors): string | null {
  if (!hasAll(heard, digest)) return "sent a digest with a rumor that it hadn't heard";
  let listed = 0;
  for (const { pieces } of digest.entries) {
    for (const [first, last] of pieces) listed += last - first + 1;
  }
  return listed === heard.size ? null : `listed ${listed} of its ${heard.size} rumors in a digest`;
}

/** @param missing The rumors that the supplier stores and the digest doesn't list, oldest first. */
function checkSupply(
  { rumors, isMore }: Supply,
  missing: readonly Rumor[],
  { supplyRumors, supplyUnits }: ExchangeLimits,
): string | null {
  let units = 0;
  const fitting = missing.filter(({ text }, i) => {
    units += text.length;
    return i === 0 || (i < supplyRumors && units <= supplyUnits);
  });
  if (rumors.length !== fitting.length) {
    return `supplied ${rumors.length} rumors instead of ${fitting.length}, where ${missing.length} ` +
      "were missing";
  }
  const isSame = ({ run, seq, hops }: Rumor, i: number) =>
    run === fitting[i]!.run && seq === fitting[i]!.seq && hops === fitting[i]!.hops + 1;
  if (!rumors.every(isSame)) return "didn't supply the oldest missing rumors, with one more hop";
  if (isMore === fitting.length < missing.length) return null;
  return `supplied ${rumors.length} of ${missing.length} rumors, and said that there ` +
    (isMore ? "are more" : "are no more");
}

/** @param partner The node that has more rumors for this process; null if no digest is due. */
function checkReply(
  sent: readonly ExchangeMessage[],
  partner: string | null,
  heard: HeardRumors,
): string | null {
  if (partner === null) return sent.length === 0 ? null : "prolonged an exchange without need";
  const [reply] = sent;
  if (sent.length !== 1 || reply?.message.type !== "digest" || reply.to !== partner) {
    return "didn't ask its partner for the rumors that it was missing";
  }
  if (reply.message.isQuestion) return "replied with a question, which may go on forever";
  return checkDigest(reply.message, heard);
}

function isListed({ entries }: Digest, { run, seq }: Rumor): boolean {
  return entries.some((entry) =>
    entry.run === run && entry.pieces.some(([first, last]) => first <= seq && seq <= last)
  );
}

function hasAll(heard: HeardRumors, { entries }: Digest): boolean {
  for (const { run, pieces } of entries) {
    for (const [first, last] of pieces) {
      for (let seq = first; seq <= last; seq++) if (!heard.has(runRumorKey(run, seq))) return false;
    }
  }
  return true;
}

/** Runs are unique in a simulation, so the origin isn't needed. */
function runRumorKey(run: number, seq: number): string {
  return rumorKey({ origin: 0, run, seq });
}
