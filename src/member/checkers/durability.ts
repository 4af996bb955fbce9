/**
 * Nothing that was delivered is undone without an error.
 *
 * A running program never loses a message that it has delivered: its member stops instead. A group may
 * continue without messages that only ended processes delivered, if somebody was told: by the
 * announcement of a bootstrap, by accepting an operator's removal, by a failed leave, or by the warning
 * of a minority that continues.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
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
  readonly unless: "minority" | "failed";
}

/** Finds delivered messages that were undone silently. */
export class Durability implements Checker {
  readonly property = "durability";
  readonly #sentAt = new Map<MessageNumber, Millis>();
  /** The processes that have announced a bootstrap, until their views come. */
  readonly #bootstrapping = new Set<ProcessNumber>();
  readonly #bootstrappedGroups = new Set<number>();
  /** The processes that have accepted a removal, until their views come. */
  readonly #removing = new Set<ProcessNumber>();
  /** When a possible loss was last reported. A report doesn't cover what the group agreed on later. */
  #reportedAt: Millis = -Infinity;
  /** What each process has delivered, leaving aside a state transfer in progress. */
  readonly #delivered = new Map<ProcessNumber, Sequence>();
  /** Losses that are violations unless their process reports them at the same moment. */
  #pending: PendingLoss[] = [];

  check(event: MemberEvent, group: ObservedGroup, fork: Sequence | null): string | null {
    const [overdue] = this.#pending.filter(({ at }) => event.at > at);
    if (overdue !== undefined) return overdue.witness;
    this.#noteReport(event);
    this.#noteRollback(event, group);
    const witness = fork && this.#checkFork(fork, group, event.at);
    // The last messages of a view are delivered just before the warning about the next one.
    if (witness !== null) {
      this.#pending.push({ process: fork!.deliveredBy, at: event.at, witness, unless: "minority" });
    }
    return null;
  }

  finish(): string | null {
    return this.#pending[0]?.witness ?? null;
  }

  #noteReport(event: MemberEvent): void {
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

  #excuse(process: ProcessNumber, report: PendingLoss["unless"]): void {
    this.#pending = this.#pending.filter((loss) =>
      loss.process !== process || loss.unless !== report
    );
  }

  /** A state transfer replays a snapshot and a log, and is complete with the view that follows. */
  #noteRollback(event: MemberEvent, group: ObservedGroup): void {
    if (event.event !== "delivered" && event.event !== "view") return;
    const { sequence, label } = group.processes[event.process]!;
    const before = this.#delivered.get(event.process);
    if (before === undefined || sequence.startsWith(before)) {
      this.#delivered.set(event.process, sequence);
    } else if (event.event === "view") {
      const witness =
        `at ${formatTime(event.at)}, ${label} went on without an error with a state ` +
        `that lacks m${before.message} at position ${before.length}, where it had delivered it`;
      this.#pending.push({ process: event.process, at: event.at, witness, unless: "failed" });
    }
  }

  #checkFork(fork: Sequence, group: ObservedGroup, at: Millis): string | null {
    const common = fork.parent!;
    if (common.length === 0 && common.children.length <= this.#bootstrappedGroups.size) return null;
    const lost = common.children.at(-2)!;
    // A split is another checker's business.
    const members = group.running.filter((process) => !group.isExcluded(process));
    if (members.some(({ sequence }) => sequence.startsWith(lost))) return null;
    const agreedAt = Math.max(0, ...common.messages.map((message) => this.#sentAt.get(message)!));
    if (this.#removing.size > 0 || this.#reportedAt >= agreedAt) return null;
    const [earlier, later] = [lost, fork].map(({ deliveredBy }) => group.processes[deliveredBy]!);
    return `${earlier!.label} had delivered m${lost.message} at position ${lost.length}; at ` +
      `${formatTime(at)}, ${later!.label} delivered m${fork.message} there, and nobody had been ` +
      "told of a loss";
  }
}
