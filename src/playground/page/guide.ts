/** The text above the map: a scene's introduction, or the guidance of a lesson or a challenge. */

import { h } from "../../report/page/elements.ts";
import { CHALLENGES, ChallengeTutor } from "../model/challenges.ts";
import {
  type Exercise,
  exerciseScenario,
  type Guidance,
  type Layout,
  type Tutor,
} from "../model/guidance.ts";
import { LessonTutor } from "../model/lesson_tutor.ts";
import { LESSONS } from "../model/lessons.ts";
import { formatScenario, type Scenario, SCENES } from "../model/scenario.ts";
import type { Frame, Player } from "./player.ts";
import { button, replaceControls } from "./widgets.ts";

export interface CourseEntry extends Exercise {
  createTutor(): Tutor;
}

export const COURSE: readonly CourseEntry[] = [
  ...LESSONS.map((lesson, i) => ({
    ...lesson,
    title: `Lesson ${i + 1}: ${lesson.title}`,
    createTutor: () => new LessonTutor(lesson),
  })),
  ...CHALLENGES.map((challenge, i) => ({
    ...challenge,
    title: `Challenge ${i + 1}: ${challenge.title}`,
    createTutor: () => new ChallengeTutor(challenge),
  })),
];

export class Guide {
  readonly element: HTMLElement;
  readonly #player: Player;
  readonly #text = h("p", { "aria-live": "polite", tabindex: -1 });
  readonly #controls = h("div", { class: "row" });
  #attempt: { readonly exercise: CourseEntry; readonly tutor: Tutor } | null = null;
  #guidance: Guidance | null = null;
  /** Identifies the guidance on the screen. */
  #shownKey = "";

  constructor(player: Player) {
    this.#player = player;
    this.element = h("div", { class: "guide" }, this.#text, this.#controls);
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

  start({ scene }: Scenario, exercise: CourseEntry | null): void {
    this.#attempt = exercise && { exercise, tutor: exercise.createTutor() };
    this.#guidance = null;
    this.#shownKey = "";
    this.element.classList.toggle("lesson", exercise !== null);
    if (exercise !== null) return;
    this.#text.textContent = SCENES[scene].introduction;
    const { id } = LESSONS.find((lesson) => exerciseScenario(lesson).scene === scene)!;
    const label = scene === "order" ? "Start the lessons" : "Start its lesson";
    replaceControls(this.#controls, h("a", { href: `#${id}` }, label));
  }

  #update({ scenario, timeMs, snapshots }: Frame): void {
    if (this.#attempt === null) return;
    const { exercise, tutor } = this.#attempt;
    const guidance = tutor.guide(scenario, timeMs, snapshots[0]!);
    this.#guidance = guidance;
    const { text, prompt, limitMs, pauseAtMs } = guidance;
    this.#player.limit = limitMs === undefined
      ? null
      : { timeMs: limitMs, reason: `The lesson waits for you. ${prompt}` };
    if (pauseAtMs !== undefined) this.#player.pauseAt(pauseAtMs);
    const key = `${text} ${prompt}`;
    if (key !== this.#shownKey) this.#render(exercise, guidance);
    this.#shownKey = key;
  }

  #render(exercise: CourseEntry, guidance: Guidance): void {
    const { text, prompt, hint, wasPredicted, position, isFinished } = guidance;
    const progress = isFinished ? " ✓" : position === undefined ? "" : ` (${position})`;
    const advice = h("b", { class: "prompt" }, prompt ?? null);
    const startOver = button("Start over", () => this.#startOver(exercise));
    this.#text.replaceChildren(
      h("strong", {}, exercise.title + progress),
      wasPredicted === undefined ? "" : renderFeedback(wasPredicted),
      `${text} `,
      advice,
    );
    replaceControls(
      this.#controls,
      hint === undefined ? null : button("Hint", () => advice.textContent = `Hint: ${hint}`),
      ...this.#renderOffers(guidance),
      ...isFinished ? this.#renderExits(exercise) : [],
      startOver,
    );
    // A second Enter must not reset the lesson.
    if (document.activeElement === startOver) this.#text.focus({ preventScroll: true });
  }

  #renderOffers({ choices = [], button: offer }: Guidance): HTMLElement[] {
    if (offer !== undefined) {
      const onclick = () => this.#player.change(offer.change);
      return [h("button", { type: "button", class: "primary", onclick }, offer.label)];
    }
    return choices.map(({ label, choose }) => {
      const onclick = () => {
        choose();
        this.#player.refresh();
      };
      return h("button", { type: "button", class: "choice", onclick }, label);
    });
  }

  #renderExits(exercise: CourseEntry): HTMLElement[] {
    const next = COURSE[COURSE.indexOf(exercise) + 1];
    const nextLink = h(
      "a",
      { class: "primary", href: `#${next?.id ?? "order"}` },
      next === undefined ? "Play freely" : "Next",
    );
    if (this.layout === null) return [nextLink];
    const href = `#${formatScenario({ ...this.#player.scenario, lesson: null })}`;
    return [nextLink, h("a", { href, title: "This run, with all panels" }, "Explore")];
  }

  #startOver(exercise: CourseEntry): void {
    const scenario = exerciseScenario(exercise);
    this.#player.load(scenario, SCENES[scenario.scene].startMs);
    this.start(scenario, exercise);
  }
}

function renderFeedback(wasPredicted: boolean): HTMLElement {
  return wasPredicted
    ? h("b", { class: "right" }, "As you predicted. ")
    : h("b", { class: "wrong" }, "Not as you predicted. ");
}
