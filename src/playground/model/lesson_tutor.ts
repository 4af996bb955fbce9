/**
 * Guides a visitor through a lesson, which is a script of moves. The current task follows from the
 * scenario and the time alone, so its text is true of the screen, also after an undo or a reload.
 */

import type { Millis, Order } from "../../base/process.ts";
import { listMachineActions } from "./actions.ts";
import { type Exercise, exerciseScenario, type Guidance, type Tutor } from "./guidance.ts";
import { formatScenario, type Scenario, SCENES } from "./scenario.ts";

/** Another order or a bug starts the run again, so that the visitor can watch the difference. */
export type Move =
  | { readonly machine: number; readonly action: string }
  | { readonly playUntilMs: Millis }
  | { readonly order: Order }
  | { readonly bug: string; readonly label: string };

export interface Lesson extends Exercise {
  readonly tasks: readonly { readonly text: string; readonly moves: readonly Move[] }[];
  readonly conclusion: string;
}

interface State {
  readonly scenario: Scenario;
  readonly timeMs: Millis;
}

/** The state before a move, or after the last one. */
interface Checkpoint extends State {
  readonly guidance: Guidance;
}

const PLAY_PROMPT = "Press Play.";

export class LessonTutor implements Tutor {
  /** The checkpoints in time order, by the text of their scenario. */
  readonly #checkpoints: ReadonlyMap<string, readonly Checkpoint[]>;
  /** The latest checkpoint that the visitor was at. */
  #current: Checkpoint;
  #previousScenarioText = "";

  constructor(lesson: Lesson) {
    const checkpoints = listCheckpoints(lesson);
    this.#checkpoints = Map.groupBy(checkpoints, ({ scenario }) => formatScenario(scenario));
    this.#current = checkpoints[0]!;
  }

  guide(scenario: Scenario, timeMs: Millis): Guidance {
    // A comparison doesn't affect the run.
    const text = formatScenario({ ...scenario, comparedOrder: null });
    const isNewScenario = text !== this.#previousScenarioText;
    this.#previousScenarioText = text;
    const checkpoints = this.#checkpoints.get(text);
    if (checkpoints === undefined) return this.#guideOffScript();
    const first = checkpoints[0]!;
    if (isNewScenario) {
      this.#current = first;
      return { ...first.guidance, pauseAtMs: first.timeMs };
    }
    this.#current = checkpoints.findLast((checkpoint) => checkpoint.timeMs <= timeMs) ?? first;
    const { guidance } = this.#current;
    return timeMs < first.timeMs ? { ...guidance, prompt: PLAY_PROMPT } : guidance;
  }

  #guideOffScript(): Guidance {
    const { scenario, guidance: { isFinished = false } } = this.#current;
    return {
      text: "This is now your own experiment, and no longer the run that the lesson describes.",
      button: { label: "Back to the lesson", change: scenario },
      isFinished,
    };
  }
}

function listCheckpoints(lesson: Lesson): Checkpoint[] {
  const checkpoints: Checkpoint[] = [];
  let state: State = { scenario: exerciseScenario(lesson), timeMs: SCENES.order.startMs };
  for (const [i, { text, moves }] of lesson.tasks.entries()) {
    const position = `${i + 1}/${lesson.tasks.length}`;
    for (const move of moves) {
      const limitMs = "playUntilMs" in move ? move.playUntilMs : state.timeMs;
      checkpoints.push({ ...state, guidance: { text, position, limitMs, ...askFor(move) } });
      state = applyMove(state, move);
    }
  }
  return [...checkpoints, { ...state, guidance: { text: lesson.conclusion, isFinished: true } }];
}

function askFor(move: Move): Pick<Guidance, "prompt" | "button"> {
  if ("playUntilMs" in move) return { prompt: PLAY_PROMPT };
  if ("order" in move) return { prompt: `Click "${move.order}" above the map.` };
  if ("bug" in move) {
    return {
      prompt: `Click "${move.label}".`,
      button: { label: move.label, change: { bug: move.bug } },
    };
  }
  return { prompt: `Click p${move.machine}, and choose "${move.action}".` };
}

function applyMove({ scenario, timeMs }: State, move: Move): State {
  const { startMs } = SCENES.order;
  if ("playUntilMs" in move) return { scenario, timeMs: move.playUntilMs };
  if ("order" in move) return { scenario: { ...scenario, order: move.order }, timeMs: startMs };
  if ("bug" in move) return { scenario: { ...scenario, bug: move.bug }, timeMs: startMs };
  const actions = listMachineActions(scenario, move.machine, timeMs);
  const { change, atMs } = actions.find(({ label }) => label === move.action)!;
  return { scenario: { ...scenario, ...change }, timeMs: atMs };
}
