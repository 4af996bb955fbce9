/**
 * Checks a run that kept no logs, using its digests. A property is inconclusive if counts and
 * fingerprints don't decide it, and a measure is null if it can't be computed from them.
 *
 * Each verdict is either one that the journal checkers could have given for the same run, or
 * `inconclusive`. (This ignores the chance that two different sets or sequences share a 64-bit
 * fingerprint.)
 *
 * ```ts
 * import { DeliveryDigest } from "../../history/delivery_digest.ts";
 * import { checkDigests } from "./check_digests.ts";
 *
 * const digest = new DeliveryDigest(0, 1);
 * digest.multicast(1);
 * digest.deliver(0, 1, NaN, 1732100000184);
 * const digests = new Map([[0, digest.summary()]]);
 * const { verdicts } = checkDigests({ processes: 1, digests, incomplete: new Set() });
 * console.assert(verdicts.integrity.outcome === "holds");
 * ```
 */

import type { ProcessId } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import type { DigestDelivery, DigestSummary } from "../../history/delivery_digest.ts";
import type { WitnessEvent } from "../history/message_index.ts";
import type { CheckResult } from "./check_run.ts";
import { checkDigestAgreement } from "./digest_agreement.ts";
import {
  areDuplicatesKnown,
  countDeliveries,
  type DigestLog,
  type DigestRun,
  findProcessWithoutDigest,
  highestDelivered,
  listDigestLogs,
  maxDistinct,
  minDistinct,
  range,
} from "./digest_run.ts";
import {
  downgradeIfUnobserved,
  holds,
  holdsOrInconclusive,
  inconclusive,
  inconclusiveIfTooFewLogs,
  type Property,
  type Verdict,
  violated,
  violatedBy,
} from "./verdict.ts";

const NO_LOGS_REASON = "no logs were kept";

/**
 * The `DisorderMeasures` that can be computed from digests. A measure is null if the digests don't
 * determine it.
 */
export interface DigestMeasures {
  readonly compared: number;
  readonly messages: number | null;
  readonly rounds: number;
  readonly roundsOutOfOrder: number | null;
  readonly lost: number | null;
  readonly pending: number | null;
  readonly duplicated: number | null;
}

export interface DigestCheckResult
  extends Omit<CheckResult, "measures" | "latencyMs" | "latencyMessageCount" | "ownLatencyMs"> {
  readonly measures: DigestMeasures;
  /** Digests don't keep the times of individual messages. */
  readonly latencyMs: null;
  readonly latencyMessageCount: 0;
  readonly ownLatencyMs: null;
}

/** Takes O(N³) time for N processes. */
export function checkDigests(run: DigestRun): DigestCheckResult {
  const logs = listDigestLogs(run);
  const processWithoutDigest = findProcessWithoutDigest(run);
  const verdicts = {
    integrity: checkIntegrity(run, logs),
    validity: checkValidity(run, logs),
    agreement: checkDigestAgreement(run, logs),
    fifo: checkFifo("fifo", run, logs),
    causal: checkCausal(run, logs),
    total: checkTotal(run, logs),
    prefix: inconclusive("prefix", NO_LOGS_REASON),
    clock: inconclusive("clock", NO_LOGS_REASON),
    views: inconclusive("views", NO_LOGS_REASON),
  };
  return {
    verdicts: downgradeIfUnobserved(
      verdicts,
      processWithoutDigest === undefined ? null : `process ${processWithoutDigest} left no digest`,
    ),
    measures: measureDigests(run, logs),
    latencyMs: null,
    latencyMessageCount: 0,
    ownLatencyMs: null,
    deliveredPerSecond: slowestRate(logs),
    views: null,
  };
}

// --- integrity

function checkIntegrity(run: DigestRun, logs: readonly DigestLog[]): Verdict {
  if (logs.length === 0) return inconclusive("integrity", "there is no digest");
  let inconclusiveReason: string | null = null;
  for (const log of logs) {
    const { process, digest: { firstRepeat, firstEarly } } = log;
    if (firstRepeat !== null) {
      const description = `process ${process} delivered ${formatMessage(firstRepeat)} twice`;
      return violated("integrity", description, [toWitnessEvent(process, firstRepeat)]);
    }
    // A message not known to have been multicast at all is handled below.
    if (firstEarly !== null && firstEarly.seq <= log.digest.multicast) {
      const description = `process ${process} delivered its own ${
        formatMessage(firstEarly)
      } before it multicast it`;
      return violated("integrity", description, [toWitnessEvent(process, firstEarly)]);
    }
    const unsentVerdict = findUnsentDelivery(run, log);
    if (unsentVerdict?.outcome === "violated") return unsentVerdict;
    inconclusiveReason ??= unsentVerdict?.reason ??
      (areDuplicatesKnown(log.digest) ? null : describePossibleDuplicates(log));
  }
  return holdsOrInconclusive("integrity", inconclusiveReason);
}

