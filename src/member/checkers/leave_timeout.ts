/** Checks that a leave times out after a minute, and never during a state transfer. */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis } from "../../base/process.ts";
import type { DurableEvent } from "../history/durable_history.ts";
import type { MemberEvent, ProcessNumber } from "../history/member_history.ts";
import type { Checker } from "./observed_group.ts";

const PROMISED_TIMEOUT_MS: Millis = 60_000;

export class LeaveTimeoutChecker implements Checker {
  readonly property = "clean-leave";
  /** When each process started to leave or last transferred the state, on its own clock. */
  readonly #waitingSince = new Map<ProcessNumber, Millis>();

  check(
    event: MemberEvent | DurableEvent,
    group: { readonly processes: readonly { readonly label: string }[] },
  ): string | null {
    if (event.event !== "leave-polled") return null;
    const { process, clock, isHandingOverState, hasTimedOut, at } = event;
    if (isHandingOverState) this.#waitingSince.delete(process);
    const since = this.#waitingSince.getOrInsert(process, clock);
    const isOverdue = clock >= since + PROMISED_TIMEOUT_MS;
    if (hasTimedOut === isOverdue) return null;
    const subject = `at ${formatSeconds(at)}, ${group.processes[process]!.label}`;
    if (isHandingOverState) return `${subject} gave up its leave during a state transfer`;
    const action = hasTimedOut ? "gave up its leave" : "was still leaving";
    return `${subject} ${action} after waiting for ${formatSeconds(clock - since)}`;
  }
}
