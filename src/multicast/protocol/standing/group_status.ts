/**
 * What an operator can learn about a process's part in a named group.
 *
 * @module
 */

import type { Member } from "../views/view.ts";

/**
 * Why a process can't make progress.
 *
 * - `unreachable`: the processes that it waits for don't answer, and may be alive.
 * - `name-conflict`: an earlier process with its own name is still a member.
 * - `outdated`: the processes that it waits for may have delivered messages that it lacks.
 * - `admission`: they answer, but haven't admitted it yet.
 */
export type WaitReason = "unreachable" | "name-conflict" | "outdated" | "admission";

/** A process's state in its group. */
export interface GroupStatus {
  readonly state: "joining" | "receiving-state" | "member" | "cut-off" | "leaving" | "left";
  /** Null until it has the group's state. */
  readonly view: {
    readonly group: number;
    readonly number: number;
    readonly members: readonly Member[];
  } | null;
  /** The names of the processes that it waits for. */
  readonly waitingFor: readonly string[];
  /** Null if it waits for nobody. */
  readonly reason: WaitReason | null;
  /** The names of the processes that ask to join. */
  readonly joiners: readonly string[];
}

/** The result of an operator's request to remove a member: it was declared dead, it is still being heard,
 * or this process doesn't wait for a member of that name. */
export type Removal = "removed" | "reachable" | "unknown";
