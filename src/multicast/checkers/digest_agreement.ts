/**
 * Checks uniform agreement, as far as digests can prove it: if any process delivers a message,
 * every correct process delivers it.
 *
 * A violation is proven if, compared with a process that finished the run, some process delivered a
 * higher sequence number from a sender, or more distinct messages, or a different set of the same
 * size. Agreement is proven if every process delivered all messages of each sender up to the
 * highest sequence number delivered anywhere, or if all delivered sets have the same fingerprint.
 */

import { sumBy } from "../../base/sum.ts";
import type { DigestLog, DigestRun } from "./digest_run.ts";
import {
  areDuplicatesKnown,
  findProcessWithoutDigest,
  highestDelivered,
  maxDistinct,
  minDistinct,
} from "./digest_run.ts";
import { holds, inconclusive, type Verdict, violated, violatedBy } from "./verdict.ts";

/** Takes O(N³) time for N processes. */
export function checkDigestAgreement(run: DigestRun, logs: readonly DigestLog[]): Verdict {
  if (logs.length === 0) return inconclusive("agreement", "there is no digest");
  const violation = findHigherSeq(logs) ?? findHigherCount(logs) ?? findDifferentSet(logs);
  if (violation !== null) return violation;
  const processWithoutDigest = findProcessWithoutDigest(run);
  const hasDeliveries = logs.some(({ digest }) =>
    digest.senders.some(({ highest }) => highest > 0)
  );
  if (hasDeliveries && processWithoutDigest !== undefined) {
    return inconclusive("agreement", `process ${processWithoutDigest} left no digest`);
  }
  if (hasNoGaps(logs) || isSameSet(logs)) return holds("agreement");
  const incompleteLog = logs.find(({ isComplete }) => !isComplete);
  return inconclusive(
    "agreement",
    incompleteLog === undefined
      ? "messages are missing, and no logs were kept to identify them"
      : `process ${incompleteLog.process} didn't finish, and hasn't delivered everything`,
  );
}

/**
 * Finds a delivered message whose sequence number is higher than any that a finished process
 * delivered from the same sender.
 */
function findHigherSeq(logs: readonly DigestLog[]): Verdict | null {
  for (const completeLog of logs.filter(({ isComplete }) => isComplete)) {
    for (const { process, digest } of logs) {
      const sender = digest.senders.findIndex(({ highest }, s) =>
        highest > completeLog.digest.senders[s]!.highest
      );
      if (sender < 0) continue;
      const message = `${sender}:${digest.senders[sender]!.highest}`;
      const description =
        `process ${process} delivered ${message}, but process ${completeLog.process} never did`;
      return violated("agreement", description, [
        { process: completeLog.process, position: -1, message },
      ]);
    }
  }
  return null;
}

/** Finds a process that delivered more messages from a sender than a finished process did. */
function findHigherCount(logs: readonly DigestLog[]): Verdict | null {
  for (const completeLog of logs.filter(({ isComplete }) => isComplete)) {
    for (const log of logs) {
      const sender = log.digest.senders.findIndex((counts, s) =>
        minDistinct(counts) > maxDistinct(completeLog.digest.senders[s]!)
      );
      if (sender < 0) continue;
      const higherCount = maxDistinct(log.digest.senders[sender]!);
      const lowerCount = maxDistinct(completeLog.digest.senders[sender]!);
      const description = `process ${log.process} delivered ${higherCount} messages from process ` +
        `${sender}, but process ${completeLog.process} only ${lowerCount}`;
      return violatedBy("agreement", description, [log.process, completeLog.process]);
    }
  }
  return null;
}

/**
 * Finds a finished process and another process that delivered different sets of messages. Unless
 * the finished process's set is the larger one, the finished process is missing a message.
 */
function findDifferentSet(logs: readonly DigestLog[]): Verdict | null {
  const exactLogs = logs.filter(({ digest }) => areDuplicatesKnown(digest));
  for (const completeLog of exactLogs.filter(({ isComplete }) => isComplete)) {
    for (const log of exactLogs) {
      const isDifferentSet = log.digest.setHash !== completeLog.digest.setHash;
      if (!isDifferentSet || distinctCount(log) < distinctCount(completeLog)) continue;
      const description =
        `process ${log.process} delivered a message that process ${completeLog.process} never did`;
      return violatedBy("agreement", description, [log.process, completeLog.process]);
    }
  }
  return null;
}

/** Returns the number of distinct messages that a process delivered. */
function distinctCount({ digest }: DigestLog): number {
  return sumBy(digest.senders, minDistinct);
}

/**
 * Whether every process delivered each sender's messages up to the highest sequence number
 * delivered anywhere.
 */
function hasNoGaps(logs: readonly DigestLog[]): boolean {
  return logs[0]!.digest.senders.every((_, sender) => {
    const highest = highestDelivered(sender, logs);
    return logs.every(({ digest }) => minDistinct(digest.senders[sender]!) === highest);
  });
}

function isSameSet(logs: readonly DigestLog[]): boolean {
  return logs.every(({ digest }) =>
    areDuplicatesKnown(digest) && digest.setHash === logs[0]!.digest.setHash
  );
}
