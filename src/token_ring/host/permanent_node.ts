/**
 * Opens a permanent node. The temporary node of a `lock -- COMMAND` may be using the address. In
 * that case the temporary node is asked to hand the address over, and does so once its command has
 * exited.
 */

import type { Millis } from "../../base/process.ts";
import { RejectedError } from "../../net/authenticator.ts";
import { identifyServer } from "../../net/identify_server.ts";
import { isUnreachable, NoHandshakeError, portInUseHint } from "../../net/tcp_errors.ts";
import { pause } from "../../os/pause.ts";
import { RingClient } from "./ring_client.ts";
import { isAddressInUse, localNodeAddress, type RingNodeAddress } from "./ring_machines.ts";
import { RingNode } from "./ring_node.ts";
import type { TokenRingHostOptions } from "./token_ring_host.ts";

/** How long to wait before warning the user. */
const WARNING_DELAY_MS: Millis = 1000;
const RETRY_DELAY_MS: Millis = 20;
/** The polling interval for a process that doesn't reply, or is stopping. */
const POLL_INTERVAL_MS: Millis = 250;
/**
 * How many times to retry while the port is taken but refuses connections, as when a process is
 * starting or exiting.
 */
const MAX_ATTEMPTS = 100;

/**
 * Opens a permanent node as soon as its address is free. Returns null if `stop` aborts first.
 *
 * @throws {Error} in the same cases as {@linkcode RingNode.open}, and if the node is already
 * running or another program is using its port.
 */
export async function openPermanentNode(
  options: TokenRingHostOptions,
  stop: AbortSignal,
): Promise<RingNode | null> {
  // A temporary node must hand the address over even if it has another lease.
  const address = { ...await localNodeAddress(options), adoptsLease: true };
  const warningText =
    "another process on this machine, such as a lock -- COMMAND, is using the address of " +
    `${address.node}: this node takes part as soon as it is free`;
  let warningTimer: ReturnType<typeof setTimeout> | undefined;
  try {
    for (let attempts = 0; !stop.aborted;) {
      try {
        return await RingNode.open(options);
      } catch (error) {
        if (!isAddressInUse(error)) throw error;
        const portOwner = await probePortOwner(address);
        if (portOwner === "permanent") throw await addOwnerToError(error as Error, address);
        if (portOwner === "nobody" && ++attempts >= MAX_ATTEMPTS) throw error;
        if (portOwner !== "nobody" && warningTimer === undefined) {
          // A temporary node leaves by itself, but a suspended process never does.
          const reason = warningText + (portOwner === "unknown" ? await portInUseHint(error) : "");
          warningTimer = setTimeout(
            () => options.onEvent({ type: "warning", reason }),
            WARNING_DELAY_MS,
          );
        }
        if (typeof portOwner === "object") await takeOver(portOwner.temporary, stop);
        await pause(portOwner === "unknown" ? POLL_INTERVAL_MS : RETRY_DELAY_MS, stop);
      }
    }
    return null;
  } finally {
    clearTimeout(warningTimer);
  }
}

/**
 * Returns what kind of process is using the node's address. "unknown" means that the process
 * doesn't reply, or is stopping.
 */
async function probePortOwner(
  address: RingNodeAddress,
): Promise<"nobody" | "permanent" | "unknown" | { readonly temporary: RingNodeAddress }> {
  let client: RingClient;
  try {
    client = await RingClient.connect(address);
  } catch (error) {
    const { cause = error } = error as Error;
    if (cause instanceof RejectedError) return "permanent";
    return cause instanceof NoHandshakeError || isUnreachable(cause) ? "unknown" : "nobody";
  }
  try {
    const status = await client.tryStatus();
    if (status === null) return "unknown";
    return status.isTemporary ? { temporary: client.nodeAddress } : "permanent";
  } catch {
    return "permanent"; // Another program is using the port.
  } finally {
    client.close();
  }
}

/**
 * Extends the error with a description of the program that is using the address, if that program
 * can be identified.
 */
async function addOwnerToError(
  error: Error,
  { address, authenticator }: RingNodeAddress,
): Promise<Error> {
  const serverDescription = await identifyServer(address, authenticator);
  if (serverDescription !== null) error.message += ` by ${serverDescription}`;
  return error;
}

/** Requests the handover, and waits until the address is free. */
async function takeOver(address: RingNodeAddress, stop: AbortSignal): Promise<void> {
  using client = await RingClient.connect(address).catch(() => null);
  if (client === null) return;
  const close = () => client.close();
  stop.addEventListener("abort", close);
  await client.takeOver();
  stop.removeEventListener("abort", close);
}
