/** `mpcomm manager list`: lists the registered processes. */

import type { Command } from "../../cli/command.ts";
import { listParser, type ManagerListOptions } from "./manager_options.ts";

export const command: Command<ManagerListOptions> = {
  usage: ["manager list [OPTIONS]"],
  description: ["Lists the processes that are registered with a group manager."],
  parser: listParser,
  examples: {
    "manager list": "ask the manager on this machine",
    "manager list --manager 10.0.0.5:5678 --json": "one JSON object per line",
  },
  async run(options, terminal) {
    return await (await import("./run_manager.ts")).runManagerList(options, terminal);
  },
};
