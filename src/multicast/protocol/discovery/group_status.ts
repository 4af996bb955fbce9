/** The status of a process in a named group, as shown to an operator. */

import type { Member } from "../views/view.ts";

/**
 * Why a process can't make progress.
 *
 * - `unreachable`: the processes that it waits for don't answer, and may be alive.
 * - `name-conflict`: an earlier process with its name is still a member.
 * - `outdated`: the processes that it waits for may have delivered messages that it is missing.
 * - `admission`: they answer, but haven't admitted it yet.
 */
export type WaitReason = "unreachable" | "name-conflict" | "outdated" | "admission";

export interface GroupStatus {
  readonly state: "joining" | "receiving-state" | "member" | "cut-off" | "leaving" | "left";
  /** Null until the process has the group's state. */
  readonly view: {
    readonly group: number;
    readonly number: number;
    readonly members: readonly Member[];
  } | null;
  /** The names of the processes that it waits for. */
  readonly waitingFor: readonly string[];
  /** Null if the process isn't waiting. */
  readonly reason: WaitReason | null;
  /** The names of the processes that are requesting to join. */
  readonly joiners: readonly string[];
}

/**
 * The result of an operator's request to remove a member: the member was declared dead, it is still
 * reachable, or this process doesn't wait for a member of that name.
 */
export type RemovalResult = "removed" | "reachable" | "unknown";
