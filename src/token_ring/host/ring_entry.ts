/**
 * The way to the lock for a process that needs it only once: through the node that runs on this
 * machine, or as that node.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { NotLetIn } from "../../core/host/door.ts";
import { pause } from "../../core/host/pause.ts";
import { whoListens } from "../../core/host/who_listens.ts";
import { RingClient } from "./ring_client.ts";
import type { Lockable, LockHandle } from "./ring_lock.ts";
import { addressOf, type RingNodeAddress } from "./ring_machines.ts";
import { isTaken, RingNode } from "./ring_node.ts";
import type { TokenRingHostOptions } from "./token_ring_host.ts";

/** How often the node's port may be taken without an answer: by a node that starts or ends. A time
 * limit would be over after a suspension. */
const MAX_TRIES = 40;
const PAUSE_MS: Millis = 50;

/** How long the other process has to confirm the release of the lock. */
const UNLOCK_MS: Millis = 1000;

/** A way to the lock. */
export interface RingEntry extends Lockable {
  /** Releases the lock, if it was requested, and leaves the ring, or the other process alone. */
  leave(handle: LockHandle | null): Promise<void>;
}

/**
 * Finds the node, or becomes it.
 *
 * @throws {Error} in one line, if neither is possible.
 */
export async function enterRing(options: TokenRingHostOptions): Promise<RingEntry> {
  const address = await addressOf(options);
  for (let tries = 1;; tries++) {
    try {
      return await becomeNode(options);
    } catch (error) {
      if (!isTaken(error)) throw error;
      const client = await findNode(address).catch(nullUnlessBarred);
      if (client !== null) return client;
      if (tries >= MAX_TRIES) {
        const found = await whoListens(address.address, options.door) ??
          "something else than a node of this ring";
        throw new Error(`${(error as Error).message} by ${found}`, { cause: error });
      }
    }
    await pause(PAUSE_MS * (1 + Math.random()));
  }
}

/** Only a node that comes or goes is worth another try. */
function nullUnlessBarred(error: Error): null {
  if (error.cause instanceof NotLetIn) throw error;
  return null;
}

/** Runs a node while it is needed, or until one comes that is to stay. It makes the token if there
 * is none. */
async function becomeNode(options: TokenRingHostOptions): Promise<RingEntry> {
  const node = await RingNode.open({ ...options, isTemporary: true });
  node.start();
  return {
    lock: (listener) => node.lock(listener),
    async leave(handle) {
      // First dismisses those waiting through it: they would get the lock of a node that is about
      // to go.
      const leaving = node.leave();
      await handle?.unlock();
      await leaving;
    },
  };
}

async function findNode(address: RingNodeAddress): Promise<RingEntry> {
  const client = await RingClient.connect(address);
  return {
    lock: (listener) => client.lock(listener),
    async leave(handle) {
      // A node that is stopped doesn't answer; the connection's end tells it later.
      await Promise.race([handle?.unlock(), pause(UNLOCK_MS)]);
      client.close();
    },
  };
}
