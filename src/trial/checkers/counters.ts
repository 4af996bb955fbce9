/**
 * Judges `g-counter` and `pn-counter`: in the end, each node has the sum of all adds that were
 * acknowledged, and of any of those that may have happened.
 *
 * @module
 */

import type { Finding, Request, TrialRecord } from "../history/trial_history.ts";
import { whyMissing, whyTwice } from "./circumstances.ts";
import { finalAnswers, inTheEnd, owedIn } from "./eventual.ts";
import { at, type Breach, counted, finding, first, ofType, succeeded } from "./finding.ts";

const INTEGRITY = {
  property: "integrity",
  meaning: "No read has more, or less, than the adds so far can come to",
};
const VALIDITY = {
  property: "validity",
  meaning: "In the end, each node has counted each acknowledged add once",
};
const AGREEMENT = { property: "agreement", meaning: "In the end, all nodes have the same value" };

const deltaOf = ({ body }: Request) => body.delta as number;
const valueOf = ({ answer }: Request) => answer!.value as number;

/** Judges a counter. */
export function checkCounter(record: TrialRecord, isUniform: boolean): Finding[] {
  const adds = ofType(record.requests, "add").filter(({ outcome }) => outcome !== "failed");
  const { latest, silence } = finalAnswers(record, "read");
  const isOwed = owedIn(record, isUniform);
  return [
    finding(INTEGRITY, first(findExcess(record, adds))),
    finding(VALIDITY, silence ?? first(findWrongSums(record, adds, isOwed, latest))),
    finding(AGREEMENT, findDifference(record, latest)),
  ];
}

function* findExcess(record: TrialRecord, adds: readonly Request[]): Generator<Breach> {
  const reads = succeeded(record.requests, "read").sort((a, b) => a.answeredAt - b.answeredAt);
let least = 0;
let most = 0;
let next = 0;
  for (const read of reads) {
    for (; next < adds.length && adds[next]!.askedAt <= read.answeredAt; next++) {
      least += Math.min(0, deltaOf(adds[next]!));
      most += Math.max(0, deltaOf(adds[next]!));
    }
    const value = valueOf(read);
    if (value >= least && value <= most) continue;
    const bound = value > most ? `at most ${most}` : `at least ${least}`;
    yield {
      sentence: `n${read.node} showed ${value} ${at(read.answeredAt)}, but the ${
        counted(next, "add")
      } until then can come to ${bound}, unless one is counted twice`,
      advice: whyTwice(record),
      requests: [read],
    };
  }
}

function* findWrongSums(
  record: TrialRecord,
  adds: readonly Request[],
  isOwed: (add: Request) => boolean,
  finalReads: readonly Request[],
): Generator<Breach> {
  const owed = adds.filter(isOwed);
  const sum = owed.reduce((total, add) => total + deltaOf(add), 0);
  const open = adds.filter((add) => !isOwed(add)).map(deltaOf);
  const isPossible = subsetSums(open);
  for (const read of finalReads) {
    if (isPossible(valueOf(read) - sum)) continue;
    const besides = open.length === 0
      ? ""
      : `, and the difference isn't among the ${open.length} that may have happened`;
    yield {
      sentence: `${inTheEnd(record)}, n${read.node} shows ${valueOf(read)}, but the ${
        counted(owed.length, "acknowledged add")
      } come${owed.length === 1 ? "s" : ""} to ${sum}${besides}`,
      advice: whyWrong(record, adds, read, valueOf(read) > sum),
      requests: [read],
      mayMend: true,
    };
  }
}

/** Nobody can tell from a sum which add is missing, so this goes by the faults that there were. */
function whyWrong(
  record: TrialRecord,
  adds: readonly Request[],
  { node }: Request,
  isMore: boolean,
): string {
  const { plan: { cuts, restarts }, traffic: { lost, cut, duplicated } } = record;
  const onlyGrows = adds.every((add) => deltaOf(add) > 0);
  const mayLack = lost + cut + restarts.length > 0;
  if (onlyGrows ? isMore : duplicated > 0 && !mayLack) return whyTwice(record);
  const part = cuts[0]?.parts.find((each) => !each.includes(node));
  const from = restarts[0]?.process ?? part?.[0] ?? (node + 1) % record.nodes;
  const since = restarts.length > 0 ? 0 : cuts[0]?.fromMs ?? 0;
  if (mayLack || record.traffic.messages === 0) return whyMissing(record, from, node, since);
  return "No message was lost: can one node's add overwrite another one's, or a late message a " +
    "newer one?";
}

/** Tells whether some of these numbers add up to a sum. Bit i of a long number says it for the lowest
 * sum plus i; equal numbers are taken in bundles of 1, 2, 4, ..., which make up any count of them. */
function subsetSums(numbers: readonly number[]): (sum: number) => boolean {
  const lowest = numbers.reduce((sum, number) => sum + Math.min(0, number), 0);
  let sums = 1n;
  // To leave out a negative number is to add its amount to the lowest sum.
  for (const [amount, { length }] of Map.groupBy(numbers, Math.abs)) {
    for (let left = length, bundle = 1; left > 0; left -= bundle, bundle *= 2) {
      sums |= sums << BigInt(amount * Math.min(bundle, left));
    }
  }
  return (sum) => sum >= lowest && (sums >> BigInt(sum - lowest) & 1n) === 1n;
}

function findDifference(record: TrialRecord, [one, ...rest]: readonly Request[]): Breach | null {
  const other = rest.find((read) => valueOf(read) !== valueOf(one!));
  if (one === undefined || other === undefined) return null;
  return {
    sentence: `${inTheEnd(record)}, n${one.node} shows ${valueOf(one)}, ` +
      `and n${other.node} shows ${valueOf(other)}`,
    requests: [one, other],
    mayMend: true,
  };
}
