/**
 * Checks logs of opaque entries. The usual checkers run on the IDs of `entry_run.ts`. This module
 * withdraws the verdicts that the entries don't support, and replaces the IDs with the texts.
 */

import { formatInteger, plural } from "../../base/plural.ts";
import { sumBy } from "../../base/sum.ts";
import type { EntryLog } from "../../history/entry_log.ts";
import { quoteEntry } from "../../history/entry_text.ts";
import {
  describeOutlier,
  type EntryRun,
  type EntryTally,
  findIncomparableReason,
  MESSAGE_ADVICE,
} from "../history/entry_run.ts";
import { type CheckResult, checkRun } from "./check_run.ts";
import {
  allInconclusive,
  downgradeIfUnobserved,
  inconclusive,
  type Property,
  type Verdict,
} from "./verdict.ts";

const NO_MULTICASTS = "no log records a multicast";
const ID_ADVICE = "--pattern can name them with (?<sender>...) and (?<seq>...)";

/**
 * Returns the verdicts, whose sentences have the logs' names and the quoted entries. A witness's
 * `messages` are the entries' texts. Integrity covers only duplicates.
 */
export function checkEntries(
  entryRun: EntryRun,
  unobservedReason: string | null = null,
): CheckResult {
  const { run, damaged } = entryRun;
  const result = checkRun(run, { damaged, hasOnlyDeliveries: true });
  const incomparableReason = findIncomparableReason(entryRun);
  if (incomparableReason !== null) {
    return { ...result, verdicts: allInconclusive(incomparableReason) };
  }
  const verdicts = { ...allInconclusive(NO_MULTICASTS) };
  for (const property of ["integrity", "agreement", "fifo", "total", "prefix"] as const) {
    const verdict = result.verdicts[property];
    const doubt = DOUBTS[property]?.(verdict, entryRun) ?? null;
    verdicts[property] = doubt === null
      ? withTexts(verdict, entryRun)
      : inconclusive(property, doubt);
  }
  const reason = unobservedReason ?? findVacuousReason(entryRun);
  return { ...result, verdicts: downgradeIfUnobserved(verdicts, reason) };
}

/** Returns why equal logs would prove nothing, or null. */
function findVacuousReason(entryRun: EntryRun): string | null {
  const { logs, names, tallies } = entryRun;
  const emptyLog = logs.findIndex(({ entries, isPrefix }) => entries.length === 0 && !isPrefix);
  if (emptyLog >= 0) return `the log of ${names[emptyLog]} has no entries`;
  if (logs.filter(({ entries }) => entries.length > 0).length < 2) {
    return "only one log has entries";
  }
  return tallies.length > 1
    ? describeOutlier(entryRun)
    : `the logs have nothing but ${quoteEntry(tallies[0]!.entry.text)}`;
}

/** Returns why the entries don't support a checker's verdict; null if they do. */
type FindDoubt = (verdict: Verdict, entryRun: EntryRun) => string | null;

const DOUBTS: Readonly<Partial<Record<Property, FindDoubt>>> = {
  integrity: findIntegrityDoubt,
  agreement: findAgreementDoubt,
  fifo: findFifoDoubt,
  total: findTotalOrderDoubt,
};

function findIntegrityDoubt({ outcome }: Verdict, { tallies }: EntryRun): string | null {
  const repeated = tallies.find(({ maxCount }) => maxCount > 1);
  if (outcome !== "holds" || repeated === undefined) return null;
  const text = quoteEntry(repeated.entry.text);
  return `${text} is repeated, and only a sender and a number can tell a duplicate from an ` +
    `equal message; ${ID_ADVICE}`;
}

function findAgreementDoubt({ outcome }: Verdict, entryRun: EntryRun): string | null {
  if (outcome !== "violated" || !differOnlyByMembership(entryRun)) return null;
  return "a participant lacks messages, but may have been unregistered or offline; " +
    "--check total allows that";
}

/** Returns whether participants' logs explain their gaps, and have one message for each number. */
function differOnlyByMembership({ logs, tallies }: EntryRun): boolean {
  return logs.every(({ explainsGaps }) => explainsGaps) &&
    new Set(tallies.map(({ entry }) => parseInt(entry.text))).size === tallies.length;
}

