/** `mpcomm member backup`: saves a durable group's data in one file while the group runs. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { outputOptions, toggle } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { file } from "../../cli/values/path.ts";
import { groupFileOptions, timeoutOption } from "./operator_options.ts";
import type { MemberBackupOptions } from "./run_member_backup.ts";

const parser = merge(
  object("Arguments", { file: argument(file(), { description: [text("The backup to write")] }) }),
  groupFileOptions,
  object("Options", {
    fresh: toggle(["--fresh"], "Replace FILE even if it isn't a backup, instead of refusing"),
    timeoutMs: timeoutOption,
  }),
  secretOptions,
  outputOptions,
);

export const command: Command<MemberBackupOptions> = {
  usage: ["member backup FILE --machines FILE"],
  description: [
    "Saves the data of a running durable group in one file, with every message that was " +
    "delivered before the command started. A member first stores a snapshot, so that a restored " +
    "group doesn't apply those messages again. The command must reach a majority of the members " +
    "over TCP. member restore makes a new group from the file.",
    "FILE appears only when it is complete and on disk, and only you can read it. It replaces an " +
    "earlier backup of that name. With --json, the command prints one event, ok.",
  ],
  parser,
  examples: {
    "member backup monday.backup --machines machines.txt": "from any machine",
    "member backup monday.backup --machines machines.txt --secret-file group.key":
      "a group with another secret than yours",
  },
  async run(options, terminal) {
    return await (await import("./run_member_backup.ts")).runMemberBackup(options, terminal);
  },
};
