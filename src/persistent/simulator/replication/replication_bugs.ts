/** Planted bugs in coordinators that share a replicated store. */

import type { Millis } from "../../../base/process.ts";
import { Coordinator, type CoordinatorOptions } from "../../protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../../protocol/message_log.ts";
import type { Request } from "../../protocol/messages.ts";
import type { StreamPosition } from "../../protocol/replication/entries.ts";
import { EntryStream, type ReadResult } from "../../protocol/replication/entry_stream.ts";
import { GroupClock } from "../../protocol/replication/group_clock.ts";
import { StoreMaintenance } from "../../protocol/replication/store_maintenance.ts";
import { StoreSpace } from "../../protocol/replication/store_space.ts";
import { StreamFailure, type Task } from "../../protocol/replication/tasks.ts";
import type { PersistentBug } from "../planted_bug.ts";
import type { SendCall, ServerCall } from "./replication_options.ts";

/** Each comment compares the correct behaviour with the bug. */
const BUGS: readonly PersistentBug[] = [
  {
    // correct: append the entry only if the stream ends at the expected index
    // bug:     append it unconditionally
    name: "append-without-index",
    explanation:
      "coordinators append entries without an expected index, so a deposed leader keeps writing, " +
      "and two messages get the same number",
    caughtBy: "order",
    makers: {
      interceptCalls: (send) => (call, onOutcome) =>
        send({ ...call, isUnconditional: true }, onOutcome),
    },
  },
  {
    // correct: append the entry; wait until the servers have stored it; reply
    // bug:     append the entry; reply
    name: "answer-before-stored",
    explanation:
      "the leader replies to requests as soon as it has sent their entry to the servers, so " +
      "messages can be lost after they were acknowledged",
    caughtBy: "durable",
    makers: { interceptCalls: acknowledgeEarly },
  },
  {
    // correct: even a reply that changes nothing waits for an entry, which proves leadership
    // bug:     it is sent immediately
    name: "deposed-leader-refuses",
    explanation:
      "the leader refuses requests of non-members without asking the servers, so a deposed " +
      "leader replies from stale state",
    caughtBy: "leader",
    makers: { makeCoordinator: (...args) => new EarlyRefusalCoordinator(...args) },
  },
  {
    // correct: report the status once an entry has proven leadership
    // bug:     report it immediately
    name: "deposed-leader-tells-status",
    explanation:
      "a coordinator that believes it is the leader reports the status without confirming that, " +
      "so participants get stale state",
    caughtBy: "leader",
    makers: { confirmLeadership: (_, onConfirmed) => onConfirmed() },
  },
  {
    // correct: a missing entry counts as deleted only if the stream starts after it
    // bug:     it always counts as deleted
    name: "lagging-taken-for-deleted",
    explanation:
      "an entry that a lagging server doesn't have yet is treated as deleted, so a member that " +
      "reconnects after td isn't sent all messages of the last td",
    caughtBy: "promised",
    makers: { replicaParts: { makeStream: (context) => new StaleReadStream(context) } },
  },
  {
    // correct: a new leader continues from its predecessor's group time
    // bug:     it uses its machine's clock
    name: "own-clock",
    explanation:
      "each leader uses its own machine's clock, so after a change of leader, members seem to " +
      "have been away for longer or shorter than they were",
    caughtBy: "time",
    makers: { replicaParts: { makeClock: () => new LocalOnlyClock() } },
  },
  {
    // correct: a leader whose machine gets a new address starts a new term with that address
    // bug:     the address is determined once, at the start
    name: "leader-keeps-old-address",
    explanation:
      "a leader whose machine gets a new address keeps advertising the old one, so the other " +
      "coordinators can't relay requests to it any more",
    caughtBy: "liveness",
    makers: { onAddressChanged: () => {} },
  },
  {
    // correct: append the entry only if the stream still has the previous one
    // bug:     only compare the stream's last index, which a purge doesn't change
    name: "purge-unnoticed",
    explanation:
      "the leader keeps appending to a stream that has been purged, so it acknowledges messages " +
      "that the next leader can't deliver",
    caughtBy: "loss",
    makers: {
      interceptCalls: (send) => (call, onOutcome) =>
        send(call.type === "append" ? { ...call, needsPrevious: false } : call, onOutcome),
    },
  },
  {
    // correct: a membership change is also written to the bucket before it is acknowledged
    // bug:     it is written there with the next maintenance
    name: "members-only-in-stream",
    explanation:
      "a registration is acknowledged when only the stream has it, so trimming the stream removes members",
    caughtBy: "loss",
    makers: {
      replicaParts: { makeMaintenance: (context) => new NoRosterSaveMaintenance(context) },
    },
  },
  {
    // correct: record the messages that the stream has lost, and let members skip them
    // bug:     treat the loss as a server failure
    name: "trimmed-taken-for-failure",
    explanation:
      "the leader keeps requesting messages that were trimmed from the stream, so members stop " +
      "receiving messages",
    caughtBy: "liveness",
    makers: { replicaParts: { makeStream: (context) => new NoSkipStream(context) } },
  },
  {
    // correct: a bucket or coordinator that is ahead of the stream proves a restore; record it
    // bug:     continue from the stream
    name: "snapshot-restore-unrecorded",
    explanation:
      "a leader continues from a restored stream without recording the restore, although the " +
      "bucket is ahead, so members that were behind aren't notified",
    caughtBy: "loss",
    makers: {
      replicaParts: {
        planRecovery: (reader, term) => ({ ...reader.planRecovery(term), loss: null }),
      },
    },
  },
  {
    // correct: keep a reserve; when the stream is full, delete the reserve, then delivered messages
    // bug:     write until the servers refuse
    name: "full-store-without-reserve",
    explanation:
      "the leader fills the stream to its limit, so there is no room to record that members have " +
      "caught up or are removed, and the store stays full",
    caughtBy: "liveness",
    makers: { replicaParts: { makeSpace: (...args) => new NoReserveSpace(...args) } },
  },
];

