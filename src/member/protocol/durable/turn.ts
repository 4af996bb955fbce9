/** How a durable member ends a turn of its event loop, on a socket or in a simulator. */

import type { Millis } from "../../../base/process.ts";
import type { DurableGroup } from "./durable_group.ts";

/**
 * On a fast network, a turn waits about this long for the acknowledgements that complete a commit.
 * Returning to the event loop for each would cost more CPU time than handling it.
 */
const MAX_BLOCKING_MS: Millis = 2;

export interface TurnHost {
  now(): Millis;
  /** Sends the datagrams that the group has produced. */
  flush(): void;
  /** Passes the group's output to the program. That may stop the member. */
  serveProgram(): void;
  /** Passes further input to the group, and returns whether there was any. */
  receiveReplies(): boolean;
}

/** Yields before each commit, so that a simulator can let the time of a sync pass. */
export function* finishDurableTurn(group: DurableGroup, host: TurnHost): Generator<void, void> {
  const blockUntil = host.now() + MAX_BLOCKING_MS;
  do {
    group.tick(host.now());
    if (!group.needsCommit) continue;
    // The others, and the program, work while this member syncs.
    host.flush();
    host.serveProgram();
    const syncStartedAt = host.now();
    yield;
    if (group.needsCommit) {
      if (group.sync()) group.recordSync(syncStartedAt, host.now());
      group.commit(host.now());
    }
    host.flush();
  } while (host.now() + group.replyExpectedInMs < blockUntil && host.receiveReplies());
  group.releaseReplies(host.now());
}
