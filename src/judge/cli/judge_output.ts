/** Formats judgements: as sentences, as JSON, and as a table of several. */

import { truncate } from "../../base/json_text.ts";
import { plural } from "../../base/plural.ts";
import { formatTable } from "../../text/table.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { describeOperation, formatInterval, formatValue } from "../checkers/describe_operation.ts";
import type { Judgement } from "../checkers/judgement.ts";
import type { Violation } from "../checkers/linearizability.ts";
import type { History } from "../history/history.ts";
import { isAnswered, keysOf, type Operation } from "../history/operation.ts";

export interface JudgedHistory {
  readonly history: History;
  readonly judgement: Judgement;
  readonly counts: Counts;
  readonly isModelInferred: boolean;
}

interface Counts {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  readonly unanswered: number;
  readonly failed: number;
}

/** What a table keeps of a history. */
export interface TableRow {
  readonly name: string;
  readonly model: string;
  readonly operations: string;
  readonly outcome: Judgement["outcome"] | "unreadable";
  readonly verdict: string;
}

export function countOperations({ operations }: History): Counts {
  const keys = new Set<string>();
  for (const operation of operations) for (const key of keysOf(operation)) keys.add(key);
  return {
    operations: operations.length,
    clients: new Set(operations.map(({ client }) => client)).size,
    keys: keys.size,
    unanswered: operations.filter(({ end, failed }) => end === Infinity && !failed).length,
    failed: operations.filter(({ failed }) => failed).length,
  };
}

/** Names a history by its files, on one line. */
export function nameOf(files: readonly string[]): string {
  const name = /\p{Cc}/u.test(files[0]!) ? JSON.stringify(files[0]) : files[0]!;
  return files.length === 1 ? name : `${name} and ${plural(files.length - 1, "other file")}`;
}

export function toJudgementEvent(
  { history, judgement, counts }: JudgedHistory,
): Readonly<Record<string, unknown>> {
  const { files, truncatedLines } = history;
  const { model, property, outcome, reason, violations, violatedKeys, undecidedKeys } = judgement;
  return {
    event: "judgement",
    files,
    model: model?.name ?? null,
    property,
    ...counts,
    outcome,
    reason,
    ...(truncatedLines.length === 0
      ? {}
      : { cut: truncatedLines.map(({ file, line }) => ({ file, line })) }),
    violatedKeys: violatedKeys.length,
    undecidedKeys: undecidedKeys.length,
    violations: violations.map((violation) => ({
      ...violation,
      operations: violation.operations.map(toLogRecord),
    })),
  };
}

/** Converts an operation to the form of a line in a log of operations. */
function toLogRecord({ end, failed, ...request }: Operation): Readonly<Record<string, unknown>> {
  return { ...request, ...end < Infinity ? { end } : {}, ...failed ? { failed } : {} };
}

/** Returns sentences about what was read, and how. */
export function describeHistory(judged: JudgedHistory): string[] {
  const { history: { format, nemesisEventCount, otherLineCount }, judgement, counts } = judged;
  const sentences = [
    `${plural(counts.operations, "operation")} by ${plural(counts.clients, "client")} on ` +
    `${plural(counts.keys, "key")}: ${formatCount(counts.unanswered)} without an answer, ` +
    `${formatCount(counts.failed)} failed.`,
  ];
  const { model } = judgement;
  // The operations of mpcomm's own logs say what they mean.
  if (model !== null && (model.name !== "store" || model.initial !== null)) {
    const start = model.initial === null
      ? model.name === "mutex" ? "free" : "empty"
      : `at ${formatValue(model.initial)}`;
    const origin = judged.isModelInferred ? " (inferred)" : "";
    sentences.push(`Model: ${model.name}${origin}, ${model.description}. Starts ${start}.`);
  }
  if (format === "operations") return sentences;
  const others = [
    ...nemesisEventCount > 0 ? [plural(nemesisEventCount, "nemesis event")] : [],
    ...otherLineCount > 0 ? [plural(otherLineCount, "other log line")] : [],
  ];
  const skipped = others.length === 0 ? "" : ` Not operations: ${others.join(", ")}.`;
  return [...sentences, `Times are the positions of events, from 0.${skipped}`];
}

