/** The host side of a coordinator's delivery connections. */

import type { Address } from "../../base/address.ts";
import type { LinkCloseReason, MemberId, Message } from "../protocol/messages.ts";
import type { OpenParams } from "../protocol/participant.ts";
import type { ConnectionRefusal } from "./firewalls.ts";
import { DEFAULT_HEARTBEAT_MS } from "./persistent_bounds.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type Delivery,
  type DeliveryConnection,
  SimulatedConnection,
  type SimulatedDeliveryReply,
} from "./simulated_connection.ts";

/** The connect timeout, in heartbeat intervals. */
const CONNECT_TIMEOUT_HEARTBEATS = 5;

/** A delivery connection, with its member and session. */
export interface LinkInfo {
  readonly link: number;
  readonly id: MemberId;
  readonly session: string;
}

/** The process that owns the connections. */
export interface LinksHost {
  /** The number of the coordinator's machine. */
  readonly coordinator: number;
  /** Runs `action` as soon as the process isn't paused. */
  whenRunning(action: () => void): void;
  /** Called when the participant accepts the connection or sends an acknowledgement. */
  onReply(linkInfo: LinkInfo, reply: Exclude<SimulatedDeliveryReply, { type: "refused" }>): void;
  /**
   * Called when the connection couldn't be opened. `hasExited` is true if the participant is known
   * to have exited.
   */
  onFailed(linkInfo: LinkInfo, hasExited: boolean): void;
  /** Called when an open connection has ended. */
  onClosed(linkInfo: LinkInfo): void;
}

interface LinkState extends LinkInfo {
  readonly connection: DeliveryConnection;
  /** Whether the participant has replied. */
  isOpened: boolean;
}

export class SimulatedLinks {
  readonly #world: PersistentWorld;
  readonly #host: LinksHost;
  readonly #links = new Map<number, LinkState>();

  constructor(world: PersistentWorld, host: LinksHost) {
    this.#world = world;
    this.#host = host;
  }

  /** The number of open connections. */
  get openCount(): number {
    return this.#links.values().filter(({ isOpened }) => isOpened).toArray().length;
  }

  /** Returns whether a connection is open or being opened. */
  has(link: number): boolean {
    return this.#links.has(link);
  }

  /** Connects to a participant. */
  connect(link: number, address: Address, openParams: OpenParams): void {
    const host = this.#host;
    let isAttemptOver = false;
    let hasExited = false;
    const fail = () => {
      isAttemptOver = true;
      host.onFailed(linkInfo, hasExited);
    };
    const callerEnd: ConnectionEnd<SimulatedDeliveryReply> = {
      receive: (reply) =>
        host.whenRunning(() => {
          if (!this.#links.has(link)) return; // Timed out or closed.
          if (reply.type === "refused") return void (hasExited = true);
          linkInfo.isOpened = isAttemptOver = true;
          host.onReply(linkInfo, reply);
        }),
      closed: () =>
        host.whenRunning(() => {
          if (!this.#links.delete(link)) return; // Timed out or closed.
          if (isAttemptOver) host.onClosed(linkInfo);
          else fail();
        }),
    };
    // To find out whether the participant has exited, a real host queries the kernel, which is
    // reliable.
    const { isProofOfExit = (refusal) => refusal === "absent" } = this.#world.options.makers!;
    const onRefused = (refusal: ConnectionRefusal) => hasExited = isProofOfExit(refusal);
    const connection = connectToParticipant(
      this.#world,
      host.coordinator,
      address,
      callerEnd,
      onRefused,
    );
    const linkInfo = {
      link,
      id: openParams.id,
      session: openParams.session,
      connection,
      isOpened: false,
    };
    this.#links.set(link, linkInfo);
    connection.sendToCallee({ type: "open", ...openParams });
    const { heartbeatMs = DEFAULT_HEARTBEAT_MS } = this.#world.options;
    this.#world.time.after(CONNECT_TIMEOUT_HEARTBEATS * heartbeatMs, () =>
      host.whenRunning(() => {
        if (isAttemptOver) return;
        connection.closeCaller();
        this.#links.delete(link);
        fail();
      }));
  }

  deliver(link: number, messages: readonly Message[]): void {
    this.#links.get(link)?.connection.sendToCallee({ type: "deliver", messages });
  }

  /**
   * Sends the reason and closes a connection. Returns the link, or undefined if it was already
   * closed.
   */
  close(link: number, reason: LinkCloseReason): LinkInfo | undefined {
    const linkInfo = this.#links.get(link);
    this.#links.delete(link);
    linkInfo?.connection.sendToCallee({ type: "end", why: reason });
    linkInfo?.connection.closeCaller();
    return linkInfo;
  }

  /**
   * Closes all connections without sending a reason. Unless `isClean` is true, messages in flight
   * are lost.
   */
  end(isClean: boolean): void {
    for (const { connection } of this.#links.values()) {
      if (isClean) connection.closeCaller();
      else connection.break();
    }
  }
}

/**
 * Opens a delivery connection. The caller only learns whether a process is listening once the first
 * message has arrived.
 */
function connectToParticipant(
  world: PersistentWorld,
  coordinator: number,
  address: Address,
  callerEnd: ConnectionEnd<SimulatedDeliveryReply>,
  onRefused: (refusal: ConnectionRefusal) => void,
): DeliveryConnection {
  let callee: ConnectionEnd<Delivery> | null = null;
  const machine = world.machineAt(address);
  const route = {
    machine: machine.machineNumber,
    coordinator,
    isFromCoordinator: true,
    onBreak: (isSilent: boolean) => world.waitTracker.recordBreak(machine.machineNumber, isSilent),
    onRejected: () => onRefused("blocked"),
  };
  const connection: DeliveryConnection = new SimulatedConnection(world.net, route, callerEnd, {
    receive: (message) => {
      const blockMode = callee === null ? machine.blockModeForHost(address.host) : null;
      if (blockMode === "drop") return;
      if (message.type === "open" && blockMode === null) {
        callee = machine.accept(address, connection);
      }
      if (callee === null) {
        onRefused(blockMode === null ? "absent" : "blocked");
        connection.closeCallee();
      } else callee.receive(message);
    },
    closed: () => callee?.closed(),
  });
  return connection;
}
