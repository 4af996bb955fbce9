/** `mpcomm member recover`: makes a new durable group from one data directory. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { maybeArgument, outputOptions, toggle } from "../../cli/options.ts";
import { directory } from "../../cli/values/path.ts";
import type { MemberRecoverOptions } from "./run_member_recover.ts";

const parser = merge(
  object("Arguments", {
    directory: maybeArgument(directory(), "The --data directory of a stopped member"),
  }),
  object("Options", {
    yes: toggle(["--yes"], "Don't ask for confirmation; required if stdin isn't a terminal"),
  }),
  outputOptions,
);

export const command: Command<MemberRecoverOptions> = {
  usage: ["member recover DIR [OPTIONS]"],
  description: [
    "Makes a new durable group from one data directory. This is the last resort after half of " +
    "the disks or more are lost: messages that the group delivered without this member are lost " +
    "for good.",
    "First stop all members, and find the most advanced directory with member inspect. " +
    "Afterwards, start its member as usual, and the others with empty directories and " +
    "--replace. Delete their old directories, because a majority of those would run the old group beside the new one.",
  ],
  parser,
  examples: {
    "member recover data/a": "the disks of b and c are lost",
    "member recover data/a --yes": "without confirmation, for scripts",
  },
  check({ directory }) {
    if (directory === undefined) throw new UsageError("DIR is missing");
  },
  async run(options, terminal) {
    return await (await import("./run_member_recover.ts")).runMemberRecover(options, terminal);
  },
};
