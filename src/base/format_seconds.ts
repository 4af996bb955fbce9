import type { Millis } from "./process.ts";

/** Formats a time or a duration with a fixed number of decimals: "1.203 s". */
export function formatSeconds(ms: Millis, digits = 3): string {
  return `${(ms / 1000).toFixed(digits)} s`;
}
