/**
 * Checks that all processes with the same group name follow one sequence: no two running processes
 * have delivered diverging sequences, and no process starts with empty state while a running
 * process has the group's state. A new process counts towards one first view at a time.
 *
 * No protocol can guarantee this if an operator removes a live member, or if no record of the first
 * group survives. In those cases, one side must stop with an error soon after the two sides can
 * communicate.
 *
 * An excluded process is not a member, and may outlive the group with an outdated state. But it
 * must not deliver new messages while another sequence exists, and it too must stop when it
 * encounters another sequence.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis } from "../../base/process.ts";
import {
  type BootstrapAnnounced,
  MAX_SPLIT_DETECTION_MS,
  type MemberEvent,
  type ProcessNumber,
  type RemovalAccepted,
  type ViewInstalled,
} from "../history/member_history.ts";
import type { Checker, ObservedGroup, ObservedProcess } from "./observed_group.ts";

/**
 * For this long after joining an undiscoverable group, a process counts as undiscoverable too.
 * Another group may still hold the process's join request, and bootstrap without knowing that the
 * process has joined elsewhere.
 */
const RECENT_JOIN_MS: Millis = 1500;

export class OneSequenceChecker implements Checker {
  readonly property = "one-sequence";
  #hadUnsafeRemoval = false;
  /** The removals that each process has accepted since its last view. */
  readonly #pendingRemovals = new Map<ProcessNumber, (RemovalAccepted & MemberEvent)[]>();
  /** Whether a group has bootstrapped while an undiscoverable group was running. */
  #wasGroupUndiscoverable = false;
  /** The announced bootstraps whose views haven't been installed yet, by process. */
  readonly #announcedBootstraps = new Map<ProcessNumber, BootstrapAnnounced>();
  /** The groups whose bootstrap has been checked. */
  readonly #checkedGroups = new Set<number>();
  /** When each process installed its latest view. */
  readonly #viewInstalledAt = new Map<ProcessNumber, Millis>();
  /** The times at which the manager lost its state. */
  readonly #managerResetTimes: Millis[] = [];
  readonly #registrations: { readonly process: ProcessNumber; readonly at: Millis }[] = [];

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event === "removed") {
      this.#hadUnsafeRemoval ||= event.isWrong || isUninformedRemoval(event, group) ||
        this.#hasRemovedMemberReturned(event.process, group);
      this.#pendingRemovals.getOrInsert(event.process, []).push(event);
    }
    if (event.event === "view") this.#pendingRemovals.delete(event.process);
    if (event.event === "manager-reset") this.#managerResetTimes.push(event.at);
    if (event.event === "registered") this.#registrations.push(event);
    if (event.event === "bootstrap") this.#announcedBootstraps.set(event.process, event);
    if (event.event === "view") this.#viewInstalledAt.set(event.process, event.at);
    if (this.#hadUnsafeRemoval) return null;
    if (event.event === "view") return this.#checkBootstrap(event, group);
    if (event.event !== "delivered") return null;
    const process = group.processes[event.process]!;
    const isFirstDelivery = process.sequence.deliveredBy === event.process &&
      process.sequence.children.length === 0;
    return isFirstDelivery ? this.#checkDelivery(process, group, event.at) : null;
  }

  /**
   * Returns whether a member that was removed at this process has been started again, and is in a
   * view elsewhere. The process would now continue on a declaration that is no longer true.
   */
  #hasRemovedMemberReturned(process: ProcessNumber, group: ObservedGroup): boolean {
    return (this.#pendingRemovals.get(process) ?? []).some((removal) =>
      group.runningProcesses.some(({ name, startedAt, view }) =>
        name === removal.name && startedAt > removal.at && view !== null &&
        !view.members.includes(process)
      )
    );
  }

  /** Checks a process that is the first to deliver its sequence. */
  #checkDelivery(
    { sequence, label }: ObservedProcess,
    group: ObservedGroup,
    at: Millis,
  ): string | null {
    for (const other of group.runningProcesses) {
      if (!other.sequence.divergesFrom(sequence) || group.isExcluded(other)) continue;
      const messages = sequence.messages;
      const otherMessages = other.sequence.messages;
      const divergenceIndex = messages.findIndex((message, i) => message !== otherMessages[i]);
      if (divergenceIndex === 0 && this.#wasGroupUndiscoverable) continue;
      return `at ${formatSeconds(at)}, ${label} had delivered m${
        messages[divergenceIndex]
      } at position ` +
        `${divergenceIndex + 1}, where ${other.label}, which was still running, had delivered ` +
        `m${otherMessages[divergenceIndex]}`;
    }
    return null;
  }

  #checkBootstrap(view: ViewInstalled & MemberEvent, group: ObservedGroup): string | null {
    const bootstrap = this.#announcedBootstraps.get(view.process);
    this.#announcedBootstraps.delete(view.process);
    if (bootstrap === undefined || this.#checkedGroups.has(view.group)) return null;
    this.#checkedGroups.add(view.group);
    const otherGroupMembers = group.runningProcesses.filter((other) =>
      other.view !== null && other.view.group !== view.group
    );
    const sharedMemberWitness = findSharedMember(view, otherGroupMembers, group);
    if (sharedMemberWitness !== null) return sharedMemberWitness;
    const undiscoverableMembers = otherGroupMembers.filter((other) =>
      this.#isUndiscoverable(other, bootstrap, view, group)
    );
    const hasJustJoinedUndiscoverable = ({ number, view: processView }: ObservedProcess) =>
      processView!.joiners.includes(number) &&
      view.at - this.#viewInstalledAt.get(number)! < RECENT_JOIN_MS &&
      undiscoverableMembers.some((other) => processView!.members.includes(other.number));
    const discoverableMembers = otherGroupMembers.filter((other) =>
      !undiscoverableMembers.includes(other) && !hasJustJoinedUndiscoverable(other)
    );
    this.#wasGroupUndiscoverable ||= discoverableMembers.length < otherGroupMembers.length;
    const stateHolder = discoverableMembers.find((other) =>
      other.sequence.length > 0 && !group.isExcluded(other)
    );
    if (stateHolder === undefined) return null;
    return `at ${formatSeconds(view.at)}, ${
      group.processes[view.process]!.label
    } started the group ` +
      `with empty state, while ${stateHolder.label} was running and had delivered ` +
      `${stateHolder.sequence.length} messages`;
  }

  /**
   * Returns whether the bootstrapping process had no way to discover the given running process: its
   * name isn't in the members file or was taken over by a new process, or the manager lost its
   * state and hasn't heard from it since.
   */
  #isUndiscoverable(
    { number, name, startedAt }: ObservedProcess,
    { process, listedAt }: BootstrapAnnounced,
    { members }: ViewInstalled,
    group: ObservedGroup,
  ): boolean {
    const { name: creatorName, listedNames } = group.processes[process]!;
    if (listedNames !== null) {
      const isReplaced = group.processes.some((other) =>
        other.name === name && (other.number > number || members.includes(other.number))
      );
      // The joiners that account for a name aren't in the first view of a recreated group.
      const hasJoinerWithName = group.runningProcesses.some((other) =>
        other.name === name && other.view === null && other.listedNames?.includes(creatorName)
      );
      return isReplaced || hasJoinerWithName || !listedNames.includes(name);
    }
    const resetAt = this.#managerResetTimes.findLast((at) => at <= listedAt);
    if (resetAt === undefined || resetAt < startedAt) return false;
    return !this.#registrations.some((registration) =>
      registration.process === number && registration.at >= resetAt && registration.at <= listedAt
    );
  }
}

