/**
 * Deliberate bugs in the handling of late requests, restores and deleted messages.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { DeliveryLink } from "../protocol/delivery_link.ts";
import { FencingTokens } from "../protocol/fencing.ts";
import type { LogState, LogUpdate } from "../protocol/log_state.ts";
import type { MemberId, Reply, Request } from "../protocol/messages.ts";
import { type OpenAnswer, type OpenWords, Participant } from "../protocol/participant.ts";
import { Recovery } from "../protocol/recovery.ts";
import type { History, LogPosition, Timeline } from "../protocol/store_history.ts";
import type { PersistentBug } from "./planted_bug.ts";
import {
  type PersistentMakers,
  REAL_PROTOCOLS,
  withParts,
} from "./persistent_simulation_options.ts";

/** The bugs, each with what the real protocol does at that point and what happens here. */
export const RECOVERY_BUGS: readonly PersistentBug[] = [
  {
    // right:  a request without the member's current fencing token is refused
    // here:   it is carried out
    name: "no-fencing",
    explanation:
      "the coordinator carries out every request that arrives, so one that was given up takes effect " +
      "after later ones",
    caughtBy: "fifo",
    makers: withParts({ makeTokens: (epoch) => new IgnoredTokens(epoch) }),
  },
  {
    // right:  a token contains the ID of the coordinator's run
    // here:   it is only a counter for each member, which starts again with each run
    name: "tokens-repeat-after-restart",
    explanation:
      "a restarted coordinator issues the same fencing tokens again, so a late request from before the " +
      "restart may take effect after later ones",
    caughtBy: "fifo",
    makers: withParts({ makeTokens: (epoch) => new CountedTokens(epoch) }),
  },
  {
    // right:  the epochs of a log and a store show where they diverge
    // here:   only the log's last message is compared with the store's
    name: "no-epochs",
    explanation:
      "a restore is only detected by comparing the last message of a log with the store, so a member " +
      "whose last message was pruned isn't told, and misses the messages that reuse its numbers",
    caughtBy: "loss",
    makers: withHistory((history) => ({ ...history, epochs: [] })),
  },
  {
    // right:  after a restore, a log goes on where it agrees with the store
    // here:   it goes on at the cursor that the backup has
    name: "restore-replays-from-cursor",
    explanation:
      "a participant takes a restored store for a new one and goes on at the backup's cursor, so it " +
      "logs messages twice",
    caughtBy: "once",
    makers: {
      ...REAL_PROTOCOLS,
      makeParticipant: (...words) => new RewindingParticipant(...words),
    },
  },
  {
    // right:  a member that the backup lacks is readmitted from the restore on
    // here:   it registers again
    name: "no-readmission",
    explanation:
      "a member that joined after the backup must register again, so it misses what was sent since " +
      "the restore",
    caughtBy: "promised",
    makers: ignoringLogs(({ isMember }) => isMember),
  },
  {
    // right:  a member whose log says that it has deregistered since the backup is removed again
    // here:   it stays
    name: "revived-member-kept",
    explanation:
      "a member that deregistered after the backup stays in the restored store, so it gets messages " +
      "from its period of deregistration when it joins again",
    caughtBy: "forbidden",
    makers: ignoringLogs(({ isMember }) => !isMember),
  },
  {
    // right:  a member whose next messages were deleted skips them
    // here:   it waits for them
    name: "gap-stalls-member",
    explanation:
      "the coordinator waits for messages that were deleted from its store, so a member that needs " +
      "them gets nothing more",
    caughtBy: "promised",
    makers: withParts({ makeLink: (...link) => new StallingLink(...link) }),
  },
  {
    // right:  participants are told which messages were deleted
    // here:   they only skip them
    name: "gap-skipped-silently",
    explanation:
      "a member skips messages that were deleted from the store, and its log doesn't record the loss",
    caughtBy: "promised",
    makers: withHistory((history) => ({ ...history, deletions: [] })),
  },
];

/** The real protocol, except for the history that logs are compared with. */
function withHistory(change: (history: History) => History): PersistentMakers {
  class PartialRecovery extends Recovery {
    override get timeline(): Timeline {
      const { store, history } = super.timeline;
      return { store, history: change(history!) };
    }
  }
  return withParts({ makeRecovery: (...parameters) => new PartialRecovery(...parameters) });
}

/** The real protocol, except that some logs don't correct a restored store's members. */
function ignoringLogs(isIgnored: (position: LogPosition) => boolean): PersistentMakers {
  class TrustingRecovery extends Recovery {
    override restoreAfter(
      id: MemberId,
      position: LogPosition | undefined,
    ): ReturnType<Recovery["restoreAfter"]> {
      return position && isIgnored(position) ? undefined : super.restoreAfter(id, position);
    }
  }
  return withParts({ makeRecovery: (...parameters) => new TrustingRecovery(...parameters) });
}

class IgnoredTokens extends FencingTokens {
  override check(): null {
    return null;
  }
}

class CountedTokens extends FencingTokens {
  readonly #counters = new Map<MemberId, FencingTokens>();

  override check(request: Request): string | null {
    return this.#counters.getOrInsertComputed(request.id, () => new FencingTokens("")).check(
      request,
    );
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

  constructor(id: MemberId, log: LogState, signOfLifeMs?: Millis) {
    super(id, log, signOfLifeMs);
    this.#store = log.store;
  }

  override answered(reply: Reply): LogUpdate {
    return super.answered(reply.type === "ok" && reply.history ? this.#strip(reply) : reply);
  }

  override open(link: number, words: OpenWords, now: Millis): OpenAnswer {
    return super.open(link, this.#strip(words), now);
  }

  #strip<T extends Timeline>(timeline: T): T {
    const isRenamed = this.#store !== null && this.#store !== timeline.store;
    this.#store = timeline.store;
    return isRenamed ? { ...timeline, history: undefined } : timeline;
  }
}
