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
 * Determines which names the operator removes, among those that a stuck process waits for.
 *
 * - `safe`: the names whose running processes, if any, are reachable and have no state yet.
 * - `unsafe`: all names, which is wrong if a member is only partitioned.
 * - `healed`: the names whose running processes can reach all other processes, so that members can
 *   distinguish them from dead processes.
 */
export type RemovalPolicy = "safe" | "unsafe" | "healed";

/** Returns the names that a process waits for; empty unless a removal could unblock the process. */
export function listAwaitedNames(process: SimulatedMember): readonly string[] {
  if (process.group === null || process.isPaused) return [];
  const { state, waitingFor, reason } = process.group.status(process.now);
  const isStuck = state === "joining" || state === "cut-off";
  return isStuck && reason !== "admission" ? waitingFor : [];
}

/**
 * Removes the members that `stuckProcess` waits for. The removal is sent to every process that is
 * reachable from `stuckProcess`'s machine. Returns whether any process accepted a removal.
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
    const isWrong = liveProcesses.some((liveProcess) =>
      policy !== "healed" ||
      running.some((otherProcess) =>
        liveProcess.hasStaleAddressFor(otherProcess) || otherProcess.hasStaleAddressFor(liveProcess)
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
 * Returns whether `member remove` refuses to remove this name. Like `GroupSurvey`, it refuses if a
 * process with that name replies, unless that process is only the replacement for a suspected
 * process.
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
  return replies.some(({ name: replierName, id, status: { state, reason, waitingFor } }) => {
    if (waitingFor.includes(replierName)) return false;
    const isJoiner = state === "joining" && members.every((member) => member.id !== id);
    return replierName === name && !(isJoiner && (hasPredecessor || reason === "name-conflict"));
  });
}

/**
 * Simulates `--replace`: the process declares its predecessor dead whenever it has to wait for that
 * predecessor.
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
