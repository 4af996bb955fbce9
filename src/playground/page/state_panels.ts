/** The panels that show a snapshot: the logs, the inside of each process, and the verdicts. */

import { propertyTitle } from "../../base/property_title.ts";
import { capitalize } from "../../report/model/formats.ts";
import { h, sectionElement, tableRow } from "../../report/page/elements.ts";
import { createOutcomeMark } from "../../report/page/verdict/outcome_mark.ts";
import { computeBalance } from "../model/account.ts";
import { findMessageTexts, hasAccount } from "../model/lessons.ts";
import type { ProcessState, Snapshot, Verdict } from "../model/run_state.ts";
import { type Scenario, SCENES } from "../model/scenario.ts";
import type { Guide } from "./guide.ts";
import type { Player } from "./player.ts";
import { chipElement, colorStyle, setText, syncChildren } from "./widgets.ts";

/** A longer queue shows its head, and the number of other entries. */
const MAX_QUEUE_CHIPS = 3;

/** Countdowns move in steps, so that a card isn't rendered in every frame. */
const COUNTDOWN_STEP_MS = 10;

/** Names the runs whose snapshots a frame has. */
function nameRuns({ scene, order, comparedOrder, bug }: Scenario): string[] {
  const name = scene === "order" ? order : "this run";
  return [
    bug === null ? name : `${name} with the bug`,
    ...(comparedOrder === null ? [] : [comparedOrder]),
  ];
}

export function logsPanel(player: Player): HTMLElement {
  const tables = h("div");
  const legend = h("p", { class: "legend muted" });
  const title = h("span");
  const flagKey = h("small", { class: "flag-key muted" });
  const section = sectionElement("logs", "", tables, legend);
  section.firstElementChild!.append(title, flagKey);
  player.onFrame(({ scenario, snapshots }) => {
    const { logTitle, logLegend, flagLegend } = SCENES[scenario.scene];
    const hasTexts = Object.keys(findMessageTexts(scenario)).length > 0;
    const hasBalances = hasAccount(scenario);
    setText(title, hasBalances ? `${logTitle} and balances` : logTitle);
    const hasFlags = snapshots[0]!.processes.some(({ log }) => log.some((chip) => chip.isFlagged));
    setText(flagKey, hasFlags ? `✗ ${flagLegend}` : "");
    // The legend explains the messages' IDs.
    setText(legend, hasTexts ? "" : logLegend);
    section.classList.toggle("texts", hasTexts);
    const captions = snapshots.length > 1 ? nameRuns(scenario) : [null];
    syncChildren(tables, captions, (caption) =>
      h(
        "div",
        {},
        caption === null ? null : h("h3", {}, caption),
        h("div", {
          class: "log-table",
          tabindex: 0,
          role: "group",
          "aria-label": caption ?? "Logs",
        }),
      ));
    for (const [i, { processes }] of snapshots.entries()) {
      const table = tables.children[i]!.lastElementChild!;
      updateLogs(table, processes);
      updateBalances(table, hasBalances ? processes : []);
    }
  });
  return section;
}

/** Updates the logs, and scrolls to their end whenever the longest one has changed its length. */
function updateLogs(table: Element, processes: readonly ProcessState[]): void {
  const listLogs = () => [...table.children].map((row) => row.children[1]!);
  const countRounds = () => Math.max(...listLogs().map((log) => log.childElementCount));
  const previousRounds = countRounds();
  syncChildren(
    table,
    processes.map(({ name }) => name),
    (name) =>
      h("div", {}, h("strong", {}, name), h("div", { class: "log" }), h("b", { class: "balance" })),
  );
  for (const [i, log] of listLogs().entries()) syncChildren(log, processes[i]!.log, chipElement);
  if (countRounds() !== previousRounds) table.scrollLeft = table.scrollWidth;
}

/** A balance is flagged if another process has got a different one from the same messages. */
function updateBalances(table: Element, processes: readonly ProcessState[]): void {
  const accounts = processes.map(({ log }) => ({
    balance: computeBalance(log),
    messages: log.map(({ text }) => text).sort().join(),
  }));
  for (const [i, { lastElementChild: cell }] of [...table.children].entries()) {
    const own = accounts[i];
    const differs = accounts.some(({ messages, balance }) =>
      messages === own?.messages && balance !== own.balance
    );
    setText(cell!, String(own?.balance ?? ""));
    cell!.classList.toggle("wrong", differs);
  }
}

/** The measures without the verdicts, for a lesson. */
export function costPanel(player: Player, guide: Guide): HTMLElement {
  const values = h("div", { class: "values" });
  player.onFrame(({ snapshots }) => {
    syncChildren(values, guide.layout === null ? [] : snapshots[0]!.measures, renderValue);
  });
  return sectionElement("cost", "Cost", values);
}

function renderValue([name, value]: readonly [string, string], isMarked = false): HTMLElement {
  return h(isMarked ? "mark" : "span", {}, `${name}: `, h("b", {}, value));
}