export const REPLICATION_BUGS: readonly PersistentBug[] = BUGS.map((bug) => ({
  ...bug,
  needsServers: true,
}));

/**
 * Sends entries to the servers one at a time, but immediately reports each entry to the leader as
 * stored.
 */
function acknowledgeEarly(send: SendCall): SendCall {
  const queue: ServerCall[] = [];
  let hasFailed = false;
  const sendNext = () =>
    send(queue[0]!, (outcome) => {
      hasFailed = outcome !== true;
      queue.splice(0, hasFailed ? Infinity : 1);
      if (queue.length > 0) sendNext();
    });
  return (call, onOutcome) => {
    if (call.type !== "append") return send(call, onOutcome);
    if (call.entry.leader !== null) {
      hasFailed = false;
      return send(call, onOutcome);
    }
    if (!hasFailed && queue.push(call) === 1) sendNext();
    send({ type: "pause", ms: 0.01 }, () => onOutcome(!hasFailed));
  };
}

/** Refuses non-members immediately, without confirming its leadership. */
class EarlyRefusalCoordinator extends Coordinator {
  readonly #outbox: CoordinatorOutbox;

  constructor(options: CoordinatorOptions, outbox: CoordinatorOutbox, now: Millis) {
    super(options, outbox, now);
    this.#outbox = outbox;
  }

  override request(connection: number, request: Request, now: Millis): void {
    const isMember = this.members(now).some(({ id }) => id === request.id);
    if (isMember || request.type === "register") return super.request(connection, request, now);
    const refusal = { reason: `${request.id} is not registered`, standing: "unknown" } as const;
    this.#outbox.reply(connection, { type: "error", request: request.request, ...refusal });
  }
}

/** Trusts the first server that replies. */
class StaleReadStream extends EntryStream {
  // deno-lint-ignore require-yield
  protected override *skipDeleted(index: number): Task<number> {
    return index + 1;
  }
}

/** Treats a deleted message as a failure. */
class NoSkipStream extends EntryStream {
  override *messagesAfter(after: number, end: StreamPosition): Task<ReadResult> {
    const result = yield* super.messagesAfter(after, end);
    if (result.missing !== null) throw new StreamFailure("a message has been deleted");
    return result;
  }

  // deno-lint-ignore require-yield
  override *missingBefore(): Task<null> {
    return null;
  }
}

/** Doesn't save the roster to the bucket before a membership change is acknowledged. */
class NoRosterSaveMaintenance extends StoreMaintenance {
  override *saveRoster(): Task<void> {
    // The bug: the roster isn't saved.
  }
}

/** Accepts every message, and neither keeps a reserve nor compacts. */
class NoReserveSpace extends StoreSpace {
  override get isCheckDue(): boolean {
    return false;
  }

  override *prepare(): Task<void> {
    // The bug: no reserve is written.
  }
}

/** Ignores the time that leaders report. */
class LocalOnlyClock extends GroupClock {
  override addSample(): void {
    // The bug: the time is discarded.
  }
}
