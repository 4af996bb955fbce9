/** `mpcomm member restore`: makes a new durable group from a backup. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { outputOptions, required, toggle } from "../../cli/options.ts";
import { directory, file } from "../../cli/values/path.ts";
import type { MemberRestoreOptions } from "./run_member_backup.ts";

const parser = merge(
  object("Arguments", { file: argument(file(), { description: [text("The backup to read")] }) }),
  object("Options", {
    data: required("--data", directory(), "The data directory to write"),
    fresh: toggle(["--fresh"], "Replace a group's data that is already there, instead of refusing"),
  }),
  outputOptions,
);

export const command: Command<MemberRestoreOptions> = {
  usage: ["member restore FILE --data DIR"],
  description: [
    "Makes a new durable group from a backup. Restore it for one member only. Then start that " +
    "member with DIR, and everybody else in its machines file with an empty directory and " +
    "--replace. The new group may have any names and size, and can run beside the original at " +
    "other addresses.",
    "The entire backup is checked before DIR is touched, and the backup is left unchanged. With " +
    "--json, the command prints one event, ok.",
  ],
  parser,
  examples: {
    "member restore monday.backup --data drill/a": "into a new directory",
    "member restore monday.backup --data data/a --fresh": "over a stopped member's data",
  },
  async run(options, terminal) {
    return await (await import("./run_member_backup.ts")).runMemberRestore(options, terminal);
  },
};