/** Finds a delivered message that isn't known to have been multicast by its sender. */
function findUnsentDelivery({ digests, incomplete }: DigestRun, { process, digest }: DigestLog) {
  let inconclusiveVerdict: Verdict | null = null;
  for (const [sender, { highest }] of digest.senders.entries()) {
    const multicastCount = digests.get(sender)?.multicast ?? 0;
    if (highest <= multicastCount) continue;
    const message = `${sender}:${highest}`;
    if (incomplete.has(sender) || !digests.has(sender)) {
      inconclusiveVerdict ??= inconclusive(
        "integrity",
        `process ${process} delivered ${message}, and process ${sender} left no complete digest ` +
          "to confirm the multicast",
      );
      continue;
    }
    return violated(
      "integrity",
      `process ${process} delivered ${message}, which process ${sender} never multicast`,
      [], // Digests don't keep the delivery's position.
    );
  }
  return inconclusiveVerdict;
}

function describePossibleDuplicates({ process, digest }: DigestLog): string {
  const count = sumBy(digest.senders, ({ unplaced }) => unplaced);
  return `process ${process} delivered ${count} messages so late that they may be duplicates`;
}

// --- validity

function checkValidity(run: DigestRun, logs: readonly DigestLog[]): Verdict {
  if (logs.length === 0) return inconclusive("validity", "there is no digest");
  let inconclusiveReason: string | null = null;
  for (const log of logs) {
    const { process, isComplete, digest: { multicast } } = log;
    const ownCounts = log.digest.senders[process]!;
    // Messages that the process didn't multicast don't count.
    const minDelivered = ownCounts.highest > multicast ? 0 : minDistinct(ownCounts);
    if (minDelivered === multicast) continue;
    const maxDelivered = maxDistinct(ownCounts);
    if (isComplete && maxDelivered < multicast) {
      return violated(
        "validity",
        `process ${process} multicast ${multicast} messages and delivered ${maxDelivered} of them`,
        ownCounts.highest < multicast
          ? [toWitnessEvent(process, { sender: process, seq: ownCounts.highest + 1, position: -1 })]
          : [],
      );
    }
    inconclusiveReason ??= isComplete
      ? `process ${process} may not have delivered all of its ${multicast} messages`
      : `process ${process} didn't finish, and hasn't delivered all the messages that it ` +
        "multicast";
  }
  const processWithoutDigest = findProcessWithoutDigest(run);
  if (processWithoutDigest !== undefined) {
    inconclusiveReason ??= `process ${processWithoutDigest} left no digest`;
  }
  return holdsOrInconclusive("validity", inconclusiveReason);
}

// --- FIFO and causal order

function checkFifo(
  property: Property,
  { digests }: DigestRun,
  logs: readonly DigestLog[],
): Verdict {
  if (logs.length === 0) return inconclusive(property, "there is no digest");
  let inconclusiveReason: string | null = null;
  for (const { process, digest: { firstSkip } } of logs) {
    if (firstSkip === null) continue;
    const { sender, seq } = firstSkip;
    if (seq > (digests.get(sender)?.multicast ?? 0)) {
      inconclusiveReason ??=
        `no digest confirms that ${formatMessage(firstSkip)}, delivered by process ${process}, ` +
        "was multicast";
      continue;
    }
    const description =
      `process ${process} delivered ${formatMessage(firstSkip)} before or without one of ` +
      `the messages that process ${sender} multicast earlier`;
    return violated(property, description, [toWitnessEvent(process, firstSkip)]);
  }
  // If no sequence number was skipped, every delivery was either in sequence or a duplicate.
  return holdsOrInconclusive(property, inconclusiveReason);
}

/**
 * Digests prove causal order only with a single sender, whose messages depend only on each other.
 */
function checkCausal(run: DigestRun, logs: readonly DigestLog[]): Verdict {
  const { processes, digests } = run;
  const fifoVerdict = checkFifo("causal", run, logs);
  if (fifoVerdict.outcome !== "holds") return fifoVerdict;
  const multicastCounts = range(processes).map((p) => digests.get(p)?.multicast ?? 0);
  const areMulticastsConfirmed = multicastCounts.every((count, p) =>
    highestDelivered(p, logs) <= count
  );
  const hasSingleSender = multicastCounts.filter((count) => count > 0).length <= 1;
  // A message that was delivered before it was multicast may depend on itself.
  const hasEarlyDelivery = logs.some(({ digest }) => digest.firstEarly !== null);
  return areMulticastsConfirmed && hasSingleSender && !hasEarlyDelivery
    ? fifoVerdict
    : inconclusive("causal", NO_LOGS_REASON);
}

// --- total order

