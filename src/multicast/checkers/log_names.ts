/**
 * Checkers refer to processes by number. If the logs identify processes by name, this module
 * replaces the numbers with those names in the verdicts' texts.
 */

import { PROPERTIES, type Property, type Verdict } from "./verdict.ts";

/** The processes' names in the logs, by number; null if the logs use the same numbers. */
export type LogNames = readonly string[] | null;

/** Replaces the process numbers in a text with the names from the logs. */
export function withLogNames(text: string, names: LogNames): string {
  if (names === null) return text;
  return text.replace(
    /\b(process )(\d+)\b|\b(\d+)(:\d+)\b/g,
    (match, prefix: string | undefined, process: string, sender: string, seq: string) => {
      const name = names[Number(process ?? sender)];
      if (name === undefined) return match;
      return prefix === undefined ? `${name}${seq}` : `${prefix}${name}`;
    },
  );
}

/** Returns the verdicts with the logs' names instead of process numbers. */
export function verdictsWithLogNames(
  verdicts: Readonly<Record<Property, Verdict>>,
  names: LogNames,
): Readonly<Record<Property, Verdict>> {
  if (names === null) return verdicts;
  return Object.fromEntries(
    PROPERTIES.map((property) => {
      const { witness, reason, ...verdict } = verdicts[property];
      return [property, {
        ...verdict,
        witness: witness && { ...witness, sentence: withLogNames(witness.sentence, names) },
        reason: reason && withLogNames(reason, names),
      }];
    }),
  ) as Record<Property, Verdict>;
}
