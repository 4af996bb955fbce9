/** Reads passphrases and secrets from the user. */

import { object } from "@optique/core/constructs";
import { UsageError } from "./exit_codes.ts";
import { toggle } from "./options.ts";
import type { Terminal } from "./terminal/terminal.ts";

/** Shorter passphrases can be brute-forced despite the expensive key derivation. */
const MIN_PASSPHRASE_LENGTH = 16;

export const passphraseOption = object("Options", {
  passphrase: toggle(
    ["--passphrase"],
    "Derive the secret from a passphrase that the whole group knows. The passphrase is prompted " +
      "for, or read from stdin",
  ),
});

/**
 * Reads the passphrase. On a terminal, asks for it twice.
 *
 * @throws {UsageError} if the passphrase is missing or too short, or the two entries differ.
 */
export async function askPassphrase(terminal: Terminal): Promise<string> {
  const passphrase = await promptHidden("Passphrase: ", terminal);
  if (passphrase.includes("mpcomm-secret-")) {
    throw new UsageError(
      "that is a secret, not a passphrase: run mpcomm secret set without options",
    );
  }
  if ([...passphrase].length < MIN_PASSPHRASE_LENGTH) {
    throw new UsageError(
      `a passphrase needs at least ${MIN_PASSPHRASE_LENGTH} characters: choose five random words`,
    );
  }
  if (terminal.isStdinTerminal && await promptHidden("Again: ", terminal) !== passphrase) {
    throw new UsageError("the two passphrases differ");
  }
  return passphrase;
}

/** Reads a line, which a terminal doesn't echo. */
export async function promptHidden(question: string, terminal: Terminal): Promise<string> {
  if (!terminal.isStdinTerminal) return (await terminal.nextLine())?.trim() ?? "";
  terminal.request(question);
  const line = await readHiddenLine();
  if (line === null) throw new UsageError("nothing was entered");
  return line.trim();
}

const CTRL_C = "\x03";
const CTRL_D = "\x04";
const BACKSPACES = ["\x7f", "\b"];
const CTRL_U = "\x15";

type RawInput = Pick<typeof Deno.stdin, "read" | "setRaw">;

/** Reads a line without echo. Returns null on Ctrl-C or at the end of the input. */
export async function readHiddenLine(input: RawInput = Deno.stdin): Promise<string | null> {
  const decoder = new TextDecoder();
  const buffer = new Uint8Array(256);
  let line: string[] = [];
  input.setRaw(true);
  try {
    for (;;) {
      const bytesRead = await input.read(buffer);
      if (bytesRead === null) return null;
      for (const character of decoder.decode(buffer.subarray(0, bytesRead), { stream: true })) {
        if (character === "\r" || character === "\n") return line.join("");
        if (character === CTRL_C || character === CTRL_D && line.length === 0) return null;
        if (character === CTRL_U) line = [];
        else if (BACKSPACES.includes(character)) line.pop();
        else line.push(character);
      }
    }
  } finally {
    input.setRaw(false);
  }
}
