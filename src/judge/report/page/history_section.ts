/** The section of `judge`'s report: a history's verdict and timelines, and a table to choose one. */

import { formatInteger } from "../../../base/plural.ts";
import {
  captionedTable,
  type Child,
  h,
  sectionElement,
  tableHead,
  whenLaidOut,
} from "../../../report/page/elements.ts";
import type { PageContext } from "../../../report/page/section.ts";
import { createOutcomeMark } from "../../../report/page/verdict/outcome_mark.ts";
import { createViolationBanner } from "../../../report/page/verdict/violation_banner.ts";
import type { HistoryReport, ReportedHistory } from "../history_report.ts";
import { withNoun } from "./timeline_drawing.ts";
import { createTimelineFigure } from "./timeline_figure.ts";

/** The report opens at the first history with the worst outcome. */
const OUTCOMES_WORST_FIRST = ["violated", "inconclusive", "holds"] as const;

const COUNTED = { violated: "violated", inconclusive: "inconclusive", holds: "passed" } as const;

export function historySection({ report }: PageContext): HTMLElement | null {
  const histories = (report.historyReport as HistoryReport | undefined)?.histories ?? [];
  if (histories.length === 0) return null;
  if (histories.length === 1) {
    return sectionElement("verdict", "Verdict", ...createHistory(histories[0]!));
  }
  const panel = h("div", { class: "history-panel" });
  const show = (history: ReportedHistory) =>
    panel.replaceChildren(h("div", {}, h("h3", {}, history.name), ...createHistory(history)));
  return sectionElement(
    "verdict",
    "Verdicts",
    h("div", { class: "history-columns" }, createChooser(histories, show), panel),
  );
}

function createHistory(history: ReportedHistory): Child[] {
  const { outcome, verdict, notes, timeLabel, timelines } = history;
  const explanation = timelines[0]?.explanation ?? null;
  const headline = `${verdict}${explanation === null ? "." : ":"}`;
  const prose = (text: string | null) => text === null ? null : h("p", { class: "prose" }, text);
  return [
    outcome === "violated" ? createViolationBanner({ headline, detail: explanation }) : h(
      "p",
      { class: `history-verdict ${outcome}` },
      createOutcomeMark(outcome, true, headline),
      explanation === null ? null : ` ${explanation}`,
    ),
    notes.length === 0 ? null : h("p", { class: "history-notes" }, notes.join(" ")),
    ...timelines.flatMap((timeline, i) => [
      h(
        "h3",
        {},
        timeline.key === null ? "Transactions" : `Operations on ${withNoun("key", timeline.key)}`,
      ),
      i === 0 ? null : prose(timeline.explanation),
      createTimelineFigure(timeline, timeLabel),
    ]),
  ];
}

/** Creates the table of histories, and shows the initial one. */
function createChooser(
  histories: readonly ReportedHistory[],
  show: (history: ReportedHistory) => void,
): HTMLElement {
  const folder = commonFolder(histories.map(({ name }) => name));
  const hasSeveralModels = new Set(histories.flatMap(({ model }) => model ?? [])).size > 1;
  const rows = histories.map(({ name, model, outcome, verdict }, i) =>
    h(
      "tr",
      { onclick: () => select(i) },
      h(
        "th",
        { scope: "row" },
        h("button", { type: "button", class: "link" }, name.slice(folder.length)),
      ),
      hasSeveralModels ? h("td", { class: "muted history-model" }, model ?? "–") : null,
      h("td", {}, createOutcomeMark(outcome, false, verdict)),
    )
  );
  const select = (index: number) => {
    for (const [i, row] of rows.entries()) row.ariaCurrent = i === index ? "true" : null;
    show(histories[index]!);
  };
  const head = tableHead(["history", ...hasSeveralModels ? ["model"] : [], "verdict"]);
  const caption = "The histories. Select one to draw it.";
  const table = captionedTable("data", caption, head, h("tbody", {}, ...rows));
  const box = h("div", { class: "history-list" }, table);
  const groups = OUTCOMES_WORST_FIRST
    .map((outcome) => histories.filter((history) => history.outcome === outcome))
    .filter((group) => group.length > 0);
  const initial = histories.indexOf(groups[0]![0]!);
  select(initial);
  whenLaidOut(box, () => box.scrollTo(0, rows[initial]!.offsetTop - box.clientHeight / 2));
  const counts = groups.map((group) => {
    const { outcome } = group[0]!;
    return createOutcomeMark(outcome, true, `${formatInteger(group.length)} ${COUNTED[outcome]}`);
  });
  return h("div", {}, h("p", { class: "history-links" }, ...counts), box);
}

/** Returns the longest folder that all the paths start with, including its last separator. */
function commonFolder(paths: readonly string[]): string {
  const parent = (path: string) => path.replace(/[^/\\]*[/\\]?$/, "");
  let folder = parent(paths[0]!);
  while (!paths.every((path) => path.startsWith(folder))) folder = parent(folder);
  return folder;
}
