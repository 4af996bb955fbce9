/** The findings of a report that has no charts, such as that of a simulated group of programs. */

import { h, sectionElement } from "./elements.ts";
import type { PageContext } from "./section.ts";

/** Creates the section; null if a protocol's own section shows the findings. */
export function summarySection({ report }: PageContext): HTMLElement | null {
  const { runs, ring, gossip, persistent, testRun = null, summary } = report;
  const hasOwnSection = runs.length > 0 || (ring ?? gossip ?? persistent ?? testRun) !== null;
  if (hasOwnSection || summary.length === 0) return null;
  const sentences = summary.map((sentence) => h("p", { class: "prose" }, sentence));
  return sectionElement("verdict", "Verdict", ...sentences);
}
