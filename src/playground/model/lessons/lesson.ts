/** A lesson is a script: tasks, each with a text about the screen and the moves that follow. */

import type { Millis, Order } from "../../../base/process.ts";
import type { Exercise, Focus, TimeRange } from "../guidance.ts";

/** Another order or a bug starts the run again, so that the visitor can watch the difference. */
export type Move =
  | { readonly machine: number; readonly action: string }
  | { readonly playUntilMs: Millis }
  | { readonly order: Order }
  | { readonly bug: string; readonly label: string };

/** It is asked before a task's moves, which show the answer. The next text explains that. */
export interface Prediction {
  readonly question: string;
  readonly choices: readonly string[];
  readonly answer: string;
}

export interface Explanation extends Focus {
  readonly text: string;
  /** The part of the run to enlarge in the space-time diagram, if the text is about a short one. */
  readonly zoom?: TimeRange;
}

export interface Task extends Explanation {
  readonly prediction?: Prediction;
  readonly moves: readonly Move[];
}

export interface Lesson extends Exercise {
  /** In ordered multicast: what the messages say, by their ID. */
  readonly messages?: Readonly<Record<string, string>>;
  /** In ordered multicast: whether to hide retransmissions that arrive as duplicates. */
  readonly hidesDuplicates?: boolean;
  readonly tasks: readonly Task[];
  readonly conclusion: Explanation;
}

export function multicastAt(machine: number): Move {
  return { machine, action: "Multicast" };
}

export function yesOrNo(question: string, answer: "Yes" | "No"): Prediction {
  return { question, choices: ["Yes", "No"], answer };
}
