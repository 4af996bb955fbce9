/** Formats judgements: as sentences, as JSON, and as a table of several. */

import { truncate } from "../../base/json_text.ts";
import { formatInteger, plural } from "../../base/plural.ts";
import { escapeControls } from "../../cli/quote.ts";
import { formatTable } from "../../text/table.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { describeTimedOperation, formatValue } from "../checkers/describe_operation.ts";
import type { Judgement } from "../checkers/judgement.ts";
import { type Explanation, formatExplanation } from "../checkers/smallest_conflict.ts";
import type { History } from "../history/history.ts";

export interface JudgedHistory {
  readonly history: History;
  readonly judgement: Judgement;
  readonly isModelInferred: boolean;
}

/** What a table keeps of a history. */
export interface TableRow {
  readonly name: string;
  readonly model: string;
  readonly operations: string;
  readonly outcome: Judgement["outcome"] | "unreadable";
  readonly verdict: string;
}

/** Names a history by its files, on one line. */
export function nameOf(files: readonly string[]): string {
  const name = /\p{Cc}/u.test(files[0]!) ? JSON.stringify(files[0]) : files[0]!;
  return files.length === 1 ? name : `${name} and ${plural(files.length - 1, "other file")}`;
}

export function toJudgementEvent(
  { history, judgement }: JudgedHistory,
): Readonly<Record<string, unknown>> {
  const { files, truncatedLines } = history;
  const { model, isolation, outcome, reason, violations, violatedKeys, undecidedKeys } = judgement;
  return {
    event: "judgement",
    files,
    model: model?.name ?? null,
    ...isolation === null ? {} : { isolation },
    ...judgement.counts,
    outcome,
    reason,
    ...judgement.caveats.length === 0 ? {} : { caveats: judgement.caveats },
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
function toLogRecord(
  { end, failed, ...request }: Explanation["operations"][number],
): Readonly<Record<string, unknown>> {
  return { ...request, ...end < Infinity ? { end } : {}, ...failed ? { failed } : {} };
}

/** Returns sentences about what was read, and how. */
export function describeHistory(judged: JudgedHistory): string[] {
  const { format, hasRealTime, hasSessions, nemesisEventCount, otherLineCount } = judged.history;
  const { counts, model } = judged.judgement;
  const unnamed = counts.clients === 0 ? "unnamed clients" : "named and unnamed clients";
  const clients = hasSessions ? plural(counts.clients, "client") : unnamed;
  const sentences = [
    `${plural(counts.operations, "operation")} by ${clients} on ` +
    `${plural(counts.keys, "key")}: ${formatInteger(counts.unanswered)} without an answer, ` +
    `${formatInteger(counts.failed)} failed.`,
  ];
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
  const times = hasRealTime
    ? "Times are the positions of events, from 0."
    : "There are only completions. Their positions, from 0, don't count as real time.";
  return [...sentences, times + skipped];
}

/** Returns the verdict in a few words: "Not linearizable". */
export function verdictTitle({ outcome, isolation }: Judgement): string {
  if (outcome === "inconclusive") return "Inconclusive";
  if (isolation !== null) {
    return `${outcome === "holds" ? "Satisfies" : "Violates"} ${isolation}`;
  }
  return outcome === "holds" ? "Linearizable" : "Not linearizable";
}

export function formatVerdict(judgement: Judgement, terminal: Terminal): string {
  const { outcome, isolation, reason } = judgement;
  const title = verdictTitle(judgement);
  if (outcome === "holds") {
    const meaning = isolation === null
      ? "all answers fit one order of the operations"
      : "no anomaly was found";
    return `${terminal.green(title)}: ${meaning}.`;
  }
  const heading = outcome === "violated"
    ? terminal.red(title)
    : `${terminal.bold(title)}: ${escapeControls(reason!)}`;
  const explanations = listExplanations(judgement).flatMap((text) => text.split("\n"))
    .map(escapeControls);
  return explanations.length === 0 ? `${heading}.` : [`${heading}:`, ...explanations].join("\n");
}

function listExplanations({ isolation, violations, violatedKeys }: Judgement): string[] {
  if (isolation !== null) {
    return violations.flatMap((anomaly) => [
      formatExplanation(anomaly),
      ...anomaly.operations.map((transaction, i) =>
        `T${i + 1}: ${describeTimedOperation(transaction)}.`
      ),
    ]);
  }
  const omittedCount = violatedKeys.length - violations.length;
  return [
    ...violations.map(formatExplanation),
    ...omittedCount > 0
      ? [`${plural(omittedCount, "other key")} also had inconsistent results.`]
      : [],
  ];
}

/** Returns sentences about what limits a verdict. */
export function listCaveats({ history, judgement }: JudgedHistory): string[] {
  return [
    ...judgement.caveats,
    ...history.truncatedLines.map(({ file, line }) =>
      `${file}:${line}: the last line is cut off, so the verdict doesn't cover all of it.`
    ),
  ];
}

export function toTableRow(judged: JudgedHistory): TableRow {
  const { history, judgement } = judged;
  const { model, counts, outcome, reason } = judgement;
  const remark = reason ?? listCaveats(judged)[0]?.slice(0, -1);
  const title = verdictTitle(judgement).toLowerCase();
  return {
    name: nameOf(history.files),
    model: model?.name ?? "-",
    operations: formatInteger(counts.operations),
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
  const totals = (["holds", "violated", "inconclusive", "unreadable"] as const).flatMap(
    (outcome) => {
      const count = rows.filter((row) => row.outcome === outcome).length;
      return count === 0
        ? []
        : `${formatInteger(count)} ${outcome === "holds" ? "passed" : outcome}`;
    },
  );
  const hint = rows.some(({ outcome }) => outcome === "violated")
    ? " For the violations, judge a file by itself, or use --report or --json."
    : "";
  return `${table}\n${plural(rows.length, "history", "histories")}: ${totals.join(", ")}.${hint}`;
}
