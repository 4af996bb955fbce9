/** Tabs that choose the run shown in the space-time diagram. */

import { h } from "./elements.ts";
import { nameRuns } from "./labels.ts";
import type { PageContext, Section } from "./section.ts";

/** Adds tabs to a section that shows the selected run. They stay in view as long as it does. */
export function withOrderTabs(section: Section): Section {
  return (context) => {
    const element = section(context);
    return element && h("div", {}, createOrderTabs(context), element);
  };
}

/** Creates a tab for each run; null if there is only one run. */
function createOrderTabs({ report, selection }: PageContext): HTMLElement | null {
  if (report.runs.length < 2) return null;
  const selectRun = (runIndex: number) => selection.select({ runIndex });
  const tabs = nameRuns(report.runs).map((name, runIndex) =>
    h("button", { type: "button", role: "tab", onclick: () => selectRun(runIndex) }, name)
  );
  const markSelectedTab = (selectedIndex: number) =>
    tabs.forEach((tab, runIndex) => {
      tab.setAttribute("aria-selected", String(runIndex === selectedIndex));
      tab.tabIndex = runIndex === selectedIndex ? 0 : -1;
    });
  const handleKey = (event: Event) => {
    const { key } = event as KeyboardEvent;
    const next = tabForKey(selection.current.runIndex, tabs.length, key);
    if (next === null) return;
    event.preventDefault();
    selectRun(next);
    tabs[next]!.focus();
  };
  markSelectedTab(selection.current.runIndex);
  selection.onChange(({ runIndex }) => markSelectedTab(runIndex));
  const list = h(
    "div",
    {
      role: "tablist",
      "aria-label": "Order shown in the diagram",
      onkeydown: handleKey,
    },
    ...tabs,
  );
  return h("div", { class: "tabs" }, h("span", { class: "muted" }, "Order"), list);
}

/** Returns the tab that a key moves to, or null for other keys. */
function tabForKey(currentTab: number, tabCount: number, key: string): number | null {
  switch (key) {
    case "ArrowRight":
      return (currentTab + 1) % tabCount;
    case "ArrowLeft":
      return (currentTab + tabCount - 1) % tabCount;
    case "Home":
      return 0;
    case "End":
      return tabCount - 1;
    default:
      return null;
  }
}
