/** `mpcomm simulate`: the parent of all simulation commands. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { type OutputOptions, outputOptions } from "../../cli/options.ts";
import { simulationHint } from "./command_hints.ts";

const parser = outputOptions;

export const command: Command<OutputOptions> = {
  usage: ["simulate PROTOCOL [OPTIONS]", "simulate PROTOCOL --help"],
  description: [
    "Runs the protocols in a simulator, with virtual time and injected faults. A seed determines " +
    "everything, so every run can be repeated exactly.",
    "Every simulation takes --runs, --seed, --peers, --bug, --shrink, --save, --replay and " +
    "--report.",
  ],
  parser,
  argumentHint: simulationHint,
  examples: {
    "simulate order --runs 100": "a hundred groups, each with its own load and faults",
    "simulate tokenring --bug list": "the bugs that can be planted",
    "simulate tokenring --bug start-twice --shrink --report run.html":
      "catch one, shrink the run, and write a report",
    "simulate gossip": "how far a rumor spreads among a thousand nodes",
  },
  run(_options) {
    throw new UsageError(
      "no protocol: start with 'mpcomm simulate order', 'mpcomm simulate path', 'mpcomm simulate " +
        "member', 'mpcomm simulate persistent', 'mpcomm simulate tokenring' or 'mpcomm simulate " +
        "gossip'",
    );
  },
};
