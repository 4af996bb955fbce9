/**
 * The file with the secret of a closed group.
 *
 * @module
 */

import { fchmodSync, fstatSync } from "node:fs";
import { readSecret, stretchPassphrase, writeSecret } from "../wire/sealing/secret.ts";
import type { Seal } from "./door.ts";
import { readTextFile } from "./files.ts";
import { sealWith } from "./sealed_stream.ts";

/** The most that is read of a file. */
const MAX_FILE_BYTES = 4096;

/**
 * Reads the file of a secret.
 *
 * @throws {Error} if there is none in it; all messages are one line and name the file.
 */
export async function readSecretFile(path: string): Promise<Seal> {
  return sealWith(await secretIn(path));
}

/** Reads the same, and returns its line, for processes elsewhere. */
export async function readSecretLine(path: string): Promise<string> {
  return writeSecret(await secretIn(path));
}

/** What a process does with the secret in a line of {@linkcode newSecret}. */
export function sealOf(line: string): Seal {
  return sealWith(readSecret(line) as Uint8Array);
}

async function secretIn(path: string): Promise<Uint8Array> {
  const secret = readSecret(await readTextFile(path, MAX_FILE_BYTES));
  if (typeof secret !== "string") return secret;
  throw new SyntaxError(`${path}: ${secret}`);
}

/** Whether other users of this machine can read a file. On Windows, its mode doesn't tell. */
export async function isReadByOthers(path: string): Promise<boolean> {
  if (Deno.build.os === "windows") return false;
  const { isFile, mode } = await Deno.stat(path);
  return isFile && mode !== null && (mode & 0o077) !== 0;
}

/** The line of a new secret, which is drawn at random, or follows from a passphrase. */
export function newSecret(passphrase: string | null): string {
  const secret = passphrase === null
    ? crypto.getRandomValues(new Uint8Array(32))
    : stretchPassphrase(passphrase);
  return writeSecret(secret);
}

/** If stdout is a file, lets only its owner read it, whatever the shell has made. */
export function keepOutputPrivate(): void {
  try {
    if (fstatSync(1).isFile()) fchmodSync(1, 0o600);
  } catch {
    // It isn't ours, or its file system has no permissions. Whoever reads the secret is warned.
  }
}
