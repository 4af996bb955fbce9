/** `mpcomm member remove`: declares members dead, or removes them from a roster. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { outputOptions, restArguments, toggle } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { name } from "../../cli/values/keywords.ts";
import { groupSelectionOptions, timeoutOption } from "./operator_options.ts";
import type { MemberRemoveOptions } from "./run_member_remove.ts";

const parser = merge(
  object("Arguments", {
    names: restArguments(name(), { description: [text("The members to remove")] }),
  }),
  groupSelectionOptions,
  object("Options", {
    yes: toggle(["--yes"], "Don't ask for confirmation; required if stdin isn't a terminal"),
    timeoutMs: timeoutOption,
  }),
  secretOptions,
  outputOptions,
);

export const command: Command<MemberRemoveOptions> = {
  usage: [
    "member remove NAME... [OPTIONS]",
  ],
  description: [
    "Without --data, this declares unreachable members dead, so that a group that has lost its majority can continue. " +
    "The group resumes once all its unreachable members are removed. A member that still " +
    "responds can't be removed.",
    "First make sure that their processes have stopped. If one still runs, two groups may deliver " +
    "different messages. Messages that only the removed members delivered are lost.",
    "If a new process is waiting under a member's name, this removes the old process and admits " +
    "the new one.",
    "In a group that runs with --data, it removes the members from the roster instead, one at a " +
    "time, and no message is lost. A majority must be running. A removed member that still runs " +
    "exits with code 2, and its directory is refused from then on.",
  ],
  parser,
  examples: {
    "member remove b c --manager 127.0.0.1:5678 --group counter": "b and c have lost power",
    "member remove b --machines machines.txt --yes": "without confirmation, for scripts",
  },
  check({ names }) {
    if (names.length === 0) throw new UsageError("NAME is missing");
  },
  async run(options, terminal) {
    return await (await import("./run_member_remove.ts")).runMemberRemove(options, terminal);
  },
};
