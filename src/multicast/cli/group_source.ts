/**
 * Start-up code shared by `chat` and `member`: finds the group named by the options, and checks the
 * listen address.
 */

import type { Address } from "../../base/address.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError } from "../../cli/exit_codes.ts";
import { findMachine } from "../../cli/local_node.ts";
import { DEFAULT_MAX_MEMBERS, type GroupMember, loadMembers } from "../../cli/members_file.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { explainBinding, warnIfBoundToLoopback, warnIfUnreachable } from "../../cli/warnings.ts";
import { addressSettings } from "../host/member_address.ts";
import type { GroupSource } from "../host/named_group_host.ts";

/** Returns the source of a group whose members register with a manager. */
export function createManagerSource(
  { manager, advertise }: { readonly manager: Address; readonly advertise?: Address | undefined },
): GroupSource {
  return { kind: "manager", manager, ...(advertise === undefined ? {} : { advertise }) };
}

/**
 * Returns the source of a group whose members are listed in a file.
 *
 * @param option The option that names the file.
 * @throws {UsageError} if the file can't be read, or doesn't list `name`.
 */
export async function loadStaticSource(
  option: string,
  path: string,
  name: string,
  warn: Warn,
  advertise?: Address,
): Promise<GroupSource> {
  const members = await loadGroupMembers(option, path, warn);
  findMachine(name, members);
  return createStaticSource(members, advertise);
}

/** @throws {UsageError} naming `option`, if the file can't be read or is invalid. */
export async function loadGroupMembers(
  option: string,
  path: string,
  warn: Warn,
): Promise<readonly GroupMember[]> {
  return await loadMembers(path, DEFAULT_MAX_MEMBERS, warn).catch((error) => {
    throw inputError(error, option);
  });
}

/** Returns the source of a group with these members. */
export function createStaticSource(
  members: readonly GroupMember[],
  advertise: Address | undefined,
): GroupSource {
  return { kind: "static", members, ...(advertise === undefined ? {} : { advertise }) };
}

/** A member that has just bound its socket. */
interface ListeningMember {
  readonly name: string;
  readonly group: GroupSource;
  /** The value of `--listen`. */
  readonly listen: Address | undefined;
}

/** Warns if the other members can't reach a member that listens on `bound`. */
export function warnAboutAddress(
  bound: Address,
  { name, group, listen }: ListeningMember,
  terminal: Terminal,
): void {
  const { host } = bound;
  explainBinding(addressSettings({ name, group, listen }), bound, terminal);
  if (group.kind === "static") {
    const self = group.members.find((member) => member.name === name)!;
    if (group.advertise === undefined) warnIfBoundToLoopback(host, self, group.members, terminal);
  } else if (listen !== undefined) {
    warnIfUnreachable(group.advertise?.host ?? host, group.manager, terminal);
  }
}
