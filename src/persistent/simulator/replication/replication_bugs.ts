/**
 * Deliberate bugs of coordinators that share a replicated store.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { Coordinator, type CoordinatorOptions } from "../../protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../../protocol/message_log.ts";
import type { Request } from "../../protocol/messages.ts";
import type { Mark } from "../../protocol/replication/entries.ts";
import { EntryStream, type Following } from "../../protocol/replication/entry_stream.ts";
import { GroupClock } from "../../protocol/replication/group_clock.ts";
import { StoreSpace } from "../../protocol/replication/store_space.ts";
import { StoreUpkeep } from "../../protocol/replication/store_upkeep.ts";
import { StreamFailure, type Task } from "../../protocol/replication/tasks.ts";
import type { PersistentBug } from "../planted_bug.ts";
import { type PersistentMakers, REAL_PROTOCOLS } from "../persistent_simulation_options.ts";
import type { SendCall, ServerCall } from "./replication_options.ts";

/** The bugs, each with what the real protocol does at that point and what happens here. */
export const REPLICATION_BUGS: readonly PersistentBug[] = [
  {
    // right:  append the entry if the stream ends where this coordinator thinks it does
    // here:   append it
    name: "append-without-index",
    explanation:
      "coordinators append entries without saying where they expect the stream to end, so a leader " +
      "that has been replaced goes on, and two messages get the same number",
    caughtBy: "order",
    ...onServers({
      between: (send) => (call, onOutcome) => send({ ...call, isUnconditional: true }, onOutcome),
    }),
  },
  {
    // right:  append the entry; wait until the servers have stored it; answer
    // here:   append the entry; answer
    name: "answer-before-stored",
    explanation:
      "the leader answers requests as soon as their entry is on its way to the servers, so messages " +
      "are lost that their senders believe are safe",
    caughtBy: "durable",
    ...onServers({ between: withoutWaiting }),
  },
  {
    // right:  even an answer that changes nothing waits for an entry, which proves who leads
    // here:   it is given at once
    name: "deposed-leader-refuses",
    explanation:
      "the leader refuses requests of non-members without asking the servers, so one that has been replaced " +
      "answers from what is no longer true",
    caughtBy: "leader",
    ...onServers({ makeCoordinator: (...words) => new CurtCoordinator(...words) }),
  },
  {
    // right:  tell the status when an entry has proven who leads
    // here:   tell it at once
    name: "deposed-leader-tells-status",
    explanation:
      "a coordinator that takes itself for the leader tells the status at once, so participants " +
      "hear what is no longer true",
    caughtBy: "leader",
    ...onServers({ confirm: (_, onConfirmed) => onConfirmed() }),
  },
  {
    // right:  an entry that isn't found is deleted only if the stream begins after it
    // here:   it is deleted
    name: "lagging-taken-for-deleted",
    explanation:
      "an entry that a lagging server doesn't have yet is taken for deleted, so a member that comes " +
      "back after td isn't sent all messages of the last td",
    caughtBy: "promised",
    ...onServers({ replicaParts: { makeStream: (world) => new CredulousStream(world) } }),
  },
  {
    // right:  a new leader continues the time that it has heard from the one before
    // here:   it goes by its machine's clock
    name: "own-clock",
    explanation:
      "each leader goes by the clock of its own machine, so after a change of leader, members seem " +
      "to have been away for longer or shorter than they were",
    caughtBy: "time",
    ...onServers({ replicaParts: { makeClock: () => new DeafClock() } }),
  },
  {
    // right:  a leader whose machine has a new address begins a new term with it
    // here:   the address is determined once, at the start
    name: "leader-keeps-old-address",
    explanation:
      "a leader whose machine gets a new address keeps advertising the old one, so the other " +
      "coordinators can't relay requests to it any more",
    caughtBy: "liveness",
    ...onServers({ moved: () => {} }),
  },
  {
    // right:  append the entry if the stream still has the one before
    // here:   if the stream's last number is that of the one before, which a purge doesn't change
    name: "purge-unnoticed",
    explanation:
      "the leader goes on appending to a stream that has been purged, so it acknowledges messages that " +
      "the next leader can't deliver",
    caughtBy: "loss",
    ...onServers({
      between: (send) => (call, onOutcome) =>
        send(call.type === "append" ? { ...call, needsPrevious: false } : call, onOutcome),
    }),
  },
  {
    // right:  a change of the members is in the bucket as well before it is acknowledged
    // here:   it gets there with the next upkeep
    name: "members-only-in-stream",
    explanation:
      "a registration is acknowledged when only the stream has it, so trimming the stream removes members",
    caughtBy: "loss",
    ...onServers({ replicaParts: { makeUpkeep: (world) => new LateUpkeep(world) } }),
  },
  {
    // right:  record messages that the stream has lost, and let members skip them
    // here:   take them for a failure of the servers
    name: "trimmed-taken-for-failure",
    explanation:
      "the leader keeps asking for messages that were trimmed from the stream, so members get nothing more",
    caughtBy: "liveness",
    ...onServers({ replicaParts: { makeStream: (world) => new InsistentStream(world) } }),
  },
  {
    // right:  a bucket or a coordinator that is ahead of the stream proves a restore, which is recorded
    // here:   go on from the stream
    name: "snapshot-restore-unrecorded",
    explanation:
      "a leader goes on from a restored stream without recording it, although the bucket is ahead, so " +
      "members that were behind aren't told",
    caughtBy: "loss",
    ...onServers({
      replicaParts: { salvage: (reader, term) => ({ ...reader.salvage(term), loss: null }) },
    }),
  },
  {
    // right:  keep a reserve; when the stream is full, delete it, and then what members have got
    // here:   write until the servers refuse
    name: "full-store-without-reserve",
    explanation:
      "the leader fills the stream to its limit, so there is no room to record that members have " +
      "caught up or are removed, and the store stays full",
    caughtBy: "liveness",
    ...onServers({ replicaParts: { makeSpace: (...words) => new UnreservedSpace(...words) } }),
  },
];

function onServers(
  makers: Partial<PersistentMakers>,
): Pick<PersistentBug, "makers" | "needsServers"> {
  return { makers: { ...REAL_PROTOCOLS, ...makers }, needsServers: true };
}

/** Sends entries one after the other, and tells the leader at once that they are stored. */
function withoutWaiting(send: SendCall): SendCall {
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

/** Doesn't keep strangers waiting. */
class CurtCoordinator extends Coordinator {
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

/** Believes the first server that answers. */
class CredulousStream extends EntryStream {
  // deno-lint-ignore require-yield
  protected override *skipDeleted(index: number): Task<number> {
    return index + 1;
  }
}

/** Expects every message to be there. */
class InsistentStream extends EntryStream {
  override *messagesAfter(after: number, end: Mark): Task<Following> {
    const following = yield* super.messagesAfter(after, end);
    if (following.missing !== null) throw new StreamFailure("a message has been deleted");
    return following;
  }

  // deno-lint-ignore require-yield
  override *missingBefore(): Task<null> {
    return null;
  }
}

/** Doesn't keep a turn waiting for the bucket. */
class LateUpkeep extends StoreUpkeep {
  override *saveRoster(): Task<void> {
    // That is the bug.
  }
}

/** Accepts every message, and neither keeps a reserve nor compacts. */
class UnreservedSpace extends StoreSpace {
  override get isCheckDue(): boolean {
    return false;
  }

  override *prepare(): Task<void> {
    // That is the bug.
  }
}

/** Doesn't listen to leaders. */
class DeafClock extends GroupClock {
  override heard(): void {
    // That is the bug.
  }
}
