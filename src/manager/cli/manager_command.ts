/** `mpcomm manager`: the group manager. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { maybe, outputOptions, toggle } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { listenAddress } from "../../cli/values/address.ts";
import { file } from "../../cli/values/path.ts";
import type { ManagerOptions } from "./run_manager.ts";

const parser = merge(
  object("Options", {
    listen: maybe(
      "--listen",
      listenAddress(),
      "Where to listen (TCP); port 0 means any free port, which is printed (default: " +
        "0.0.0.0:5678, and also the address of --advertise)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The address at which others reach the manager, if it is behind NAT or in a cloud; printed " +
        "for use with --manager. Port 0 means the port of --listen (default: the address of " +
        "--listen)",
    ),
    state: maybe(
      "--state",
      file(),
      "The file that stores the possible members of the chat and of each group (default: under " +
        "$XDG_STATE_HOME or ~/.local/state; none with port 0)",
    ),
    fresh: toggle(
      ["--fresh"],
      "Forget the stored chat and groups. If one is still running and can't reach the " +
        "manager, a second group with its name may start",
    ),
  }),
  secretOptions,
  serviceOptions,
  outputOptions,
);

export const command: Command<ManagerOptions> = {
  usage: ["manager [OPTIONS]"],
  description: [
    "Runs the group manager, a TCP registry where peers register and look up the other peers. A " +
    "peer that dies is removed from the list shortly afterwards.",
    "A member of a chat or a group stays listed as long as it may be alive, even across a " +
    "restart of the manager. This prevents a second group with the same name from starting.",
  ],
  parser,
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
