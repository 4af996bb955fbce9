/** Turns failures of a data directory into errors of one line that name it, and say what to do. */

import { describeFileError } from "../../../os/files.ts";
import { OwnedError } from "../../../os/ownership.ts";
import { TransientError } from "../../../os/transient_error.ts";
import { StorageError } from "../../protocol/durable/store.ts";

/** Stored data that is missing or altered. The message says which. */
export class Damage extends Error {}

/** Deno exposes the message of an error of SQLite, but not its code. */
const SQLITE_DAMAGE =
  /^(database disk image is malformed|file is not a database|malformed|no such (table|column)|unsupported file format)/;
const SQLITE_FAILURES: readonly (readonly [RegExp, string])[] = [
  [/^database or disk is full/, "the disk is full"],
  [/^disk I\/O error/, "the disk can't be read or written, or is full"],
  [/^(unable to open database file|attempt to write a readonly)/, "its database can't be written"],
];

/** Describes the damage that an error stands for; null for any other error. */
export function describeDamage(error: unknown): string | null {
  if (error instanceof Damage) return error.message;
  const { message } = error as Error;
  return SQLITE_DAMAGE.test(message) ? "the database is corrupt" : null;
}

export function toStorageError(directory: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  const damage = describeDamage(cause);
  if (damage !== null) {
    return new StorageError(
      "damaged",
      `${directory} is damaged: ${damage}. If a majority of the other members is intact, move ` +
        "this directory aside, and start with an empty one and --replace",
    );
  }
  if (cause instanceof OwnedError) {
    return new StorageError("failed", `${directory}: ${cause.message}`, { cause });
  }
  const known = SQLITE_FAILURES.find(([pattern]) => pattern.test((cause as Error).message));
  if (known === undefined) {
    return new StorageError("failed", `${directory}: ${describeFileError(cause)}`, { cause });
  }
  const transient = new TransientError(known[1], { cause });
  return new StorageError("failed", `${directory}: ${known[1]}`, { cause: transient });
}
