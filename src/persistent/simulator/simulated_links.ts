/**
 * The host side of a coordinator's delivery connections. It checks the contract of
 * `CoordinatorOutbox.connect`, because retries hide a violation from the members' logs.
 */

import type { Address } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { LinkCloseReason, MemberId, Message } from "../protocol/messages.ts";
import { isOutbound } from "../protocol/outbound_address.ts";
import { cancelsAttempt, OutboundMatcher } from "../protocol/outbound_delivery.ts";
import type { OpenParams } from "../protocol/participant.ts";
import type { ConnectionRefusal } from "./firewalls.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type Delivery,
  type DeliveryConnection,
  type OutboundOffer,
  SimulatedConnection,
  type SimulatedDeliveryReply,
} from "./simulated_connection.ts";

/** The connect timeout, in heartbeat intervals. */
export const CONNECT_TIMEOUT_HEARTBEATS = 5;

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
  /** Whether the process is still serving, and waits for this session's outbound connection. */
  expectsConnection(id: MemberId, session: string): boolean;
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
  readonly isOutbound: boolean;
  /** Null while an outbound attempt waits for the participant. */
  connection: DeliveryConnection | null;
  cancelClaim?: () => void;
  /** Whether the attempt has shown that the participant has exited. */
  hasExited: boolean;
  /** Whether the participant has replied. */
  isOpened: boolean;
}

export class SimulatedLinks {
  readonly #world: PersistentWorld;
  readonly #host: LinksHost;
  readonly #links = new Map<number, LinkState>();
  readonly #latestAttempts = new Map<MemberId, LinkState>();
  /** The dials whose outcome the coordinator is still owed. */
  readonly #unreportedDials = new Set<LinkState>();
  readonly #matcher = new OutboundMatcher<OutboundOffer>(({ connection, callerEnd }) => {
    connection.closeCaller();
    callerEnd?.closed();
  });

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

  /** Connects to a participant, or waits for it to connect. */
  connect(link: number, address: Address, openParams: OpenParams): void {
    const { id, session } = openParams;
    const state: LinkState = {
      link,
      id,
      session,
      isOutbound: isOutbound(address),
      connection: null,
      hasExited: false,
      isOpened: false,
    };
    const previous = this.#latestAttempts.get(id);
    if (previous?.isOpened === false && cancelsAttempt(previous, state)) this.#cancel(previous);
    this.#latestAttempts.set(id, state);
    this.#links.set(link, state);
    if (previous !== undefined && (state.isOutbound || previous.session === session)) {
      this.#unreportedDials.delete(previous);
    }
    if (!state.isOutbound) return this.#sendOpen(state, this.#dial(state, address), openParams);
    state.cancelClaim = this.#matcher.claim(state, (offer) => {
      offer.callerEnd = this.#makeCallerEnd(state);
      this.#sendOpen(state, offer.connection, openParams);
    });
    this.#failWhenStale(state);
  }

  /** Handles a connection that a participant has opened. */
  accept(offer: OutboundOffer): void {
    if (this.#host.expectsConnection(offer.id, offer.session)) this.#matcher.offer(offer, offer);
    else offer.connection.closeCaller();
  }

  #dial(state: LinkState, address: Address): DeliveryConnection {
    this.#unreportedDials.add(state);
    return connectToParticipant(
      this.#world,
      this.#host.coordinator,
      address,
      this.#makeCallerEnd(state),
      (refusal) => state.hasExited = this.#world.makers.isProofOfExit(refusal),
    );
  }

  #makeCallerEnd(state: LinkState): ConnectionEnd<SimulatedDeliveryReply> {
    const host = this.#host;
    return {
      receive: (reply) =>
        host.whenRunning(() => {
          if (!this.#links.has(state.link)) return; // Timed out or closed.
          if (reply.type === "refused") return void (state.hasExited = true);
          if (!state.isOpened) this.#checkOutcome(state);
          state.isOpened = true;
          host.onReply(state, reply);
        }),
      closed: () =>
        host.whenRunning(() => {
          if (!this.#links.delete(state.link)) return; // Timed out or closed.
          if (state.isOpened) host.onClosed(state);
          else this.#reportFailure(state);
        }),
    };
  }

  #sendOpen(state: LinkState, connection: DeliveryConnection, openParams: OpenParams): void {
    state.connection = connection;
    connection.sendToCallee({ type: "open", ...openParams });
    this.#after(CONNECT_TIMEOUT_HEARTBEATS, () => {
      if (this.#isPending(state)) this.#fail(state);
      assert(!this.#unreportedDials.has(state), "a dial's outcome is reported by its timeout");
    });
  }

  #failWhenStale(state: LinkState): void {
    this.#after(1, () => {
      if (!this.#isPending(state)) return;
      // A real host looks only at each member's latest attempt.
      assert(this.#latestAttempts.get(state.id) === state, "no outbound attempt waits forever");
      if (this.#host.expectsConnection(state.id, state.session)) this.#failWhenStale(state);
      else this.#fail(state);
    });
  }

  #isPending({ isOpened, link }: LinkState): boolean {
    return !isOpened && this.#links.has(link);
  }

  #after(heartbeats: number, action: () => void): void {
    const { time, heartbeatMs } = this.#world;
    time.after(heartbeats * heartbeatMs, () => this.#host.whenRunning(action));
  }

  #fail(state: LinkState): void {
    this.#cancel(state);
    this.#reportFailure(state);
  }

  #reportFailure(state: LinkState): void {
    this.#checkOutcome(state);
    this.#host.onFailed(state, state.hasExited);
  }

  /** The coordinator attributes an outcome to the latest attempt of its session. */
  #checkOutcome(state: LinkState): void {
    const latest = this.#latestAttempts.get(state.id)!;
    assert(
      latest === state || latest.session !== state.session,
      "no attempt's outcome is taken for that of a later one",
    );
    this.#unreportedDials.delete(state);
  }

  #cancel({ link, connection, cancelClaim }: LinkState): void {
    cancelClaim?.();
    connection?.closeCaller();
    this.#links.delete(link);
  }

  deliver(link: number, messages: readonly Message[]): void {
    this.#links.get(link)?.connection?.sendToCallee({ type: "deliver", messages });
  }

  /**
   * Sends the reason and closes a connection. Returns the link, or undefined if it was already
   * closed.
   */
  close(link: number, reason: LinkCloseReason): LinkInfo | undefined {
    const linkInfo = this.#links.get(link);
    this.#links.delete(link);
    linkInfo?.connection?.sendToCallee({ type: "end", why: reason });
    linkInfo?.connection?.closeCaller();
    return linkInfo;
  }

  /**
   * Closes all connections without sending a reason. Unless `isClean` is true, messages in flight
   * are lost.
   */
  end(isClean: boolean): void {
    for (const { connection } of this.#links.values()) {
      if (isClean) connection?.closeCaller();
      else connection?.break();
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
