/** Planted bugs in the handling of late requests, restores and deleted messages. */

import type { Millis } from "../../base/process.ts";
import { DeliveryLink } from "../protocol/delivery_link.ts";
import { FencingTokens } from "../protocol/fencing.ts";
import type { LogState, LogUpdate } from "../protocol/log_state.ts";
import type { MemberId, Reply, Request } from "../protocol/messages.ts";
import { type OpenParams, type OpenResult, Participant } from "../protocol/participant.ts";
import { Recovery } from "../protocol/recovery.ts";
import type { History, LogPosition, Timeline } from "../protocol/store_history.ts";
import { type CoordinatorFactory, withParts } from "./persistent_simulation_options.ts";
import type { PersistentBug } from "./planted_bug.ts";

/** Each comment compares the correct behaviour with the bug. */
export const RECOVERY_BUGS: readonly PersistentBug[] = [
  {
    // correct: a request without the member's current fencing token is refused
    // bug:     it is executed
    name: "no-fencing",
    explanation:
      "the coordinator executes every request that arrives, so an abandoned request takes effect " +
      "after later ones",
    caughtBy: "fifo",
    makers: withParts({ makeTokens: (epoch) => new UncheckedTokens(epoch) }),
  },
  {
    // correct: a token contains the ID of the coordinator's run
    // bug:     it is only a per-member counter, which restarts with each run
    name: "tokens-repeat-after-restart",
    explanation:
      "a restarted coordinator issues the same fencing tokens again, so a late request from before the " +
      "restart may take effect after later ones",
    caughtBy: "fifo",
    makers: withParts({ makeTokens: (epoch) => new CounterOnlyTokens(epoch) }),
  },
  {
    // correct: the epochs of a log and a store show where they diverge
    // bug:     only the log's last message is compared with the store's
    name: "no-epochs",
    explanation:
      "a restore is only detected by comparing the last message of a log with the store, so a " +
      "member whose last message was pruned isn't notified, and misses the messages that reuse " +
      "its numbers",
    caughtBy: "loss",
    makers: withAlteredHistory((history) => ({ ...history, epochs: [] })),
  },
  {
    // correct: after a restore, a log continues from the last point where it agrees with the store
    // bug:     it continues from the cursor in the backup
    name: "restore-replays-from-cursor",
    explanation:
      "a participant treats a restored store as a new one and continues from the backup's " +
      "cursor, so it logs messages twice",
    caughtBy: "once",
    makers: { makeParticipant: (...args) => new RewindingParticipant(...args) },
  },
  {
    // correct: a member that is missing from the backup is readmitted as of the restore
    // bug:     it registers again
    name: "no-readmission",
    explanation:
      "a member that joined after the backup must register again, so it misses the messages sent " +
      "since the restore",
    caughtBy: "promised",
    makers: withIgnoredLogs(({ isMember }) => isMember),
  },
  {
    // correct: a member whose log shows a deregistration since the backup is removed again
    // bug:     it stays
    name: "revived-member-kept",
    explanation:
      "a member that deregistered after the backup stays in the restored store, so when it " +
      "rejoins, it gets messages that were sent while it was deregistered",
    caughtBy: "forbidden",
    makers: withIgnoredLogs(({ isMember }) => !isMember),
  },
  {
    // correct: a member whose next messages were deleted skips them
    // bug:     it waits for them
    name: "gap-stalls-member",
    explanation:
      "the coordinator waits for messages that were deleted from its store, so a member that needs " +
      "them gets nothing more",
    caughtBy: "promised",
    makers: withParts({ makeLink: (...link) => new StallingLink(...link) }),
  },
  {
    // correct: the coordinator reports deleted messages to participants
    // bug:     participants skip them silently
    name: "gap-skipped-silently",
    explanation:
      "a member skips messages that were deleted from the store, and its log doesn't record the loss",
    caughtBy: "promised",
    makers: withAlteredHistory((history) => ({ ...history, deletions: [] })),
  },
];

/** Returns the real protocol, but changes the history that logs are compared with. */
function withAlteredHistory(alterHistory: (history: History) => History): CoordinatorFactory {
  class AlteredHistoryRecovery extends Recovery {
    override get timeline(): Timeline {
      const { store, history } = super.timeline;
      return { store, history: alterHistory(history!) };
    }
  }
  return withParts({ makeRecovery: (...parameters) => new AlteredHistoryRecovery(...parameters) });
}

/**
 * Returns the real protocol, except that logs matching `isIgnored` aren't used to correct the
 * roster of a restored store.
 */
function withIgnoredLogs(isIgnored: (position: LogPosition) => boolean): CoordinatorFactory {
  class LogIgnoringRecovery extends Recovery {
    override findUndoingRestore(
      id: MemberId,
      position: LogPosition | undefined,
    ): ReturnType<Recovery["findUndoingRestore"]> {
      return position && isIgnored(position) ? undefined : super.findUndoingRestore(id, position);
    }
  }
  return withParts({ makeRecovery: (...parameters) => new LogIgnoringRecovery(...parameters) });
}

class UncheckedTokens extends FencingTokens {
  override check(): null {
    return null;
  }
}

class CounterOnlyTokens extends FencingTokens {
  readonly #tokensByMember = new Map<MemberId, FencingTokens>();

  override check(request: Request): string | null {
    return this.#tokensByMember.getOrInsertComputed(request.id, () => new FencingTokens("")).check(
      request,
    );
  }

  override revoke(id: MemberId): void {
    this.#tokensByMember.get(id)?.revoke(id);
  }
}

class StallingLink extends DeliveryLink {
  override get skipTo(): null {
    return null;
  }
}

/** Ignores the history of a store whose name has changed. */
class RewindingParticipant extends Participant {
  #store: string | null;

  constructor(id: MemberId, log: LogState, heartbeatMs?: Millis) {
    super(id, log, heartbeatMs);
    this.#store = log.store;
  }

  override handleReply(reply: Reply): LogUpdate {
    return super.handleReply(
      reply.type === "ok" && reply.history ? this.#stripHistory(reply) : reply,
    );
  }

  override open(link: number, args: OpenParams, now: Millis): OpenResult {
    return super.open(link, this.#stripHistory(args), now);
  }

  #stripHistory<T extends Timeline>(timeline: T): T {
    const isRenamed = this.#store !== null && this.#store !== timeline.store;
    this.#store = timeline.store;
    return isRenamed ? { ...timeline, history: undefined } : timeline;
  }
}
