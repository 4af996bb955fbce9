/**
 * How messages reach a participant: at its port, or over an outbound connection.
 *
 * While the participant is online but unconnected, this asks the coordinator for its status, to find the
 * cause. It then listens at the machine's new address, falls back to an outbound connection, or tells
 * the user.
 *
 * @module
 */

import { addAbortListener } from "node:events";
import { isOwnHost } from "../../core/host/own_addresses.ts";
import { pause } from "../../core/host/pause.ts";
import { isIP, resolveAll } from "../../core/host/resolve.ts";
import {
  type Address,
  advertisedAddress,
  formatAddress,
  isUnspecified,
} from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { LogUpdate } from "../protocol/log_state.ts";
import type { LinkEnd } from "../protocol/messages.ts";
import { outboundAddress } from "../protocol/outbound_address.ts";
import type { Participant } from "../protocol/participant.ts";
import type { CoordinatorStatus } from "../wire/persistent_messages.ts";
import { newRequestId } from "./coordinator_client.ts";
import { DeliveryPort } from "./delivery_port.ts";
import { DeliveryReceiver } from "./delivery_receiver.ts";
import { OutboundConnection } from "./outbound_connection.ts";
import type { ParticipantLog } from "./participant_log.ts";
import type { ParticipantHostOptions } from "./participant_options.ts";
import type { ParticipantRequests } from "./participant_requests.ts";

/** After `join`, the coordinator has this long to connect: a few round trips, even between continents. A
 * fallback that wasn't needed costs nothing. */
const JOINED_MS: Millis = 1000;

/** After a lost connection, the first inquiry waits for longer than a change of leader takes, so that the
 * members of a large group don't all ask the new leader at once. */
const LOST_MS: Millis = 3000;

/** The coordinator tries to connect at least this often. */
const RETRY_MS: Millis = 2000;

/** The usual time between two inquiries, and the least before the user is warned. */
const INQUIRY_MS: Millis = 5000;

const NEEDS_PORT = "The coordinator runs an earlier version, which delivers only to an open port";

/** What a route needs of its participant's host. */
export interface RouteWorld {
  readonly options: ParticipantHostOptions;
  readonly participant: Participant;
  readonly log: ParticipantLog;
  readonly requests: ParticipantRequests;
  /** Asks for the coordinator's status, and adopts what it says about this member. */
  inquire(): Promise<CoordinatorStatus | Error>;
  /** This must be written to the log before the messages that follow. */
  onUpdate(update: LogUpdate): void;
  /** The participant's state may have changed. */
  settle(why: LinkEnd | null): Promise<void>;
}

type Finding = "unanswered" | "blocked" | "move refused";

/** One period in which the participant is online but unconnected. */
class Outage {
  readonly ended = new AbortController();
  /** Resolves when it has ended, or no remedy is under way. */
  readonly diagnosed = Promise.withResolvers<void>();
  /** For how long the coordinator has been answering without connecting; null if it isn't known to. */
  blockedMs: Millis | null = null;
  /** The address in the coordinator's latest answer. */
  #known: string | null = null;
  readonly #told = new Set<Finding>();

