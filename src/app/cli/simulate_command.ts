/** `mpcomm simulate`: the parent of all simulation commands. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { type OutputOptions, outputOptions } from "../../cli/options.ts";

const parser = outputOptions;

export const command: Command<OutputOptions> = {
  usage: [
    "simulate order [OPTIONS]",
    "simulate path [OPTIONS]",
    "simulate member [OPTIONS]",
    "simulate persistent [OPTIONS]",
    "simulate tokenring [OPTIONS]",
    "simulate gossip [OPTIONS]",
  ],
  description: [
    "Runs the protocols in a simulator, with virtual time and injected faults. A seed determines " +
    "everything, so every run can be repeated exactly.",
  ],
  parser,
  examples: {
    "simulate --help": "list the simulations",
  },
  run(_options) {
    throw new UsageError(
      "no protocol: start with 'mpcomm simulate order', 'mpcomm simulate path', 'mpcomm simulate " +
        "member', 'mpcomm simulate persistent', 'mpcomm simulate tokenring' or 'mpcomm simulate " +
        "gossip'",
    );
  },
};
