/**
 * Access to the lock for a process that needs it only once. The process uses the node that runs on
 * this machine, or runs a temporary node itself.
 */

import { formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { RejectedError } from "../../net/authenticator.ts";
import { bind, listedListenAddress } from "../../net/bind.ts";
import { identifyServer } from "../../net/identify_server.ts";
import { HandshakeTimeoutError, NoHandshakeError } from "../../net/tcp_errors.ts";
import { pause } from "../../os/pause.ts";
import { isValidLease, LeaseAdoption } from "../protocol/lease_adoption.ts";
import type { LingerOptions } from "./lingering_node.ts";
import { NoReplyError, RingClient } from "./ring_client.ts";
import type { LockHandle, LockProvider } from "./ring_lock.ts";
import {
  computeRingId,
  defaultLeaseMs,
  identifyRing,
  isAddressInUse,
  localNodeAddress,
  toMachineLines,
} from "./ring_machines.ts";
import { readLastVoteFile } from "./ring_vote_file.ts";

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
  readonly leaseMs: Millis;
  /** Releases the lock, if it was requested, and then leaves the ring or disconnects. */
  leave(handle: LockHandle | null): Promise<void>;
}

/** Without `leaseMs`, the node's own setting applies. */
export interface RingConnectorOptions extends Omit<LingerOptions, "leaseMs"> {
  readonly leaseMs: Millis | undefined;
}

/**
 * Connects to the local node, or stands in for it with its lease. That comes from the node while it
 * runs, and otherwise from its state file. The file may be missing or outdated, so a temporary
 * node without a quorum also restarts with the lease of the other machines.
 */
export class RingConnector {
  readonly #options: RingConnectorOptions;
  /** The lease learned from a running node, which takes precedence over the state file. */
  #learnedLeaseMs: Millis | null = null;
  readonly #leaseAdoption: LeaseAdoption;

  constructor(options: RingConnectorOptions) {
    this.#options = options;
    this.#leaseAdoption = new LeaseAdoption(defaultLeaseMs(options.machines));
  }

  computeRingId(): Promise<string> {
    return computeRingId(this.#options.machines);
  }

  /**
   * Connects to the local node, or starts a temporary one. Returns null if the node is stopping, in
   * which case the caller should retry.
   *
   * @param onOverdue Called if the node doesn't reply in time. The wait continues.
   * @param canRequest Resolves when the caller can request the lock. A temporary node starts only
   * then, because it may be told to leave at any time, and would never answer a later request.
   * @throws {Error} if neither is possible.
   */
  async connect(
    onOverdue: (reason: string) => void,
    canRequest: Promise<void>,
  ): Promise<RingAccess | null> {
    const options = this.#options;
    for (let attempts = 1;; attempts++) {
      const leaseMs = options.leaseMs ?? this.#learnedLeaseMs ?? await readStoredLease(options) ??
        defaultLeaseMs(options.machines);
      try {
        return await this.#startTemporaryNode(leaseMs, canRequest);
      } catch (error) {
        if (!isAddressInUse(error)) throw error;
        const address = await localNodeAddress({ ...options, leaseMs });
        const adoptsLease = options.leaseMs === undefined;
        const client = await RingClient.connect({ ...address, adoptsLease }).catch((e: Error) => e);
        if (client instanceof RingClient) return await this.#useNode(client, onOverdue);
        if (client.cause instanceof RejectedError) throw client;
        if (client.cause instanceof HandshakeTimeoutError) onOverdue(client.message);
        if (client.cause instanceof NoHandshakeError) return null;
        if (attempts >= MAX_ATTEMPTS) {
          const serverDescription = await identifyServer(address.address, options.authenticator) ??
            "something other than a node of this ring";
          throw new Error(`${(error as Error).message} by ${serverDescription}`, { cause: error });
        }
      }
      await pause(RETRY_DELAY_MS * (1 + Math.random()));
    }
  }

  /** Asks the running node for its lease, and then connects again for the lock. */
  async #useNode(
    statusClient: RingClient,
    onOverdue: (reason: string) => void,
  ): Promise<RingAccess | null> {
    const { startQuorum } = this.#options;
    try {
      await statusClient.status(onOverdue);
      this.#learnedLeaseMs = statusClient.nodeAddress.leaseMs;
    } catch (error) {
      if (error instanceof NoReplyError) return null;
      throw error;
    } finally {
      statusClient.close();
    }
    const client = await RingClient.connect(statusClient.nodeAddress).catch(nullUnlessRejected);
    if (client === null) return null;
    return {
      leaseMs: client.nodeAddress.leaseMs,
      lock: (listener) => client.lock(listener, startQuorum),
      async leave(handle) {
        // A suspended node doesn't reply, but it notices the closed connection later.
        await Promise.race([handle?.unlock(), pause(UNLOCK_TIMEOUT_MS)]);
        client.close();
      },
    };
  }

  /**
   * Runs a node until it is no longer needed, a permanent node takes over, or its lease turns out to
   * be wrong. The node creates the token if none exists.
   */
  async #startTemporaryNode(
    leaseMs: Millis,
    canRequest: Promise<void>,
  ): Promise<RingAccess> {
    // Usually a node runs here already, and then the code of the protocol needn't be loaded.
    await requireFreeAddress(this.#options);
    const { RingNode } = await import("./ring_node.ts");
    const { leaveOrLinger } = await import("./lingering_node.ts");
    await canRequest;
    const restart = Promise.withResolvers<void>();
    let isRestarting = false;
    const options = { ...this.#options, leaseMs, isTemporary: true };
    const node = await RingNode.open({
      ...options,
      onOtherLease: (otherLeaseMs, hasQuorum) => {
        if (isRestarting || this.#options.leaseMs !== undefined) return;
        if (!this.#leaseAdoption.tryAdopt(otherLeaseMs, hasQuorum, leaseMs)) return;
        this.#learnedLeaseMs = otherLeaseMs;
        isRestarting = true;
        restart.resolve();
      },
      onEvent: (event) => {
        if (!isRestarting) this.#options.onEvent(event);
      },
    });
    node.start();
    return {
      leaseMs,
      lock(listener) {
        // Leaving cancels the request, so that the caller connects again.
        void restart.promise.then(() => node.handOver(() => true));
        return node.lock(listener);
      },
      leave: (handle) => leaveOrLinger(node, handle, options),
    };
  }
}

/** @throws {Error} as opening the node would, if its UDP address can't be bound. */
async function requireFreeAddress({ machines, self, listen }: RingConnectorOptions): Promise<void> {
  const address = listedListenAddress(machines[self]!.address, listen);
  const { port } = address;
  await bind(
    address,
    (hostname) => Deno.listenDatagram({ transport: "udp", hostname, port }).close(),
  );
}

/** Returns the lease of the node's last process, or null if it is unknown. */
async function readStoredLease(
  { machines, self, listen, stateFile }: RingConnectorOptions,
): Promise<Millis | null> {
  const { name: node, address } = machines[self]!;
  const { ring, list } = await identifyRing(machines, defaultLeaseMs(machines));
  const lines = toMachineLines(machines);
  const owner = { ring, list, lines, node, boundAddress: formatAddress(listen ?? address) };
  // The client of a running node doesn't need the file, and a temporary node reports the error.
  const contents = await readLastVoteFile(owner, stateFile).catch(() => null);
  return contents !== null && isValidLease(contents.leaseMs) ? contents.leaseMs : null;
}

/**
 * Rethrows an authentication failure, which a retry can't fix. Returns null for any other error.
 */
function nullUnlessRejected(error: Error): null {
  if (error.cause instanceof RejectedError) throw error;
  return null;
}
