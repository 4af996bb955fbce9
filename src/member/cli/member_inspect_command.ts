/** `mpcomm member inspect`: shows what a data directory holds. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { maybe, maybeArgument, outputOptions } from "../../cli/options.ts";
import { wholeNumber } from "../../cli/values/numbers.ts";
import { directory } from "../../cli/values/path.ts";
import type { MemberInspectOptions } from "./run_member_inspect.ts";

const parser = merge(
  object("Arguments", {
    directory: maybeArgument(directory(), "The --data directory of a stopped member"),
  }),
  object("Options", {
    position: maybe(
      "--position",
      wholeNumber("P", { min: 1, max: Number.MAX_SAFE_INTEGER }),
      "Print the message at this position instead, with --json as a 'message' event. The exit " +
        "code is 2 if the log doesn't have it",
    ),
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
    "member inspect data/a --position 17": "the message that a program fails on",
  },
  check({ directory }) {
    if (directory === undefined) throw new UsageError("DIR is missing");
  },
  async run(options, terminal) {
    return (await import("./run_member_inspect.ts")).runMemberInspect(options, terminal);
  },
};