function findFifoDoubt({ outcome }: Verdict, entryRun: EntryRun): string | null {
  const { pattern, messages, tallies, names } = entryRun;
  if (!pattern?.hasMessageIds) return `the entries' senders and numbers are unknown; ${ID_ADVICE}`;
  const firstSeq = tallies.some(({ entry }) => entry.seq === 0) ? 0 : 1;
  for (const [sender, senderMessages] of messages) {
    let nextSeq = firstSeq;
    for (const { entry } of senderMessages) {
      const seq = entry.seq!;
      if (seq < nextSeq) return `two messages of sender ${names[sender]} have the number ${seq}`;
      if (seq > nextSeq && outcome === "holds") {
        return `nobody delivered number ${nextSeq} of sender ${names[sender]}, and no log says ` +
          "whether it was multicast";
      }
      nextSeq = seq + 1;
    }
  }
  return null;
}

function findTotalOrderDoubt({ outcome, witness }: Verdict, entryRun: EntryRun): string | null {
  const { pattern, tallies, deliveries } = entryRun;
  if (pattern?.hasMessageIds) return null;
  const uneven = witness?.messages.map((id) => findMessage(id, entryRun).tally)
    .find(({ minCount, maxCount }) => minCount < maxCount);
  if (uneven !== undefined) {
    return `some logs have ${quoteEntry(uneven.entry.text)} more often than others, so its ` +
      "occurrences can't be matched";
  }
  // Swapped messages look like four different ones if each entry has a time or a position.
  if (outcome !== "holds" || differOnlyByMembership(entryRun)) return null;
  const hasFullLog = deliveries.some((log) => new Set(log).size === tallies.length);
  if (hasFullLog) return null;
  return pattern?.fields.size
    ? `each log lacks entries of another, and the messages have no sender and number; ${ID_ADVICE}`
    : `each log lacks entries of another: ${MESSAGE_ADVICE}`;
}

/** Returns the entry with an ID such as "3:17", and which occurrence of it that is, from 1. */
function findMessage(
  id: string,
  { messages }: EntryRun,
): { tally: EntryTally; occurrence: number } {
  const [sender, seq] = id.split(":").map(Number);
  const tally = messages.get(sender!)![seq! - 1]!;
  return { tally, occurrence: seq! - tally.firstSeq + 1 };
}

function withTexts(verdict: Verdict, entryRun: EntryRun): Verdict {
  const { property, witness, reason } = verdict;
  if (witness === null) return { ...verdict, reason: reason && replaceIds(reason, entryRun) };
  const tallies = witness.messages.map((id) => findMessage(id, entryRun).tally);
  const sentence = property === "integrity" && !entryRun.hasIds
    ? describeSurplus(entryRun.names[witness.processes[0]!]!, tallies[0]!)
    : replaceIds(witness.sentence, entryRun);
  const messages = tallies.map(({ entry }) => entry.text);
  return { ...verdict, witness: { ...witness, sentence, messages } };
}

/** Replaces processes and messages in one pass, since names and entries may look like IDs. */
function replaceIds(sentence: string, entryRun: EntryRun): string {
  return sentence.replace(/\d+:\d+|(?<=process )\d+/g, (id) => {
    if (!id.includes(":")) return entryRun.names[Number(id)]!;
    const { tally, occurrence } = findMessage(id, entryRun);
    const text = quoteEntry(tally.entry.text);
    return occurrence === 1 ? text : `${text} (occurrence ${formatInteger(occurrence)})`;
  });
}

function describeSurplus(name: string, { entry, maxCount, secondCount }: EntryTally): string {
  return `process ${name} delivered ${quoteEntry(entry.text)} ${formatTimes(maxCount)}, but no ` +
    `other process more than ${formatTimes(secondCount)}`;
}

function formatTimes(count: number): string {
  return ["once", "twice"][count - 1] ?? plural(count, "time");
}

/** Says how many entries `--pattern` selected and left out, without a full stop. */
export function describeSelection(logs: readonly EntryLog[]): string {
  const matchedCount = sumBy(logs, ({ entries }) => entries.length);
  const unmatchedCount = sumBy(logs, (log) => log.unmatchedCount);
  return `--pattern selected ${plural(matchedCount, "entry", "entries")}, and left out ` +
    formatInteger(unmatchedCount);
}
