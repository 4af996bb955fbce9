/** The bar above the map: a scene's introduction, or the guidance of a lesson or a challenge. */

import { button, h, linkButton } from "../../report/page/elements.ts";
import { exerciseScenario, type Guidance, type Layout, type Tutor } from "../model/guidance.ts";
import { formatScenario, type Scenario, SCENES } from "../model/scenario.ts";
import { COURSE, type CourseEntry } from "./course.ts";
import type { Frame, Player } from "./player.ts";
import { prefersReducedMotion, setText } from "./widgets.ts";

interface Attempt {
  readonly exercise: CourseEntry;
  readonly tutor: Tutor;
}

export class Guide {
  readonly element: HTMLElement;
  readonly #player: Player;
  readonly #title = h("strong", { "aria-live": "polite" });
  readonly #text = h("p", { "aria-live": "polite", tabindex: -1 });
  readonly #previousButton = button("Previous", () => this.#goBack());
  readonly #startOverButton = linkButton("Start over", () => this.#startOver());
  /** It is never replaced, so that it keeps the keyboard focus from step to step. */
  readonly #continueButton = button("Continue", () => this.#continue());
  #attempt: Attempt | null = null;
  #guidance: Guidance | null = null;
  /** Identifies the guidance on the screen. */
  #shownKey = "";

  constructor(player: Player) {
    this.#player = player;
    this.#previousButton.className = "link previous";
    this.#previousButton.title = "Go back to the previous explanation";
    this.#continueButton.className = "primary continue";
    this.element = h(
      "div",
      { class: "guide" },
      h(
        "div",
        { class: "title" },
        this.#title,
        " ",
        this.#previousButton,
        " ",
        this.#startOverButton,
      ),
      this.#text,
      this.#continueButton,
    );
    player.onFrame((frame) => this.#update(frame));
  }

  /** Null if the page shows everything. Listeners that are added after the guide's see it updated. */
  get layout(): Layout | null {
    return this.#guidance?.layout ?? null;
  }

  get isAskingForPrediction(): boolean {
    return this.#guidance?.choices !== undefined;
  }

  /** The machine that the visitor should click. */
  get promptedMachine(): number | null {
    return this.isAskingForPrediction ? null : this.#guidance?.machine ?? null;
  }

  get hasPrimaryButton(): boolean {
    return !this.#continueButton.hidden;
  }

  start({ scene }: Scenario, exercise: CourseEntry | null): void {
    this.#attempt = exercise && { exercise, tutor: exercise.createTutor() };
    this.#guidance = null;
    this.#shownKey = "";
    this.element.classList.toggle("lesson", exercise !== null);
    this.#previousButton.hidden = true;
    this.#startOverButton.hidden = exercise === null;
    if (exercise !== null) return;
    const { id } = COURSE.find((lesson) => exerciseScenario(lesson).scene === scene)!;
    this.#title.textContent = `Free play: ${SCENES[scene].title}`;
    this.#text.replaceChildren(
      `${SCENES[scene].introduction} `,
      h("a", { href: `#${id}` }, scene === "order" ? "Start the lessons" : "Start its lesson"),
    );
    this.#keepFocus(() => this.#continueButton.hidden = true);
  }

  /** Moves the keyboard focus to the primary button, or else to the text. */
  focus(): void {
    (this.hasPrimaryButton ? this.#continueButton : this.#text).focus({ preventScroll: true });
  }

  /** Runs an update that may remove the control that has the focus. */
  #keepFocus(update: () => void): void {
    const hadFocus = this.element.contains(document.activeElement);
    update();
    const isGoingBack = document.activeElement === this.#previousButton &&
      !this.#previousButton.hidden;
    if (hadFocus && !isGoingBack) this.focus();
  }

