/** Reads and creates the secret file of a closed group. */

import { fchmodSync, fstatSync } from "node:fs";
import { formatSecret, parseSecret, stretchPassphrase } from "../codec/encryption/secret.ts";
import { readTextFile } from "../os/files.ts";
import type { GroupCipher } from "./authenticator.ts";
import { createGroupCipher } from "./encrypted_stream.ts";

const MAX_FILE_BYTES = 4096;

/**
 * Reads a secret file.
 *
 * @throws {Error} naming the file, if it contains no secret.
 */
export async function readSecretFile(path: string): Promise<GroupCipher> {
  return createGroupCipher(await readSecretBytes(path));
}

/** Like {@linkcode readSecretFile}, but returns the secret as text, to pass to other processes. */
export async function readSecretLine(path: string): Promise<string> {
  return formatSecret(await readSecretBytes(path));
}

/** Creates the cipher for a secret in the text format that {@linkcode newSecret} returns. */
export function cipherFromSecretLine(line: string): GroupCipher {
  return createGroupCipher(parseSecret(line) as Uint8Array);
}

async function readSecretBytes(path: string): Promise<Uint8Array> {
  const secret = parseSecret(await readTextFile(path, MAX_FILE_BYTES));
  if (typeof secret !== "string") return secret;
  throw new SyntaxError(`${path}: ${secret}`);
}

/**
 * Whether other users of this machine can read a file. Always false on Windows, where the file mode
 * doesn't reflect access rights.
 */
export async function isReadableByOthers(path: string): Promise<boolean> {
  if (Deno.build.os === "windows") return false;
  const { isFile, mode } = await Deno.stat(path);
  return isFile && mode !== null && (mode & 0o077) !== 0;
}

/** Returns a new secret as text. It is either random or derived from a passphrase. */
export function newSecret(passphrase: string | null): string {
  const secret = passphrase === null
    ? crypto.getRandomValues(new Uint8Array(32))
    : stretchPassphrase(passphrase);
  return formatSecret(secret);
}

/** If stdout is a file, makes it readable by its owner only, whatever mode the shell gave it. */
export function makeStdoutPrivate(): void {
  try {
    if (fstatSync(1).isFile()) fchmodSync(1, 0o600);
  } catch {
    // We don't own the file, or its file system has no permissions. Commands that read the secret
    // will warn.
  }
}
