/** `mpcomm coordinator backup`: saves a store in one file while its group runs. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { backupParser, type CoordinatorBackupOptions } from "./coordinator_options.ts";

export const command: Command<CoordinatorBackupOptions> = {
  usage: ["coordinator backup FILE [OPTIONS]"],
  description: [
    "Saves a coordinator's store in one file: its members, the messages that they may still " +
    "need, and the answers to recent requests. The group may keep running. The backup has " +
    "everything that was acknowledged before the command started, and can be restored to a file " +
    "or to NATS JetStream with coordinator restore.",
    "The store is read directly, even with --coordinator, so run the command on the machine that " +
    "has the file, or on one that can reach the NATS servers. FILE appears only when it is " +
    "complete and on disk, and only you can read it. It replaces an earlier backup of that name. " +
    "With --json, the command prints one event, ok.",
  ],
  parser: backupParser,
  examples: {
    "coordinator backup monday.db --store group.db": "back up a file store",
    "coordinator backup monday.db --store nats://10.0.0.1,10.0.0.2,10.0.0.3":
      "back up a replicated store",
    "coordinator backup monday.db --coordinator 127.0.0.1:5100":
      "back up the store that this coordinator uses",
  },
  check({ store, coordinator }) {
    if (store !== undefined && coordinator !== undefined) {
      throw new UsageError("--coordinator: can't be used with --store");
    }
  },
  async run(options, terminal) {
    return await (await import("./run_copy.ts")).runBackup(options, terminal);
  },
};
