/**
 * Checks a run without logs by its digests. A property that counts and fingerprints don't decide is
 * inconclusive, and a measure that can't be counted is null.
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
  holdsUnless,
  inconclusive,
  inconclusiveIfTooFewLogs,
  type Property,
  type Verdict,
  violated,
  violatedBy,
} from "./verdict.ts";

const NO_LOGS = "no logs were kept";

/** The `DisorderMeasures` that digests provide; null where they can't. */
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
    prefix: inconclusive("prefix", NO_LOGS),
    clock: inconclusive("clock", NO_LOGS),
    views: inconclusive("views", NO_LOGS),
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
      const sentence = `process ${process} delivered ${formatMessage(firstRepeat)} twice`;
      return violated("integrity", sentence, [toWitnessEvent(process, firstRepeat)]);
    }
    // A message not known to have been multicast at all is handled below.
    if (firstEarly !== null && firstEarly.seq <= log.digest.multicast) {
      const sentence = `process ${process} delivered its own ${
        formatMessage(firstEarly)
      } before it multicast it`;
      return violated("integrity", sentence, [toWitnessEvent(process, firstEarly)]);
    }
    const unsentVerdict = findUnsentDelivery(run, log);
    if (unsentVerdict?.outcome === "violated") return unsentVerdict;
    inconclusiveReason ??= unsentVerdict?.reason ??
      (areDuplicatesKnown(log.digest) ? null : describePossibleDuplicates(log));
  }
  return holdsUnless("integrity", inconclusiveReason);
}

/** Finds a delivery that its sender is not known to have multicast. */
function findUnsentDelivery({ digests, incomplete }: DigestRun, { process, digest }: DigestLog) {
  let inconclusiveReason: Verdict | null = null;
  for (const [sender, { highest }] of digest.senders.entries()) {
    const multicast = digests.get(sender)?.multicast ?? 0;
    if (highest <= multicast) continue;
    const message = `${sender}:${highest}`;
    if (incomplete.has(sender) || !digests.has(sender)) {
      inconclusiveReason ??= inconclusive(
        "integrity",
        `process ${process} delivered ${message}, and process ${sender} left no complete digest ` +
          "to say whether it multicast it",
      );
      continue;
    }
    return violated(
      "integrity",
      `process ${process} delivered ${message}, which process ${sender} never multicast`,
      [], // Digests don't keep the delivery's position.
    );
  }
  return inconclusiveReason;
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
      : `process ${process} didn't finish, and hasn't delivered all that it multicast`;
  }
  const processWithoutDigest = findProcessWithoutDigest(run);
  if (processWithoutDigest !== undefined) {
    inconclusiveReason ??= `process ${processWithoutDigest} left no digest`;
  }
  return holdsUnless("validity", inconclusiveReason);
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
        `no digest says that ${formatMessage(firstSkip)}, delivered by process ${process}, was ` +
        "multicast";
      continue;
    }
    const sentence =
      `process ${process} delivered ${formatMessage(firstSkip)} before or without one of ` +
      `the messages that process ${sender} multicast earlier`;
    return violated(property, sentence, [toWitnessEvent(process, firstSkip)]);
  }
  // If no number was skipped, every delivery was in sequence or a duplicate.
  return holdsUnless(property, inconclusiveReason);
}

/**
 * Digests prove causal order only with a single sender, whose messages depend only on each other.
 */
function checkCausal(run: DigestRun, logs: readonly DigestLog[]): Verdict {
  const { processes, digests } = run;
  const fifo = checkFifo("causal", run, logs);
  if (fifo.outcome !== "holds") return fifo;
  const multicasts = range(processes).map((p) => digests.get(p)?.multicast ?? 0);
  const areMulticastsConfirmed = multicasts.every((count, p) => highestDelivered(p, logs) <= count);
  const hasSingleSender = multicasts.filter((count) => count > 0).length <= 1;
  // A message delivered before its multicast may be its own cause.
  const hasEarlyDelivery = logs.some(({ digest }) => digest.firstEarly !== null);
  return areMulticastsConfirmed && hasSingleSender && !hasEarlyDelivery
    ? fifo
    : inconclusive("causal", NO_LOGS);
}

// --- total order

function checkTotal(run: DigestRun, allLogs: readonly DigestLog[]): Verdict {
  const tooFewVerdict = inconclusiveIfTooFewLogs("total", run, allLogs, "digest");
  if (tooFewVerdict !== null) return tooFewVerdict;
  // A process without deliveries agrees with all others.
  const [first, ...others] = allLogs.filter(({ digest }) => countDeliveries(digest) > 0);
  if (first === undefined || others.length === 0) return holds("total");
  const uncertainLog = [first, ...others].find(({ digest }) => !areDuplicatesKnown(digest));
  if (uncertainLog !== undefined) {
    return inconclusive("total", describePossibleDuplicates(uncertainLog));
  }
  const logs = [first, ...others];
  const pair = findReordered(logs);
  if (pair !== null) {
    const [a, b] = pair;
    const sentence = `processes ${a} and ${b} delivered the same messages in different orders`;
    return violatedBy("total", sentence, pair);
  }
  const other = others.find(({ digest }) => digest.setHash !== first.digest.setHash);
  if (other === undefined) return holds("total");
  return inconclusive(
    "total",
    `processes ${first.process} and ${other.process} did not deliver the same messages, and ` +
      NO_LOGS,
  );
}

/** Finds two processes that delivered the same set in different sequences. */
function findReordered(logs: readonly DigestLog[]): [ProcessId, ProcessId] | null {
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
  const messages = countMessages(run, logs);
  const total = messages === null ? null : sumBy(messages, (count) => count);
  const repeated = sumBy(logs, ({ digest }) => sumBy(digest.senders, (counts) => counts.repeated));
  const countLost = (selectedLogs: readonly DigestLog[]) => {
    const distinctCount = sumBy(selectedLogs, ({ digest }) => sumBy(digest.senders, minDistinct));
    return areCountsExact && total !== null ? selectedLogs.length * total - distinctCount : null;
  };
  return {
    compared: logs.length,
    messages: total,
    rounds: Math.max(0, ...logs.map(({ digest }) => countDeliveries(digest))),
    roundsOutOfOrder: areCountsExact && areIdentical(logs) ? 0 : null,
    lost: countLost(logs),
    pending: countLost(logs.filter(({ isComplete }) => !isComplete)),
    duplicated: areCountsExact ? repeated : null,
  };
}

/**
 * Returns the number of messages that each process multicast; null unless it is known for all. For
 * a process without a digest, it is known if some process delivered all its messages up to the
 * highest delivered anywhere.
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
