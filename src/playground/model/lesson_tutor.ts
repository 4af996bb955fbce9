/**
 * Guides a visitor through a lesson, which is a script of moves. The current task follows from the
 * scenario and the time alone, so its text is true of the screen, also after an undo or a reload.
 */

import { startMs } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import { listMachineActions } from "./actions.ts";
import { exerciseScenario, type Guidance, type Layout, type Tutor } from "./guidance.ts";
import type { Lesson, Move, Prediction, Task } from "./lessons/lesson.ts";
import { formatScenario, type Scenario, SCENES } from "./scenario.ts";

interface State {
  readonly scenario: Scenario;
  readonly timeMs: Millis;
}

/** The state before a move, or after the last one. */
interface Checkpoint extends State {
  readonly description: Pick<Guidance, "text" | "position" | "layout">;
  readonly nextMove: Pick<Guidance, "prompt" | "button" | "machine" | "limitMs" | "isFinished">;
  /** The prediction to make before the move. */
  readonly asks: Prediction | undefined;
  /** The prediction whose outcome the text explains. */
  readonly explains: Prediction | undefined;
  /** The checkpoint at which the previous text first appears. */
  readonly previous: Checkpoint | undefined;
}

export class LessonTutor implements Tutor {
  /** The checkpoints in time order, by the text of their scenario. */
  readonly #checkpoints: ReadonlyMap<string, readonly Checkpoint[]>;
  /** The latest checkpoint that the visitor was at. */
  #current: Checkpoint;
  #previousScenarioText = "";
  readonly #guesses = new Map<Prediction, string>();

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
      return { ...this.#guideAt(first), pauseAtMs: first.timeMs };
    }
    this.#current = checkpoints.findLast((checkpoint) => checkpoint.timeMs <= timeMs) ?? first;
    if (timeMs >= first.timeMs) return this.#guideAt(this.#current);
    // The visitor has gone back to before the latest move, and can only play up to it.
    return { ...this.#describe(first), limitMs: first.timeMs };
  }

  #describe({ description, previous }: Checkpoint): Guidance {
    if (previous === undefined) return description;
    const goBack = () => {
      // A scenario that counts as new would pause at its first checkpoint instead.
      this.#previousScenarioText = formatScenario(previous.scenario);
      return previous;
    };
    return { ...description, goBack };
  }

  #guideAt(checkpoint: Checkpoint): Guidance {
    const { nextMove, timeMs, asks, explains } = checkpoint;
    const guidance = { ...this.#describe(checkpoint), ...nextMove };
    // There is no guess if a link has led into the middle of the lesson.
    const explained = explains !== undefined && this.#guesses.has(explains)
      ? { ...guidance, wasPredicted: this.#guesses.get(explains) === explains.answer }
      : guidance;
    if (asks === undefined) return explained;
    const guess = this.#guesses.get(asks);
    if (guess !== undefined) {
      const { prompt = "Press Continue to find out." } = guidance;
      return { ...explained, prompt: `${asks.question} You predict "${guess}". ${prompt}` };
    }
    const choices = asks.choices.map((label) => ({
      label,
      choose: () => this.#guesses.set(asks, label),
    }));
    return { ...explained, prompt: asks.question, choices, limitMs: timeMs };
  }

  #guideOffScript(): Guidance {
    return {
      text: "This is now your own experiment, and no longer the run that the lesson describes.",
      button: { label: "Back to the lesson", change: this.#current.scenario },
    };
  }
}

function listCheckpoints(lesson: Lesson): Checkpoint[] {
  const { tasks, conclusion } = lesson;
  const scenario = exerciseScenario(lesson);
  const checkpoints: Checkpoint[] = [];
  let state: State = { scenario, timeMs: SCENES[scenario.scene].startMs };
  let previous: Checkpoint | undefined;
  for (const [i, task] of tasks.entries()) {
    const { text, prediction, moves } = task;
    const position = `${i + 1}/${tasks.length}`;
    const layout = layOut(lesson, scenario, i);
    for (const move of moves) {
      const limitMs = "playUntilMs" in move ? move.playUntilMs : state.timeMs;
      checkpoints.push({
        ...state,
        description: { text, position, layout },
        nextMove: { limitMs, ...askFor(state, move) },
        asks: move === moves[0] ? prediction : undefined,
        explains: tasks[i - 1]?.prediction,
        previous,
      });
      state = applyMove(state, move);
    }
    previous = checkpoints.at(-moves.length);
  }
  const layout = layOut(lesson, scenario, tasks.length);
  checkpoints.push({
    ...state,
    description: { text: conclusion.text, layout },
    nextMove: { isFinished: true },
    asks: undefined,
    explains: tasks.at(-1)?.prediction,
    previous,
  });
  return checkpoints;
}

/** @param index Of a task, or the number of tasks for the conclusion. */
function layOut(lesson: Lesson, { scene, sendPlan }: Scenario, index: number): Layout {
  const { tasks, conclusion } = lesson;
  const explanations = [...tasks, conclusion];
  const stopsSoFar = listStops(tasks.slice(0, index + 1));
  const [nextStop = 0] = listStops(tasks.slice(index));
  const { startMs: firstMs, tdMs = 0 } = SCENES[scene];
  const previousStop = listStops(tasks.slice(0, index)).at(-1) ?? firstMs;
  return {
    panels: [...new Set(explanations.flatMap(({ panels }) => panels))],
    focus: explanations[index]!,
    range: explanations[index]!.zoom ?? {
      // The diagram has room for a whole shaded td.
      fromMs: Math.min(firstMs, previousStop - tdMs, ...sendPlan.map(startMs)),
      untilMs: Math.max(nextStop, ...stopsSoFar),
    },
  };
}

function listStops(tasks: readonly Task[]): Millis[] {
  return tasks.flatMap(({ moves }) => moves).flatMap((move) =>
    "playUntilMs" in move ? move.playUntilMs : []
  );
}

function askFor(state: State, move: Move): Pick<Guidance, "prompt" | "button" | "machine"> {
  if ("playUntilMs" in move) return {};
  // The visitor's comparison stays.
  const { comparedOrder: _, ...change } = applyMove(state, move).scenario;
  const button = { change };
  if ("order" in move) return { prompt: `Press Continue to switch to "${move.order}".`, button };
  if ("bug" in move) return { prompt: `Press Continue to ${move.label}.`, button };
  const { machine, action } = move;
  return {
    prompt: `Click p${machine} and choose "${action}", or press Continue.`,
    button,
    machine,
  };
}

function applyMove({ scenario, timeMs }: State, move: Move): State {
  const { startMs } = SCENES[scenario.scene];
  if ("playUntilMs" in move) return { scenario, timeMs: move.playUntilMs };
  if ("order" in move) return { scenario: { ...scenario, order: move.order }, timeMs: startMs };
  if ("bug" in move) return { scenario: { ...scenario, bug: move.bug }, timeMs: startMs };
  const actions = listMachineActions(scenario, move.machine, timeMs);
  const { change, atMs } = actions.find(({ label }) => label === move.action)!;
  return { scenario: { ...scenario, ...change }, timeMs: atMs };
}
