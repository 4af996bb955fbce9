/**
 * Access to the lock for a process that needs it only once. The process uses the node that runs on
 * this machine, or runs a temporary node itself.
 */

import type { Millis } from "../../base/process.ts";
import { RejectedError } from "../../net/authenticator.ts";
import { identifyServer } from "../../net/identify_server.ts";
import { pause } from "../../os/pause.ts";
import { RingClient } from "./ring_client.ts";
import type { LockHandle, LockProvider } from "./ring_lock.ts";
import { localNodeAddress, type RingNodeAddress } from "./ring_machines.ts";
import { isAddressInUse, RingNode } from "./ring_node.ts";
import type { TokenRingHostOptions } from "./token_ring_host.ts";

/**
 * How many times to retry while the node's port is taken but nothing accepts a connection, as when
 * a node is starting or exiting. A count is used because a time limit would expire during a
 * suspension.
 */
const MAX_ATTEMPTS = 40;
const RETRY_DELAY_MS: Millis = 50;

/** How long the other process has to confirm the release of the lock. */
const UNLOCK_TIMEOUT_MS: Millis = 1000;

/** A connection to a node, or a temporary node. */
export interface RingAccess extends LockProvider {
  /** Releases the lock, if it was requested, and then leaves the ring or disconnects. */
  leave(handle: LockHandle | null): Promise<void>;
}

/**
 * Connects to the local node, or starts a temporary one.
 *
 * @throws {Error} if neither is possible.
 */
export async function connectOrStartNode(options: TokenRingHostOptions): Promise<RingAccess> {
  const address = await localNodeAddress(options);
  for (let attempts = 1;; attempts++) {
    try {
      return await startTemporaryNode(options);
    } catch (error) {
      if (!isAddressInUse(error)) throw error;
      const client = await connectToNode(address).catch(nullUnlessRejected);
      if (client !== null) return client;
      if (attempts >= MAX_ATTEMPTS) {
        const serverDescription = await identifyServer(address.address, options.authenticator) ??
          "something other than a node of this ring";
        throw new Error(`${(error as Error).message} by ${serverDescription}`, { cause: error });
      }
    }
    await pause(RETRY_DELAY_MS * (1 + Math.random()));
  }
}

/**
 * Rethrows an authentication failure, which a retry can't fix. Returns null for any other error.
 */
function nullUnlessRejected(error: Error): null {
  if (error.cause instanceof RejectedError) throw error;
  return null;
}

/**
 * Runs a node until it is no longer needed or a permanent node takes over. The node creates the
 * token if none exists.
 */
async function startTemporaryNode(options: TokenRingHostOptions): Promise<RingAccess> {
  const node = await RingNode.open({ ...options, isTemporary: true });
  node.start();
  return {
    lock: (listener) => node.lock(listener),
    async leave(handle) {
      // Dismiss the waiting clients first, or they would get the lock from a node that is about to
      // exit.
      const leaving = node.leave();
      await handle?.unlock();
      await leaving;
    },
  };
}

async function connectToNode(address: RingNodeAddress): Promise<RingAccess> {
  const client = await RingClient.connect(address);
  return {
    lock: (listener) => client.lock(listener),
    async leave(handle) {
      // A suspended node doesn't reply, but it notices the closed connection later.
      await Promise.race([handle?.unlock(), pause(UNLOCK_TIMEOUT_MS)]);
      client.close();
    },
  };
}
