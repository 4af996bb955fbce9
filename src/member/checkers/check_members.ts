/** Checks the history of a member group against all of the group's guarantees. */

import { formatSeconds } from "../../base/format_seconds.ts";
import type {
  MemberEvent,
  MemberHistory,
  MessageNumber,
  ProcessNumber,
  RemovalAccepted,
  ViewInstalled,
} from "../history/member_history.ts";
import { BackpressureChecker } from "./backpressure.ts";
import { BootstrapChecker } from "./bootstrap.ts";
import { CleanLeaveChecker } from "./clean_leave.ts";
import { DurabilityChecker } from "./durability.ts";
import { LeaveTimeoutChecker } from "./leave_timeout.ts";
import { type Checker, ObservedGroup } from "./observed_group.ts";
import { OneSequenceChecker, SplitDetectionChecker } from "./one_sequence.ts";

export interface MemberViolation {
  readonly property: string;
  /** Describes the violation in one sentence, without a final period. */
  readonly witness: string;
}

/** Returns the first violation of each property. */
export function checkMembers(history: MemberHistory): MemberViolation[] {
  const checkers: readonly Checker[] = [
    new OneSequenceChecker(),
    new SplitDetectionChecker(),
    new DurabilityChecker(),
    new CleanLeaveChecker(),
    new IntegrityChecker(),
    new SelfRecoveryChecker(),
    new BackpressureChecker(),
    new BootstrapChecker(),
    new LeaveTimeoutChecker(),
  ];
  const witnesses = new Map<string, string>();
  const group = new ObservedGroup();
  const recordWitness = ({ property }: Checker, witness: string | null) => {
    if (witness !== null && !witnesses.has(property)) witnesses.set(property, witness);
  };
  for (const event of history) {
    const fork = group.apply(event);
    for (const checker of checkers) recordWitness(checker, checker.check(event, group, fork));
  }
  for (const checker of checkers) recordWitness(checker, checker.finish?.(group) ?? null);
  return Array.from(witnesses, ([property, witness]) => ({ property, witness }));
}

/** Checks that no sequence contains a message twice. */
class IntegrityChecker implements Checker {
  readonly property = "integrity";
  /** For each process, the position of each message in its sequence. */
  readonly #positions = new Map<ProcessNumber, Map<MessageNumber, number>>();

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event === "restored") {
      const positions = new Map(event.sequence.map((message, i) => [message, i + 1]));
      this.#positions.set(event.process, positions);
    }
    if (event.event !== "delivered") return null;
    const { sequence, label } = group.processes[event.process]!;
    const positions = this.#positions.getOrInsertComputed(event.process, () => new Map());
    const earlier = positions.get(event.message);
    positions.set(event.message, sequence.length);
    if (earlier === undefined) return null;
    return `${label} delivered m${event.message} at positions ${earlier} and ${sequence.length}`;
  }
}

/**
 * Checks that a healed group needs no operator while a majority of its latest view is running.
 * After a split, the check applies only if each side has such a majority, because either side may
 * be the one that survives. That includes a side that has died, since members may have yielded to it.
 * One member of two is enough if the other has crashed on the same machine, whose kernel proves it.
 */
class SelfRecoveryChecker implements Checker {
  readonly property = "self-recovery";
  /** The running members that an operator has declared dead, by view. */
  readonly #wronglyRemovedByView = new Map<string, Set<ProcessNumber>>();
  /** The largest number of sides that have run at once, by the view of each. */
  readonly #sideCounts = new Map<ViewInstalled, number>();

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event === "removed" && event.isWrong) this.#recordWrongRemoval(event, group);
    if (event.event === "view") this.#countSides(group);
    if (event.event !== "operator-needed") return null;
    const activeViews = findActiveViews(group);
    if (activeViews.some((view) => this.#sideCounts.get(view)! > activeViews.length)) return null;
    const reachable = event.reachable.map((number) => group.processes[number]!);
    const sides = activeViews.map((view) => {
      const removed = this.#wronglyRemovedByView.get(viewKey(view));
      const survivors = reachable.filter(({ number }) =>
        view.members.includes(number) && !removed?.has(number)
      );
      const hasState = survivors.some((process) => process.view?.group === view.group);
      const hasProof = view.members.length === 2 && survivors[0]?.view?.number === view.number &&
        view.members.map((number) => group.processes[number]!).some(({ machine, exitKind }) =>
          exitKind === "crashed" && machine === survivors[0]!.machine
        );
      return {
        view,
        survivors,
        canContinue: hasState && (2 * survivors.length > view.members.length || hasProof),
      };
    });
    if (sides.length === 0 || sides.some(({ canContinue }) => !canContinue)) return null;
    const { view, survivors } = sides[0]!;
    return `the healed group was still stuck at ${formatSeconds(event.at)}, although a quorum of ` +
      `view ${view.number} was running: ${survivors.map(({ label }) => label).join(", ")}`;
  }

  /** A member that has missed its group's last views is a side too, since others can't know that. */
  #countSides(group: ObservedGroup): void {
    const sides = new Set(group.runningProcesses.flatMap(({ view }) => view?.group ?? []));
    for (const view of findActiveViews(group)) {
      this.#sideCounts.set(view, Math.max(sides.size, this.#sideCounts.get(view) ?? 0));
    }
  }

  #recordWrongRemoval({ process, name }: RemovalAccepted, group: ObservedGroup): void {
    const { view } = group.processes[process]!;
    if (view === null) return;
    const removed = this.#wronglyRemovedByView.getOrInsertComputed(viewKey(view), () => new Set());
    for (const member of view.members) {
      if (group.processes[member]!.name === name) removed.add(member);
    }
  }
}

/** Returns each group's latest view, if a running process has installed it. */
function findActiveViews({ latestViews, runningProcesses }: ObservedGroup): ViewInstalled[] {
  return [...latestViews.values()].filter((latest) =>
    runningProcesses.some(({ view }) => view !== null && viewKey(view) === viewKey(latest))
  );
}

function viewKey({ group, number }: ViewInstalled): string {
  return `${group} ${number}`;
}