  /** The coordinator has answered, and delivers to this address. Returns for how long that has been
   * blocked: a new one hasn't yet. */
  answered(known: Address): Millis {
    const address = formatAddress(known);
    if (this.blockedMs === null || (this.#known ?? address) !== address) this.blockedMs = 0;
    this.#known = address;
    return this.blockedMs;
  }

  /** True the first time it is asked, so that the user is told only once. */
  isNew(finding: Finding): boolean {
    if (this.#told.has(finding)) return false;
    this.#told.add(finding);
    return true;
  }
}

/** The route of a participant's current session. */
export class DeliveryRoute {
  readonly #world: RouteWorld;
  readonly #receiver: DeliveryReceiver;
  readonly #port: DeliveryPort;
  /** The session's address if it is outbound, otherwise null. */
  #outboundAddress: Address | null = null;
  #outbound: OutboundConnection | null = null;
  /** The port that the session was asked to listen at; 0 for any. */
  #wantedPort = 0;
  #mayFallBack = false;
  #isOpen = false;
  #hasConnected = false;
  #isFallbackTold = false;
  #outage: Outage | null = null;
  #closing: Promise<unknown> | undefined;

  /** The route is closed. */
  constructor(world: RouteWorld) {
    const { options, participant, log } = world;
    this.#world = world;
    this.#receiver = new DeliveryReceiver(participant, log, {
      onConnected: () => {
        this.#hasConnected = true;
        this.watch();
        options.onEvent({ type: "connected" });
      },
      onUpdate: world.onUpdate,
      onUnconnected: (reason) => {
        this.watch();
        if (participant.state === "online") options.onEvent({ type: "unconnected", reason });
      },
      // Not awaited: closing the route waits for this connection.
      onLinkClosed: (why) => void world.settle(why),
    }, options.silentMs);
    this.#port = new DeliveryPort(this.#receiver, options.door);
  }

  /** Where it listens; null if it doesn't. */
  get address(): Address | null {
    return this.#port.address;
  }

  /** Whether messages come over a connection that this side opens. */
  get isOutbound(): boolean {
    return this.#outboundAddress !== null;
  }

  /** Whether it has been opened, and not closed since. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Whether a delivery connection is up. */
  get isConnected(): boolean {
    return this.#receiver.isConnected;
  }

  /**
   * Prepares for a session. Returns the address for the coordinator.
   *
   * @param port Where to listen, if not where the options say.
   * @param mayFallBack Whether to use an outbound connection if the coordinator doesn't reach the port.
   * @throws {Error} in one line, if there is no way to get messages.
   */
  async open(port: number | undefined, mayFallBack: boolean): Promise<Address> {
    const { options: { listen, noListen }, requests } = this.#world;
    this.#mayFallBack = mayFallBack;
    this.#hasConnected = false;
    this.#wantedPort = port ?? listen?.port ?? 0;
    if (noListen) {
      if (port !== undefined) throw new Error("A port can't be used with --no-listen");
      if (!(await requests.awaitStatus()).acceptsReceive) throw new Error(NEEDS_PORT);
      this.#beOutbound();
    } else {
      await this.#listen(listen?.host ?? await requests.localHost());
    }
    this.#isOpen = true;
    return this.#ownAddress;
  }

  /** Follows a change of the participant's state or connection. */
  watch(): void {
    if (this.#isOpen && this.#world.participant.state === "online" && !this.isConnected) {
      this.#connectOutbound();
      if (this.#outage === null) void this.#investigate(this.#outage = new Outage());
      return;
    }
    this.#outage?.ended.abort();
    this.#outage?.diagnosed.resolve();
    this.#outage = null;
  }

  /** Resolves when it is connected or closed, or has found that it can only wait; or when aborted. */
  async established(signal: AbortSignal): Promise<void> {
    const diagnosed = this.#outage?.diagnosed;
    using _abort = addAbortListener(signal, () => diagnosed?.resolve());
    await diagnosed?.promise;
  }

  /** The log is on disk up to this message: now that may be acknowledged. */
  logged(seq: number): void {
    this.#receiver.logged(seq);
  }

  /** Closes the port and all connections. */
  async close(): Promise<void> {
    this.#isOpen = false;
    this.watch();
    this.#receiver.stop(); // Not later: the route may be open again by then.
    await Promise.all([this.#port.close(), this.#closeOutbound()]);
  }

  // --- the two directions

  /** Where the coordinator should deliver. */
  get #ownAddress(): Address {
    const { advertise } = this.#world.options;
    return this.#outboundAddress ?? advertisedAddress(this.#port.address!, advertise);
  }

  /** Returns false if the port is no longer wanted once it is open. */
  async #listen(host: string, isWanted?: () => boolean): Promise<boolean> {
    const address = await this.#port.listen({ host, port: this.#wantedPort }, isWanted);
    if (address === null) return false;
    void this.#closeOutbound();
    this.#world.options.onEvent({ type: "listening", address });
    return true;
  }

  #beOutbound(): void {
    this.#outboundAddress = outboundAddress(crypto.randomUUID().slice(-12)); // 48 random bits.
    void this.#port.close();
    this.#world.options.onEvent({ type: "outbound" });
  }

  #connectOutbound(): void {
    if (!this.isOutbound || this.#outbound !== null) return;
    const { options: { id, door }, participant, requests } = this.#world;
    const receive = { type: "receive", id, session: participant.session! } as const;
    this.#outbound = new OutboundConnection(receive, this.#receiver, requests.choice, door);
  }

  async #closeOutbound(): Promise<void> {
    if (this.#outbound !== null) this.#closing = this.#outbound.close();
    this.#outbound = this.#outboundAddress = null;
    await this.#closing;
  }

  // --- while unconnected

  async #investigate(outage: Outage): Promise<void> {
    const { signal } = outage.ended;
    const { unconnectedMs = INQUIRY_MS } = this.#world.options;
    // A coordinator that has just granted the session has answered. One that restarts answers before it
    // connects, so after a lost connection it takes two answers to blame the port.
    outage.blockedMs = this.#hasConnected ? null : 0;
    const firstMs = this.#hasConnected ? LOST_MS : this.#mayFallBack ? JOINED_MS : INQUIRY_MS;
    for (let waitMs = firstMs, round = 1; !signal.aborted; round++) {
      await pause(Math.min(waitMs, unconnectedMs), signal);
      if (signal.aborted) return;
      if (outage.blockedMs !== null) outage.blockedMs += waitMs;
      await this.#inquire(outage);
      if (!this.isOutbound || round > 1) outage.diagnosed.resolve();
      const isSuspected = round === 1 && outage.blockedMs === 0 && this.#mayFallBack;
      waitMs = isSuspected ? RETRY_MS : INQUIRY_MS;
    }
  }

