/** The status of a process in a named group, as shown to an operator. */

import type { Member } from "../views/view.ts";

/**
 * Why a process can't make progress.
 *
 * - `unreachable`: the awaited processes don't reply, and may be alive.
 * - `name-conflict`: an earlier process with the same name is still a member.
 * - `outdated`: the awaited processes may have delivered messages that this process is missing.
 * - `admission`: the awaited processes reply, but haven't admitted this process yet.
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
  /** The names of the processes that this process is waiting for. */
  readonly waitingFor: readonly string[];
  /** Null if the process isn't waiting. */
  readonly reason: WaitReason | null;
  /** The names of the processes that are requesting to join. */
  readonly joiners: readonly string[];
}

/**
 * The result of an operator's request to remove a member. `removed`: the member was declared dead.
 * `reachable`: the member is still reachable. `unknown`: this process isn't waiting for a member
 * with that name.
 */
export type RemovalResult = "removed" | "reachable" | "unknown";

/** Returns those of the other processes that this one can't reach, or that are outside its view. */
export function selectAwaited<Other extends { readonly name: string }>(
  { view, waitingFor, reason }: GroupStatus,
  others: readonly Other[],
): Other[] {
  const memberNames = new Set(view?.members.map(({ name }) => name));
  return others.filter(({ name }) =>
    !memberNames.has(name) || (reason === "unreachable" && waitingFor.includes(name))
  );
}
