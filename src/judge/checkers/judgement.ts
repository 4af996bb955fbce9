/** Judges a history: chooses its model, runs that model's checker, and decides what is certain. */

import { plural } from "../../base/plural.ts";
import type { History } from "../history/history.ts";
import { HELD, isAnswered, keysOf, UNKNOWN_CLIENT } from "../history/operation.ts";
import { isExact } from "../history/values.ts";
import type { IsolationLevel } from "./isolation/levels.ts";
import { checkLinearizability } from "./linearizability.ts";
import { findMisfit, inferModels, interpret } from "./model_fit.ts";
import { getModel, type Model, type ModelName } from "./models.ts";
import type { StoreOptions } from "./subhistory.ts";
import { judgeTransactions } from "./transaction_verdict.ts";
import { unjudged, type Verdict } from "./verdict.ts";

export interface JudgeSettings {
  /** If undefined, the model is inferred. */
  readonly model?: ModelName | undefined;
  /** Replaces the model's initial value. */
  readonly initial?: { readonly value: unknown } | undefined;
  readonly isolation?: IsolationLevel | undefined;
}

export interface Judgement extends Verdict {
  readonly counts: {
    readonly operations: number;
    readonly clients: number;
    readonly keys: number;
    readonly unanswered: number;
    readonly failed: number;
  };
}

export function judgeHistory(history: History, settings: JudgeSettings = {}): Judgement {
  const verdict = judgeByModels(history, settings);
  const counts = countOperations(history);
  const reason = findGap(history, verdict, settings);
  if (reason !== null) return { ...verdict, counts, outcome: "inconclusive", reason };
  const isVacuous = verdict.outcome === "holds" && !verdict.operations.some(isAnswered);
  const caveats = isVacuous ? ["No operation has a result to check."] : verdict.caveats;
  return { ...verdict, counts, caveats };
}

function countOperations({ operations, hasSessions }: History): Judgement["counts"] {
  const keys = new Set<string>();
  for (const operation of operations) for (const key of keysOf(operation)) keys.add(key);
  const clients = new Set(operations.map(({ client }) => client));
  if (!hasSessions) clients.delete(UNKNOWN_CLIENT);
  return {
    operations: operations.length,
    clients: clients.size,
    keys: keys.size,
    unanswered: operations.filter(({ end, failed }) => end === Infinity && !failed).length,
    failed: operations.filter(({ failed }) => failed).length,
  };
}

function judgeByModels(history: History, settings: JudgeSettings): Verdict {
  // Without some events, the others may be paired wrongly, or belong to an unknown model.
  if (history.format !== "operations" && history.problemCount > 0) {
    return unjudged(history, "it can't be read");
  }
  const names = settings.model === undefined
    ? inferModels(history, settings.initial !== undefined)
    : [settings.model];
  const [strictest, alternative] = names.map(getModel).map((model) => ({
    ...model,
    initial: settings.initial === undefined ? model.initial : settings.initial.value,
  }));
  if (strictest === undefined) return unjudged(history, "there are no operations");
  const misfit = findMisfit(history.operations, strictest) ??
    findUnusedSetting(strictest, settings);
  if (misfit !== null) return unjudged(history, misfit);
  if (strictest.isolationOf !== undefined) {
    return judgeTransactions(history, strictest, settings.isolation);
  }
  if (!history.hasRealTime) {
    return unjudged(
      history,
      "the history has no invocations to show real time, so linearizability can't be checked " +
        "(--model rw-register checks isolation)",
    );
  }
  if (alternative === undefined) return judgeLinearizability(history, strictest);
  const strict = judgeLinearizability(history, strictest, { explains: false });
  if (strict.outcome === "holds") return strict;
  const lenient = judgeLinearizability(history, alternative);
  if (lenient.outcome !== "holds") return lenient;
  const reason = `the verdict depends on the model: the history is linearizable with --model ` +
    `${alternative.name}, but ${strict.outcome === "violated" ? "not" : "maybe not"} with ` +
    `--model ${strictest.name}`;
  return { ...judgeLinearizability(history, strictest), outcome: "inconclusive", reason };
}

/** Returns why a setting doesn't apply to a model, or null. */
export function findUnusedSetting(model: Model, settings: JudgeSettings): string | null {
  if (settings.isolation !== undefined && model.isolationOf === undefined) {
    return `--isolation applies to rw-register and list-append, not to ${model.name}`;
  }
  if (settings.initial === undefined) return null;
  const expected = describeValidInitial(model.name, settings.initial.value);
  return expected === null ? null : `for ${model.name}, --initial must be ${expected}`;
}

/** Returns what the initial value should have been, or null if it is valid. */
function describeValidInitial(model: ModelName, value: unknown): string | null {
  switch (model) {
    case "list-append":
      return "omitted, since lists start empty";
    case "mutex":
      return value === null || value === HELD ? null : `${HELD} or null`;
    case "counter":
      return Number.isSafeInteger(value) ? null : "an integer";
    case "kv":
      return typeof value === "string" ? null : "a string, in JSON's quotes if it has only digits";
    default:
      return isExact(value) ? null : "a string if it is a number beyond 2^53";
  }
}

export function storeOptions({ name, initial }: Model): StoreOptions {
  return { initial, readOnlyType: name === "store" || name === "counter" ? "counter" : "register" };
}

function judgeLinearizability(history: History, model: Model, { explains = true } = {}): Verdict {
  const operations = interpret(history, model);
  const verdict = checkLinearizability(operations, { ...storeOptions(model), explains });
  const [first, ...others] = verdict.undecidedKeys;
  const keys = others.length === 0 ? first : `${first} and ${plural(others.length, "other key")}`;
  const reason = verdict.outcome === "inconclusive"
    ? `the operations on ${keys} allow too many orders to try them all`
    : null;
  return { model, isolation: null, operations, ...verdict, reason, caveats: [] };
}

/** Returns what is missing from a history for its verdict to stand, or null. */
function findGap(history: History, verdict: Verdict, settings: JudgeSettings): string | null {
  const { format, operations, problemCount, truncatedLines, nemesisEventCount } = history;
  if (problemCount > 0) {
    return `${plural(problemCount, "line")} can't be read, and may be the missing piece`;
  }
  // Knossos and Porcupine accept a history in which nothing succeeded. So does `--model`, for a
  // history in their format, since a missing response is then expected, and not a bug in the recording.
  const acceptsVacuous = format !== "operations" && settings.model !== undefined &&
    operations.length + nemesisEventCount > 0;
  if (!acceptsVacuous && !operations.some(isAnswered)) {
    if (operations.length === 0) return "there are no operations";
    return `there is no answer to check: every operation failed or has no ${
      format === "operations" ? '"end"' : "completion"
    }`;
  }
  if (history.hasFinalReads && settings.model === undefined && verdict.outcome === "violated") {
    return "the history isn't linearizable, but its final reads suggest that it was only meant " +
      "to be eventually consistent (--model requires linearizability)";
  }
  if (truncatedLines.length > 0 && verdict.outcome === "holds") {
    return "the file is cut off, though the part that is there has no violation";
  }
  // An operation without a response can explain a result, but can't contradict one.
  const truncatedCount =
    truncatedLines.filter(({ mayExplainViolation }) => mayExplainViolation).length;
  if (truncatedCount === 0 || verdict.outcome !== "violated") return null;
  return `${plural(truncatedCount, "file")} ended in the middle of a line, which may be the ` +
    "missing piece";
}
