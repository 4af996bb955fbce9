/** The text above the map: a scene's introduction, or the guidance of a lesson or a challenge. */

import { h } from "../../report/page/elements.ts";
import { CHALLENGES, ChallengeTutor } from "../model/challenges.ts";
import { type Exercise, exerciseScenario, type Guidance, type Tutor } from "../model/guidance.ts";
import { LessonTutor } from "../model/lesson_tutor.ts";
import { LESSONS } from "../model/lessons.ts";
import { type Scenario, SCENES } from "../model/scenario.ts";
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
  readonly #text = h("p", { "aria-live": "polite" });
  readonly #controls = h("div", { class: "row" });
  #attempt: { readonly exercise: CourseEntry; readonly tutor: Tutor } | null = null;
  /** Identifies the guidance on the screen. */
  #shownKey = "";

  constructor(player: Player) {
    this.#player = player;
    this.element = h("div", { class: "guide" }, this.#text, this.#controls);
    player.onFrame((frame) => this.#update(frame));
  }

  start({ scene }: Scenario, exercise: CourseEntry | null): void {
    this.#attempt = exercise && { exercise, tutor: exercise.createTutor() };
    this.#shownKey = "";
    this.element.classList.toggle("lesson", exercise !== null);
    if (exercise !== null) return;
    this.#text.textContent = SCENES[scene].introduction;
    const link = h("a", { href: `#${COURSE[0]!.id}` }, "Start the lessons");
    replaceControls(this.#controls, scene === "order" ? link : null);
  }

  #update({ scenario, timeMs, snapshots }: Frame): void {
    if (this.#attempt === null) return;
    const { exercise, tutor } = this.#attempt;
    const guidance = tutor.guide(scenario, timeMs, snapshots[0]!);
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
    const { text, prompt, hint, button: offer, position, isFinished } = guidance;
    const progress = isFinished ? " ✓" : position === undefined ? "" : ` (${position})`;
    const advice = h("b", { class: "prompt" }, prompt ?? null);
    const next = COURSE[COURSE.indexOf(exercise) + 1];
    const nextLink = h(
      "a",
      { class: "primary", href: `#${next?.id ?? "order"}` },
      next === undefined ? "Play freely" : "Next",
    );
    this.#text.replaceChildren(h("strong", {}, exercise.title + progress), `${text} `, advice);
    replaceControls(
      this.#controls,
      hint === undefined ? null : button("Hint", () => advice.textContent = `Hint: ${hint}`),
      offer === undefined ? null : h("button", {
        type: "button",
        class: "primary",
        onclick: () => this.#player.change(offer.change),
      }, offer.label),
      isFinished ? nextLink : null,
      button("Start over", () => this.#startOver(exercise)),
    );
  }

  #startOver(exercise: CourseEntry): void {
    const scenario = exerciseScenario(exercise);
    this.#player.load(scenario, SCENES[scenario.scene].startMs);
    this.start(scenario, exercise);
  }
}
