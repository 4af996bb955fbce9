/** Reads and creates the secret file of a closed group. */

import { dirname } from "node:path";
import { formatSecret, parseSecret, stretchPassphrase } from "../codec/encryption/secret.ts";
import { createDurably, replaceDurably } from "../os/durable_file.ts";
import { OWNER_ONLY } from "../os/file_modes.ts";
import { readTextFile } from "../os/files.ts";
import { makeFolders } from "../os/new_paths.ts";
import type { GroupCipher } from "./authenticator.ts";
import { createGroupCipher } from "./encrypted_stream.ts";

export const MAX_SECRET_FILE_BYTES = 4096;

/**
 * Reads a secret file, which may be a pipe, and returns the secret as text.
 *
 * @throws {Error} naming the file, if it contains no secret or isn't private.
 */
export async function readSecretLine(path: string): Promise<string> {
  const secret = parseSecret(await readTextFile(path, MAX_SECRET_FILE_BYTES));
  if (typeof secret === "string") throw new SyntaxError(`${path}: ${secret}`);
  // On Windows, the mode doesn't reflect access rights. The file's group may have access, because
  // that is how systemd, and Kubernetes with fsGroup, pass a secret to a service's user.
  const { isFile, mode } = await Deno.stat(path);
  if (isFile && Deno.build.os !== "windows" && (mode! & 0o006) !== 0) {
    throw new Error(
      `${path}: every user of this machine has access to this secret: run chmod 600 on it. In ` +
        "Kubernetes, set defaultMode 0400 and fsGroup; in Docker Swarm, mode 0400 and uid",
    );
  }
  return formatSecret(secret);
}

/** Creates the cipher for a secret in the text format that {@linkcode newSecret} returns. */
export function cipherFromSecretLine(line: string): GroupCipher {
  const secret = parseSecret(line);
  if (typeof secret === "string") throw new SyntaxError(secret);
  return createGroupCipher(secret);
}

/**
 * Creates a secret file and its folders, unless the file exists. Returns whether it did.
 *
 * @throws {Error} from Deno.
 */
export function createSecretFile(path: string, line: string): boolean {
  makeFolders(dirname(path));
  return createDurably(path, `${line}\n`, OWNER_ONLY);
}

/**
 * Stores a secret. If that replaces other contents, returns the path of their copy.
 *
 * @throws {Error} from Deno.
 */
export function storeSecret(path: string, line: string): string | null {
  if (createSecretFile(path, line)) return null;
  const previous = Deno.readTextFileSync(path);
  let copyPath: string | null = null;
  for (let n = 1; copyPath === null && previous.trim() !== line; n++) {
    if (createDurably(`${path}.saved-${n}`, previous, OWNER_ONLY)) copyPath = `${path}.saved-${n}`;
  }
  replaceDurably(Deno.realPathSync(path), `${line}\n`, { mode: OWNER_ONLY });
  return copyPath;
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
  // An import would slow down the start of every command that reads a secret.
  const { fchmodSync, fstatSync } = process.getBuiltinModule("node:fs");
  try {
    if (fstatSync(1).isFile()) fchmodSync(1, OWNER_ONLY);
  } catch {
    // We don't own the file, or its file system has no permissions. Commands that read the secret
    // will refuse it.
  }
}
