/** `mpcomm manager`: the group manager. */

import type { Command } from "../../cli/command.ts";
import { type ManagerOptions, managerParser } from "./manager_options.ts";

export const command: Command<ManagerOptions> = {
  usage: ["manager [OPTIONS]"],
  description: [
    "Runs the group manager, a TCP registry where peers register and look up the other peers. A " +
    "peer that dies is removed from the list shortly afterwards.",
    "A member of a chat or a group stays listed as long as it may be alive, even across a " +
    "restart of the manager. This prevents a second group with the same name from starting.",
  ],
  parser: managerParser,
  examples: {
    "manager": "then run 'mpcomm peer' and 'mpcomm compare'",
    "manager --listen 127.0.0.1:5678": "for processes on this machine only",
    'manager --listen "[::1]:0" --json': "any port, printed as JSON",
  },
  shortHelp: {
    exampleCount: 2,
    description: [
      "The group manager is a TCP registry where peers register and look up the other peers. A " +
      "peer that dies is removed from the list shortly afterwards.",
    ],
    options: ["--listen", "--advertise", "--secret-file"],
  },
  async run(options, terminal) {
    return await (await import("./run_manager.ts")).runManager(options, terminal);
  },
};