  #update({ scenario, timeMs, snapshots, isPlaying }: Frame): void {
    if (this.#attempt === null) return;
    const { exercise, tutor } = this.#attempt;
    const guidance = tutor.guide(scenario, timeMs, snapshots[0]!);
    this.#guidance = guidance;
    const { text, prompt = "", limitMs, pauseAtMs } = guidance;
    this.#player.limit = limitMs === undefined
      ? null
      : { timeMs: limitMs, reason: `The lesson waits for you. ${prompt}` };
    if (pauseAtMs !== undefined) this.#player.pauseAt(pauseAtMs);
    const canSkip = isPlaying && limitMs !== undefined && timeMs < limitMs;
    setText(this.#continueButton, guidance.button?.label ?? (canSkip ? "Skip" : "Continue"));
    const key = `${text} ${prompt} ${guidance.isFinished}`;
    if (key !== this.#shownKey) this.#keepFocus(() => this.#render(exercise, guidance));
    this.#shownKey = key;
  }

  #render(exercise: CourseEntry, guidance: Guidance): void {
    const { text, wasPredicted, position, limitMs, isFinished } = guidance;
    const progress = isFinished ? " ✓" : position === undefined ? "" : ` (${position})`;
    setText(this.#title, exercise.title + progress);
    this.#previousButton.hidden = guidance.goBack === undefined;
    this.#text.replaceChildren(
      wasPredicted === undefined ? "" : renderFeedback(wasPredicted),
      `${text} `,
      ...this.#renderPrompt(exercise, guidance),
    );
    this.#continueButton.hidden = !isFinished && limitMs === undefined &&
      guidance.button === undefined;
    // Unlike a disabled button, this one can keep the focus.
    this.#continueButton.ariaDisabled = String(this.isAskingForPrediction);
  }

  /** Renders what the visitor can do next. */
  #renderPrompt(exercise: CourseEntry, guidance: Guidance): (Node | string)[] {
    const { prompt, hint, choices, layout, isFinished } = guidance;
    const advice = h("b", { class: "prompt" }, prompt ?? null);
    if (choices !== undefined) {
      const buttons = choices.map(({ label, choose }) =>
        button(label, () => {
          choose();
          this.#player.refresh();
        })
      );
      return [advice, " ", h("span", { class: "choices" }, ...buttons)];
    }
    if (hint !== undefined) {
      const showHint = () => this.#keepFocus(() => advice.textContent = `Hint: ${hint}`);
      advice.append(button("Hint", showHint));
    }
    if (!isFinished) return [advice];
    advice.append(` Continue with ${findNext(exercise)?.title ?? "free play"}.`);
    if (layout === undefined) return [advice];
    const href = `#${formatScenario({ ...this.#player.scenario, lesson: null })}`;
    return [advice, " ", h("a", { href }, "Explore this run")];
  }

  #continue(): void {
    if (this.#guidance === null) return;
    const { choices, button, limitMs } = this.#guidance;
    const player = this.#player;
    if (choices !== undefined) this.#text.querySelector("button")!.focus();
    else if (button !== undefined) player.change(button.change);
    else if (limitMs === undefined) {
      location.hash = findNext(this.#attempt!.exercise)?.id ?? "order";
    } else if (player.isPlaying || prefersReducedMotion()) player.pauseAt(limitMs);
    else if (player.timeMs < limitMs) player.play();
  }

  #goBack(): void {
    const { scenario, timeMs } = this.#guidance!.goBack!();
    const { comparedOrder } = this.#player.scenario;
    this.#player.load({ ...scenario, comparedOrder }, timeMs);
  }

  #startOver(): void {
    const { exercise } = this.#attempt!;
    const scenario = exerciseScenario(exercise);
    this.#player.load(scenario, SCENES[scenario.scene].startMs);
    this.start(scenario, exercise);
  }
}

function findNext(exercise: CourseEntry): CourseEntry | undefined {
  return COURSE[COURSE.indexOf(exercise) + 1];
}

function renderFeedback(wasPredicted: boolean): HTMLElement {
  return wasPredicted
    ? h("b", { class: "right" }, "As you predicted. ")
    : h("b", { class: "wrong" }, "Not as you predicted. ");
}
