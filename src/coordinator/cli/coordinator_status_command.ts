/** `mpcomm coordinator status`: shows the state of a coordinator and its members. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { type CoordinatorStatusOptions, statusParser } from "./coordinator_options.ts";

export const command: Command<CoordinatorStatusOptions> = {
  usage: ["coordinator status --coordinator HOST:PORT"],
  description: [
    "Lists the members of a persistent multicast, whether each is online, and how many messages " +
    "are waiting for it. With --json, it prints one event, status.",
    "With --watch, a terminal shows the latest status in place; a pipe gets one status after " +
    "another, and --json an event for each. While no coordinator answers, the command reports " +
    "that and keeps polling.",
  ],
  parser: statusParser,
  examples: {
    "coordinator status --coordinator 127.0.0.1:5100": "a table",
    "coordinator status --coordinator 10.0.0.5:5100 --json": "one JSON object",
    "coordinator status --coordinator 127.0.0.1:5100 --watch": "a table that stays up to date",
  },
  check({ watch, interval }) {
    if (interval !== undefined && !watch) {
      throw new UsageError("--interval: only works with --watch");
    }
  },
  async run(options, terminal) {
    const { runCoordinatorStatus } = await import("./run_status.ts");
    return await runCoordinatorStatus(options, terminal);
  },
};
