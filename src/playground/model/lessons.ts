/**
 * The guided lessons, of a minute or two each. Their times follow from the delays between their
 * regions; `lessons_test.ts` checks each text against the run.
 */

import { isOperation } from "./account.ts";
import { GOSSIP_LESSON } from "./lessons/gossip.ts";
import type { Lesson } from "./lessons/lesson.ts";
import { ORDER_LESSONS } from "./lessons/order.ts";
import { PERSISTENT_LESSON } from "./lessons/persistent.ts";
import { RING_LESSON } from "./lessons/ring.ts";
import type { Scenario } from "./scenario.ts";

export const LESSONS: readonly Lesson[] = [
  ...ORDER_LESSONS,
  RING_LESSON,
  GOSSIP_LESSON,
  PERSISTENT_LESSON,
];

export function hasAccount(scenario: Scenario): boolean {
  return Object.values(findMessageTexts(scenario)).some(isOperation);
}

export function hidesDuplicates({ lesson }: Scenario): boolean {
  return LESSONS.find(({ id }) => id === lesson)?.hidesDuplicates ?? false;
}

/** Returns the texts that a scenario's lesson gives its messages, by their ID. */
export function findMessageTexts({ lesson }: Scenario): Readonly<Record<string, string>> {
  return LESSONS.find(({ id }) => id === lesson)?.messages ?? {};
}
