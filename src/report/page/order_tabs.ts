/** Tabs that choose the run shown in the diagram and the matrix. */

import { h } from "./elements.ts";
import { nameRuns } from "./labels.ts";
import type { PageContext, Section } from "./section.ts";

/**
 * Wraps sections that show the selected run, adding tabs that stay in view while the sections do.
 */
export function withOrderTabs(sections: readonly Section[]): Section {
  return (context) => {
    const elements = sections.map((section) => section(context)).filter((element) =>
      element !== null
    );
    return elements.length === 0 ? null : h("div", {}, createOrderTabs(context), ...elements);
  };
}

/** Creates a tab for each run; null if there is only one run. */
function createOrderTabs({ report, selection }: PageContext): HTMLElement | null {
  if (report.runs.length < 2) return null;
  const choose = (runIndex: number) => selection.select({ runIndex });
  const tabs = nameRuns(report.runs).map((name, order) =>
    h("button", { type: "button", role: "tab", onclick: () => choose(order) }, name)
  );
  const show = (selectedIndex: number) =>
    tabs.forEach((tab, order) => {
      tab.setAttribute("aria-selected", String(order === selectedIndex));
      tab.tabIndex = order === selectedIndex ? 0 : -1;
    });
  const handleKey = (event: Event) => {
    const { key } = event as KeyboardEvent;
    const next = tabForKey(selection.current.runIndex, tabs.length, key);
    if (next === null) return;
    event.preventDefault();
    choose(next);
    tabs[next]!.focus();
  };
  show(selection.current.runIndex);
  selection.onChange(({ runIndex }) => show(runIndex));
  const list = h(
    "div",
    {
      role: "tablist",
      "aria-label": "Order shown in the diagram and the matrix",
      onkeydown: handleKey,
    },
    ...tabs,
  );
  return h("div", { class: "tabs" }, h("span", { class: "muted" }, "Order"), list);
}

/** Returns the tab that a key moves to, or null for other keys. */
function tabForKey(from: number, count: number, key: string): number | null {
  switch (key) {
    case "ArrowRight":
      return (from + 1) % count;
    case "ArrowLeft":
      return (from + count - 1) % count;
    case "Home":
      return 0;
    case "End":
      return count - 1;
    default:
      return null;
  }
}
