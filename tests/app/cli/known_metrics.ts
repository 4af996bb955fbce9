/** All metrics that the program can have, as its modules named `*_metrics.ts` define them. */

import type { Metrics } from "../../../src/os/metrics.ts";
import { filesBelow } from "../../scripts/files_below.ts";

const SOURCE = new URL("../../../src/", import.meta.url);

export async function knownMetrics(): Promise<Metrics<never>> {
  const paths = [...await Array.fromAsync(filesBelow(SOURCE))];
  const found: Metrics<never>[] = [];
  for (const path of paths.filter((path) => path.endsWith("_metrics.ts")).sort()) {
    const module: Record<string, Metrics<never>> = await import(new URL(path, SOURCE).href);
    found.push(...Object.values(module));
  }
  return Object.assign({}, ...found);
}

/** The names of metrics in a text, such as an expression. */
export function metricsIn(text: string): string[] {
  return text.match(/\b(?:mpcomm|process)_[a-z_]+\b/g) ?? [];
}
