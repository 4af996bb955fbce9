/** `mpcomm secret set`: stores a secret as the user's own. */

import { merge } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { describeFileError } from "../os/files.ts";
import type { Command } from "./command.ts";
import { inputError, UsageError } from "./exit_codes.ts";
import { outputOptions } from "./options.ts";
import { findSecretFile, ownSecretPath, SECRET_VARIABLE } from "./secret_option.ts";
import { askPassphrase, passphraseOption, promptHidden } from "./secret_prompt.ts";
import type { Terminal } from "./terminal/terminal.ts";

const parser = merge(passphraseOption, outputOptions);

export const command: Command<InferValue<typeof parser>> = {
  usage: ["secret set [--passphrase]"],
  description: [
    "Stores a secret as your own, which commands use unless they are given --secret-file. It " +
    "reads the secret, or the line that mpcomm secret show prints, from stdin.",
    "A different secret that you had is kept beside the new one, as secret.saved-1 and so on. " +
    "Commands that are running keep their secret until you restart them.",
  ],
  parser,
  examples: {
    "secret set": "asks for the secret; or add < group.key",
    "secret set --passphrase": "type the same passphrase on each machine",
  },
  argumentHint: () => ": give the secret on stdin, because other users can see arguments",
  async run({ passphrase }, terminal) {
    if (findSecretFile({}) !== undefined) {
      throw new UsageError(
        `commands ignore your own secret while ${SECRET_VARIABLE} is set: unset it`,
      );
    }
    const file = ownSecretPath();
    const { newSecret, storeSecret } = await import("../net/secret_file.ts");
    const secret = passphrase
      ? newSecret(await askPassphrase(terminal))
      : await askSecret(terminal);
    let saved: string | null;
    try {
      saved = storeSecret(file, secret);
    } catch (error) {
      throw inputError(error, file, describeFileError(error));
    }
    terminal.event({ event: "secret-stored", file, saved });
    terminal.print(`The secret is stored in ${file}`);
    if (saved !== null) {
      terminal.print(`The previous one is in ${saved}. Restart the commands that still use it`);
    }
    return 0;
  },
};

/** @throws {UsageError} unless the input is a secret's file, or the line of `secret show`. */
async function askSecret(terminal: Terminal): Promise<string> {
  const { formatSecret, parseSecret } = await import("../codec/encryption/secret.ts");
  const { MAX_SECRET_FILE_BYTES } = await import("../net/secret_file.ts");
  let text = await promptHidden("Secret: ", terminal);
  while (!terminal.isStdinTerminal && text.length <= MAX_SECRET_FILE_BYTES) {
    const line = await terminal.nextLine();
    if (line === null) break;
    text += `\n${line}`;
  }
  const secret = parseSecret(text);
  if (typeof secret !== "string" && text.length <= MAX_SECRET_FILE_BYTES) {
    return formatSecret(secret);
  }
  throw new UsageError(
    "the input isn't one complete secret: paste the whole line that mpcomm secret show prints, " +
      "or add --passphrase",
  );
}
