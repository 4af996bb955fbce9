/**
 * One sequence per group name: no two running processes have delivered diverging sequences, and nobody
 * starts with empty state while a running process has the group's state.
 *
 * No protocol can keep that promise if an operator removes a member that is alive, or if nothing
 * remembers the first group. Then one side must stop with an error soon after the two can talk.
 *
 * A process that its group has excluded is no member: it may outlive the group with an outdated state.
 * But it must deliver nothing new beside another sequence, and it too must stop when it meets one.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import {
  type Bootstrapped,
  formatTime,
  type MemberEvent,
  type ProcessNumber,
  type Removed,
  SPLIT_DETECTED_WITHIN_MS,
  type ViewInstalled,
} from "../history/member_history.ts";
import type { Checker, ObservedGroup, ObservedProcess } from "./observed_group.ts";

/** A forgotten group may admit a process while another one still has its request to join. */
const JUST_JOINED_MS: Millis = 1500;

/** Finds splits that nothing excuses. */
export class OneSequence implements Checker {
  readonly property = "one-sequence";
  #wasOperatorWrong = false;
  /** Whether a group has started beside one that it couldn't know of. */
  #wasGroupForgotten = false;
  /** The announcements whose views are still to come, by process. */
  readonly #announced = new Map<ProcessNumber, Bootstrapped>();
  /** The groups whose bootstrap has been judged. */
  readonly #judged = new Set<number>();
  /** When each process installed its latest view. */
  readonly #viewAt = new Map<ProcessNumber, Millis>();
  /** When the manager lost its state. */
  readonly #resets: Millis[] = [];
  readonly #registrations: { readonly process: ProcessNumber; readonly at: Millis }[] = [];

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event === "removed") {
      this.#wasOperatorWrong ||= event.isWrong || isBlind(event, group);
    }
    if (event.event === "manager-reset") this.#resets.push(event.at);
    if (event.event === "registered") this.#registrations.push(event);
    if (event.event === "bootstrap") this.#announced.set(event.process, event);
    if (event.event === "view") this.#viewAt.set(event.process, event.at);
    if (this.#wasOperatorWrong) return null;
    if (event.event === "view") return this.#checkBootstrap(event, group);
    if (event.event !== "delivered") return null;
    const process = group.processes[event.process]!;
    const isNew = process.sequence.deliveredBy === event.process &&
      process.sequence.children.length === 0;
    return isNew ? this.#checkDelivery(process, group, event.at) : null;
  }

  /** Judges a process that is the first to deliver its sequence. */
  #checkDelivery(
    { sequence, label }: ObservedProcess,
    group: ObservedGroup,
    at: Millis,
  ): string | null {
    for (const other of group.running) {
      if (!other.sequence.divergesFrom(sequence) || group.isExcluded(other)) continue;
      const [own, theirs] = [sequence.messages, other.sequence.messages];
      const position = own.findIndex((message, i) => message !== theirs[i]);
      if (position === 0 && this.#wasGroupForgotten) continue;
      return `at ${formatTime(at)}, ${label} had delivered m${own[position]} at position ` +
        `${position + 1}, where ${other.label}, which was still running, had delivered ` +
        `m${theirs[position]}`;
    }
    return null;
  }

  #checkBootstrap(view: ViewInstalled & MemberEvent, group: ObservedGroup): string | null {
    const bootstrap = this.#announced.get(view.process);
    this.#announced.delete(view.process);
    if (bootstrap === undefined || this.#judged.has(view.group)) return null;
    this.#judged.add(view.group);
    const others = group.running.filter((other) =>
      other.view !== null && other.view.group !== view.group
    );
    const forgotten = others.filter((other) => this.#isForgotten(other, bootstrap, view, group));
    const hasJustJoinedForgotten = ({ number, view: own }: ObservedProcess) =>
      own!.joiners.includes(number) && view.at - this.#viewAt.get(number)! < JUST_JOINED_MS &&
      forgotten.some((other) => own!.members.includes(other.number));
    const known = others.filter((other) =>
      !forgotten.includes(other) && !hasJustJoinedForgotten(other)
    );
    this.#wasGroupForgotten ||= known.length < others.length;
    const holder = known.find((other) => other.sequence.length > 0 && !group.isExcluded(other));
    if (holder === undefined) return null;
    return `at ${formatTime(view.at)}, ${group.processes[view.process]!.label} started the group ` +
      `with empty state, while ${holder.label} was running and had delivered ` +
      `${holder.sequence.length} messages`;
  }

  /** Whether nothing could tell the bootstrapping process of this one. */
  #isForgotten(
    { number, name, startedAt }: ObservedProcess,
    { process, listedAt }: Bootstrapped,
    { members }: ViewInstalled,
    group: ObservedGroup,
  ): boolean {
    const { listed } = group.processes[process]!;
    if (listed !== null) {
      const isReplaced = group.processes.some((other) =>
        other.name === name && (other.number > number || members.includes(other.number))
      );
      return isReplaced || !listed.includes(name);
    }
    const resetAt = this.#resets.findLast((at) => at <= listedAt);
    if (resetAt === undefined || resetAt < startedAt) return false;
    return !this.#registrations.some((each) =>
      each.process === number && each.at >= resetAt && each.at <= listedAt
    );
  }
}

/** Whether the group has gone on with a member that this process can't know of, because it was added to
 * the members file later. Removing all the members that it does know revives an outdated view. */
function isBlind({ process }: Removed, group: ObservedGroup): boolean {
  const remover = group.processes[process]!;
  const { listed, view } = remover;
  if (listed === null || view === null || !group.isExcluded(remover)) return false;
  return group.running.some((other) =>
    other.view !== null && !listed.includes(other.name) && !view.members.includes(other.number)
  );
}

/** Finds splits that last although both sides can talk to each other. If neither has a quorum, both deliver
 * nothing and wait for an operator. */
export class SplitDetection implements Checker {
  readonly property = "split-detection";
  /** When each inspection since then has found a split; Infinity if the last one found none. */
  #splitSince: Millis = Infinity;

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event !== "inspected") return null;
    const pair = divergingPair(event.reachable.map((number) => group.processes[number]!), group);
    this.#splitSince = pair === null ? Infinity : Math.min(this.#splitSince, event.at);
    if (pair === null || event.at - this.#splitSince < SPLIT_DETECTED_WITHIN_MS) return null;
    return `${pair[0].label} and ${pair[1].label} had delivered diverging sequences and could ` +
      `talk from ${formatTime(this.#splitSince)} on, but neither had stopped by ` +
      formatTime(event.at);
  }
}

function divergingPair(
  processes: readonly ObservedProcess[],
  group: ObservedGroup,
): readonly [ObservedProcess, ObservedProcess] | null {
  const hasQuorum = ({ view }: ObservedProcess) =>
    2 * group.running.filter(({ number }) => view?.members.includes(number)).length >
      (view?.members.length ?? 0);
  for (const one of processes.filter(hasQuorum)) {
    const other = processes.find(({ sequence }) => sequence.divergesFrom(one.sequence));
    if (other !== undefined) return [one, other];
  }
  return null;
}
