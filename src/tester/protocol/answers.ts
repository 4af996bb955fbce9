/** Classifies and validates the answers that clients receive. */

import { briefJson } from "../../base/json_text.ts";
import { type Body, DEFINITE_FAILURE_CODES } from "./messages.ts";
import type { NodeError, RequestOutcome } from "./run_record.ts";
import type { RequestBody, Workload } from "./workloads/workload.ts";

/**
 * An error in a node's output, as the rest of a sentence that starts with the node's name, plus
 * advice.
 */
export type Diagnostic = Pick<NodeError, "sentence" | "advice">;

/** Returns the outcome that a well-formed answer implies. */
export function classifyAnswer(
  request: RequestBody,
  answer: Body,
  workload: Workload,
): RequestOutcome {
  if (answer.type !== "error") return "ok";
  if (workload.validErrorCodes?.[request.type]?.includes(answer.code as number)) return "ok";
  return DEFINITE_FAILURE_CODES.has(answer.code) ? "failed" : "unknown";
}

/**
 * Validates an answer. Returns null if it is well formed. Extra fields are allowed.
 *
 * @param mayFail Whether an error is an acceptable answer.
 */
export function validateAnswer(
  request: RequestBody,
  answer: Body,
  workload: Workload,
  mayFail: boolean,
): Diagnostic | null {
  const expectedType = `${request.type}_ok`;
  const invalidAnswer = (advice: string) => ({
    sentence: `answered ${briefJson(request)} with ${briefJson(answer, 160)}`,
    advice,
  });
  if (answer.type === "error" && mayFail) {
    if (Number.isSafeInteger(answer.code)) return null;
    return invalidAnswer(`An error needs a "code" that is a whole number, such as 11`);
  }
  if (answer.type !== expectedType) {
    return invalidAnswer(`The answer needs "type": "${expectedType}"`);
  }
  const field = workload.fields[request.type];
  if (field === undefined) return null;
  const value = answer[field.name];
  if (value !== undefined && field.isValid(value, request)) return null;
  return invalidAnswer(`"${expectedType}" needs a field "${field.name}" with ${field.expected}`);
}
