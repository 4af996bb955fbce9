/** Encodes messages as one flat array of time, sender and payload, on the wire and in stores. */

import type { MsgpackWriter } from "../../codec/msgpack_writer.ts";
import { bytes, type Check, integer } from "../../codec/validation.ts";
import {
  isMemberId,
  MAX_ID_LENGTH,
  MAX_PAYLOAD_BYTES,
  type MemberId,
  type Message,
} from "../protocol/messages.ts";

export const memberId: Check<MemberId> = (value, field) => {
  if (typeof value === "string" && isMemberId(value)) return value;
  throw new TypeError(
    `Field ${field} must be 1 to ${MAX_ID_LENGTH} characters without spaces and control characters`,
  );
};

const time = integer(0, Number.MAX_SAFE_INTEGER);
const payload = bytes(MAX_PAYLOAD_BYTES);

/**
 * The maximum overhead of a message: a time, a sender of 64 characters, and the length prefixes.
 */
export const MESSAGE_HEADER_BYTES = 9 + (2 + 3 * MAX_ID_LENGTH) + 5;

/**
 * Writes the columns of the messages from index `from` up to but excluding `end`, without building
 * an intermediate array.
 */
export function writeColumns(
  out: MsgpackWriter,
  messages: readonly Message[],
  from: number,
  end: number,
): void {
  out.array(3 * (end - from));
  for (let i = from; i < end; i++) {
    const { at, sender, payload } = messages[i]!;
    out.number(at);
    out.text(sender);
    out.binary(payload);
  }
}

export function toColumns(messages: readonly Message[]): unknown[] {
  const columns: unknown[] = [];
  for (const { at, sender, payload } of messages) columns.push(at, sender, payload);
  return columns;
}

/**
 * Converts decoded columns to messages, numbered from `first`.
 *
 * @throws {TypeError} naming the invalid element.
 */
export function fromColumns(first: number, columns: readonly unknown[]): Message[] {
  const result: Message[] = [];
  // Consecutive messages often have the same sender, which is then validated only once.
  let sender: MemberId | undefined;
  let i = 0;
  try {
    while (i < columns.length) {
      const at = time(columns[i], "");
      if (columns[++i] !== sender || sender === undefined) sender = memberId(columns[i], "");
      result.push({ seq: first + result.length, at, sender, payload: payload(columns[++i], "") });
      i++;
    }
  } catch (error) {
    // Build the element's name only on failure, since building it costs more than the validation.
    throw new TypeError((error as Error).message.replace("Field ", `Field messages[${i}]`));
  }
  return result;
}
