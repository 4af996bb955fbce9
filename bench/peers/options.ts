/** Options that several benchmark programs have. */

import { UsageError } from "../../scripts/command_line.ts";

/** Parses the value of `--runs`, or of a similar option. */
export function parseRuns(text: string, option = "--runs"): number {
  if (!/^[1-9]\d?$/.test(text)) throw new UsageError(`${option} must be between 1 and 99`);
  return Number(text);
}

/** Parses the value of `--only` or a similar option: a comma-separated list of some of `names`. */
export function parseOnly<Name extends string>(
  text: string,
  names: readonly Name[],
  option = "--only",
): Name[] {
  return text.split(",").map((word) => {
    const name = names.find((each) => each === word);
    if (name !== undefined) return name;
    throw new UsageError(`${option}: "${word}" is not one of ${names.join(", ")}`);
  });
}