  async #inquire(outage: Outage): Promise<void> {
    const { options, participant } = this.#world;
    const { changes } = participant;
    const isWaiting = () =>
      participant.state === "online" && participant.changes === changes &&
      !outage.ended.signal.aborted;
    const status = await this.#world.inquire();
    if (!isWaiting()) return;
    if (status instanceof Error) return this.#tellUnanswered(outage, status.message);
    const known = status.members.find(({ id }) => id === options.id)?.address;
    if (known === undefined) return; // A command was under way, so the answer wasn't adopted.
    const blockedMs = outage.answered(known);
    const hasMoved = status.acceptsMove === true && await this.#rebind(status, isWaiting);
    if (!isWaiting()) return;
    const isFallback = !hasMoved && blockedMs > 0 && this.#mayFallBack &&
      !this.isOutbound && status.acceptsReceive === true;
    if (isFallback) this.#fallBack(known);
    if (hasMoved || isFallback) outage.blockedMs = null;
    if (status.acceptsMove) await this.#tellAddress(outage, known);
    this.watch();
    if (isWaiting() && (outage.blockedMs ?? 0) >= INQUIRY_MS) {
      this.#tellBlocked(outage, known, status);
    }
  }

  #fallBack(known: Address): void {
    this.#beOutbound();
    if (this.#isFallbackTold) return;
    this.#isFallbackTold = true;
    this.#warn(
      `the coordinator can't connect to ${formatAddress(known)}, probably because of NAT or a ` +
        "firewall, so messages come over an outbound connection instead; nothing is lost",
    );
  }

  /** Opens a new port if this machine's address has changed, or if a coordinator of an earlier version has
   * taken over an outbound session. Returns whether it does. */
  async #rebind(status: CoordinatorStatus, isWaiting: () => boolean): Promise<boolean> {
    const { options: { listen, noListen }, requests } = this.#world;
    const isFine = this.isOutbound
      ? noListen || status.acceptsReceive
      : listen !== undefined && isIP(listen.host) !== 0;
    if (isFine) return false;
    const host = listen?.host ?? await requests.localHostOnce();
    if (host === null) return false;
    try {
      const hosts = await resolveAll(host);
      if (!isWaiting() || hosts.includes(this.#port.address?.host ?? "")) return false;
      return await this.#listen(host, isWaiting);
    } catch (error) {
      this.#warn(`${(error as Error).message}; trying again`);
      return false;
    }
  }

  /** Tells the coordinator where to deliver, unless that is the address that it knows. */
  async #tellAddress(outage: Outage, known: Address): Promise<void> {
    const { participant, requests } = this.#world;
    const { changes } = participant;
    const own = this.#ownAddress;
    // For an unspecified host, the coordinator takes the one that the request comes from.
    const address = isUnspecified(own.host) && isOwnHost(known.host) ? known : own;
    const request = participant.move(address, known, newRequestId());
    const reply = request === null ? null : await requests.sendOnce(request);
    if (reply?.type !== "error") return;
    if (reply.standing !== undefined) {
      participant.told(reply.standing, changes);
      await this.#world.settle(null);
    } else if (outage.isNew("move refused")) {
      this.#warn(`the coordinator refuses the new address (${reply.reason}); trying again`);
    }
  }

  #tellUnanswered(outage: Outage, reason: string): void {
    outage.blockedMs = null;
    if (outage.isNew("unanswered")) this.#world.options.onEvent({ type: "unanswered", reason });
  }

  /** Says why no messages come, although the coordinator answers. */
  #tellBlocked(outage: Outage, known: Address, { acceptsReceive }: CoordinatorStatus): void {
    if (!outage.isNew("blocked")) return;
    if (this.isOutbound) {
      const cause = acceptsReceive ? this.#outbound?.failure ?? "no answer yet" : NEEDS_PORT;
      return this.#warn(`the outbound connection fails, so no messages come: ${cause}`);
    }
    const advice = acceptsReceive ? "disconnect and use join, which needs no open port; or " : "";
    this.#warn(
      `the coordinator can't connect to ${formatAddress(known)}, so no messages come: ${advice}` +
        "open a TCP port to this machine, and name it with --listen, or behind NAT with " +
        "--advertise too",
    );
  }

  #warn(reason: string): void {
    this.#world.options.onEvent({ type: "warning", reason });
  }
}
