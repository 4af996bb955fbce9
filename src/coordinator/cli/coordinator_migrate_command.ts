/** `mpcomm coordinator migrate`: copies a store from a file to JetStream, or back. */

import type { Command } from "../../cli/command.ts";
import { type CoordinatorMigrateOptions, migrateParser } from "./coordinator_options.ts";

export const command: Command<CoordinatorMigrateOptions> = {
  usage: ["coordinator migrate --from STORE --to STORE"],
  description: [
    "Copies a coordinator's store from a file to NATS JetStream, or back: its members, the " +
    "messages that they may still need, and the answers to recent requests. Participants may " +
    "keep running; they resume where they were once a coordinator runs with the copy.",
    "Stop all coordinators of the store first. The original is left unchanged. An interrupted " +
    "copy can't be used: run the command again. With --json, it prints one event, ok.",
  ],
  parser: migrateParser,
  examples: {
    "coordinator migrate --from group.db --to nats://10.0.0.1,10.0.0.2,10.0.0.3":
      "to three servers",
    "coordinator migrate --from nats://10.0.0.1 --to group.db --fresh":
      "back to a file, replacing the old one",
  },
  async run(options, terminal) {
    return await (await import("./run_copy.ts")).runMigration(options, terminal);
  },
};
