/**
 * A workload defines the requests that clients send and the form of the replies. The checkers
 * decide whether the replies are correct.
 */

import type { Body } from "../messages.ts";
import type { Request } from "../run_record.ts";

/** A request without its `msg_id`. */
export type RequestBody = Request["body"];

/**
 * The steps of one operation. The generator yields each request and receives its reply, or null
 * after an error or a timeout.
 */
export type OperationSteps = Generator<RequestBody, void, Body | null>;

/** An operation that any client of a node can run. */
export type ClientOperation = (client: string, node: number) => OperationSteps;

/** A field that a reply must have. */
export interface ReplyField {
  readonly name: string;
  /** Describes the expected value, such as "a whole number". */
  readonly expected: string;
  isValid(value: unknown, request: RequestBody): boolean;
}

export interface Workload {
  /** The required field of the reply, by request type. Some replies have no required field. */
  readonly fields: Readonly<Record<string, ReplyField>>;
  /** Draws the next operation at random. The choice doesn't depend on any reply. */
  draw(): ClientOperation;
  /** The request that each node receives after `init`. */
  readonly setUp?: RequestBody;
  /**
   * The operation that polls each node's state until it converges. Only eventually consistent
   * workloads have one.
   */
  readonly finalOperation?: ClientOperation;
  /** The error codes that are valid results, by request type. */
  readonly validErrorCodes?: Readonly<Record<string, readonly number[]>>;
  /** Whether a node gets its next request only after it has replied to the previous one. */
  readonly isSequential?: boolean;
}

/** Creates an operation with a single request. */
export function singleRequest(request: RequestBody): ClientOperation {
  return function* () {
    yield request;
  };
}

export function anyField(name: string): ReplyField {
  return { name, expected: "any value", isValid: () => true };
}

export function integerField(name: string): ReplyField {
  return { name, expected: "a whole number", isValid: Number.isSafeInteger };
}

export function listField(name: string): ReplyField {
  return { name, expected: "a list", isValid: (value) => isListOf(value, () => true) };
}

/**
 * Whether a value is a list of valid items. Null counts as empty, because Go encodes a nil slice
 * that way.
 */
export function isListOf(value: unknown, isValid: (item: unknown) => boolean): boolean {
  return value === null || Array.isArray(value) && value.every(isValid);
}

/** Like `isListOf`, for the values of an object. */
export function isMapOf(value: unknown, isValid: (item: unknown) => boolean): boolean {
  return value === null ||
    value instanceof Object && !Array.isArray(value) && Object.values(value).every(isValid);
}
