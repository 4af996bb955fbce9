/**
 * Checks that no delivered message is undone without an error.
 *
 * A running program never loses a message that it has delivered: its member stops instead. A group
 * may continue without messages that only exited processes delivered, provided that the loss is
 * reported: by the announcement of a bootstrap, an accepted removal, a failed leave, or the warning
 * of a minority that continues.
 */

import type { Millis } from "../../base/process.ts";
import {
  formatTime,
  type MemberEvent,
  type MessageNumber,
  type ProcessNumber,
} from "../history/member_history.ts";
import type { Checker, ObservedGroup, Sequence } from "./observed_group.ts";

/** A loss, and the report that would excuse it. */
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
  readonly #bootstrapping = new Set<ProcessNumber>();
  readonly #bootstrappedGroups = new Set<number>();
  /** Processes that have accepted a removal, and haven't installed the next view yet. */
  readonly #removing = new Set<ProcessNumber>();
  /**
   * When a possible loss was last reported. A report doesn't cover messages that the group agreed
   * on later.
   */
  #reportedAt: Millis = -Infinity;
  /** The sequence that each process has delivered, ignoring a state transfer in progress. */
  readonly #delivered = new Map<ProcessNumber, Sequence>();
  /** Losses that are violations unless their process reports them at the same moment. */
  #pending: PendingLoss[] = [];

  check(event: MemberEvent, group: ObservedGroup, fork: Sequence | null): string | null {
    const [overdue] = this.#pending.filter(({ at }) => event.at > at);
    if (overdue !== undefined) return overdue.witness;
    this.#recordReport(event);
    this.#recordRollback(event, group);
    const witness = fork && this.#checkFork(fork, group, event.at);
    // The last messages of a view are delivered just before the warning about the next one.
    if (witness !== null) {
      this.#pending.push({
        process: fork!.deliveredBy,
        at: event.at,
        witness,
        excusedBy: "minority",
      });
    }
    return null;
  }

  finish(): string | null {
    return this.#pending[0]?.witness ?? null;
  }

  #recordReport(event: MemberEvent): void {
    switch (event.event) {
      case "sent":
        this.#sentAt.set(event.message, event.at);
        break;
      case "bootstrap":
        this.#bootstrapping.add(event.process);
        break;
      case "removed":
        this.#removing.add(event.process);
        break;
      case "minority":
        this.#excuse(event.process, "minority");
        this.#reportedAt = event.at;
        break;
      case "view":
        if (this.#bootstrapping.delete(event.process)) this.#bootstrappedGroups.add(event.group);
        if (this.#removing.delete(event.process)) this.#reportedAt = event.at;
        break;
      case "ended":
        if (event.how === "failed") this.#excuse(event.process, "failed");
        if (this.#removing.delete(event.process) || event.how === "leave-failed") {
          this.#reportedAt = event.at;
        }
    }
  }

  #excuse(process: ProcessNumber, report: PendingLoss["excusedBy"]): void {
    this.#pending = this.#pending.filter((loss) =>
      loss.process !== process || loss.excusedBy !== report
    );
  }

  /**
   * Records a loss if a process's sequence was rolled back. A state transfer replays a snapshot and
   * a log, so the check waits for the view that completes it.
   */
  #recordRollback(event: MemberEvent, group: ObservedGroup): void {
    if (event.event !== "delivered" && event.event !== "view") return;
    const { sequence, label } = group.processes[event.process]!;
    const before = this.#delivered.get(event.process);
    if (before === undefined || sequence.startsWith(before)) {
      this.#delivered.set(event.process, sequence);
    } else if (event.event === "view") {
      const witness =
        `at ${formatTime(event.at)}, ${label} continued without an error with a state that is ` +
        `missing m${before.message}, which it had delivered at position ${before.length}`;
      this.#pending.push({ process: event.process, at: event.at, witness, excusedBy: "failed" });
    }
  }

  #checkFork(fork: Sequence, group: ObservedGroup, at: Millis): string | null {
    const common = fork.parent!;
    if (common.length === 0 && common.children.length <= this.#bootstrappedGroups.size) return null;
    const lost = common.children.at(-2)!;
    // If a member still has the other branch, this is a split, which `OneSequenceChecker` checks.
    const members = group.running.filter((process) => !group.isExcluded(process));
    if (members.some(({ sequence }) => sequence.startsWith(lost))) return null;
    const agreedAt = Math.max(0, ...common.messages.map((message) => this.#sentAt.get(message)!));
    if (this.#removing.size > 0 || this.#reportedAt >= agreedAt) return null;
    const earlier = group.processes[lost.deliveredBy]!;
    const later = group.processes[fork.deliveredBy]!;
    return `${earlier.label} had delivered m${lost.message} at position ${lost.length}; at ` +
      `${formatTime(at)}, ${later.label} delivered m${fork.message} there, and no loss had been ` +
      "reported";
  }
}
