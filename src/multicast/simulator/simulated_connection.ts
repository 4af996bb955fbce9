/**
 * A TCP connection that carries a backlog, in place of `TcpCarrier`. It delivers in order, and loses
 * nothing while it is open: a partition or a pause only holds its datagrams back.
 *
 * Its fate doesn't heal with the network, since a firewall may block TCP forever.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { splitFrames } from "../../codec/framing.ts";
import { optional, someOf } from "../../simulation/simulator/knob.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { ConnectionState } from "../protocol/frame.ts";
import type { Connection } from "../wire/channel_connections.ts";

const FATES = ["healthy", "refused", "unanswered", "slow", "stalled", "reset"] as const;

export type ConnectionFate = typeof FATES[number];

export const CONNECTIONS_KNOB = optional(
  "--connections",
  someOf({ metavar: "FATE", noun: "fate", keywords: FATES }),
  `Let TCP carry a backlog; each connection draws one of these fates: ${FATES.join(", ")} ` +
    "(default: only UDP)",
);

/** Draws a swarm's fates. One failed connection stops all others, so many are healthy. */
export function drawFates(random: Random): readonly ConnectionFate[] {
  const fate = FATES[random.below(FATES.length)]!;
  if (random.chance(0.2)) return FATES;
  return fate === "healthy" || random.chance(0.5) ? [fate] : ["healthy", fate];
}

/** As in `TcpCarrier`. */
const REPLY_TIMEOUT_MS: Millis = 5000;

/** TCP sends a lost packet again after this long, which is Linux's minimum. */
export const TCP_RETRANSMIT_MS: Millis = 200;

/** A connection that stalls or is reset delivers fewer datagrams than this. */
const MAX_DATAGRAMS_BEFORE_FAULT = 8;

/** The longest time that a slow connection takes for each datagram. */
const MAX_SLOW_DATAGRAM_MS: Millis = 300;

/** The path to the receiver, and the receiver itself. */
export interface ConnectionPath {
  /** Returns the current one-way delay. */
  delayMs(): Millis;
  /** Whether a partition blocks either direction, or the receiver's machine is down. */
  isCut(): boolean;
  /** Runs an action in the receiver's process, after any pause. Returns false if it has exited. */
  runAtReceiver(action: () => void): boolean;
  accept(connection: { close(): void }): boolean;
  receive(datagram: Uint8Array): void;
  /** Observes a datagram that is sent, and when it will arrive at the earliest. */
  onSend?(datagram: Uint8Array, arrivesAt: Millis): void;
}

export class SimulatedConnection implements Connection {
  readonly #time: VirtualTime;
  readonly #path: ConnectionPath;
  readonly #fate: ConnectionFate;
  readonly #datagramMs: Millis;
  /** The handshake, and then the datagrams. A timer is set for the first, unless it has stalled. */
  readonly #inFlight: { readonly arrivesAt: Millis; readonly arrive: () => void }[] = [];
  #arrivalsBeforeFault = Infinity;
  #isReset = false;

  state: ConnectionState = "opening";

  constructor(
    time: VirtualTime,
    random: Random,
    fates: readonly ConnectionFate[],
    path: ConnectionPath,
  ) {
    const fate = this.#fate = fates[random.below(fates.length)]!;
    this.#time = time;
    this.#path = path;
    this.#datagramMs = fate === "slow" ? random.between(0, MAX_SLOW_DATAGRAM_MS) : 0;
    if (fate === "refused" || fate === "unanswered") this.#arrivalsBeforeFault = 0;
    if (fate === "reset" || fate === "stalled") {
      this.#arrivalsBeforeFault = 1 + random.below(MAX_DATAGRAMS_BEFORE_FAULT);
    }
    this.#transmit(3 * path.delayMs(), () => {
      if (!path.accept({ close: () => this.#reset() })) return this.#reset();
      this.#leaveOpeningAfter(path.delayMs(), "open");
    });
    this.#leaveOpeningAfter(REPLY_TIMEOUT_MS, "closed");
  }

  send(frames: Uint8Array): void {
    if (this.state === "open") splitFrames(frames).forEach(this.#sendDatagram);
  }

  readonly #sendDatagram = (datagram: Uint8Array): void => {
    const queuedMs = Math.max(0, (this.#inFlight.at(-1)?.arrivesAt ?? 0) - this.#time.nowMs);
    const delayMs = Math.max(queuedMs, this.#path.delayMs()) + this.#datagramMs;
    this.#path.onSend?.(datagram, this.#time.nowMs + delayMs);
    this.#transmit(delayMs, () => this.#path.receive(datagram));
  };

  /** The kernel still delivers what was sent, so it may arrive after its copy by UDP. */
  close(): void {
    this.state = "closed";
  }

  #leaveOpeningAfter(delayMs: Millis, state: ConnectionState): void {
    this.#time.after(delayMs, () => {
      if (this.state === "opening") this.state = state;
    });
  }

  #transmit(delayMs: Millis, arrive: () => void): void {
    const count = this.#inFlight.push({ arrivesAt: this.#time.nowMs + delayMs, arrive });
    if (count === 1) this.#time.after(delayMs, () => this.#deliverFirst());
  }

  #deliverFirst(): void {
    if (this.#isReset) return;
    if (this.#path.isCut()) return this.#time.after(TCP_RETRANSMIT_MS, () => this.#deliverFirst());
    if (this.#arrivalsBeforeFault-- === 0) {
      if (this.#fate === "refused" || this.#fate === "reset") this.#reset();
      return;
    }
    const { arrive } = this.#inFlight.shift()!;
    const [next] = this.#inFlight;
    if (next !== undefined) this.#time.at(next.arrivesAt, () => this.#deliverFirst());
    if (!this.#path.runAtReceiver(arrive)) this.#reset();
  }

  /** Drops what is in flight. The sender notices one delay later. */
  #reset(): void {
    this.#isReset = true;
    this.#time.after(this.#path.delayMs(), () => this.close());
  }
}
