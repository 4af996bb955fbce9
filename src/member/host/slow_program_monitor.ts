/** Warns about programs that block the group or their own messages, and runs the log limit. */

import { WakeUpTimer } from "../../os/wake_up_timer.ts";
import { DelayedFaultReporter } from "../protocol/delayed_fault_reporter.ts";
import { LogLimit, type LogLimitActions } from "../protocol/log_limit.ts";
import type { MemberPhase } from "../protocol/program_readiness.ts";
import type { MemberGroup } from "./member_host.ts";

export class SlowProgramMonitor {
  readonly #slowReaderWarning: DelayedFaultReporter;
  readonly #heldMessagesWarning: DelayedFaultReporter;
  readonly #logLimit: LogLimit;
  readonly #timer: WakeUpTimer;

  /** @param onCheckDue Must lead to a call of `check`. */
  constructor(actions: LogLimitActions, onCheckDue: () => void) {
    this.#slowReaderWarning = new DelayedFaultReporter((reason) => actions.warn(reason));
    this.#heldMessagesWarning = new DelayedFaultReporter((reason) => actions.warn(reason));
    this.#logLimit = new LogLimit(actions);
    this.#timer = new WakeUpTimer(onCheckDue);
  }

  /** Must be called at the end of each turn. */
  check(group: MemberGroup, phase: MemberPhase): void {
    const now = performance.now();
    const names = group.laggingNames.join(" and ");
    this.#slowReaderWarning.set(
      names && `the program of ${names} isn't reading fast enough and is blocking the group`,
      now,
    );
    const requiredAction = group.needsSnapshot
      ? "answer snapshot-wanted"
      : group.isSendingPaused && "read its input";
    this.#heldMessagesWarning.set(
      requiredAction && group.queuedCount > 0
        ? `the program has to ${requiredAction} before more of its messages are multicast`
        : "",
      now,
    );
    this.#logLimit.check(group, phase, now);
    const warnAt = Math.min(this.#slowReaderWarning.deadline, this.#heldMessagesWarning.deadline);
    this.#timer.set(Math.min(warnAt, this.#logLimit.deadline), now);
  }

  close(): void {
    this.#timer.stop();
  }
}
