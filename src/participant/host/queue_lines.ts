/**
 * The line format of a participant's queue file, version 1.
 *
 * ```text
 * # mpcomm queue 1 for ID
 * +<tab>REQUEST<tab>stored by the coordinator
 * ?<tab>REQUEST<tab>sent, but not known to be stored
 * -<tab>REQUEST<tab>not sent yet
 * ```
 *
 * Texts are escaped as in the log. A line's status byte is updated in place: a one-byte write can't
 * be torn, and needs no space on a full disk.
 */

import { MAX_PAYLOAD_BYTES, type MemberId } from "../../persistent/protocol/messages.ts";
import type { QueuedMessage } from "../../persistent/protocol/participant_queue.ts";
import { formatPayload, parsePayload } from "./participant_log_line.ts";

const QUEUE_FORMAT = 1;
const NEWLINE = 10;

/** The status byte at the start of a line. */
export const STATUS_BYTES = { waiting: "-", tried: "?", done: "+" } as const;

export const MAX_QUEUE_HEADER_BYTES = 400;

export interface QueueContent {
  /**
   * The messages that the coordinator isn't known to have stored, each with the offset of its
   * status byte.
   */
  readonly waiting: readonly { readonly message: QueuedMessage; readonly offset: number }[];
  /** The total length of the complete lines, in bytes. Anything after them is a torn write. */
  readonly length: number;
}

const decoder = new TextDecoder();

/** Formats the first line, including the line break. */
export function formatQueueHeader(id: MemberId): string {
  return `# mpcomm queue ${QUEUE_FORMAT} for ${id}\n`;
}

/** Formats a message, including the line break. */
export function formatQueueLine({ request, payload, mayHaveBeenSent }: QueuedMessage): string {
  return `${mayHaveBeenSent ? STATUS_BYTES.tried : STATUS_BYTES.waiting}\t${request}\t${
    formatPayload(payload)
  }\n`;
}

/**
 * @throws {SyntaxError} with a short reason, unless `head` is empty or starts with this member's
 * queue header.
 */
export function checkQueueHeader(head: Uint8Array, id: MemberId): void {
  if (head.length === 0) return;
  const [, formatVersion, rest = ""] =
    /^# mpcomm queue (\d+) (.*)\r?\n/.exec(decoder.decode(head)) ?? [];
  if (formatVersion !== undefined && Number(formatVersion) > QUEUE_FORMAT) {
    throw new SyntaxError(
      `it is a queue of format ${formatVersion}, which needs a later version of mpcomm`,
    );
  }
  const owner = /^for (\S+)$/.exec(rest)?.[1];
  if (owner === undefined) {
    throw new SyntaxError("it isn't the queue of a participant: move it elsewhere");
  }
  if (owner !== id) throw new SyntaxError(`it is the queue of ${owner}, not of ${id}`);
}

/**
 * Parses a file whose header has been checked.
 *
 * @throws {SyntaxError} with a short reason, if a line has damage that a crash can't have caused.
 */
export function parseQueue(bytes: Uint8Array): QueueContent {
  const waiting: QueueContent["waiting"][number][] = [];
  let offset = bytes.indexOf(NEWLINE) + 1;
  for (let lineNumber = 2;; lineNumber++) {
    const end = bytes.indexOf(NEWLINE, offset) + 1;
    const line = bytes.subarray(offset, end);
    // A machine crash may leave zeros in place of unsynced data. Only the last line can be
    // unsynced.
    if (end === 0 || end === bytes.length && line.includes(0)) return { waiting, length: offset };
    const text = decoder.decode(line);
    if (text.trim() !== "") {
      const [, status, request, escaped] =
        /^([-?+])\t([!-~]{1,64})\t([^\0\r\n]*)\r?\n$/.exec(text) ??
          [];
      const payload = parsePayload(escaped ?? "");
      if (request === undefined || payload.length > MAX_PAYLOAD_BYTES) {
        throw new SyntaxError(`line ${lineNumber} is damaged: fix or delete that line`);
      }
      const message = { request, payload, mayHaveBeenSent: status === STATUS_BYTES.tried };
      if (status !== STATUS_BYTES.done) waiting.push({ message, offset });
    }
    offset = end;
  }
}
