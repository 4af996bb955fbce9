/**
 * Simulates an operator who reads `member status` and runs `member remove`, or starts members with
 * `--replace`.
 */

import {
  isBlockedByPredecessor,
  REPLACE_POLL_INTERVAL_MS,
} from "../../multicast/protocol/discovery/group_list.ts";
import {
  type ProbeResult,
  Survey,
  type SurveyedStatus,
  type SurveyTarget,
} from "../protocol/survey.ts";
import type { MemberWorld } from "./member_world.ts";
import type { SimulatedMember } from "./simulated_member.ts";
import { GROUP_NAME, listRegistered } from "./simulated_registration.ts";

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
  const responsive = running.filter(({ machine, isPaused }) =>
    !isPaused && network.canConnect(stuckProcess.machine, machine)
  );
  const survey = surveyGroup(world, stuckProcess, responsive);
  let isAccepted = false;
  for (const name of listAwaitedNames(stuckProcess)) {
    if (responsive.some((process) => mustRemoveUnaided(world, process, name))) continue;
    const liveProcesses = running.filter((process) =>
      process.name === name && (process.lastView !== null || !responsive.includes(process))
    );
    const isWrong = liveProcesses.some((liveProcess) =>
      policy !== "healed" ||
      running.some((otherProcess) =>
        liveProcess.hasStaleAddressFor(otherProcess) || otherProcess.hasStaleAddressFor(liveProcess)
      )
    );
    if (isWrong && policy !== "unsafe") continue;
    if (survey.findRemovalObjection(name) !== null) continue;
    for (const process of responsive) {
      process.act((group) => {
        if (group.remove(name, process.now, survey.findReplacementId(name)) !== "removed") return;
        isAccepted = true;
        world.record({ event: "removed", process: process.number, name, isWrong });
      });
    }
    const request = { by: "operator", name: `${GROUP_NAME}/${name}` } as const;
    if (manager?.connectFrom(stuckProcess.machine)?.forget(request, time.nowMs) !== "forgotten") {
      continue;
    }
    isAccepted = true;
    world.record({ event: "removed", process: stuckProcess.number, name, isWrong });
  }
  return isAccepted;
}

/**
 * Returns whether the process has to get rid of this name by itself: with `--replace`, or because
 * the manager lists a process that has exited on its machine. An operator would hide its failure.
 */
function mustRemoveUnaided(
  { options, manager, processes, time }: MemberWorld<SimulatedMember>,
  process: SimulatedMember,
  name: string,
): boolean {
  if (!listAwaitedNames(process).includes(name)) return false;
  if (options.replacesPredecessor && process.name === name && process.lastView === null) {
    return true;
  }
  const lost = manager?.connectFrom(process.machine)?.listLost(GROUP_NAME, time.nowMs) ?? [];
  return processes.some(({ id, name: otherName, machine, isRunning, hasLostPower }) =>
    otherName === name && machine === process.machine && !isRunning && !hasLostPower &&
    lost.some((entry) => entry.id === id && "control" in entry)
  );
}

/** Surveys the group as `member remove` does on the machine of the given process. */
function surveyGroup(
  world: MemberWorld<SimulatedMember>,
  { file, contacts, machine }: SimulatedMember,
  responsive: readonly SimulatedMember[],
): Survey<SurveyedStatus> {
  const { manager, network, time: { nowMs } } = world;
  const registry = manager?.connectFrom(machine);
  const targets = registry
    ? [...listRegistered(registry, nowMs), ...registry.listLost(GROUP_NAME, nowMs)]
      .map(({ name, udp }) => ({ name: name.slice(GROUP_NAME.length + 1), address: udp }))
    : contacts.map((contact) => ({ name: contact.name, address: contact }));
  const probe = (target: SurveyTarget): ProbeResult => {
    const { name, address: { host, port } } = target;
    const process = responsive.find(({ contact, machine }) =>
      contact.name === name && contact.port === port && machine === network.lookUp(host)
    );
    if (process === undefined) return { ...target, kind: "unreachable", detail: "no answer" };
    return { ...target, kind: "answered", status: statusOf(process) };
  };
  const rounds = Survey.collect(targets, file !== null);
  let round = rounds.next();
  while (!round.done) round = rounds.next(round.value.map(probe));
  return new Survey(round.value, targets);
}

function statusOf({ name, id, group, now }: SimulatedMember): SurveyedStatus {
  if (group === null) {
    const status = { state: "joining", waitingFor: [], reason: null, joiners: [] } as const;
    return { ...status, name, id, position: null, view: null };
  }
  const { view, ...status } = group.status(now);
  const members = group.members.map((member) => ({ ...member, address: member }));
  return { ...status, name, id, position: group.position, view: view && { ...view, members } };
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
      if (group.remove(name, target.now, process.id) === "removed") recordRemoval(target);
    });
  process.after(REPLACE_POLL_INTERVAL_MS, () => {
    replacePredecessor(world, process);
    const status = process.group?.status(process.now);
    if (status === undefined || !isBlockedByPredecessor(name, status)) return;
    remove(process);
    process.sendToContacts(remove);
    process.registration?.forgetPredecessors(() => recordRemoval(process));
  });
}