function checkTotal(run: DigestRun, allLogs: readonly DigestLog[]): Verdict {
  const tooFewLogsVerdict = inconclusiveIfTooFewLogs("total", run, allLogs, "digest");
  if (tooFewLogsVerdict !== null) return tooFewLogsVerdict;
  // A process without deliveries agrees with all others.
  const [first, ...others] = allLogs.filter(({ digest }) => countDeliveries(digest) > 0);
  if (first === undefined || others.length === 0) return holds("total");
  const uncertainLog = [first, ...others].find(({ digest }) => !areDuplicatesKnown(digest));
  if (uncertainLog !== undefined) {
    return inconclusive("total", describePossibleDuplicates(uncertainLog));
  }
  const logs = [first, ...others];
  const pair = findReorderedPair(logs);
  if (pair !== null) {
    const [a, b] = pair;
    const description = `processes ${a} and ${b} delivered the same messages in different orders`;
    return violatedBy("total", description, pair);
  }
  const differingLog = others.find(({ digest }) => digest.setHash !== first.digest.setHash);
  if (differingLog === undefined) return holds("total");
  return inconclusive(
    "total",
    `processes ${first.process} and ${differingLog.process} did not deliver the same messages, and ` +
      NO_LOGS_REASON,
  );
}

/** Finds two processes that delivered the same set of messages in different orders. */
function findReorderedPair(logs: readonly DigestLog[]): [ProcessId, ProcessId] | null {
  const firstLogBySetHash = new Map<string, DigestLog>();
  for (const log of logs) {
    const { setHash, sequenceHash } = log.digest;
    const first = firstLogBySetHash.get(setHash);
    if (first === undefined) firstLogBySetHash.set(setHash, log);
    else if (first.digest.sequenceHash !== sequenceHash) return [first.process, log.process];
  }
  return null;
}

// --- measures

function measureDigests(run: DigestRun, logs: readonly DigestLog[]): DigestMeasures {
  const areCountsExact = logs.every(({ digest }) => areDuplicatesKnown(digest));
  const countsBySender = countMessages(run, logs);
  const messageCount = countsBySender === null ? null : sumBy(countsBySender, (count) => count);
  const duplicateCount = sumBy(
    logs,
    ({ digest }) => sumBy(digest.senders, (counts) => counts.repeated),
  );
  const countLost = (selectedLogs: readonly DigestLog[]) => {
    const distinctCount = sumBy(selectedLogs, ({ digest }) => sumBy(digest.senders, minDistinct));
    return areCountsExact && messageCount !== null
      ? selectedLogs.length * messageCount - distinctCount
      : null;
  };
  return {
    compared: logs.length,
    messages: messageCount,
    rounds: Math.max(0, ...logs.map(({ digest }) => countDeliveries(digest))),
    roundsOutOfOrder: areCountsExact && areIdentical(logs) ? 0 : null,
    lost: countLost(logs),
    pending: countLost(logs.filter(({ isComplete }) => !isComplete)),
    duplicated: areCountsExact ? duplicateCount : null,
  };
}

/**
 * Returns the number of messages that each process multicast, or null if any of these numbers is
 * unknown. For a sender without a digest, the number is known if some process delivered all of that
 * sender's messages, up to the highest sequence number delivered anywhere.
 */
function countMessages({ processes, digests }: DigestRun, logs: readonly DigestLog[]) {
  const counts: number[] = [];
  for (const sender of range(processes)) {
    const highest = highestDelivered(sender, logs);
    const senderDigest = digests.get(sender);
    if (senderDigest !== undefined && highest > senderDigest.multicast) return null;
    const isCovered = highest === 0 || logs.some(({ digest }) => {
      const senderCounts = digest.senders[sender]!;
      return senderCounts.highest === highest && minDistinct(senderCounts) === highest;
    });
    if (senderDigest === undefined && !isCovered) return null;
    counts.push(senderDigest?.multicast ?? highest);
  }
  return counts;
}

/** Whether all processes delivered the same sequence, without duplicates. */
function areIdentical(logs: readonly DigestLog[]): boolean {
  return logs.every(({ digest }) =>
    digest.firstRepeat === null && digest.sequenceHash === logs[0]!.digest.sequenceHash &&
    countDeliveries(digest) === countDeliveries(logs[0]!.digest)
  );
}

/** Like `deliveredPerSecond` for journals, from the first and last delivery times. */
function slowestRate(logs: readonly DigestLog[]): number | null {
  if (logs.every(({ digest }) => countDeliveries(digest) === 0)) return null;
  const rates = logs.flatMap(({ digest }) => deliveryRate(digest) ?? []);
  return rates.length === 0 ? null : Math.min(...rates);
}

function deliveryRate(digest: DigestSummary): number | null {
  const { firstAt, lastAt } = digest;
  if (firstAt === null || lastAt === null) return 0;
  return lastAt > firstAt ? (countDeliveries(digest) - 1) / (lastAt - firstAt) * 1000 : null;
}

// --- witnesses

function formatMessage({ sender, seq }: DigestDelivery): string {
  return `${sender}:${seq}`;
}

function toWitnessEvent(
  process: ProcessId,
  { sender, seq, position }: DigestDelivery,
): WitnessEvent {
  return { process, position, message: `${sender}:${seq}` };
}
