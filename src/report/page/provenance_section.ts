/** The section that describes how the report was made, with the command that recreates it. */

import { button, type Child, h, sectionElement } from "./elements.ts";
import type { PageContext } from "./section.ts";

export function provenanceSection({ report }: PageContext): HTMLElement {
  const { version, command, facts } = report.provenance;
  const rows: (readonly [string, string])[] = [["mpcomm", version], ...facts];
  return sectionElement(
    "made",
    "Reproduce this",
    ...(command === null ? [] : commandElements(command)),
    h(
      "dl",
      { class: "facts" },
      ...rows.flatMap(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]),
    ),
  );
}

/** Matches commands that run real processes. Such runs never repeat exactly. */
const REAL_RUN_COMMAND = /^mpcomm (lab|test|compare --manager)\b/;

const REPORT_COMMAND = /^mpcomm report\b| --report /;

function describeCommand(command: string): string {
  if (REAL_RUN_COMMAND.test(command)) {
    return "This command repeats the experiment; no two runs are exactly alike:";
  }
  if (command.startsWith("mpcomm judge ")) return "This command repeats the check:";
  return REPORT_COMMAND.test(command)
    ? "This command recreates this report:"
    : "This command repeats the run:";
}

function commandElements(command: string): Child[] {
  const code = h("code", {}, command);
  const status = h("span", { role: "status", class: "muted" });
  return [
    h("p", {}, describeCommand(command)),
    h(
      "div",
      { class: "command" },
      h("pre", {}, code),
      button("Copy", () => void copyText(code, status)),
      status,
    ),
  ];
}

/**
 * Copies an element's text to the clipboard. If the browser forbids that, as some do for local
 * files, selects the element instead. `status` says which happened.
 */
export async function copyText(element: HTMLElement, status: HTMLElement): Promise<void> {
  try {
    await navigator.clipboard.writeText(element.textContent);
    status.textContent = "Copied";
  } catch {
    getSelection()?.selectAllChildren(element);
    status.textContent = "Selected: press Ctrl+C to copy";
  }
}
