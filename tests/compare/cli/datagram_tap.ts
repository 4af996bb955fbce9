/**
 * A look at what a process receives: a relay for its datagrams.
 *
 * A peer that advertises the tap's address gets everything through it, as from a router that
 * translates addresses. So a test knows how far a run is without waiting for time to pass, and has
 * true datagrams at hand to play with.
 */

import { Waiter } from "../../waiter.ts";

/** So many of the last datagrams are kept. */
const KEPT = 500;

type Datagram = readonly [bytes: Uint8Array, from: Deno.Addr];

/** A UDP port that hands everything on to another one. */
export class DatagramTap implements AsyncDisposable {
  readonly #socket: Deno.DatagramConn;
  readonly #relaying: Promise<void>;
  readonly #kept: Uint8Array[] = [];
  #target: Deno.NetAddr | null = null;
  /** What waits for {@linkcode release}; null while nothing is held. */
  #held: Datagram[] | null = null;
  /** As in a router, each sender has its own port, from which replies find their way back. */
  readonly #ports = new Map<string, Deno.DatagramConn>();
  readonly #returning: Promise<void>[] = [];
  readonly #changed = new Waiter(() => `There are ${this.count}`);

  /** How many datagrams came so far. */
  count = 0;

  /** Opens a tap on this machine, by default on any port. */
  static open(port = 0): DatagramTap {
    return new DatagramTap(port);
  }

  private constructor(port: number) {
    this.#socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port });
    this.#relaying = this.#relay();
  }

  /** Where datagrams come in. */
  get address(): string {
    const { hostname, port } = this.#socket.addr as Deno.NetAddr;
    return `${hostname}:${port}`;
  }

  /** The last datagrams, in the order in which they came. */
  get datagrams(): readonly Uint8Array[] {
    return this.#kept;
  }

  /** Says where datagrams go from now on. Until then they are lost. */
  forwardTo(address: string): void {
    this.#target = udpAddress(address);
  }

  /** Hands nothing on until {@linkcode release}. So a run can't come to its end meanwhile. */
  hold(): void {
    this.#held ??= [];
  }

  /** Hands on what was held, and again whatever comes. */
  async release(): Promise<void> {
    const held = this.#held ?? [];
    this.#held = null;
    for (const datagram of held) await this.#handOn(datagram);
  }

  /** Resolves when so many more datagrams have come. */
  async more(count: number): Promise<void> {
    const enough = this.count + count;
    await this.#changed.until(`datagram ${enough}`, () => this.count >= enough);
  }

  /** Closes the port. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.close();
    await this.#relaying;
    for (const port of this.#ports.values()) port.close();
    await Promise.all(this.#returning);
  }

  async #handOn([bytes, from]: Datagram): Promise<void> {
    // A send that fails is a datagram lost, as happens anywhere.
    if (this.#target !== null) await this.#portOf(from).send(bytes, this.#target).catch(() => {});
  }

  #portOf(sender: Deno.Addr): Deno.DatagramConn {
    const key = JSON.stringify(sender);
    if (!this.#ports.has(key)) {
      const port = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
      this.#ports.set(key, port);
      this.#returning.push(this.#returnReplies(port, sender));
    }
    return this.#ports.get(key)!;
  }

  async #returnReplies(port: Deno.DatagramConn, sender: Deno.Addr): Promise<void> {
    for await (const [bytes] of port) await this.#socket.send(bytes, sender).catch(() => {});
  }

  async #relay(): Promise<void> {
    for await (const [bytes, from] of this.#socket) {
      this.count++;
      this.#kept.push(bytes);
      if (this.#kept.length > KEPT) this.#kept.shift();
      if (this.#held !== null) this.#held.push([bytes, from]);
      else await this.#handOn([bytes, from]);
      this.#changed.notify();
    }
  }
}

/** `HOST:PORT` as Deno wants it, IPv4 only. */
export function udpAddress(address: string): Deno.NetAddr {
  const [hostname, port] = address.split(":");
  return { transport: "udp", hostname: hostname!, port: Number(port) };
}