export function processesPanel(player: Player, guide: Guide): HTMLElement {
  const cards = h("div", { class: "cards" });
  player.onFrame(({ scenario, snapshots }) => {
    const { queueTitle } = SCENES[scenario.scene];
    const { card: focusedCard, variable } = guide.layout?.focus ?? {};
    const items = snapshots[0]!.processes.map(({ log: _, countdown, ...state }, machine) => ({
      queueTitle,
      ...state,
      markedFact: machine === focusedCard ? variable : undefined,
      // The note would give the answer away.
      note: guide.isAskingForPrediction ? null : state.note,
      countdown: countdown &&
        { ...countdown, leftMs: countdown.leftMs - countdown.leftMs % COUNTDOWN_STEP_MS },
    }));
    syncChildren(cards, items, renderCard);
    for (const [machine, card] of [...cards.children].entries()) {
      card.classList.toggle("unfocused", machine !== (focusedCard ?? machine));
    }
  });
  return sectionElement("inside", "Inside each process", cards);
}

function renderCard(
  state: Omit<ProcessState, "log"> & {
    readonly queueTitle: string;
    readonly markedFact: string | undefined;
  },
): HTMLElement {
  const { name, process, status, facts, countdown, queue, queueTitle, markedFact, note } = state;
  const omittedCount = queue.length - MAX_QUEUE_CHIPS;
  return h(
    "article",
    { class: status, style: colorStyle(process), "aria-label": name },
    h(
      "div",
      { class: "values" },
      h("h3", {}, status === "running" ? name : `${name} (${status})`),
      ...facts.map((fact) => renderValue(fact, fact[0] === markedFact)),
    ),
    h(
      "p",
      { class: "queue" },
      h("span", { class: "muted" }, queue.length === 0 ? `${queueTitle}: empty` : `${queueTitle}:`),
      ...queue.slice(0, MAX_QUEUE_CHIPS).map(chipElement),
      omittedCount > 0 ? `+${omittedCount}` : null,
      countdown && h(
        "label",
        {},
        `${countdown.name}: ${(countdown.leftMs / 1000).toFixed(2)} s `,
        h("progress", { value: countdown.leftMs, max: countdown.totalMs }),
      ),
    ),
    h("p", { class: "note" }, note),
  );
}

export function verdictsPanel(player: Player): HTMLElement {
  const head = h("tr");
  const verdictRows = h("tbody");
  const measureRows = h("tbody");
  const witnesses = h("ul", { class: "witnesses" });
  player.onFrame(({ scenario, snapshots, isOver }) => {
    const names = nameRuns(scenario);
    syncChildren(head, ["", ...names], (name) => h(name === "" ? "td" : "th", {}, name));
    const properties = new Set(
      snapshots.flatMap(({ verdicts }) => verdicts.map(({ property }) => property)),
    );
    const rows = [...properties].map((property) => ({
      property,
      isOver,
      verdicts: snapshots.map(({ verdicts }) =>
        verdicts.find((verdict) => verdict.property === property)
      ),
    }));
    syncChildren(
      verdictRows,
      rows,
      ({ property, verdicts }) =>
        tableRow(
          propertyTitle(property),
          verdicts.map((verdict) => renderVerdict(verdict, isOver)),
        ),
    );
    const valuesByRun = snapshots.map(({ measures }) => new Map(measures));
    const measureNames = new Set(valuesByRun.flatMap((values) => [...values.keys()]));
    const measures = Array.from(measureNames, (name) => ({
      name,
      values: valuesByRun.map((values) => values.get(name) ?? "–"),
    }));
    syncChildren(measureRows, measures, ({ name, values }) => tableRow(name, values));
    syncChildren(witnesses, listWitnesses(snapshots, names), (text) => h("li", {}, text));
  });
  return sectionElement(
    "checkers",
    "Checkers",
    h("div", {}, h("table", {}, h("thead", {}, head), verdictRows, measureRows), witnesses),
  );
}

/** A scene omits the verdicts on minor properties unless they are violated. */
function renderVerdict(verdict: Verdict | undefined, isOver: boolean): Node | string {
  if (verdict === undefined) return "not violated";
  const { outcome, isPromised } = verdict;
  const texts = {
    holds: isOver ? "holds" : "holds so far",
    violated: isPromised ? "violated" : "violated (not promised)",
    inconclusive: isOver ? "inconclusive" : "not decided yet",
  };
  return createOutcomeMark(outcome, isPromised, texts[outcome]);
}

function listWitnesses(snapshots: readonly Snapshot[], names: readonly string[]): string[] {
  return snapshots.flatMap(({ verdicts }, i) =>
    verdicts.filter(({ witness }) => witness !== null).map(({ property, witness }) => {
      const run = snapshots.length > 1 ? ` under ${names[i]}` : "";
      return `${capitalize(propertyTitle(property))}${run}: ${witness}.`;
    })
  );
}
