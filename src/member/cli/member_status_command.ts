/** `mpcomm member status`: shows a running group. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { outputOptions } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { groupSelectionOptions, timeoutOption } from "./operator_options.ts";
import type { MemberStatusOptions } from "./run_member_status.ts";

const parser = merge(
  groupSelectionOptions,
  object("Options", { timeoutMs: timeoutOption }),
  secretOptions,
  outputOptions,
);

export const command: Command<MemberStatusOptions> = {
  usage: ["member status --group NAME --manager HOST:PORT", "member status --machines FILE"],
  description: [
    "Asks every process of a group for its state, its view, its position in the sequence of " +
    "messages, and the members that it is waiting for. It connects to each member's port " +
    "over TCP. With --json, it prints a single 'status' event.",
    "For a group that runs with --data, it also shows the roster: the voters, and the non-voters " +
    "that have yet to catch up. It names the learners, which are voters that are too slow to be " +
    "waited for, and says how far they are behind.",
    "The exit code is 0 if the group is running, 1 if it is blocked or no member responds, and 3 " +
    "if two groups of this name are running or the replicas' snapshots differ.",
  ],
  parser,
  examples: {
    "member status --manager 127.0.0.1:5678 --group counter": "a table",
    "member status --machines machines.txt --json": "one JSON object",
  },
  async run(options, terminal) {
    return await (await import("./run_member_status.ts")).runMemberStatus(options, terminal);
  },
};
