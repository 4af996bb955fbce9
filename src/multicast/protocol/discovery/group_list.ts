/** The list of a group's possible members, and what a process tells them about dead processes. */

import type { Millis } from "../../../base/process.ts";
import type { GroupStatus } from "./group_status.ts";
import type { NamedGroup } from "./named_group.ts";
import type { Contact } from "./named_group_events.ts";

/** How often a joiner with `--replace` calls {@linkcode isBlockedByPredecessor}. */
export const REPLACE_POLL_INTERVAL_MS: Millis = 250;

/** The possible members of a group. */
export interface GroupList {
  readonly contacts: readonly Contact[];
  /**
   * Whether the list is complete. A manager that has just restarted doesn't know all members yet.
   */
  readonly isComplete: boolean;
  /** Whether a program group with this name had installed a view before this process registered. */
  readonly hasExisted: boolean;
  /**
   * The processes that the local kernel has proved dead. They aren't in `contacts`. Later lists
   * repeat them, because the manager forgets them immediately.
   */
  readonly dead: readonly Contact[];
}

/** Returns the list that a members file stands for. */
export function staticGroupList(contacts: readonly Contact[]): GroupList {
  return { contacts, isComplete: true, hasExisted: false, dead: [] };
}

/** Passes a list to the group. Returns the proofs of death to forward to the other contacts. */
export function applyGroupList(
  group: NamedGroup,
  { contacts, isComplete, dead }: GroupList,
  now: Millis,
): readonly Contact[] {
  for (const contact of dead) group.markContactDead(contact);
  group.setContacts(contacts, isComplete);
  // Once this process is a member, the other processes no longer need the proofs.
  return group.status(now).state === "member" ? [] : dead;
}

/** Returns whether an earlier process with this name keeps the process from joining. */
export function isBlockedByPredecessor(
  name: string,
  { state, reason, waitingFor }: GroupStatus,
): boolean {
  return state === "joining" &&
    (reason === "name-conflict" || reason === "outdated" || waitingFor.includes(name));
}
