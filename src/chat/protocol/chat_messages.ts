/** The messages of a chat, before encoding, and the events that it reports to its user. */

import type { NamedGroupEvent } from "../../multicast/protocol/discovery/named_group_events.ts";

/** A line of the chat, as its sender multicasts it. */
export interface ChatLine {
  /** The sender's sequence number. It starts at 1 and continues across views. */
  readonly seq: number;
  readonly text: string;
}

export interface SentLine extends ChatLine {
  /** The sender's member ID. */
  readonly sender: number;
  readonly name: string;
}

/** The state that a joiner receives. */
export interface ChatState {
  /** The latest lines. */
  readonly lines: readonly SentLine[];
  /** The number of lines that each process has sent, by ID. */
  readonly counts: ReadonlyMap<number, number>;
}

/** Encodes and decodes lines and states. The wire layer implements it. */
export interface ChatCodec {
  /** @throws {RangeError} The line is too long. */
  encodeLine(line: ChatLine): Uint8Array;
  /**
   * Returns null for a malformed line. The result must depend on the bytes alone, so that all
   * members ignore the same lines.
   */
  decodeLine(bytes: Uint8Array): ChatLine | null;
  encodeState(state: ChatState): Uint8Array;
  /** Returns null for a malformed state. */
  decodeState(bytes: Uint8Array): ChatState | null;
}

export type ChatGroupEvent =
  | NamedGroupEvent
  /** A line, delivered in the same order at all members. */
  | {
    readonly type: "deliver";
    readonly sender: string;
    readonly seq: number;
    readonly text: string;
  }
  /** A line that was sent before this process joined. */
  | {
    readonly type: "earlier";
    readonly sender: string;
    readonly seq: number;
    readonly text: string;
  };
