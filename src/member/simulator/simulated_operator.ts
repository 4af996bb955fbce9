/**
 * Simulates an operator who reads `member status` and runs `member remove`, or starts members with
 * `--replace`.
 */

import type { Millis } from "../../base/process.ts";
import type { MemberWorld } from "./member_world.ts";
import type { SimulatedMember } from "./simulated_member.ts";
import { toRegistryName } from "./simulated_registration.ts";

/** How often a process with `--replace` checks whether its predecessor is blocking it. */
const REPLACE_POLL_MS: Millis = 250;

/**
 * Which of the awaited names the operator removes.
 *
 * - `safe`: the names whose running processes, if any, are reachable and have no state yet.
 * - `unsafe`: all names, which is wrong if a member is only partitioned.
 * - `healed`: the names whose running processes can reach all others, so that members can
 *   distinguish them from dead ones.
 */
export type RemovalPolicy = "safe" | "unsafe" | "healed";

/** Returns the names that a process waits for, if a removal could unblock it. */
export function listAwaitedNames(process: SimulatedMember): readonly string[] {
  if (process.group === null || process.isPaused) return [];
  const { state, waitingFor, reason } = process.group.status(process.now);
  const isStuck = state === "joining" || state === "cut-off";
  return isStuck && reason !== "admission" ? waitingFor : [];
}

/**
 * Removes the members that `stuckProcess` waits for, at every process that can be reached from its
 * machine. Returns whether any process accepted a removal.
 */
export function removeAwaitedMembers(
  world: MemberWorld<SimulatedMember>,
  stuckProcess: SimulatedMember,
  policy: RemovalPolicy,
): boolean {
  const { processes, network, manager, time } = world;
  const running = processes.filter(({ isRunning }) => isRunning);
  const connected = running.filter(({ machine }) =>
    network.canConnect(stuckProcess.machine, machine)
  );
  const responsive = connected.filter(({ isPaused }) => !isPaused);
  let isAccepted = false;
  for (const name of listAwaitedNames(stuckProcess)) {
    const liveProcesses = running.filter((process) =>
      process.name === name && (process.lastView !== null || !connected.includes(process))
    );
    const isWrong = liveProcesses.some((holder) =>
      policy !== "healed" ||
      running.some((otherProcess) =>
        holder.hasStaleAddressFor(otherProcess) || otherProcess.hasStaleAddressFor(holder)
      )
    );
    if (isWrong && policy !== "unsafe") continue;
    if (isRemovalRefused(name, connected)) continue;
    for (const process of responsive) {
      process.act((group) => {
        if (group.remove(name, process.now) !== "removed") return;
        isAccepted = true;
        world.record({ event: "removed", process: process.number, name, isWrong });
      });
    }
    const request = { by: "operator", name: toRegistryName(name) } as const;
    if (manager?.connectFrom(stuckProcess.machine)?.forget(request, time.nowMs) !== "forgotten") {
      continue;
    }
    isAccepted = true;
    world.record({ event: "removed", process: stuckProcess.number, name, isWrong });
  }
  return isAccepted;
}

/**
 * Returns whether `member remove` refuses, as `GroupSurvey` does: a process of that name answers,
 * and isn't just the replacement of a suspected process.
 */
function isRemovalRefused(name: string, connected: readonly SimulatedMember[]): boolean {
  const responsive = connected.filter(({ isPaused }) => !isPaused);
  // A paused process's kernel still accepts the connection.
  if (
    connected.some((process) => process.name === name && process.isPaused && process.isAddressable)
  ) {
    return true;
  }
  const replies = responsive.flatMap(({ name, id, group, now, isAddressable }) =>
    group === null || !isAddressable ? [] : [{ name, id, status: group.status(now) }]
  );
  const members = replies.flatMap(({ status }) => status.view?.members ?? []);
  const hasPredecessor =
    members.some((member) => member.name === name && replies.every(({ id }) => id !== member.id)) ||
    replies.some(({ status }) =>
      status.reason === "outdated" && status.waitingFor.includes(name)
    ) ||
    responsive.some((process) =>
      process.contacts.some((contact) =>
        contact.name === name && contact.id !== undefined &&
        replies.every(({ id }) => id !== contact.id)
      )
    );
  return replies.some(({ name: otherProcess, id, status: { state, reason, waitingFor } }) => {
    if (waitingFor.includes(otherProcess)) return false;
    const isJoiner = state === "joining" && members.every((member) => member.id !== id);
    return otherProcess === name && !(isJoiner && (hasPredecessor || reason === "name-conflict"));
  });
}

/**
 * Makes a process declare its predecessor dead whenever it waits for the predecessor, as
 * `--replace` does.
 */
export function replacePredecessor(
  world: MemberWorld<SimulatedMember>,
  process: SimulatedMember,
): void {
  const { name } = process;
  const recordRemoval = (target: SimulatedMember) => {
    const isWrong = world.processes.some((otherProcess) =>
      otherProcess !== process && otherProcess.name === name && otherProcess.isRunning
    );
    world.record({ event: "removed", process: target.number, name, isWrong });
  };
  const remove = (target: SimulatedMember) =>
    target.act((group) => {
      if (group.remove(name, target.now) === "removed") recordRemoval(target);
    });
  process.after(REPLACE_POLL_MS, () => {
    replacePredecessor(world, process);
    const status = process.group?.status(process.now);
    if (status?.state !== "joining") return;
    const { reason, waitingFor } = status;
    if (reason !== "name-conflict" && reason !== "outdated" && !waitingFor.includes(name)) return;
    remove(process);
    process.sendToContacts(remove);
    const request = { by: "replacement", name: toRegistryName(name) } as const;
    const outcome = world.manager?.connectFrom(process.machine)?.forget(request, world.time.nowMs);
    if (outcome === "forgotten") recordRemoval(process);
  });
}
