/**
 * Checks `g-counter` and `pn-counter`: eventually, each node's value is the sum of all acknowledged
 * adds plus some subset of the indeterminate ones.
 */

import { blocks } from "../../base/fault_plan.ts";
import { plural } from "../../base/plural.ts";
import { sumBy } from "../../base/sum.ts";
import type { Finding, Request, Rules, RunRecord } from "../history/run_history.ts";
import { explainDuplicate, explainMissing } from "./advice.ts";
import { collectFinalAnswers, formatRunEnd, requiredWritePredicate } from "./eventual.ts";
import {
  createFinding,
  firstViolation,
  formatAt,
  requestsOfType,
  successfulRequests,
  type Violation,
} from "./finding.ts";

const INTEGRITY = {
  property: "integrity",
  description: "No read is outside the range that the adds so far allow",
};
const VALIDITY = {
  property: "validity",
  description: "Eventually, each node counts each acknowledged add exactly once",
};
const AGREEMENT = {
  property: "agreement",
  description: "Eventually, all nodes have the same value",
};

const deltaOf = ({ body }: Request) => body.delta as number;
const valueOf = ({ answer }: Request) => answer!.value as number;

export function checkCounter(record: RunRecord, isUniform: boolean, rules: Rules): Finding[] {
  // Maelstrom checks each final read by itself, and lets even a refused add take effect.
  const isPromised = rules === "mpcomm";
  const adds = requestsOfType(record.requests, "add")
    .filter(({ outcome }) => outcome !== "failed" || rules === "maelstrom");
  const { latest, unanswered } = collectFinalAnswers(record, "read", rules);
  const isRequired = requiredWritePredicate(record, isUniform);
  return [
    createFinding({ ...INTEGRITY, isPromised }, firstViolation(findOutOfRange(record, adds))),
    createFinding(
      VALIDITY,
      unanswered ?? firstViolation(findWrongSums(record, adds, isRequired, latest)),
    ),
    createFinding({ ...AGREEMENT, isPromised }, findDisagreement(record, latest)),
  ];
}

function* findOutOfRange(record: RunRecord, adds: readonly Request[]): Generator<Violation> {
  const reads = successfulRequests(record.requests, "read").sort((a, b) =>
    a.answeredAt - b.answeredAt
  );
  let min = 0;
  let max = 0;
  let addCount = 0;
  for (const read of reads) {
    for (; addCount < adds.length && adds[addCount]!.requestedAt <= read.answeredAt; addCount++) {
      min += Math.min(0, deltaOf(adds[addCount]!));
      max += Math.max(0, deltaOf(adds[addCount]!));
    }
    const value = valueOf(read);
    if (value >= min && value <= max) continue;
    const bound = value > max ? `at most ${max}` : `at least ${min}`;
    yield {
      sentence: `n${read.node} showed ${value} ${formatAt(read.answeredAt)}, but the ${
        plural(addCount, "add")
      } until then can come to ${bound}, unless one is counted twice`,
      advice: explainDuplicate(record),
      requests: [read],
    };
  }
}

function* findWrongSums(
  record: RunRecord,
  adds: readonly Request[],
  isRequired: (add: Request) => boolean,
  finalReads: readonly Request[],
): Generator<Violation> {
  const required = adds.filter(isRequired);
  const sum = sumBy(required, deltaOf);
  const indeterminate = adds.filter((add) => !isRequired(add)).map(deltaOf);
  const isPossible = createSubsetSumTest(indeterminate);
  for (const read of finalReads) {
    if (isPossible(valueOf(read) - sum)) continue;
    const detail = indeterminate.length === 0
      ? ""
      : `, and no subset of the ${indeterminate.length} that may have happened explains the ` +
        "difference";
    yield {
      sentence: `${formatRunEnd(record)}, n${read.node} shows ${valueOf(read)}, but the ${
        plural(required.length, "acknowledged add")
      } come${required.length === 1 ? "s" : ""} to ${sum}${detail}`,
      advice: explainWrongSum(record, adds, read, valueOf(read) > sum),
      requests: [read],
      mayResolve: true,
    };
  }
}

/** A sum doesn't show which add is missing, so the advice is based on the injected faults. */
function explainWrongSum(
  record: RunRecord,
  adds: readonly Request[],
  { node }: Request,
  isTooHigh: boolean,
): string {
  const { plan: { cuts, restarts }, traffic: { lost, cut, duplicated } } = record;
  const isGrowOnly = adds.every((add) => deltaOf(add) > 0);
  const mayBeMissing = lost + cut + restarts.length > 0;
  if (isGrowOnly ? isTooHigh : duplicated > 0 && !mayBeMissing) return explainDuplicate(record);
  const cutOff = cuts[0]?.parts.flat().find((other) => blocks(cuts[0]!, other, node));
  const from = restarts[0]?.process ?? cutOff ?? (node + 1) % record.nodes;
  const since = restarts.length > 0 ? 0 : cuts[0]?.fromMs ?? 0;
  if (mayBeMissing || record.traffic.messages === 0) {
    return explainMissing(record, from, node, since);
  }
  return "No message was lost: can one node's add overwrite another one's, or a late message a " +
    "newer one?";
}

/**
 * Returns a predicate for whether a subset of the numbers has a given sum. Bit i of `sums` is set
 * if the lowest possible sum plus i is reachable. Equal numbers are added in bundles of 1, 2, 4,
 * ..., which can be combined to form any count.
 */
function createSubsetSumTest(numbers: readonly number[]): (sum: number) => boolean {
  const lowest = sumBy(numbers, (number) => Math.min(0, number));
  let sums = 1n;
  // Omitting a negative number is the same as adding its magnitude to the lowest sum.
  for (const [amount, { length }] of Map.groupBy(numbers, Math.abs)) {
    for (let remaining = length, bundle = 1; remaining > 0; remaining -= bundle, bundle *= 2) {
      sums |= sums << BigInt(amount * Math.min(bundle, remaining));
    }
  }
  return (sum) => sum >= lowest && (sums >> BigInt(sum - lowest) & 1n) === 1n;
}

function findDisagreement(
  record: RunRecord,
  [firstRead, ...rest]: readonly Request[],
): Violation | null {
  const differingRead = rest.find((read) => valueOf(read) !== valueOf(firstRead!));
  if (firstRead === undefined || differingRead === undefined) return null;
  return {
    sentence: `${formatRunEnd(record)}, n${firstRead.node} shows ${valueOf(firstRead)}, ` +
      `and n${differingRead.node} shows ${valueOf(differingRead)}`,
    requests: [firstRead, differingRead],
    mayResolve: true,
  };
}
