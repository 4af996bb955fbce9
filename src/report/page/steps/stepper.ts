/**
 * Steps through a run. Buttons, a slider and keys move a cursor, and a list shows the current step
 * and its neighbours.
 */

import { formatAt, formatCount } from "../../model/formats.ts";
import { type Step, STEP_KINDS, StepCursor } from "../../model/steps/step.ts";
import { h } from "../elements.ts";
import { createDropdown, type Dropdown } from "../simulated/dropdown.ts";

/** How long playback shows each step: long enough to read a sentence. */
const STEP_MS = 1200;

/** How many steps before and after the current one are listed on screen (`NEAR`) and in print. */
const NEAR = 2;
const BEFORE = 8;
const AFTER = 12;

export interface StepperOptions<S extends Step> {
  /**
   * The process names for the filter, indexed by the numbers that steps use. Null if the diagram
   * has its own process filter and violation buttons.
   */
  readonly names: readonly string[] | null;
  /**
   * Called when the current step changes. `step` is null until the user has started stepping.
   * `isUserAction` is false if the stepper only followed a selection elsewhere on the page.
   */
  readonly onStep: (step: S | null, isUserAction: boolean) => void;
}

export class Stepper<S extends Step> {
  readonly element: HTMLElement;
  readonly #onStep: StepperOptions<S>["onStep"];
  readonly #slider = h("input", { type: "range", min: 0, "aria-label": "Current step" });
  readonly #count = h("span", { class: "muted" });
  readonly #list = h("ol");
  readonly #announcement = h("p", { class: "visually-hidden", role: "status" });
  readonly #play = h("button", { type: "button" }, "Play");
  readonly #violation = h("button", { type: "button", title: "Go to the next violation" });
  readonly #process: Dropdown | null;
  readonly #kind: Dropdown;
  #cursor = new StepCursor<S>([]);
  /** The playback timer; null while paused. */
  #playing: number | null = null;

  constructor({ names, onStep }: StepperOptions<S>) {
    this.#onStep = onStep;
    const button = (text: string, key: string, by: number) =>
      h("button", { type: "button", title: `Key ${key}`, onclick: () => this.step(by) }, text);
    this.#play.addEventListener("click", () => this.#toggle());
    this.#violation.append(h("span", { class: "alarm" }, "✗"), " Violation");
    this.#violation.addEventListener("click", () => this.#move((cursor) => cursor.goToViolation()));
    this.#slider.addEventListener(
      "input",
      () => this.#move((cursor) => cursor.seek(this.#slider.valueAsNumber)),
    );
    const filter = () => this.#move((cursor) => cursor.filter(this.#filter));
    this.#process = names === null || names.length < 2
      ? null
      : createDropdown("Process", "all", names, filter);
    this.#kind = createDropdown("Show", "everything", [
      "without routine steps",
      "only faults and violations",
    ], filter);
    this.element = h(
      "div",
      { class: "steps", role: "group", "aria-label": "Step by step" },
      h(
        "div",
        { class: "steps-tools" },
        button("◀ Back", ",", -1),
        this.#play,
        button("Next ▶", ".", 1),
        names === null ? null : this.#violation,
        this.#kind.element,
        this.#process?.element ?? null,
      ),
      h("div", { class: "steps-slider" }, this.#slider, this.#count),
      this.#list,
      this.#announcement,
    );
  }

  get #filter() {
    const minKind = STEP_KINDS[(this.#kind.value ?? -1) + 1]!;
    return { process: this.#process?.value ?? null, minKind };
  }

  /**
   * Loads the steps of a run. The cursor starts shortly before the first step that matches
   * `isTarget` or, by default, before the first violation.
   */
  show(steps: readonly S[], isTarget?: (step: S) => boolean): void {
    this.#pause();
    this.#cursor = new StepCursor(steps, this.#filter, isTarget);
    this.element.hidden = steps.length === 0;
    this.#render(false);
  }

  /** Replaces the steps with others of the same run, keeping the cursor's time. */
  replace(steps: readonly S[]): void {
    const { current } = this.#cursor;
    this.show(steps);
    if (current !== null) this.follow((cursor) => cursor.goToTime(current.at));
  }

  /** Moves the cursor to follow a selection elsewhere on the page, without announcing it again. */
  follow(action: (cursor: StepCursor<S>) => void): void {
    this.#pause();
    action(this.#cursor);
    this.#render(false);
  }

  step(by: number): void {
    this.#move((cursor) => cursor.seek(cursor.index + by));
  }

  /** Handles comma and full stop on an enclosing element, as in video players. */
  listenTo(element: HTMLElement): void {
    element.addEventListener("keydown", (event) => {
      const { key, ctrlKey, altKey, metaKey, target } = event;
      const isText = target instanceof HTMLInputElement && target.type === "text";
      if (ctrlKey || altKey || metaKey || isText || (key !== "," && key !== ".")) return;
      event.preventDefault();
      this.step(key === "," ? -1 : 1);
    });
  }

  #move(action: (cursor: StepCursor<S>) => void): void {
    this.#pause();
    this.#apply(action);
  }

  #apply(action: (cursor: StepCursor<S>) => void): void {
    action(this.#cursor);
    this.element.classList.add("used");
    this.#render(true);
  }

  #toggle(): void {
    if (this.#playing !== null) return this.#pause();
    this.#play.textContent = "Pause";
    this.#playing = setInterval(() => this.#playNext(), STEP_MS);
    this.#playNext();
  }

  /** Advances playback by one step, and pauses at a violation. */
  #playNext(): void {
    this.#apply((cursor) => cursor.seek(cursor.index + 1));
    const { current, index, length } = this.#cursor;
    if (current?.kind === "violation" || index >= length - 1) this.#pause();
  }

  #pause(): void {
    if (this.#playing !== null) clearInterval(this.#playing);
    this.#playing = null;
    this.#play.textContent = "Play";
  }

  #render(isUserAction: boolean): void {
    const { index, length, current, hasViolation } = this.#cursor;
    const count = length === 0
      ? "no such steps"
      : `${formatCount(index + 1)} of ${formatCount(length)}`;
    const text = current === null ? count : `${formatAt(current.at)}: ${current.text}`;
    this.#slider.max = String(Math.max(0, length - 1));
    this.#slider.value = String(index);
    this.#slider.setAttribute("aria-valuetext", `${count}, ${text}`);
    this.#count.textContent = count;
    this.#violation.hidden = !hasViolation;
    this.#list.replaceChildren(...this.#rows());
    // Screen readers already announce the focused slider's value.
    if (isUserAction && document.activeElement !== this.#slider) {
      this.#announcement.textContent = text;
    }
    this.#onStep(this.element.classList.contains("used") ? current : null, isUserAction);
  }

  /** Near either end of the run, the visible part shifts so that the list keeps its length. */
  #rows(): HTMLElement[] {
    const { index, length } = this.#cursor;
    const first = Math.max(0, index - BEFORE);
    const near = Math.max(0, Math.min(index - NEAR, length - 1 - 2 * NEAR));
    return this.#cursor.slice(first, index + AFTER + 1).map((step, i) => {
      const distance = first + i - near;
      return stepRow(step, first + i === index, distance >= 0 && distance <= 2 * NEAR);
    });
  }
}

function stepRow(
  { at, text, kind }: Step,
  isCurrent: boolean,
  isNear: boolean,
): HTMLElement {
  return h(
    "li",
    { "aria-current": isCurrent ? "step" : null, class: isNear ? kind : `${kind} far` },
    h("span", { class: "muted" }, formatAt(at)),
    h("span", {}, text),
  );
}
