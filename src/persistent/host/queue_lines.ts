/**
 * The lines of a participant's queue file, format 1.
 *
 * ```text
 * # mpcomm queue 1 for ID
 * +<tab>REQUEST<tab>stored by the coordinator
 * ?<tab>REQUEST<tab>sent, but not known to be stored
 * -<tab>REQUEST<tab>not sent yet
 * ```
 *
 * Texts are written as in the log. A line's mark is changed in place: one byte can't be torn, and
 * needs no room on a full disk.
 *
 * @module
 */

import { MAX_TEXT_BYTES, type MemberId } from "../protocol/messages.ts";
import type { QueuedMessage } from "../protocol/participant_queue.ts";
import { formatPayload, parsePayload } from "./participant_log_line.ts";

const FORMAT = 1;
const NEWLINE = 10;

/** What has become of a message. */
export const MARKS = { waiting: "-", tried: "?", done: "+" } as const;

/** How much of a file tells whether it is a queue. */
export const TITLE_BYTES = 400;

/** What a queue file says. */
export interface QueueContent {
  /** The messages that aren't done, each with the position of its mark. */
  readonly waiting: readonly { readonly message: QueuedMessage; readonly offset: number }[];
  /** Bytes in whole lines; a crash tore off anything after them. */
  readonly length: number;
}

const decoder = new TextDecoder();

/** The first line, with its line break. */
export function formatQueueTitle(id: MemberId): string {
  return `# mpcomm queue ${FORMAT} for ${id}\n`;
}

/** A message's line, with its line break. */
export function formatQueueLine({ request, payload, isTried }: QueuedMessage): string {
  return `${isTried ? MARKS.tried : MARKS.waiting}\t${request}\t${formatPayload(payload)}\n`;
}

/** @throws {SyntaxError} in a few words, unless these bytes begin this member's queue, or are none. */
export function checkQueueTitle(head: Uint8Array, id: MemberId): void {
  if (head.length === 0) return;
  const [, format, rest = ""] = /^# mpcomm queue (\d+) (.*)\r?\n/.exec(decoder.decode(head)) ?? [];
  if (format !== undefined && Number(format) > FORMAT) {
    throw new SyntaxError(
      `it is a queue of format ${format}, which needs a later version of mpcomm`,
    );
  }
  const owner = /^for (\S+)$/.exec(rest)?.[1];
  if (owner === undefined) {
    throw new SyntaxError("it isn't the queue of a participant: move it away");
  }
  if (owner !== id) throw new SyntaxError(`it is the queue of ${owner}, not of ${id}`);
}

/** Reads a file whose title was checked.
 *
 * @throws {SyntaxError} in a few words, if a line is damaged, and not by a crash. */
export function parseQueue(bytes: Uint8Array): QueueContent {
  const waiting: QueueContent["waiting"][number][] = [];
  let offset = bytes.indexOf(NEWLINE) + 1;
  for (let number = 2;; number++) {
    const end = bytes.indexOf(NEWLINE, offset) + 1;
    const line = bytes.subarray(offset, end);
    // A machine's crash may leave zeros for what wasn't on disk yet, which is only the last line.
    if (end === 0 || end === bytes.length && line.includes(0)) return { waiting, length: offset };
    const text = decoder.decode(line);
    if (text.trim() !== "") {
      const [, mark, request, escaped] = /^([-?+])\t([!-~]{1,64})\t([^\0\r\n]*)\r?\n$/.exec(text) ??
        [];
      const payload = parsePayload(escaped ?? "");
      if (request === undefined || payload.length > MAX_TEXT_BYTES) {
        throw new SyntaxError(`line ${number} is damaged: mend or delete that line`);
      }
      const message = { request, payload, isTried: mark === MARKS.tried };
      if (mark !== MARKS.done) waiting.push({ message, offset });
    }
    offset = end;
  }
}