/**
 * Returns a witness if a new group counts on a process that has never been in a view, and on which
 * the running creator of another group counts too.
 */
function findSharedMember(
  view: ViewInstalled & MemberEvent,
  others: readonly ObservedProcess[],
  { processes }: ObservedGroup,
): string | null {
  for (const { name, label, view: otherView } of others) {
    if (name !== processes[view.process]!.name || otherView!.number > 1) continue;
    const shared = view.members.find((member) =>
      otherView!.members.includes(member) && processes[member]!.view === null
    );
    if (shared === undefined) continue;
    return `at ${formatSeconds(view.at)}, ${processes[view.process]!.label} started a group with ` +
      `${processes[shared]!.label}, which was in the first view of ${label}`;
  }
  return null;
}

/**
 * Returns whether the group has continued with a member that the removing process doesn't know,
 * because that member was added to the members file later, or only with the process's own
 * replacement. If the operator removes all the members that the process does know, an outdated view
 * is revived.
 */
function isUninformedRemoval({ process }: RemovalAccepted, group: ObservedGroup): boolean {
  const remover = group.processes[process]!;
  const { listedNames, view } = remover;
  if (listedNames === null || view === null || !group.isExcluded(remover)) return false;
  const members = group.runningProcesses.filter((other) =>
    other.view !== null && !group.isExcluded(other)
  );
  if (members.length > 0 && members.every(({ name }) => name === remover.name)) return true;
  return group.runningProcesses.some((other) =>
    other.view !== null && !listedNames.includes(other.name) && !view.members.includes(other.number)
  );
}

/**
 * Checks that a split doesn't persist while both sides can communicate. A split in which neither
 * side has a quorum is allowed: both sides stop delivering and wait for an operator.
 */
export class SplitDetectionChecker implements Checker {
  readonly property = "split-detection";
  /** When the current split was first seen; Infinity if the last inspection found no split. */
  #splitSince: Millis = Infinity;

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event !== "inspected") return null;
    const pair = findDivergingPair(
      event.reachable.map((number) => group.processes[number]!),
      group,
    );
    this.#splitSince = pair === null ? Infinity : Math.min(this.#splitSince, event.at);
    if (pair === null || event.at - this.#splitSince < MAX_SPLIT_DETECTION_MS) return null;
    return `${pair[0].label} and ${pair[1].label} had delivered diverging sequences and could ` +
      `communicate from ${formatSeconds(this.#splitSince)} on, but neither had stopped by ` +
      formatSeconds(event.at);
  }
}

function findDivergingPair(
  processes: readonly ObservedProcess[],
  group: ObservedGroup,
): readonly [ObservedProcess, ObservedProcess] | null {
  const hasQuorum = ({ view }: ObservedProcess) =>
    2 * group.runningProcesses.filter(({ number }) => view?.members.includes(number)).length >
      (view?.members.length ?? 0);
  for (const process of processes.filter(hasQuorum)) {
    const other = processes.find(({ sequence }) => sequence.divergesFrom(process.sequence));
    if (other !== undefined) return [process, other];
  }
  return null;
}
