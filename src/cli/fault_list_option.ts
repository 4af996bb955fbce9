/**
 * The option for a list of faults. It is apart from `values/fault_plan.ts`, which the playground
 * bundles, because it needs the whole option parser.
 */

import { map, multiple } from "@optique/core/modifiers";
import type { OptionName } from "@optique/core/usage";
import type { ValueParser } from "@optique/core/valueparser";
import { type PlannedDrop, type PlannedFault, startMs } from "../base/fault_plan.ts";
import { valueOption } from "./options.ts";

/** A repeatable option whose lists of faults are merged and sorted by time. */
export function faultListOption<T extends PlannedFault | PlannedDrop>(
  name: OptionName,
  value: ValueParser<"sync", readonly T[]>,
  description: string,
) {
  const singleOption = valueOption(name, value, description);
  return map(
    multiple(singleOption),
    (lists): readonly T[] => lists.flat().sort((a, b) => startMs(a) - startMs(b)),
  );
}
