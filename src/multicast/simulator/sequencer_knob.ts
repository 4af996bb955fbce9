/** The knob `--sequencer`, which the simulators of orders and of members share. */

import { oneOf, optional } from "../../simulation/simulator/knob.ts";

const PREFERENCES = ["auto", "second", "mixed"] as const;

export type SimulatedPreferences = (typeof PREFERENCES)[number];

export const SEQUENCER_KNOB = optional(
  "--sequencer",
  oneOf({ metavar: "WHICH", noun: "preference", keywords: PREFERENCES }),
  "With --order sequencer, the sequencer that the processes ask for: auto, second (the second " +
    "process), or mixed (each asks for something else) (default: none)",
);

/**
 * Returns the option `sequencer` of a process.
 *
 * @param nameOf Returns the name of the process with a number.
 */
export function preferredSequencer(
  preferences: SimulatedPreferences | undefined,
  process: number,
  nameOf: (process: number) => string,
): string | undefined {
  if (preferences === "second") return nameOf(1);
  if (preferences !== "mixed") return preferences;
  // In turn: no preference, the next process, auto, and the process before the previous one.
  const choice = process % 4;
  if (choice === 0) return undefined;
  return choice === 2 ? "auto" : nameOf(choice === 1 ? process + 1 : process - 2);
}
