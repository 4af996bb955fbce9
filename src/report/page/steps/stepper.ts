/**
 * Steps through a run. Buttons, a slider and keys move a cursor, and a list shows the current step
 * and its neighbours.
 */

import { formatCount, formatTimestamp } from "../../model/formats.ts";
import { type Step, STEP_KINDS, StepCursor } from "../../model/steps/step.ts";
import { h, runKeyAction } from "../elements.ts";
import { createDropdown, type Dropdown } from "../simulated/dropdown.ts";

/** How long playback shows each step: long enough to read a sentence. */
const STEP_MS = 1200;

/** How many steps before and after the current one are listed, on screen and in print. */
const SCREEN_CONTEXT_STEPS = 2;
const PRINTED_STEPS_BEFORE = 8;
const PRINTED_STEPS_AFTER = 12;

export interface StepperOptions<S extends Step> {
  /**
   * The process names for the filter, indexed by the process numbers in the steps. Null if the
   * diagram has its own process filter and violation buttons.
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
  readonly #positionLabel = h("span", { class: "muted" });
  readonly #list = h("ol");
  readonly #announcement = h("p", { class: "visually-hidden", role: "status" });
  readonly #playButton = h("button", { type: "button" }, "Play");
  readonly #violationButton = h("button", { type: "button", title: "Go to the next violation" });
  readonly #processFilter: Dropdown | null;
  readonly #kindFilter: Dropdown;
  #cursor = new StepCursor<S>([]);
  /** The playback timer; null while paused. */
  #playbackTimer: number | null = null;

  constructor({ names, onStep }: StepperOptions<S>) {
    this.#onStep = onStep;
    const button = (text: string, key: string, offset: number) =>
      h("button", { type: "button", title: `Key ${key}`, onclick: () => this.step(offset) }, text);
    this.#playButton.addEventListener("click", () => this.#togglePlayback());
    this.#violationButton.append(h("span", { class: "alarm" }, "✗"), " Violation");
    this.#violationButton.addEventListener(
      "click",
      () => this.#pauseAndMove((cursor) => cursor.goToViolation()),
    );
    this.#slider.addEventListener(
      "input",
      () => this.#pauseAndMove((cursor) => cursor.seek(this.#slider.valueAsNumber)),
    );
    const applyFilter = () => this.#pauseAndMove((cursor) => cursor.setFilter(this.#filter));
    this.#processFilter = names === null || names.length < 2
      ? null
      : createDropdown("Process", "all", names, applyFilter);
    this.#kindFilter = createDropdown("Show", "everything", [
      "without routine steps",
      "only faults and violations",
    ], applyFilter);
    this.element = h(
      "div",
      { class: "steps", role: "group", "aria-label": "Step by step" },
      h(
        "div",
        { class: "steps-tools" },
        button("◀ Back", ",", -1),
        this.#playButton,
        button("Next ▶", ".", 1),
        names === null ? null : this.#violationButton,
        this.#kindFilter.element,
        this.#processFilter?.element ?? null,
      ),
      h("div", { class: "steps-slider" }, this.#slider, this.#positionLabel),
      this.#list,
      this.#announcement,
    );
  }

  get #filter() {
    const minKind = STEP_KINDS[(this.#kindFilter.value ?? -1) + 1]!;
    return { process: this.#processFilter?.value ?? null, minKind };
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

  /** Replaces the steps with other steps of the same run, keeping the cursor at the same time. */
  replace(steps: readonly S[]): void {
    const { current } = this.#cursor;
    this.show(steps);
    if (current !== null) this.follow((cursor) => cursor.goToTime(current.at));
  }

  /**
   * Moves the cursor to follow a selection elsewhere on the page. The move isn't announced to
   * screen readers.
   */
  follow(action: (cursor: StepCursor<S>) => void): void {
    this.#pause();
    action(this.#cursor);
    this.#render(false);
  }

  step(offset: number): void {
    this.#pauseAndMove((cursor) => cursor.seek(cursor.index + offset));
  }

  /**
   * Listens on an enclosing element for the comma and full stop keys, which step back and forward
   * as in video players.
   */
  listenTo(element: HTMLElement): void {
    element.addEventListener("keydown", (event) => {
      if (event.target instanceof HTMLInputElement && event.target.type === "text") return;
      runKeyAction(event, { ",": () => this.step(-1), ".": () => this.step(1) });
    });
  }

  #pauseAndMove(action: (cursor: StepCursor<S>) => void): void {
    this.#pause();
    this.#moveCursor(action);
  }

  #moveCursor(action: (cursor: StepCursor<S>) => void): void {
    action(this.#cursor);
    this.element.classList.add("used");
    this.#render(true);
  }

  #togglePlayback(): void {
    if (this.#playbackTimer !== null) return this.#pause();
    this.#playButton.textContent = "Pause";
    this.#playbackTimer = setInterval(() => this.#playNext(), STEP_MS);
    this.#playNext();
  }

  /** Advances playback by one step, and pauses at a violation. */
  #playNext(): void {
    this.#moveCursor((cursor) => cursor.seek(cursor.index + 1));
    const { current, index, length } = this.#cursor;
    if (current?.kind === "violation" || index >= length - 1) this.#pause();
  }

  #pause(): void {
    if (this.#playbackTimer !== null) clearInterval(this.#playbackTimer);
    this.#playbackTimer = null;
    this.#playButton.textContent = "Play";
  }

  #render(isUserAction: boolean): void {
    const { index, length, current, hasViolation } = this.#cursor;
    const positionText = length === 0
      ? "no matching steps"
      : `${formatCount(index + 1)} of ${formatCount(length)}`;
    const text = current === null
      ? positionText
      : `${formatTimestamp(current.at)}: ${current.text}`;
    this.#slider.max = String(Math.max(0, length - 1));
    this.#slider.value = String(index);
    this.#slider.setAttribute("aria-valuetext", `${positionText}, ${text}`);
    this.#positionLabel.textContent = positionText;
    this.#violationButton.hidden = !hasViolation;
    this.#list.replaceChildren(...this.#createRows());
    // Screen readers already announce the focused slider's value.
    if (isUserAction && document.activeElement !== this.#slider) {
      this.#announcement.textContent = text;
    }
    this.#onStep(this.element.classList.contains("used") ? current : null, isUserAction);
  }

  /**
   * Creates the list's rows. Near either end of the run, the range shown on screen shifts so that
   * the list keeps its length.
   */
  #createRows(): HTMLElement[] {
    const { index, length } = this.#cursor;
    const first = Math.max(0, index - PRINTED_STEPS_BEFORE);
    const firstOnScreen = Math.max(
      0,
      Math.min(index - SCREEN_CONTEXT_STEPS, length - 1 - 2 * SCREEN_CONTEXT_STEPS),
    );
    return this.#cursor.slice(first, index + PRINTED_STEPS_AFTER + 1).map((step, i) => {
      const screenRow = first + i - firstOnScreen;
      return stepRow(
        step,
        first + i === index,
        screenRow >= 0 && screenRow <= 2 * SCREEN_CONTEXT_STEPS,
      );
    });
  }
}

function stepRow(
  { at, text, kind }: Step,
  isCurrent: boolean,
  isOnScreen: boolean,
): HTMLElement {
  return h(
    "li",
    { "aria-current": isCurrent ? "step" : null, class: isOnScreen ? kind : `${kind} far` },
    h("span", { class: "muted" }, formatTimestamp(at)),
    h("span", {}, text),
  );
}
