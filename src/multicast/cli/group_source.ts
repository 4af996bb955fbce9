/**
 * Who may be in a group, from the options of a command that takes part in one.
 *
 * @module
 */

import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { loadMembers, MEMBERS_MAX } from "../../core/cli/members_file.ts";
import type { Warn } from "../../core/cli/typed_files/typed_file.ts";
import { nameList } from "../../core/cli/quote.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { GroupSource } from "../host/standing_host.ts";

/** A group whose members register. */
export function registeredGroup(
  { manager, advertise }: { readonly manager: Address; readonly advertise?: Address | undefined },
): GroupSource {
  return { kind: "manager", manager, ...(advertise === undefined ? {} : { advertise }) };
}

/**
 * A group whose members are in a file.
 *
 * @param option The option that names the file.
 * @throws {UsageError} It can't be read, or `name` isn't in it.
 */
export async function listedGroup(
  option: string,
  path: string,
  name: string,
  warn: Warn,
  advertise?: Address,
): Promise<GroupSource> {
  const members = await loadMembers(path, MEMBERS_MAX, warn).catch((error) => {
    throw inputError(error, option);
  });
  const names = members.map((member) => member.name);
  if (!names.includes(name)) {
    throw new UsageError(`--name: there is no ${name} in ${path}, only ${nameList(names)}`);
  }
  return { kind: "static", members, ...(advertise === undefined ? {} : { advertise }) };
}
