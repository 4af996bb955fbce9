/**
 * The options that say how rumors spread and come to rest.
 *
 * @module
 */

import { defaulted, toggle } from "../../core/cli/options.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { createParser } from "../../simulation/cli/knobs.ts";
import type { MongeringOptions } from "../simulator/epidemic.ts";
import { GOSSIP_NETWORK_KNOBS } from "../simulator/gossip_simulation_options.ts";

export { K_MAX } from "../simulator/gossip_simulation_options.ts";

const { mode, stop } = GOSSIP_NETWORK_KNOBS;

/** All of them except `--k`. */
export const mongeringOptions = {
  mode: defaulted(mode.flag, createParser(mode.kind), mode.default!, mode.help),
  feedback: toggle(
    ["--feedback"],
    "Lose interest in a rumor by telling it to nodes that already know it; this is the default",
  ),
  blind: toggle(["--blind"], "Lose interest in a rumor just by telling it"),
  stop: defaulted(stop.flag, createParser(stop.kind), stop.default!, stop.help),
};

/** The reaction that `--feedback` and `--blind` choose. */
export function reactionOf({ blind }: { readonly blind: boolean }): MongeringOptions["reaction"] {
  return blind ? "blind" : "feedback";
}

/** Refuses both reactions at once.
 *
 * @throws {UsageError} if both are given. */
export function checkReaction(
  { feedback, blind }: { readonly feedback: boolean; readonly blind: boolean },
): void {
  if (feedback && blind) throw new UsageError("--feedback and --blind cannot be used together");
}
