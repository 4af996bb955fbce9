/** Opens the directory of `mpcomm member --data`, and checks that it suits the other options. */

import { assert } from "../../base/assert.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import type { GroupSource } from "../../multicast/host/member_address.ts";
import { DataDirectory } from "../host/storage/data_directory.ts";
import { claimDirectory } from "../host/storage/offline_directory.ts";
import { MAX_ROSTER_SIZE } from "../protocol/durable/roster.ts";

export interface MemberData extends AsyncDisposable {
  readonly directory: DataDirectory;
}

/** @throws {UsageError} if the directory is damaged, or belongs to another member. */
export async function openMemberData(
  path: string,
  name: string,
  source: GroupSource,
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
  return { directory, [Symbol.asyncDispose]: () => directory.close() };
}
