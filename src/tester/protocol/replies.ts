/** Classifies and validates the replies that clients receive. */

import { briefJson } from "../../base/json_text.ts";
import { type Body, DEFINITE_FAILURE_CODES } from "./messages.ts";
import type { NodeError, RequestOutcome } from "./run_record.ts";
import type { RequestBody, Workload } from "./workloads/workload.ts";

/**
 * Describes an error in a node's output, with advice. `sentence` omits its subject: the node's name
 * is prepended later.
 */
export type Diagnostic = Pick<NodeError, "sentence" | "advice">;

/** Returns the outcome that a well-formed reply implies. */
export function classifyReply(
  request: RequestBody,
  reply: Body,
  workload: Workload,
): RequestOutcome {
  if (reply.type !== "error") return "ok";
  if (workload.validErrorCodes?.[request.type]?.includes(reply.code as number)) return "ok";
  return DEFINITE_FAILURE_CODES.has(reply.code) ? "failed" : "unknown";
}

const COMMON_FIELDS: readonly string[] = ["type", "in_reply_to", "msg_id"];

/** Returns a field of a successful reply that its type doesn't have, if there is one. */
export function findExtraField(
  request: RequestBody,
  reply: Body,
  workload: Workload,
): string | undefined {
  if (reply.type === "error") return undefined;
  const ownField = workload.fields[request.type]?.name;
  return Object.keys(reply).find((name) => name !== ownField && !COMMON_FIELDS.includes(name));
}

/**
 * Validates a reply. Returns null if it is well formed. Extra fields are allowed.
 *
 * @param mayFail Whether an error is an acceptable reply.
 */
export function validateReply(
  request: RequestBody,
  reply: Body,
  workload: Workload,
  mayFail: boolean,
): Diagnostic | null {
  const expectedType = `${request.type}_ok`;
  const invalidReply = (advice: string) => ({
    sentence: `answered ${briefJson(request)} with ${briefJson(reply, 160)}`,
    advice,
  });
  if (reply.type === "error" && mayFail) {
    if (Number.isSafeInteger(reply.code)) return null;
    return invalidReply(`An error needs a "code" that is a whole number, such as 11`);
  }
  if (reply.type !== expectedType) {
    return invalidReply(`The answer needs "type": "${expectedType}"`);
  }
  const field = workload.fields[request.type];
  if (field === undefined) return null;
  const value = reply[field.name];
  if (value !== undefined && field.isValid(value, request)) return null;
  return invalidReply(`"${expectedType}" needs a field "${field.name}" with ${field.expected}`);
}
