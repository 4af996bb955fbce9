/** Explains the notation for messages in findings: 0:7 is the seventh message of process 0. */

import type { Terminal } from "../../cli/terminal/terminal.ts";

/** Matches a message ID: the sender's name in the logs, a colon, and a sequence number. */
const MESSAGE_ID_PATTERN = /(?<!\S)([^\s:]+):(\d+)(?=[\s.,]|$)/;
/** Matches a quoted log entry, in which 12:30 is no message ID. */
const QUOTED_TEXT = /"(?:[^"\\]|\\.)*"/g;

/** The terminals on which the notation has been explained. */
const terminalsWithExplanation = new WeakSet<Terminal>();

/**
 * Returns an explanation, without a full stop, of the first message ID in the texts; null if they
 * contain no message ID.
 */
export function explainMessageId(...texts: readonly string[]): string | null {
  for (const text of texts) {
    const [messageId, sender, seq] = MESSAGE_ID_PATTERN.exec(text.replace(QUOTED_TEXT, "")) ?? [];
    if (messageId === undefined) continue;
    const senderLabel = /^\d+$/.test(sender!) ? `process ${sender}` : sender;
    return `${messageId} is message ${seq} of ${senderLabel}`;
  }
  return null;
}

/**
 * Prints the explanation once, after the first text that contains a message ID. The explanation
 * isn't part of the results, so it is only printed if stderr is a terminal.
 */
export function explainMessageIdOnce(text: string, terminal: Terminal): void {
  const explanation = terminalsWithExplanation.has(terminal) || !terminal.isStderrTerminal
    ? null
    : explainMessageId(text);
  if (explanation === null) return;
  terminalsWithExplanation.add(terminal);
  terminal.notice(`(${explanation}.)`);
}
