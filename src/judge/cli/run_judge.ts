/** Runs `mpcomm judge`: reads the clients' operation logs, and checks them for linearizability. */

import { plural } from "../../base/plural.ts";
import { EXIT_FAILURE, EXIT_SUCCESS, EXIT_VIOLATED, inputError } from "../../cli/exit_codes.ts";
import type { OutputOptions } from "../../cli/options.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { Outcome } from "../../multicast/checkers/verdict.ts";
import { reportUnreadable } from "../../multicast/cli/run_verdicts.ts";
import { checkLinearizability, type LinearizabilityVerdict } from "../checkers/linearizability.ts";
import { type Operation, type OperationReader, readOperations } from "../host/operation_files.ts";

export interface JudgeOptions extends OutputOptions {
  readonly files: readonly string[];
}

const EXIT_CODES: Readonly<Record<Outcome, number>> = {
  holds: EXIT_SUCCESS,
  violated: EXIT_VIOLATED,
  inconclusive: EXIT_FAILURE,
};

/** Checks the history in the files, and returns the exit code. */
export async function runJudge({ files }: JudgeOptions, terminal: Terminal): Promise<number> {
  const history = await readHistory(files, terminal);
  const { operations, truncatedLines } = history;
  terminal.progress(`Checking ${plural(operations.length, "operation")}`);
  const verdict = checkLinearizability(operations);
  terminal.progress("");
  reportUnreadable(history, terminal);
  const inconclusiveReason = findInconclusiveReason(history, verdict);
  const outcome = inconclusiveReason === null ? verdict.outcome : "inconclusive";
  const counts = {
    operations: operations.length,
    clients: new Set(operations.map(({ client }) => client)).size,
    keys: new Set(operations.map(({ key }) => key)).size,
    unanswered: operations.filter(({ end, failed }) => end === Infinity && !failed).length,
    failed: operations.filter(({ failed }) => failed).length,
  };
  terminal.event({
    event: "judgement",
    ...counts,
    outcome,
    reason: inconclusiveReason,
    ...(truncatedLines.length === 0
      ? {}
      : { cut: truncatedLines.map(({ file, line }) => ({ file, line })) }),
    violatedKeys: verdict.violatedKeys.length,
    undecidedKeys: verdict.undecidedKeys.length,
    violations: verdict.violations.map((violation) => ({
      ...violation,
      operations: violation.operations.map(toLogRecord),
    })),
  });
  terminal.print(
    `${plural(counts.operations, "operation")} by ${plural(counts.clients, "client")} on ` +
      `${plural(counts.keys, "key")}: ${
        counts.unanswered.toLocaleString("en-US")
      } without an answer, ` +
      `${counts.failed.toLocaleString("en-US")} failed.`,
  );
  terminal.result(formatVerdict(outcome, inconclusiveReason, verdict, terminal));
  for (const { file, line } of truncatedLines) {
    terminal.result(
      `${file}:${line}: the last line is cut off, so the verdict doesn't cover all of it.`,
    );
  }
  return EXIT_CODES[outcome];
}

async function readHistory(files: readonly string[], terminal: Terminal): Promise<OperationReader> {
  try {
    return await readOperations(files, (file) => terminal.progress(`Reading ${file}`));
  } catch (error) {
    throw inputError(error);
  }
}

/** Returns why the check is inconclusive, or null if the verdict stands. */
function findInconclusiveReason(
  { operations, problemCount, truncatedLines }: OperationReader,
  { outcome, undecidedKeys }: LinearizabilityVerdict,
): string | null {
  if (problemCount > 0) {
    return `${plural(problemCount, "line")} can't be read, and may be the missing piece`;
  }
  if (operations.length === 0) return "there are no operations";
  if (operations.every(({ end, failed }) => end === Infinity || failed)) {
    return 'there is no answer to check: every operation failed or has no "end"';
  }
  if (mixesEncodings(operations)) {
    return "some keys or values are in UTF-8 and others aren't: save all files in UTF-8";
  }
  // An operation without a response can explain a result, but can't contradict one.
  const truncatedCount =
    truncatedLines.filter(({ mayExplainViolation }) => mayExplainViolation).length;
  if (truncatedCount > 0 && outcome === "violated") {
    return `${
      plural(truncatedCount, "file")
    } ended in the middle of a line, which may be the missing ` +
      "piece";
  }
  if (outcome !== "inconclusive") return null;
  return `the operations on ${undecidedKeys[0]} ${
    undecidedKeys.length === 1 ? "" : `and ${plural(undecidedKeys.length - 1, "other key")} `
  }allow too many orders to try them all`;
}

/** Returns whether the logs mix encodings, so that the same text could count as two values. */
function mixesEncodings(operations: readonly Operation[]): boolean {
  const hasText = (predicate: (text: string) => boolean) =>
    operations.some(({ key, value }) =>
      predicate(key) || (typeof value === "string" && predicate(value))
    );
  // Bytes that aren't UTF-8 were read as lone surrogates.
  return hasText((text) => !text.isWellFormed()) &&
    hasText((text) => text.isWellFormed() && /\P{ASCII}/u.test(text));
}

function formatVerdict(
  outcome: Outcome,
  inconclusiveReason: string | null,
  { violations, violatedKeys }: LinearizabilityVerdict,
  terminal: Terminal,
): string {
  const explanations = violations.map(({ sentence }) => `${sentence}.`);
  const omittedCount = violatedKeys.length - violations.length;
  if (omittedCount > 0) {
    explanations.push(`${plural(omittedCount, "other key")} also had inconsistent results.`);
  }
  if (outcome === "holds") {
    return `${terminal.green("Linearizable")}: all answers fit one order of the operations.`;
  }
  const title = outcome === "violated"
    ? terminal.red("Not linearizable")
    : `${terminal.bold("Inconclusive")}: ${inconclusiveReason}`;
  return explanations.length === 0 ? `${title}.` : [`${title}:`, ...explanations].join("\n");
}

/** Converts an operation back to the form in which its client logged it. */
function toLogRecord({ end, failed, ...request }: Operation): Readonly<Record<string, unknown>> {
  return { ...request, ...end < Infinity ? { end } : {}, ...failed ? { failed } : {} };
}
