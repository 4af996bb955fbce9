/** Explains the notation for messages in findings: 0:7 is the seventh message of process 0. */

import type { Terminal } from "../../cli/terminal/terminal.ts";

/** Matches a sender, as the logs name it, and a sequence number. */
const NAME = /(?<!\S)([^\s:]+):(\d+)(?=[\s.,]|$)/;

/** The terminals on which the notation has been explained. */
const explainedOn = new WeakSet<Terminal>();

/**
 * Explains the first message name in the texts, without a full stop. Returns null if there is no
 * name.
 */
export function explainName(...texts: readonly string[]): string | null {
  for (const text of texts) {
    const [name, sender, seq] = NAME.exec(text) ?? [];
    if (name === undefined) continue;
    const from = /^\d+$/.test(sender!) ? `process ${sender}` : sender;
    return `${name} is message ${seq} of ${from}`;
  }
  return null;
}

/**
 * Prints the explanation once, after the first text that has a name. Only attended terminals get
 * it, because it isn't part of the results.
 */
export function explainNameOnce(text: string, terminal: Terminal): void {
  const explained = explainedOn.has(terminal) || !terminal.isStderrTerminal
    ? null
    : explainName(text);
  if (explained === null) return;
  explainedOn.add(terminal);
  terminal.notice(`(${explained}.)`);
}
