/** Opens the directory of `mpcomm member --data`, and checks that it suits the other options. */

import { inputError, UsageError } from "../../cli/exit_codes.ts";
import type { GroupSource } from "../../multicast/host/member_address.ts";
import { DataDirectory } from "../host/storage/data_directory.ts";
import { MAX_ROSTER_SIZE } from "../host/durable/durable_host.ts";

export interface MemberData extends AsyncDisposable {
  readonly directory: DataDirectory;
}

/** @throws {UsageError} if the directory is damaged, or belongs to another member. */
export async function openMemberData(
  path: string,
  name: string,
  source: GroupSource,
): Promise<MemberData> {
  if (source.kind === "static" && source.members.length > MAX_ROSTER_SIZE) {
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
  const owner = directory.state?.name ?? name;
  if (owner !== name) {
    await directory.close();
    throw new UsageError(`--data: ${path} belongs to the member ${owner}, not to ${name}`);
  }
  return { directory, [Symbol.asyncDispose]: () => directory.close() };
}