function formatCount(count: number): string {
  return count.toLocaleString("en-US");
}

/** Returns the verdict in a few words: "Not linearizable". */
export function verdictTitle({ outcome, property }: Judgement): string {
  if (outcome === "inconclusive") return "Inconclusive";
  if (property !== "linearizable") {
    return `${outcome === "holds" ? "Satisfies" : "Violates"} ${property}`;
  }
  return outcome === "holds" ? "Linearizable" : "Not linearizable";
}

export function explainViolation({ sentence, selfContained }: Violation): string {
  if (selfContained) return `${sentence}.`;
  return `${sentence}. This conflict couldn't be made small: it also depends on earlier operations.`;
}

export function formatVerdict(judgement: Judgement, terminal: Terminal): string {
  const { outcome, property, reason } = judgement;
  const title = verdictTitle(judgement);
  if (outcome === "holds") {
    const meaning = property === "linearizable"
      ? "all answers fit one order of the operations"
      : "no anomaly was found";
    return `${terminal.green(title)}: ${meaning}.`;
  }
  const heading = outcome === "violated" ? terminal.red(title) : `${terminal.bold(title)}: ${reason}`;
  const explanations = listExplanations(judgement);
  return explanations.length === 0 ? `${heading}.` : [`${heading}:`, ...explanations].join("\n");
}

function listExplanations({ property, violations, violatedKeys }: Judgement): string[] {
  if (property !== "linearizable") {
    return violations.flatMap((anomaly) => [
      explainViolation(anomaly),
      ...anomaly.operations.map((transaction, i) =>
        `T${i + 1}: ${describeOperation(transaction)} ${formatInterval(transaction)}.`
      ),
    ]);
  }
  const omittedCount = violatedKeys.length - violations.length;
  return [
    ...violations.map(explainViolation),
    ...omittedCount > 0 ? [`${plural(omittedCount, "other key")} also had inconsistent results.`] : [],
  ];
}

/** Returns sentences about what limits a verdict. */
export function listCaveats({ history, judgement }: JudgedHistory): string[] {
  const isVacuous = judgement.outcome === "holds" && !judgement.operations.some(isAnswered);
  return [
    ...isVacuous ? ["No operation succeeded, so there was nothing to contradict."] : [],
    ...judgement.caveats.map((caveat) => `Not everything was inferred: ${caveat}.`),
    ...history.truncatedLines.map(({ file, line }) =>
      `${file}:${line}: the last line is cut off, so the verdict doesn't cover all of it.`
    ),
  ];
}

export function toTableRow(judged: JudgedHistory): TableRow {
  const { history, judgement, counts } = judged;
  const { model, outcome, reason } = judgement;
  const remark = reason ?? listCaveats(judged)[0]?.slice(0, -1);
  const title = verdictTitle(judgement).toLowerCase();
  return {
    name: nameOf(history.files),
    model: model?.name ?? "-",
    operations: formatCount(counts.operations),
    outcome,
    verdict: remark === undefined ? title : `${title}: ${remark}`,
  };
}

const MAX_VERDICT_LENGTH = 160;

export function formatVerdictTable(rows: readonly TableRow[], terminal: Terminal): string {
  const styles = {
    holds: terminal.green,
    violated: terminal.red,
    inconclusive: terminal.bold,
    unreadable: terminal.bold,
  };
  const table = formatTable(
    ["history", "model", "operations", "verdict"],
    rows.map(({ name, model, operations, outcome, verdict }) => [
      name,
      model,
      operations,
      styles[outcome](truncate(verdict.replace(/\p{Cc}/gu, " "), MAX_VERDICT_LENGTH)),
    ]),
    { alignRight: [2], styleHeader: terminal.bold },
  );
  const totals = (["holds", "violated", "inconclusive", "unreadable"] as const).flatMap((outcome) => {
    const count = rows.filter((row) => row.outcome === outcome).length;
    return count === 0 ? [] : `${formatCount(count)} ${outcome === "holds" ? "passed" : outcome}`;
  });
  const hint = rows.some(({ outcome }) => outcome === "violated")
    ? " For the violations, judge a file by itself, or use --report or --json."
    : "";
  return `${table}\n${plural(rows.length, "history", "histories")}: ${totals.join(", ")}.${hint}`;
}
