/** A complete token ring node: the host, plus the TCP port for local clients. */

import type { Millis } from "../../base/process.ts";
import { identifyServer } from "../../net/identify_server.ts";
import { portInUseHint } from "../../net/tcp_errors.ts";
import { pause } from "../../os/pause.ts";
import type { RingNodeStatus } from "../wire/ring_control_messages.ts";
import { RingControl } from "./ring_control.ts";
import type { CommandHandler } from "./ring_lock.ts";
import { TokenRingHost, type TokenRingHostOptions } from "./token_ring_host.ts";

export { BLOCK_REASONS } from "./ring_diagnosis.ts";
export type { RingHostEvent, RingStats, TokenRingHostOptions } from "./token_ring_host.ts";

/** How often to check whether the node can hand over its address. */
const HANDOVER_POLL_MS: Millis = 100;

/**
 * How often to retry binding the TCP port. A recently closed connection may block the port for a
 * minute.
 */
const BIND_RETRY_MS: Millis = 1000;

export class RingNode extends TokenRingHost {
  #control: RingControl | null = null;
  #controlOpened: Promise<void> = Promise.resolve();
  #bindRetryTimer: ReturnType<typeof setTimeout> | undefined;
  #leaving: Promise<void> | null = null;
  /** Runs the commands of other processes; null if the node doesn't accept commands. */
  commandHandler: CommandHandler | null = null;

  /**
   * Binds the node's address and starts the node. If the TCP port is unavailable, the node warns,
   * runs without it, and retries.
   *
   * @throws {Error} as {@linkcode TokenRingHost.open}.
   */
  static override async open(options: TokenRingHostOptions): Promise<RingNode> {
    const node = await super.open(options) as RingNode;
    await node.#openControl(options, true);
    return node;
  }

  override get status(): RingNodeStatus {
    return { ...super.status, ...(this.commandHandler !== null && { takesCommands: true }) };
  }

  get isLeaving(): boolean {
    return this.#leaving !== null;
  }

  /** Tells all present and future clients that the node is stopping, but stays in the ring. */
  async dismissClients(): Promise<void> {
    await this.#control?.dismissAll();
  }

  /**
   * Dismisses the clients, passes the token on, and leaves the ring. A client that holds the lock
   * may keep it until the client's lease expires.
   */
  override leave(): Promise<void> {
    return this.#leaving ??= this.#leave();
  }

  async #leave(): Promise<void> {
    clearTimeout(this.#bindRetryTimer);
    // Don't await anything before this: waiting clients must not get the lock.
    const dismissed = this.#control?.dismissAll();
    await this.#controlOpened;
    await (dismissed ?? this.#control?.dismissAll());
    await super.leave();
  }

  /** Stops immediately, as if killed. The TCP port is closed before the UDP socket. */
  override async close(): Promise<void> {
    await this.#control?.close();
    await super.close();
  }

  /**
   * Leaves the ring as soon as no local client holds the lock, so that another process can take
   * over the address.
   */
  async handOver(isRequesterWaiting: () => boolean): Promise<void> {
    while (this.isHolding && isRequesterWaiting()) await pause(HANDOVER_POLL_MS);
    if (isRequesterWaiting()) await this.leave();
  }

  async #openControl(options: TokenRingHostOptions, isFirstAttempt: boolean): Promise<void> {
    try {
      this.#control = await RingControl.listen(this, options.leaseMs, options.authenticator);
    } catch (error) {
      if (isFirstAttempt) {
        const serverDescription = await identifyServer(this.address, options.authenticator);
        const ownerSuffix = serverDescription === null ? "" : `, by ${serverDescription}`;
        const [problem, ...hints] = (error as Error).message.split(". ");
        const consequence = "other processes can't connect to this node yet";
        const reason = [`${problem} (TCP${ownerSuffix}): ${consequence}`, ...hints].join(". ");
        options.onEvent({ type: "warning", reason: reason + await portInUseHint(error) });
      }
      if (this.#leaving !== null) return;
      this.#bindRetryTimer = setTimeout(() => {
        this.#controlOpened = this.#openControl(options, false);
      }, BIND_RETRY_MS);
    }
  }
}
