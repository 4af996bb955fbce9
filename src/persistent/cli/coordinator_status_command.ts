/**
 * `mpcomm coordinator status`: how a coordinator and its members are.
 *
 * @module
 */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import type { Command } from "../../core/cli/command.ts";
import { outputOptions, required } from "../../core/cli/options.ts";
import { secretOptions } from "../../core/cli/secret_option.ts";
import { connectAddresses } from "../../core/cli/values/address.ts";

const parser = merge(
  object("Options", {
    coordinator: required(
      "--coordinator",
      connectAddresses(),
      "The coordinator to ask, or several with commas between them",
    ),
  }),
  secretOptions,
  outputOptions,
);

/** The options of `mpcomm coordinator status`. */
export type CoordinatorStatusOptions = InferValue<typeof parser>;

export const command: Command<CoordinatorStatusOptions> = {
  usage: ["coordinator status --coordinator HOST:PORT"],
  description: [
    "Lists the members of a persistent multicast: who is online, and how many messages are " +
    "waiting for each of them. With --json, it prints one event, status.",
  ],
  parser,
  examples: {
    "coordinator status --coordinator 127.0.0.1:5000": "a table for people",
    "coordinator status --coordinator 10.0.0.5:5000 --json": "one JSON object",
  },
  async run(options, terminal) {
    const { runCoordinatorStatus } = await import("./ask_coordinator.ts");
    return await runCoordinatorStatus(options, terminal);
  },
};
