/**
 * The greeting of chat releases without view changes. Those releases and current ones can't share a
 * chat, and the greeting lets both sides detect that. The format is in docs/PROTOCOL.md.
 */

import { MAX_GROUP_SIZE } from "../../base/process.ts";
import { decodeValue, encodeValue } from "../../codec/msgpack.ts";
import { DATAGRAM_VERSION, numbered, Tuple } from "../../codec/tuples.ts";
import { integer, inUtf8, text } from "../../codec/validation.ts";
import { MAX_SEQ } from "../../multicast/protocol/frame.ts";

const KIND = 8;

export interface OldGreeting {
  /** Identifies the list of members: 1 to 2^32 - 1. */
  readonly group: number;
  readonly name: string;
  readonly id: number;
  readonly host: string;
  readonly port: number;
  /**
   * `outside`: the process is looking for a chat. `gone`: it takes no part. `released` answers
   * `gone`.
   */
  readonly state: "outside" | "inside" | "gone" | "barred" | "released" | "taken" | "stuck";
  readonly chat: number;
  readonly size: number;
}

const greetings = new Tuple<OldGreeting>({
  group: integer(1, MAX_SEQ),
  name: inUtf8(text(1, 64)),
  id: integer(1, MAX_SEQ),
  host: text(1, 64),
  port: integer(1, 65_535),
  state: numbered(["outside", "inside", "gone", "barred", "released", "taken", "stuck"]),
  chat: integer(0, MAX_SEQ),
  size: integer(0, MAX_GROUP_SIZE),
});

/** The fields follow the format version and the kind. */
const FIELDS_AT = 2;

export function isOldGreeting(bytes: Uint8Array): boolean {
  return bytes[0] === 0x9a && bytes[1] === DATAGRAM_VERSION && bytes[2] === KIND;
}

export function encodeOldGreeting(greeting: OldGreeting): Uint8Array {
  return encodeValue(greetings.write(greeting, [DATAGRAM_VERSION, KIND])).slice();
}

/** Decodes a datagram for which {@linkcode isOldGreeting} holds; null if it is malformed. */
export function decodeOldGreeting(bytes: Uint8Array): OldGreeting | null {
  try {
    return greetings.read(decodeValue(bytes) as unknown[], FIELDS_AT);
  } catch {
    return null;
  }
}
