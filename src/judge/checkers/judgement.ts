/** Judges a history: chooses its model, runs that model's checker, and decides what is certain. */

import { plural } from "../../base/plural.ts";
import type { Outcome } from "../../multicast/checkers/verdict.ts";
import type { History } from "../history/history.ts";
import { findMisfit, inferModels, interpret } from "../history/model_fit.ts";
import { getModel, type Model, type ModelName } from "../history/models.ts";
import { isAnswered, type Operation, stepsOf } from "../history/operation.ts";
import { checkIsolation } from "./isolation/isolation.ts";
import type { IsolationLevel } from "./isolation/levels.ts";
import { checkLinearizability, type Violation } from "./linearizability.ts";
import type { StoreOptions } from "./subhistory.ts";

export interface JudgeSettings {
  /** If undefined, the model is inferred. */
  readonly model?: ModelName | undefined;
  /** Replaces the model's initial value. */
  readonly initial?: { readonly value: unknown } | undefined;
  readonly isolation?: IsolationLevel | undefined;
}

export interface Judgement {
  /** Null if no model fits the history. */
  readonly model: Model | null;
  readonly property: "linearizable" | IsolationLevel;
  /** The operations as the model interprets them. */
  readonly operations: readonly Operation[];
  readonly outcome: Outcome;
  /** Why the outcome is inconclusive; otherwise null. */
  readonly reason: string | null;
  /** The first few. An isolation anomaly has the key "", and its operations are T1, T2, and so on. */
  readonly violations: readonly Violation[];
  readonly violatedKeys: readonly string[];
  readonly undecidedKeys: readonly string[];
  /** What limits the verdict, without full stops. */
  readonly caveats: readonly string[];
}

/** Elle's default. */
const DEFAULT_ISOLATION = "strict-serializable";

export function judgeHistory(history: History, settings: JudgeSettings = {}): Judgement {
  const judgement = judgeByModels(history, settings);
  const reason = findGap(history, judgement, settings);
  return reason === null ? judgement : { ...judgement, outcome: "inconclusive", reason };
}

function judgeByModels(history: History, settings: JudgeSettings): Judgement {
  const models = settings.model === undefined ? inferModels(history) : [getModel(settings.model)];
  const [strictest, alternative] = models.map((model) => ({
    ...model,
    initial: settings.initial === undefined ? model.initial : settings.initial.value,
  }));
  if (strictest === undefined) return unjudged(history, "there are no operations");
  const misfit = findMisfit(history.operations, strictest) ?? findUnusedSetting(strictest, settings);
  if (misfit !== null) return unjudged(history, misfit);
  if (strictest.isolationOf !== undefined) {
    return judgeTransactions(history.operations, strictest, settings.isolation);
  }
  if (alternative === undefined) return judgeLinearizability(history, strictest);
  const strictOutcome = judgeLinearizability(history, strictest, { explains: false });
  if (strictOutcome.outcome === "holds") return strictOutcome;
  const lenient = judgeLinearizability(history, alternative);
  if (lenient.outcome !== "holds") return lenient;
  const reason = `the verdict depends on the model: the history is linearizable with --model ` +
    `${alternative.name}, but ${strictOutcome.outcome === "violated" ? "not" : "maybe not"} with ` +
    `--model ${strictest.name}`;
  return { ...judgeLinearizability(history, strictest), outcome: "inconclusive", reason };
}

/** Returns the judgement of a history that wasn't checked. */
function unjudged({ operations }: Pick<History, "operations">, reason: string): Judgement {
  return {
    model: null,
    property: "linearizable",
    operations,
    outcome: "inconclusive",
    reason,
    violations: [],
    violatedKeys: [],
    undecidedKeys: [],
    caveats: [],
  };
}

