/**
 * Checks that no delivered message is lost without an error.
 *
 * A running program never loses a message that it has delivered: its member stops instead. A group
 * may continue without messages that were delivered only by processes that have since exited,
 * provided that the loss is reported. Four events count as a report: an announced bootstrap, an
 * accepted removal, a failed leave, and a warning that a minority is continuing.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis } from "../../base/process.ts";
import type { MemberEvent, MessageNumber, ProcessNumber } from "../history/member_history.ts";
import type { Checker, ObservedGroup, Sequence } from "./observed_group.ts";

/** A loss of messages, and the kind of report that would make it acceptable. */
interface PendingLoss {
  readonly process: ProcessNumber;
  readonly at: Millis;
  readonly witness: string;
  readonly excusedBy: "minority" | "failed";
}

export class DurabilityChecker implements Checker {
  readonly property = "durability";
  readonly #sentAt = new Map<MessageNumber, Millis>();
  /** Processes that have announced a bootstrap, and haven't installed its view yet. */
  readonly #bootstrappingProcesses = new Set<ProcessNumber>();
  /** When each group with an announced bootstrap installed its first view, by group number. */
  readonly #bootstrappedAt = new Map<number, Millis>();
  /** When the last message of each sequence was most recently delivered. */
  readonly #lastDeliveredAt = new Map<Sequence, Millis>();
  /** Processes that have accepted a removal, and haven't installed the next view yet. */
  readonly #removingProcesses = new Set<ProcessNumber>();
  /**
   * When a possible loss was last reported. A report doesn't cover messages that the group agreed
   * on later.
   */
  #lossReportedAt: Millis = -Infinity;
  /** The sequence that each process has delivered, ignoring a state transfer in progress. */
  readonly #deliveredSequences = new Map<ProcessNumber, Sequence>();
  /**
   * Losses that become violations unless their process reports them before virtual time advances.
   */
  #pendingLosses: PendingLoss[] = [];

  check(event: MemberEvent, group: ObservedGroup, forkedSequence: Sequence | null): string | null {
    const [unreportedLoss] = this.#pendingLosses.filter(({ at }) => event.at > at);
    if (unreportedLoss !== undefined) return unreportedLoss.witness;
    this.#recordEvent(event);
    if (event.event === "delivered") {
      this.#lastDeliveredAt.set(group.processes[event.process]!.sequence, event.at);
    }
    this.#recordLossIfRolledBack(event, group);
    const witness = forkedSequence && this.#checkFork(forkedSequence, group, event.at);
    // Defer the verdict: the last messages of a view are delivered just before the minority warning
    // for the next view.
    if (witness !== null) {
      this.#pendingLosses.push({
        process: forkedSequence!.deliveredBy,
        at: event.at,
        witness,
        excusedBy: "minority",
      });
    }
    return null;
  }

  finish(): string | null {
    return this.#pendingLosses[0]?.witness ?? null;
  }

  #recordEvent(event: MemberEvent): void {
    switch (event.event) {
      case "sent":
        this.#sentAt.set(event.message, event.at);
        break;
      case "bootstrap":
        this.#bootstrappingProcesses.add(event.process);
        break;
      case "removed":
        this.#removingProcesses.add(event.process);
        break;
      case "minority":
        this.#excuseLosses(event.process, "minority");
        this.#lossReportedAt = event.at;
        break;
      case "view":
        if (this.#bootstrappingProcesses.delete(event.process)) {
          this.#bootstrappedAt.getOrInsert(event.group, event.at);
        }
        if (this.#removingProcesses.delete(event.process)) this.#lossReportedAt = event.at;
        break;
      case "ended":
        if (event.how === "failed") this.#excuseLosses(event.process, "failed");
        if (this.#removingProcesses.delete(event.process) || event.how === "leave-failed") {
          this.#lossReportedAt = event.at;
        }
    }
  }

  #excuseLosses(process: ProcessNumber, reportKind: PendingLoss["excusedBy"]): void {
    this.#pendingLosses = this.#pendingLosses.filter((loss) =>
      loss.process !== process || loss.excusedBy !== reportKind
    );
  }

  /**
   * Records a loss if a process's sequence was rolled back. A state transfer replays a snapshot and
   * a log, so the check waits for the view event that completes the transfer.
   */
  #recordLossIfRolledBack(event: MemberEvent, group: ObservedGroup): void {
    if (event.event !== "delivered" && event.event !== "view") return;
    const { sequence, label } = group.processes[event.process]!;
    const previousSequence = this.#deliveredSequences.get(event.process);
    if (previousSequence === undefined || sequence.startsWith(previousSequence)) {
      this.#deliveredSequences.set(event.process, sequence);
    } else if (event.event === "view") {
      const witness =
        `at ${formatSeconds(event.at)}, ${label} continued without an error with a state that is ` +
        `missing m${previousSequence.message}, which it had delivered at position ${previousSequence.length}`;
      this.#pendingLosses.push({
        process: event.process,
        at: event.at,
        witness,
        excusedBy: "failed",
      });
    }
  }

  #checkFork(newBranch: Sequence, group: ObservedGroup, at: Millis): string | null {
    const commonPrefix = newBranch.parent!;
    if (
      commonPrefix.length === 0 && commonPrefix.children.length <= this.#bootstrappedAt.size
    ) return null;
    const lostBranch = commonPrefix.children.at(-2)!;
    // If a member still has the other branch, this is a split, which `OneSequenceChecker` checks.
    const members = group.runningProcesses.filter((process) => !group.isExcluded(process));
    if (members.some(({ sequence }) => sequence.startsWith(lostBranch))) return null;
    const agreedAt = commonPrefix.messages.reduce(
      (latest, message) => Math.max(latest, this.#sentAt.get(message)!),
      0,
    );
    if (this.#removingProcesses.size > 0 || this.#lossReportedAt >= agreedAt) return null;
    const earlierProcess = group.processes[lostBranch.deliveredBy]!;
    const laterProcess = group.processes[newBranch.deliveredBy]!;
    // A new group may begin like the lost one, if a survivor of that sends its messages again.
    const bootstrappedAt = laterProcess.view && this.#bootstrappedAt.get(laterProcess.view.group);
    if (bootstrappedAt && bootstrappedAt > (this.#lastDeliveredAt.get(lostBranch) ?? Infinity)) {
      return null;
    }
    return `${earlierProcess.label} had delivered m${lostBranch.message} at position ${lostBranch.length}; at ` +
      `${
        formatSeconds(at)
      }, ${laterProcess.label} delivered m${newBranch.message} there, and no loss had been ` +
      "reported";
  }
}
