/**
 * An operator who reads `member status` and runs `member remove`.
 *
 * @module
 */

import type { MemberWorld } from "./member_world.ts";
import type { SimulatedMember } from "./simulated_member.ts";
import { listedName } from "./simulated_registration.ts";

/**
 * Which of the awaited names the operator removes.
 *
 * - `careful`: those of which no running process has the group's state.
 * - `careless`: all, which is wrong if a member is only cut off.
 * - `healed`: all whose running processes can talk to everybody, so that members can tell them from dead
 *   ones.
 */
export type Judgement = "careful" | "careless" | "healed";

/** The names that a process waits for, if a removal could help it. */
export function awaitedBy(process: SimulatedMember): readonly string[] {
  if (process.group === null || process.isPaused) return [];
  const { state, waitingFor, reason } = process.group.status(process.now);
  const isStuck = state === "joining" || state === "cut-off";
  return isStuck && reason !== "admission" ? waitingFor : [];
}

/** Removes the members that `stuck` waits for, at every process that can be reached from its machine.
 * Returns whether any of them accepted a removal. */
export function removeAwaited(
  world: MemberWorld,
  stuck: SimulatedMember,
  judgement: Judgement,
): boolean {
  const { processes, network, manager, time } = world;
  const running = processes.filter(({ isRunning }) => isRunning);
  const reached = running.filter(({ machine, isPaused }) =>
    !isPaused && network.canConnect(stuck.machine, machine)
  );
  let isAccepted = false;
  for (const name of awaitedBy(stuck)) {
    const holders = running.filter((process) => process.name === name && process.lastView !== null);
    const isWrong = holders.some((holder) =>
      judgement !== "healed" ||
      running.some((other) => holder.hasStaleAddressOf(other) || other.hasStaleAddressOf(holder))
    );
    if (isWrong && judgement !== "careless") continue;
    for (const process of reached) {
      process.act((group) => {
        if (group.remove(name, process.now) !== "removed") return;
        isAccepted = true;
        world.record({ event: "removed", process: process.number, name, isWrong });
      });
    }
    const request = { by: "operator", name: listedName(name) } as const;
    if (manager?.reach(stuck.machine)?.forget(request, time.nowMs) !== "forgotten") continue;
    isAccepted = true;
    world.record({ event: "removed", process: stuck.number, name, isWrong });
  }
  return isAccepted;
}
