/** Opens the directory of `mpcomm member --data`, and checks that it suits the other options. */

import { statSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import type { GroupSource } from "../../multicast/host/member_address.ts";
import { DataDirectory } from "../host/storage/data_directory.ts";
import { DATABASE_FILE } from "../host/storage/directory_contents.ts";
import { claimDirectory } from "../host/storage/offline_directory.ts";
import { MAX_ROSTER_SIZE } from "../protocol/durable/roster.ts";

export interface MemberData extends AsyncDisposable {
  readonly directory: DataDirectory;
}

/**
 * @param newDiskRefusal Why the directory must already have a group's data; null if it needn't.
 * @throws {UsageError} if the directory lacks that data, is damaged, or belongs to another member.
 */
export async function openMemberData(
  path: string,
  name: string,
  source: GroupSource,
  newDiskRefusal: string | null,
): Promise<MemberData> {
  assert(source.kind === "static", "--data needs --machines");
  if (source.members.length > MAX_ROSTER_SIZE) {
    throw new UsageError(
      `--machines: a durable group has at most ${MAX_ROSTER_SIZE} members, and the file lists ` +
        source.members.length,
    );
  }
  let directory: DataDirectory;
  try {
    // Files in an empty mount point would be hidden by the volume, or prevent its mount.
    if (
      newDiskRefusal !== null && !statSync(join(path, DATABASE_FILE), { throwIfNoEntry: false })
    ) {
      throw new Error(newDiskRefusal);
    }
    directory = DataDirectory.open(path);
  } catch (error) {
    throw inputError(error, "--data");
  }
  const contacts = source.members.map((member) => ({ name: member.name, ...member.address }));
  const refusal = claimDirectory(directory, name, contacts);
  if (refusal !== null) {
    await directory.close();
    throw new UsageError(`--data: ${path} ${refusal}`);
  }
  // A start that never joined a group may have left a database under the mount point.
  if (!directory.state?.groupId && newDiskRefusal !== null) {
    await directory.close();
    throw new UsageError(`--data: ${newDiskRefusal}`);
  }
  return { directory, [Symbol.asyncDispose]: () => directory.close() };
}
