/** `mpcomm manager list`: lists the registered processes. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { defaulted, outputOptions } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { managerAddress } from "../../cli/values/address.ts";
import { LOCAL_MANAGER } from "./local_manager.ts";
import type { ManagerListOptions } from "./run_manager.ts";

const parser = merge(
  object("Options", {
    manager: defaulted(
      "--manager",
      managerAddress(),
      LOCAL_MANAGER,
      "The group manager to ask",
    ),
  }),
  secretOptions,
  outputOptions,
);

export const command: Command<ManagerListOptions> = {
  usage: ["manager list [OPTIONS]"],
  description: ["Lists the processes that are registered with a group manager."],
  parser,
  examples: {
    "manager list": "ask the manager on this machine",
    "manager list --manager 10.0.0.5:5678 --json": "one JSON object per line",
  },
  async run(options, terminal) {
    return await (await import("./run_manager.ts")).runManagerList(options, terminal);
  },
};
