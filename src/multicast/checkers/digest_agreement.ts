/**
 * Checks uniform agreement, as far as digests can prove it: if any process delivers a message,
 * every correct process does.
 *
 * A violation is proven if, compared with a complete process, some process delivered a higher
 * number from a sender, or more distinct messages, or equally many but different ones. Agreement is
 * proven if every process delivered all messages of each sender up to the highest delivered
 * anywhere, or if all sets have the same fingerprint.
 */

import { sumBy } from "../../base/sum.ts";
import type { DigestLog, DigestRun } from "./digest_run.ts";
import {
  areDuplicatesKnown,
  highestDelivered,
  maxDistinct,
  minDistinct,
  missingProcess,
} from "./digest_run.ts";
import { holds, inconclusive, type Verdict, violated, violatedBy } from "./verdict.ts";

/** Takes O(N³) time for N processes. */
export function checkDigestAgreement(run: DigestRun, logs: readonly DigestLog[]): Verdict {
  if (logs.length === 0) return inconclusive("agreement", "there is no digest");
  const violation = findHigher(logs) ?? findMore(logs) ?? findDifferentSet(logs);
  if (violation !== null) return violation;
  const missing = missingProcess(run);
  const delivered = logs.some(({ digest }) => digest.senders.some(({ highest }) => highest > 0));
  if (delivered && missing !== undefined) {
    return inconclusive("agreement", `process ${missing} left no digest`);
  }
  if (hasNoGaps(logs) || isSameSet(logs)) return holds("agreement");
  const late = logs.find(({ complete }) => !complete);
  return inconclusive(
    "agreement",
    late === undefined
      ? "messages are missing, and no logs were kept to say which"
      : `process ${late.process} didn't finish, and hasn't delivered everything`,
  );
}

/** Finds a message beyond the highest number a complete process delivered of its sender. */
function findHigher(logs: readonly DigestLog[]): Verdict | null {
  for (const other of logs.filter(({ complete }) => complete)) {
    for (const { process, digest } of logs) {
      const sender = digest.senders.findIndex(({ highest }, s) =>
        highest > other.digest.senders[s]!.highest
      );
      if (sender < 0) continue;
      const message = `${sender}:${digest.senders[sender]!.highest}`;
      const sentence =
        `process ${process} delivered ${message}, but process ${other.process} never did`;
      return violated("agreement", sentence, [
        { process: other.process, position: -1, message },
      ]);
    }
  }
  return null;
}

/** Finds a process that delivered more messages of a sender than a complete one. */
function findMore(logs: readonly DigestLog[]): Verdict | null {
  for (const other of logs.filter(({ complete }) => complete)) {
    for (const log of logs) {
      const sender = log.digest.senders.findIndex((counts, s) =>
        minDistinct(counts) > maxDistinct(other.digest.senders[s]!)
      );
      if (sender < 0) continue;
      const [more, fewer] = [log, other].map(({ digest }) => maxDistinct(digest.senders[sender]!));
      const sentence = `process ${log.process} delivered ${more} messages from process ` +
        `${sender}, but process ${other.process} only ${fewer}`;
      return violatedBy("agreement", sentence, [log.process, other.process]);
    }
  }
  return null;
}

/**
 * Finds two processes with different sets, where the complete one's is not larger and so is missing
 * a message.
 */
function findDifferentSet(logs: readonly DigestLog[]): Verdict | null {
  const placed = logs.filter(({ digest }) => areDuplicatesKnown(digest));
  for (const other of placed.filter(({ complete }) => complete)) {
    for (const log of placed) {
      const isOther = log.digest.setHash !== other.digest.setHash;
      if (!isOther || distinctCount(log) < distinctCount(other)) continue;
      const sentence =
        `process ${log.process} delivered a message that process ${other.process} never did`;
      return violatedBy("agreement", sentence, [log.process, other.process]);
    }
  }
  return null;
}

/** Returns the number of distinct messages that a process delivered. */
function distinctCount({ digest }: DigestLog): number {
  return sumBy(digest.senders, minDistinct);
}

/** Whether each process delivered all messages up to the highest of each sender. */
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
