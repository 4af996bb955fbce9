/** The toolbar above the diagram. */

import { formatList } from "../../../base/plural.ts";
import type { AxisKind } from "../../model/axis.ts";
import type { Scene } from "../../model/scene.ts";
import { button, h, labelledButton } from "../elements.ts";

export interface ToolbarListener {
  setAxis(kind: AxisKind): void;
  zoom(factor: number): void;
  showAll(): void;
  showViolation(step: 1 | -1): void;
  setDimming(isDimming: boolean): void;
}

const AXES: readonly (readonly [kind: AxisKind, text: string])[] = [
  ["order", "Order of events"],
  ["time", "Real time"],
];

const VIOLATION_EXAMPLES_TOOLTIP =
  "One example of each violated property; there may be more violations";

export class Toolbar {
  readonly element: HTMLElement;
  readonly #axisButtons: ReadonlyMap<AxisKind, HTMLButtonElement>;
  readonly #violationButtons: HTMLElement;
  readonly #dimCheckbox = h("input", { type: "checkbox" });
  readonly #dimLabel = h("label", { class: "diagram-group", hidden: true });

  constructor(listener: ToolbarListener) {
    this.#axisButtons = new Map(
      AXES.map(([kind, text]) => [kind, button(text, () => listener.setAxis(kind))]),
    );
    this.#violationButtons = h(
      "span",
      { class: "diagram-group", role: "group", "aria-label": "Examples of violations" },
      labelledButton(
        "◀",
        "Show the previous example of a violation",
        () => listener.showViolation(-1),
      ),
      h("span", { class: "alarm", title: VIOLATION_EXAMPLES_TOOLTIP }, "✗ examples"),
      labelledButton("▶", "Show the next example of a violation", () => listener.showViolation(1)),
    );
    this.#dimCheckbox.onchange = () => listener.setDimming(this.isDimming);
    this.element = h(
      "div",
      { class: "diagram-tools" },
      h(
        "span",
        { class: "diagram-group joined", role: "group", "aria-label": "Time axis" },
        ...this.#axisButtons.values(),
      ),
      h(
        "span",
        { class: "diagram-group", role: "group", "aria-label": "Zoom" },
        labelledButton("−", "Zoom out", () => listener.zoom(2)),
        labelledButton("+", "Zoom in", () => listener.zoom(0.5)),
        labelledButton("Whole run", "Show the whole run", () => listener.showAll()),
      ),
      this.#violationButtons,
      this.#dimLabel,
    );
  }

  /** Whether to dim all but the events that prove the initial violation. */
  get isDimming(): boolean {
    return this.#dimCheckbox.checked;
  }

  set isDimming(isDimming: boolean) {
    this.#dimCheckbox.checked = isDimming;
  }

  /** Starts dimming if the run has a proof, and names its messages. */
  showProof({ index, proofEvents }: Scene): void {
    const names = new Set([...proofEvents].map((event) => index.nameOf(index.messageOf[event]!)));
    this.#dimLabel.replaceChildren(this.#dimCheckbox, `Dim all but ${formatList([...names])}`);
    this.isDimming = names.size > 0;
    this.#dimLabel.hidden = !this.isDimming;
  }

  /** Updates the buttons for an axis and a run. */
  show(axis: AxisKind, { axes, sharesClock, violations }: Scene): void {
    for (const [kind, text] of AXES) {
      const axisButton = this.#axisButtons.get(kind)!;
      axisButton.setAttribute("aria-pressed", String(kind === axis));
      if (kind === "time") {
        axisButton.disabled = axes.time === null;
        axisButton.textContent = axes.time === null || sharesClock ? text : `${text} ⚠`;
        axisButton.title = axisButton.disabled
          ? "Some events in the logs have no time"
          : sharesClock
          ? ""
          : "The processes' clocks may not agree";
      }
    }
    this.#violationButtons.hidden = violations.length === 0;
  }
}