/** Returns why a setting doesn't apply to a model, or null. */
export function findUnusedSetting(model: Model, settings: JudgeSettings): string | null {
  if (settings.isolation !== undefined && model.isolationOf === undefined) {
    return `--isolation applies to rw-register and list-append, not to ${model.name}`;
  }
  if (settings.initial === undefined) return null;
  const { value } = settings.initial;
  const expected = model.name === "list-append"
    ? "left out"
    : model.name === "mutex" && value !== null && value !== "held"
    ? "held or null"
    : model.name === "counter" && !Number.isSafeInteger(value)
    ? "an integer"
    : model.name === "kv" && typeof value !== "string"
    ? "a string, in JSON's quotes if it looks like a number"
    : null;
  return expected === null ? null : `for ${model.name}, --initial must be ${expected}`;
}

export function storeOptions({ name, initial }: Model): StoreOptions {
  return { initial, readOnlyType: name === "store" || name === "counter" ? "counter" : "register" };
}

function judgeLinearizability(history: History, model: Model, { explains = true } = {}): Judgement {
  const operations = interpret(history, model);
  const verdict = checkLinearizability(operations, { ...storeOptions(model), explains });
  const [first, ...others] = verdict.undecidedKeys;
  const keys = others.length === 0 ? first : `${first} and ${plural(others.length, "other key")}`;
  const reason = verdict.outcome === "inconclusive"
    ? `the operations on ${keys} allow too many orders to try them all`
    : null;
  return { model, property: "linearizable", operations, ...verdict, reason, caveats: [] };
}

function judgeTransactions(
  operations: readonly Operation[],
  model: Model,
  level: IsolationLevel = DEFAULT_ISOLATION,
): Judgement {
  const { anomalies, undecided, limits } = checkIsolation(
    operations.map((operation) => {
      const { client, start, end, failed = false } = operation;
      return { client, steps: stepsOf(operation), start, end, failed, operation };
    }),
    { dataType: model.isolationOf!, initial: model.initial, levels: [level] },
  );
  const judgement = { ...unjudged({ operations }, ""), model, property: level, reason: null };
  const anomaly = anomalies.get(level) ?? null;
  if (anomaly !== null) {
    const violation = {
      key: "",
      sentence: anomaly.name ? `${anomaly.name}: ${anomaly.sentence}` : anomaly.sentence,
      operations: anomaly.transactions.map(({ operation }) => operation),
      selfContained: true,
    };
    return { ...judgement, outcome: "violated", violations: [violation] };
  }
  if (undecided === null) return { ...judgement, outcome: "holds", caveats: [...limits.values()] };
  const advice = model.isolationOf === "registers" ? ": --model multi-register allows that" : "";
  return { ...judgement, reason: undecided + advice };
}

/** Returns what is missing from a history for its verdict to stand, or null. */
function findGap(history: History, judgement: Judgement, settings: JudgeSettings): string | null {
  const { format, operations, problemCount, truncatedLines, nemesisEventCount } = history;
  if (problemCount > 0) {
    return `${plural(problemCount, "line")} can't be read, and may be the missing piece`;
  }
  // Knossos and Porcupine accept a history in which nothing succeeded. So does `--model`, for a
  // history in their format, since a missing response is then no mistake in the recording.
  const acceptsVacuous = format !== "operations" && settings.model !== undefined &&
    operations.length + nemesisEventCount > 0;
  if (!acceptsVacuous && !operations.some(isAnswered)) {
    if (operations.length === 0) return "there are no operations";
    return `there is no answer to check: every operation failed or has no ${
      format === "operations" ? '"end"' : "completion"
    }`;
  }
  if (mixesEncodings(operations)) {
    return "some keys or values are in UTF-8 and others aren't: save all files in UTF-8";
  }
  if (format !== "operations" && truncatedLines.length > 0 && judgement.outcome === "holds") {
    return "the file is cut off, though the part that is there has no violation";
  }
  // An operation without a response can explain a result, but can't contradict one.
  const truncatedCount =
    truncatedLines.filter(({ mayExplainViolation }) => mayExplainViolation).length;
  if (truncatedCount === 0 || judgement.outcome !== "violated") return null;
  return `${plural(truncatedCount, "file")} ended in the middle of a line, which may be the ` +
    "missing piece";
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
