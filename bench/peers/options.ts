/** Options that several benchmark programs have. */

import { UsageError } from "../../scripts/command_line.ts";

/** Parses the value of `--runs`. */
export function parseRuns(text: string): number {
  if (!/^[1-9]\d?$/.test(text)) throw new UsageError("--runs must be between 1 and 99");
  return Number(text);
}

/** Parses the value of `--only` or a similar option: a comma-separated list of some of `names`. */
export function parseOnly(text: string, names: readonly string[], option = "--only"): string[] {
  const chosen = text.split(",");
  const unknown = chosen.find((name) => !names.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(`${option}: "${unknown}" is not one of ${names.join(", ")}`);
  }
  return chosen;
}
