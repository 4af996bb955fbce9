/** The text above the map: a scene's introduction, or the current task of a lesson. */

import { h } from "../../report/page/elements.ts";
import { CHALLENGES } from "../model/challenges.ts";
import { type Lesson, lessonScenario } from "../model/lesson.ts";
import { LESSONS } from "../model/lessons.ts";
import { formatScenario, type Scenario, SCENES } from "../model/scenario.ts";
import type { Frame, Player } from "./player.ts";
import { button, replaceControls } from "./widgets.ts";

/** The lessons and then the challenges. */
export const COURSE: readonly Lesson[] = [...LESSONS, ...CHALLENGES];

export function lessonTitle(lesson: Lesson): string {
  const number = LESSONS.includes(lesson)
    ? `Lesson ${LESSONS.indexOf(lesson) + 1}`
    : `Challenge ${CHALLENGES.indexOf(lesson) + 1}`;
  return `${number}: ${lesson.title}`;
}

export function lessonLink(lesson: Lesson): string {
  return `#${formatScenario(lessonScenario(lesson))}`;
}

export class Guide {
  readonly element: HTMLElement;
  readonly #player: Player;
  readonly #text = h("p", { "aria-live": "polite" });
  readonly #controls = h("div", { class: "row" });
  #lesson: Lesson | null = null;
  #taskIndex = 0;

  constructor(player: Player) {
    this.#player = player;
    this.element = h("div", { class: "guide" }, this.#text, this.#controls);
    player.onFrame((frame) => this.#checkGoal(frame));
  }

  start({ scene }: Scenario, lesson: Lesson | null): void {
    this.#lesson = lesson;
    this.element.classList.toggle("lesson", lesson !== null);
    if (lesson !== null) return this.#startTask(lesson, 0);
    this.#text.textContent = SCENES[scene].introduction;
    const link = h("a", { href: lessonLink(LESSONS[0]!) }, "Start the lessons");
    replaceControls(this.#controls, scene === "order" ? link : null);
  }

  #checkGoal({ snapshots, scenario, timeMs }: Frame): void {
    const lesson = this.#lesson;
    if (!lesson?.tasks[this.#taskIndex]?.goal?.(snapshots[0]!, scenario)) return;
    // The next task describes this moment, which playback may have passed already.
    this.#startTask(lesson, this.#taskIndex + 1, timeMs);
  }

  #startTask(lesson: Lesson, index: number, timeMs = this.#player.timeMs): void {
    const player = this.#player;
    const { text, hint, button: taskButton, rewinds } = lesson.tasks[index]!;
    this.#taskIndex = index;
    if (index > 0) {
      player.seek(rewinds ? SCENES[player.scenario.scene].startMs : timeMs);
      player.pause();
    }
    const isLast = index === lesson.tasks.length - 1;
    const progress = isLast ? "✓" : `(${index + 1}/${lesson.tasks.length})`;
    const showText = (text: string) =>
      this.#text.replaceChildren(h("strong", {}, `${lessonTitle(lesson)} ${progress}`), text);
    const applyChange = () => {
      player.change(taskButton!.change);
      this.#startTask(lesson, index + 1);
    };
    showText(text);
    replaceControls(
      this.#controls,
      hint === undefined ? null : button("Hint", () => showText(`${text} Hint: ${hint}`)),
      taskButton === undefined
        ? null
        : h("button", { type: "button", class: "primary", onclick: applyChange }, taskButton.label),
      isLast ? nextLink(lesson) : null,
      button("Start over", () => this.#startOver(lesson)),
    );
  }

  #startOver(lesson: Lesson): void {
    const scenario = lessonScenario(lesson);
    this.#player.load(scenario, SCENES[scenario.scene].startMs);
    this.#startTask(lesson, 0);
  }
}

function nextLink(lesson: Lesson): HTMLElement {
  const next = COURSE[COURSE.indexOf(lesson) + 1];
  return next === undefined
    ? h("a", { class: "primary", href: "#order" }, "Play freely")
    : h("a", { class: "primary", href: lessonLink(next) }, "Next");
}
