/**
 * The section that says how the report was made, with the command that recreates it.
 *
 * @module
 */

import { type Child, h, sectionElement } from "./elements.ts";
import type { PageContext } from "./section.ts";

/** Creates the section. */
export function provenanceSection({ report }: PageContext): HTMLElement {
  const { version, command, facts } = report.made;
  const rows: (readonly [string, string])[] = [["mpcomm", version], ...facts];
  return sectionElement(
    "made",
    "Reproduce this",
    ...(command === null ? [] : commandParts(command)),
    h(
      "dl",
      { class: "facts" },
      ...rows.flatMap(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]),
    ),
  );
}

/** Runs of real processes never repeat exactly. */
const RUNS_AGAIN = /^mpcomm (lab|test|compare --manager)\b/;

const MAKES_A_PAGE = /^mpcomm report\b| --report /;

function wordsFor(command: string): string {
  if (RUNS_AGAIN.test(command)) {
    return "This command repeats the experiment; no two runs are exactly alike:";
  }
  return MAKES_A_PAGE.test(command)
    ? "This command recreates this report:"
    : "This command repeats the run:";
}

function commandParts(command: string): Child[] {
  const code = h("code", { tabindex: 0, "aria-label": "Command" }, command);
  const said = h("span", { role: "status", class: "muted" });
  const copy = async () => {
    said.textContent = await isCopied(command, code) ? "Copied" : "Selected: press Ctrl+C to copy";
  };
  return [
    h("p", {}, wordsFor(command)),
    h(
      "div",
      { class: "command" },
      h("pre", {}, code),
      h("button", { type: "button", onclick: () => void copy() }, "Copy"),
      said,
    ),
  ];
}

/** Copies the text. If the browser doesn't allow that (some don't for a page from a file), selects
 * the element instead and returns false. */
async function isCopied(text: string, element: HTMLElement): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    getSelection()?.selectAllChildren(element);
    return false;
  }
}
