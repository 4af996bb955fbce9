/**
 * Checks each step of anti-entropy. Checking the final state isn't enough, since rumor mongering
 * and later exchanges compensate for a failed exchange.
 */

import { formatTime } from "../../history/violation_location.ts";
import type {
  Digest,
  ExchangeLimits,
  ExchangeMessage,
  ExchangeStep,
  Rumor,
  SupplyMessage,
} from "../history/exchange_steps.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import { SeenRumorsModel } from "../history/seen_rumors_model.ts";
import type { GossipViolation } from "./violation.ts";

/**
 * Checks that:
 * - a digest lists exactly the rumors that its sender has seen;
 * - the reply to a digest supplies the oldest missing rumors, as many as fit;
 * - a process sends its own digest back exactly when its partner has more rumors for it.
 */
export function checkExchanges({ exchanges, limits }: GossipHistory): GossipViolation | null {
  for (const { node, steps } of exchanges) {
    const seenRumors = new SeenRumorsModel(limits.maxRanges);
    for (const step of steps) {
      if (step.step === "heard") {
        seenRumors.add({ origin: 0, run: step.rumor.run, seq: step.rumor.seq });
      }
      const problem = checkStep(step, seenRumors, limits.exchange);
      if (problem === null) continue;
      const { at } = step;
      const witness = `at ${formatTime(at)}, node ${node} ${problem}`;
      return { property: "exchanges", witness, place: { message: null, processes: [node], at } };
    }
  }
  return null;
}

function checkStep(
  step: ExchangeStep,
  seenRumors: SeenRumorsModel,
  limits: ExchangeLimits,
): string | null {
  switch (step.step) {
    case "opened": {
      const { message } = step.sent;
      if (message.type === "digest" && message.isOpening) return checkDigest(message, seenRumors);
      return "started an exchange with something other than an opening digest";
    }
    case "digest": {
      const [firstSent, ...laterSent] = step.sent;
      if (firstSent?.message.type !== "supply" || firstSent.to !== step.from) {
        return "didn't reply to a digest with a supply";
      }
      const missingRumors = step.kept.filter((rumor) => !isListed(step.message, rumor));
      const needsMore = step.message.isOpening && !hasSeenAllListed(seenRumors, step.message);
      return checkSupply(firstSent.message, missingRumors, limits) ??
        checkFollowUpDigest(laterSent, needsMore ? step.from : null, seenRumors);
    }
    case "supply": {
      if (!step.message.rumors.every(({ run, seq }) => seenRumors.hasRange(run, seq, seq))) {
        return "ignored a rumor in a supply";
      }
      const needsMore = step.message.isMore && step.isAnyNew;
      return checkFollowUpDigest(step.sent, needsMore ? step.from : null, seenRumors);
    }
    default:
      return null; // Only the schedule checker uses the other steps.
  }
}

function checkDigest(digest: Digest, seenRumors: SeenRumorsModel): string | null {
  if (!hasSeenAllListed(seenRumors, digest)) {
    return "sent a digest with a rumor that it hadn't received";
  }
  let listedCount = 0;
  for (const { ranges } of digest.entries) {
    for (const [first, last] of ranges) listedCount += last - first + 1;
  }
  return listedCount === seenRumors.size
    ? null
    : `listed ${listedCount} of its ${seenRumors.size} rumors in a digest`;
}

/**
 * @param missingRumors The rumors that the supplier stores and the digest doesn't list, oldest
 * first.
 */
function checkSupply(
  { rumors, isMore }: SupplyMessage,
  missingRumors: readonly Rumor[],
  { maxSupplyRumors, maxSupplyTextLength }: ExchangeLimits,
): string | null {
  let totalUnits = 0;
  const expectedRumors = missingRumors.filter(({ text }, i) => {
    totalUnits += text.length;
    return i === 0 || (i < maxSupplyRumors && totalUnits <= maxSupplyTextLength);
  });
  if (rumors.length !== expectedRumors.length) {
    return `supplied ${rumors.length} rumors instead of ${expectedRumors.length}, where ${missingRumors.length} ` +
      "were missing";
  }
  const isExpected = ({ run, seq, hops }: Rumor, i: number) =>
    run === expectedRumors[i]!.run && seq === expectedRumors[i]!.seq &&
    hops === expectedRumors[i]!.hops + 1;
  if (!rumors.every(isExpected)) {
    return "didn't supply the oldest missing rumors, with one more hop";
  }
  if (isMore === expectedRumors.length < missingRumors.length) return null;
  return `supplied ${rumors.length} of ${missingRumors.length} rumors, and reported that there ` +
    (isMore ? "are more" : "are no more");
}

/** @param partner The node that has more rumors for this process; null if no digest is due. */
function checkFollowUpDigest(
  sent: readonly ExchangeMessage[],
  partner: string | null,
  seenRumors: SeenRumorsModel,
): string | null {
  if (partner === null) return sent.length === 0 ? null : "continued an exchange unnecessarily";
  const [reply] = sent;
  if (sent.length !== 1 || reply?.message.type !== "digest" || reply.to !== partner) {
    return "didn't ask its partner for the rumors that it was missing";
  }
  if (reply.message.isOpening) return "replied with an opening digest, which could loop forever";
  return checkDigest(reply.message, seenRumors);
}

function isListed({ entries }: Digest, { run, seq }: Rumor): boolean {
  return entries.some((entry) =>
    entry.run === run && entry.ranges.some(([first, last]) => first <= seq && seq <= last)
  );
}

function hasSeenAllListed(seenRumors: SeenRumorsModel, { entries }: Digest): boolean {
  return entries.every(({ run, ranges }) =>
    ranges.every(([first, last]) => seenRumors.hasRange(run, first, last))
  );
}
