/**
 * What a workload is: what clients ask, and what an answer has to look like. Whether answers are
 * right is for the checkers to say.
 *
 * @module
 */

import type { Body } from "../messages.ts";
import type { Request } from "../trial_record.ts";

/** A request without its `msg_id`. */
export type Question = Request["body"];

/** What a client does in one go. It yields each question, and gets the answer; or null, if there was
 * an error, or none came in time. */
export type Steps = Generator<Question, void, Body | null>;

/** Something that any client of a node can do. */
export type Errand = (client: string, node: number) => Steps;

/** A field that an answer must have. */
export interface Field {
  readonly name: string;
  /** What it has to be: "a whole number". */
  readonly kind: string;
  fits(value: unknown, question: Question): boolean;
}

/** What clients ask. */
export interface Workload {
  /** The field of the answer, by the type of the question; some answers have none. */
  readonly fields: Readonly<Record<string, Field>>;
  /** Draws the next errand. What is drawn doesn't depend on any answer. */
  draw(): Errand;
  /** What each node is told after `init`. */
  readonly setUp?: Question;
  /** What each node is asked in the end, again and again, until things have settled. Only workloads
   * with something to settle have it. */
  readonly final?: Errand;
  /** Errors that are results, by the type of the question. */
  readonly results?: Readonly<Record<string, readonly number[]>>;
  /** Whether a node is asked nothing before it has answered its last question. */
  readonly isInTurn?: boolean;
}

/** An errand of a single question. */
export function asking(question: Question): Errand {
  return function* () {
    yield question;
  };
}

/** A field with any value. */
export function anything(name: string): Field {
  return { name, kind: "any value", fits: () => true };
}

/** A field with a whole number. */
export function whole(name: string): Field {
  return { name, kind: "a whole number", fits: Number.isSafeInteger };
}

/** A field with a list. */
export function list(name: string): Field {
  return { name, kind: "a list", fits: (value) => isListOf(value, () => true) };
}

/** Whether all items fit. Null counts as empty: that is how Go writes a list that was never made. */
export function isListOf(value: unknown, fits: (item: unknown) => boolean): boolean {
  return value === null || Array.isArray(value) && value.every(fits);
}

/** The same for the values of an object. */
export function isMapOf(value: unknown, fits: (item: unknown) => boolean): boolean {
  return value === null ||
    value instanceof Object && !Array.isArray(value) && Object.values(value).every(fits);
}
