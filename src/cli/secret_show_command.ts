/** `mpcomm secret show`: prints the line that gives another machine the secret. */

import type { Command } from "./command.ts";
import { UsageError } from "./exit_codes.ts";
import { outputOptions } from "./options.ts";
import { findSecretFile, loadSecretLine, ownSecretPath, SECRET_VARIABLE } from "./secret_option.ts";

export const command: Command = {
  usage: ["secret show"],
  description: [
    "Prints a line to paste into a terminal on each other machine of the group. It stores your " +
    "secret there. Anyone with the line can take part in all your groups.",
    `If ${SECRET_VARIABLE} is set, the line has the secret in that file. With --json, only the ` +
    "file's name is printed.",
  ],
  parser: outputOptions,
  examples: { "secret show": "or add | ssh HOST mpcomm secret set" },
  async run(_options, terminal) {
    const secret = await loadSecretLine({});
    if (secret === null) throw new UsageError(`${SECRET_VARIABLE} is none, so there is no secret`);
    terminal.event({ event: "secret-file", file: findSecretFile({}) ?? ownSecretPath() });
    if (terminal.json) return 0;
    (await import("../net/secret_file.ts")).makeStdoutPrivate();
    if (terminal.isStdoutTerminal) terminal.notice("Paste this line on each other machine:");
    // Unlike an argument of mpcomm, the shell's own echo is in no process list. Many shells leave
    // a line out of their history if it starts with a space.
    terminal.write(` echo ${secret} | mpcomm secret set\n`);
    return 0;
  },
};
