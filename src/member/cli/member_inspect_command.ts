/** `mpcomm member inspect`: shows what a data directory holds. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { maybeArgument, outputOptions } from "../../cli/options.ts";
import { directory } from "../../cli/values/path.ts";
import type { MemberInspectOptions } from "./run_member_inspect.ts";

const parser = merge(
  object("Arguments", {
    directory: maybeArgument(directory(), "The --data directory of a stopped member"),
  }),
  outputOptions,
);

export const command: Command<MemberInspectOptions> = {
  usage: ["member inspect DIR [OPTIONS]"],
  description: [
    "Reads the whole data directory of a stopped member, checks it for damage, and shows its " +
    "group, roster, view, position and snapshot. It changes nothing. Among the directories of " +
    "one group, the most advanced has the highest view, and then the highest position.",
    "The exit code is 0 if the directory is intact or empty, 2 if it is damaged or missing, and " +
    "1 if a member is using it. With --json, it prints a single 'directory' event.",
  ],
  parser,
  examples: {
    "member inspect data/a": "a summary",
    "member inspect data/a --json": "one JSON object",
  },
  check({ directory }) {
    if (directory === undefined) throw new UsageError("DIR is missing");
  },
  async run(options, terminal) {
    return (await import("./run_member_inspect.ts")).runMemberInspect(options, terminal);
  },
};
