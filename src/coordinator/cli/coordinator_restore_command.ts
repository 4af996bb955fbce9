/** `mpcomm coordinator restore`: creates a store from a backup. */

import type { Command } from "../../cli/command.ts";
import { type CoordinatorRestoreOptions, restoreParser } from "./coordinator_options.ts";

export const command: Command<CoordinatorRestoreOptions> = {
  usage: ["coordinator restore FILE [--store STORE]"],
  description: [
    "Creates a coordinator's store from a backup, in a file or on NATS JetStream. Everything " +
    "stored after the backup is lost. Participants may keep running: each is notified of the " +
    "restore, records it in its log, and gets everything that is sent from then on.",
    "Stop all coordinators of the store first. The entire backup is checked before the store is " +
    "touched, and the backup is left unchanged. With --json, the command prints one event, ok.",
  ],
  parser: restoreParser,
  examples: {
    "coordinator restore monday.db --store group.db --fresh": "over a damaged file",
    "coordinator restore monday.db --store nats://10.0.0.1,10.0.0.2,10.0.0.3": "to new servers",
  },
  async run(options, terminal) {
    return await (await import("./run_copy.ts")).runRestore(options, terminal);
  },
};
