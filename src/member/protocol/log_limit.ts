/**
 * Bounds the log of a member whose program doesn't reply to `snapshot-wanted`.
 *
 * The log can't be truncated without a snapshot, because a joiner would get an incomplete state. So
 * a member whose log is full pauses the group, and then leaves with an error. If several logs are
 * full, the members leave one at a time, youngest first, and the member with the only copy of the
 * state stays.
 *
 * Pausing the group indefinitely would let one listener stop all writers.
 */

import type { Millis } from "../../base/process.ts";
import { DelayedFaultReporter } from "./delayed_fault_reporter.ts";
import type { ProgramGroup } from "./program_group.ts";
import type { MemberPhase } from "./program_readiness.ts";

/**
 * How long a member with a full log pauses the group before it leaves. During this time, its
 * program may still send a snapshot, and the member learns whether other logs are full too.
 */
const FULL_LOG_GRACE_MS = 3000;

export type LimitedGroup =
  & { readonly isLearner?: boolean } // Only a durable group has this.
  & Pick<
    ProgramGroup,
    | "self"
    | "queuedCount"
    | "laggingNames"
    | "hasOtherCopy"
    | "isSnapshotOverdue"
    | "isLogFull"
    | "logSizeBytes"
    | "maxLogBytes"
  >;

export interface LogLimitActions {
  warn(reason: string): void;
  /** Leaves the group with an error. */
  failAndLeave(reason: string): void;
}

export class LogLimit {
  readonly #actions: LogLimitActions;
  readonly #fullLogReporter: DelayedFaultReporter;
  #hasWarned = false;

  constructor(actions: LogLimitActions) {
    this.#actions = actions;
    this.#fullLogReporter = new DelayedFaultReporter(
      (reason) => actions.failAndLeave(reason),
      FULL_LOG_GRACE_MS,
    );
  }

  get deadline(): Millis {
    return this.#fullLogReporter.deadline;
  }

  /** Must be called after each iteration of the host's event loop, and at the deadline. */
  check(group: LimitedGroup, phase: MemberPhase, now: Millis): void {
    if (!group.isSnapshotOverdue) this.#hasWarned = false;
    // A program that is still loading hasn't seen the snapshot request yet.
    else if (!this.#hasWarned && phase === "ready") {
      this.#hasWarned = true;
      this.#actions.warn(
        `the program hasn't given a snapshot, so this member keeps ${
          formatMib(group.logSizeBytes)
        } of ` +
          `messages and will stop at ${formatMib(group.maxLogBytes)}: ${adviseSnapshot(group)}`,
      );
    }
    if (!group.isLogFull) return this.#fullLogReporter.set("", now);
    const reason =
      "the program hasn't given a snapshot, and this member has reached its limit of " +
      `${formatMib(group.maxLogBytes)} of messages: ${adviseSnapshot(group)}`;
    if (phase === "leaving" && group.queuedCount > 0) this.#actions.failAndLeave(reason);
    // A leave neither starts nor ends the grace period.
    const isFailing = phase === "leaving"
      ? this.deadline < Infinity
      : phase !== "cut-off" && mayLeave(group);
    this.#fullLogReporter.set(isFailing ? reason : "", now);
  }
}

/** Returns whether this member is the next to leave, and another member has the state. */
function mayLeave({ hasOtherCopy, isLearner, laggingNames, self }: LimitedGroup): boolean {
  return hasOtherCopy && (isLearner || laggingNames.at(-1) === self.name);
}

function adviseSnapshot({ isLearner }: LimitedGroup): string {
  const alternative = isLearner === undefined
    ? "start all members with --from-now-on if they have no state"
    : 'with {"snapshot":null} if the program has no state';
  return `answer snapshot-wanted with {"snapshot":STATE}, or ${alternative}`;
}

function formatMib(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}
