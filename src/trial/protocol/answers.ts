/**
 * What an answer means to the client that asked, and what is wrong with its form.
 *
 * @module
 */

import { briefText } from "../../core/protocol/json_text.ts";
import { type Body, DEFINITE_CODES } from "./messages.ts";
import type { RequestOutcome, Trouble } from "./trial_record.ts";
import type { Question, Workload } from "./workloads/workload.ts";

/** What is wrong with a line, as the rest of a sentence that begins with its node; and what to do. */
export type Complaint = Pick<Trouble, "sentence" | "advice">;

/** What an answer says about its request, if it is well formed. */
export function outcomeOf(question: Question, answer: Body, workload: Workload): RequestOutcome {
  if (answer.type !== "error") return "ok";
  if (workload.results?.[question.type]?.includes(answer.code as number)) return "ok";
  return DEFINITE_CODES.has(answer.code) ? "failed" : "unknown";
}

/** What is wrong with the form of an answer; null if nothing is. More fields than needed are fine.
 *
 * @param mayFail Whether an error is an answer, too. */
export function complaintAbout(
  question: Question,
  answer: Body,
  workload: Workload,
  mayFail: boolean,
): Complaint | null {
  const wanted = `${question.type}_ok`;
  const because = (advice: string) => ({
    sentence: `answered ${briefText(question)} with ${briefText(answer, 160)}`,
    advice,
  });
  if (answer.type === "error" && mayFail) {
    if (Number.isSafeInteger(answer.code)) return null;
    return because(`An error needs a "code" that is a whole number, such as 11`);
  }
  if (answer.type !== wanted) return because(`The answer needs "type": "${wanted}"`);
  const field = workload.fields[question.type];
  if (field === undefined) return null;
  const value = answer[field.name];
  if (value !== undefined && field.fits(value, question)) return null;
  return because(`"${wanted}" needs a field "${field.name}" with ${field.kind}`);
}
