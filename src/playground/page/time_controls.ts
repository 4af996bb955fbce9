/** Play, pause, step and scrub, and a line that says what has just happened. */

import { formatSeconds } from "../../base/format_seconds.ts";
import { button, h } from "../../report/page/elements.ts";
import { listLatestSteps, type Timeline } from "../model/run_state.ts";
import { SCENES } from "../model/scenario.ts";
import type { Guide } from "./guide.ts";
import type { Player } from "./player.ts";
import { dropdown, setText } from "./widgets.ts";

const SPEEDS = [0.25, 0.5, 1, 2, 4, 10];

/** How far an arrow key moves the slider. */
const SLIDER_KEY_STEPS_MS: Readonly<Record<string, number>> = { ArrowLeft: -20, ArrowRight: 20 };

export function timeControls(player: Player, guide: Guide): HTMLElement {
  const togglePlay = () => player.isPlaying ? player.pause() : player.play();
  const playButton = h("button", { type: "button", class: "play", onclick: togglePlay });
  const undoButton = button("Undo", () => player.undo());
  const speedList = dropdown(
    "Speed",
    SPEEDS.map((speed) => [String(speed), `${speed}×`]),
    "1",
    (speed) => player.speed = Number(speed),
  );
  const speedSelect = speedList.querySelector("select")!;
  const slider = createSlider(player);
  const clock = h("span", { class: "clock" });
  const narration = h("p", { class: "narration" });
  let shownSpeed = 1;
  player.onFrame(({ scenario, timeline, timeMs, isPlaying }) => {
    setText(playButton, isPlaying ? "Pause" : "Play");
    playButton.classList.toggle("primary", !guide.hasPrimaryButton);
    undoButton.disabled = !player.canUndo;
    if (shownSpeed !== player.speed) {
      shownSpeed = player.speed;
      speedSelect.value = String(shownSpeed);
    }
    if (timeline === null) return;
    const time = formatSeconds(Math.min(timeMs, timeline.durationMs));
    setText(clock, time);
    slider.disabled = false;
    const range = guide.layout?.range;
    slider.min = String(Math.floor(Math.min(range?.fromMs ?? 0, timeMs)));
    slider.max = String(
      range !== undefined && timeMs <= range.untilMs ? range.untilMs : timeline.durationMs,
    );
    slider.value = String(Math.min(player.timeMs, timeline.durationMs));
    slider.ariaValueText = time;
    // A screen reader couldn't keep up with playback.
    narration.ariaLive = isPlaying ? "off" : "polite";
    setText(
      narration,
      narrate(timeline, timeMs, SCENES[scenario.scene].startMs, guide.layout !== null),
    );
  });
  listenForShortcuts({ k: togglePlay, ",": () => player.step(-1), ".": () => player.step(1) });
  return h(
    "div",
    { class: "time-controls" },
    h(
      "div",
      { class: "row" },
      button("◂ Back", () => player.step(-1)),
      playButton,
      button("Step ▸", () => player.step(1)),
      undoButton,
      speedList,
    ),
    h("div", { class: "row" }, slider, clock),
    narration,
  );
}

function createSlider(player: Player): HTMLInputElement {
  const slider = h("input", {
    type: "range",
    min: 0,
    value: 0,
    disabled: true,
    "aria-label": "Time",
  });
  const seek = (timeMs: number) => player.pauseAt(Math.max(0, timeMs));
  slider.addEventListener("input", () => seek(slider.valueAsNumber));
  slider.addEventListener("keydown", (event) => {
    const stepMs = SLIDER_KEY_STEPS_MS[event.key];
    if (stepMs === undefined) return;
    event.preventDefault();
    seek(slider.valueAsNumber + stepMs);
  });
  return slider;
}

/** @param startMs Faults and membership changes before this time only set a lesson up. */
function narrate(timeline: Timeline, timeMs: number, startMs: number, isInLesson: boolean): string {
  if (timeMs === Infinity) return "The run is over.";
  const steps = listLatestSteps(timeline, timeMs);
  const texts = steps
    .filter((step) => !isInLesson || "rule" in step || step.at >= startMs)
    .map(({ text }) => text);
  const isIdle = steps.at(-1) === timeline.steps.at(-1);
  if (isIdle && !isInLesson) texts.push("nothing more happens unless you act");
  return texts.join("; ");
}

function listenForShortcuts(shortcuts: Readonly<Record<string, () => void>>): void {
  addEventListener("keydown", ({ key, target, ctrlKey, metaKey, altKey }) => {
    // Menus and the diagram have their own keys.
    const isTaken = (target as Element).closest("dialog, .whole-run") !== null;
    if (!isTaken && !ctrlKey && !metaKey && !altKey) shortcuts[key]?.();
  });
}
