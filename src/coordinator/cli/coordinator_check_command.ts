/** `mpcomm coordinator check`: checks a store for damage, and repairs it. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { checkParser, type CoordinatorCheckOptions } from "./coordinator_options.ts";

export const command: Command<CoordinatorCheckOptions> = {
  usage: ["coordinator check [STORE] [--repair]", "coordinator check --coordinator HOST:PORT"],
  description: [
    "Reads a coordinator's entire store, or a backup, and checks it for damage. If it is " +
    "damaged, the command lists the lost data and the affected members. It changes nothing, and " +
    "the group may keep running.",
    "For --repair, stop all coordinators of the store first. The repair keeps everything that is " +
    "still readable, and records the losses in the store, so that the members are notified. A " +
    "damaged file is kept as FILE.damaged. An intact store is left unchanged.",
    "The exit code is 0 if the store is intact or was repaired without any loss, 2 if it is " +
    "damaged or missing, 3 if it was repaired but data is or may be lost, and 1 if it can't be " +
    "read right now. With --json, stdout has the events problem, lost and recorded, and then " +
    "check.",
  ],
  parser: checkParser,
  examples: {
    "coordinator check group.db": "a file, in use or not",
    "coordinator check --store nats://10.0.0.1,10.0.0.2,10.0.0.3 --json": "a store in JetStream",
    "coordinator check group.db --repair": "repair it, once the coordinator has stopped",
  },
  check({ argument, store, coordinator, repair }) {
    if ([argument, store, coordinator].filter((value) => value !== undefined).length > 1) {
      throw new UsageError("give only one of STORE, --store and --coordinator");
    }
    if (repair && coordinator !== undefined) {
      throw new UsageError("--repair: stop the coordinator, and specify its store with --store");
    }
  },
  async run(options, terminal) {
    return await (await import("./run_check.ts")).runCheck(options, terminal);
  },
};
