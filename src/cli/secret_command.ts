/** `mpcomm secret`: prints a new secret. */

import { merge } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import type { Command } from "./command.ts";
import { outputOptions } from "./options.ts";
import { askPassphrase, passphraseOption } from "./secret_prompt.ts";

const parser = merge(passphraseOption, outputOptions);

export type SecretCommandOptions = InferValue<typeof parser>;

export const command: Command<SecretCommandOptions> = {
  usage: ["secret > FILE"],
  description: [
    "Prints a new secret, for a group that you start with --secret-file FILE. Without that option, " +
    "commands use your own secret, which mpcomm secret show passes on to other machines.",
    "If the output goes to a file, only you can read that file.",
  ],
  parser,
  examples: {
    "secret": "a new secret; add > group.key to save it",
    "secret --passphrase": "derive the secret from a passphrase",
  },
  async run({ passphrase }, terminal) {
    const { makeStdoutPrivate, newSecret } = await import("../net/secret_file.ts");
    const passphraseText = passphrase ? await askPassphrase(terminal) : null;
    makeStdoutPrivate();
    const secret = newSecret(passphraseText);
    terminal.event({ event: "secret", secret });
    if (!terminal.json) terminal.write(`${secret}\n`);
    if (terminal.isStdoutTerminal) {
      terminal.notice("Add '> group.key' to save the secret in a file that only you can read");
    }
    return 0;
  },
};
