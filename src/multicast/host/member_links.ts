/**
 * The ways from one process of a run to the others: their addresses, the emulated links to them, and
 * cuts.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { DatagramSocket } from "../../core/host/datagram_socket.ts";
import { LinkEmulator } from "../../core/host/links/link_emulator.ts";
import { leastDelayMs, type LinkSpec } from "../../core/host/links/link_spec.ts";
import type { Member } from "../protocol/views/view.ts";
import { PROBE_BEGINS } from "../wire/probe_datagram.ts";
import { SidePorts } from "./side_ports.ts";

/** What a process knows of the others when a run begins. */
export interface MemberLinksOptions {
  readonly run: number;
  readonly seed: number;
  readonly self: ProcessId;
  /** By number. Their hosts are IP literals. */
  readonly members: readonly Member[];
  /** The emulated link to each of them; null for no emulation. */
  readonly links: ((to: ProcessId) => LinkSpec) | null;
  /** The shortest round trip to a member; null if it isn't known. */
  readonly roundTripMs: (id: number) => Millis | null;
}

/** The socket that they use. */
type Socket = Pick<DatagramSocket, "send" | "sendFromAll" | "openSidePorts">;

/** The links of one process. */
export class MemberLinks {
  readonly #options: MemberLinksOptions;
  readonly #socket: Socket;
  readonly #sidePorts: SidePorts;
  readonly #emulator: LinkEmulator | null;
  readonly #addresses = new Map<number, Deno.NetAddr>();
  /** For those who came later: whose links they have. */
  readonly #places = new Map<number, ProcessId>();
  /** What may go to side ports. The rest, repairs among it, must arrive even if those are closed. */
  readonly #forAll = new WeakSet<Uint8Array>();
  /** Until when nothing passes. */
  readonly #cuts = new Map<number, Millis>();

  constructor(options: MemberLinksOptions, socket: Socket) {
    const { run, seed, self, members, links, roundTripMs } = options;
    this.#options = options;
    this.#socket = socket;
    const addressOf = (id: number) => this.#addresses.get(id);
    this.#sidePorts = new SidePorts(
      { run, self: members[self]!.id, socket, addressOf, roundTripMs },
    );
    for (const member of members) this.#add(member);
    this.#emulator = links === null ? null : new LinkEmulator({
      seed,
      process: self,
      transmit: this.#transmit,
      areConstant: true,
      links: (to) => links(this.#places.get(to)!),
    });
  }

  /** Sends a datagram, whose bytes must not change afterwards. */
  send(to: Member, datagram: Uint8Array, isForAll = false): void {
    if (!this.#addresses.has(to.id)) this.#add(to);
    if (this.isCut(to)) return;
    if (isForAll) this.#forAll.add(datagram);
    const { members, self } = this.#options;
    const isSelf = to.id === members[self]!.id;
    if (this.#emulator === null || isSelf) this.#transmit(to.id, datagram);
    else this.#emulator.send(to.id, datagram);
  }

  /** Takes in a datagram; returns whether it was about the links. */
  receive(datagram: Uint8Array): boolean {
    return datagram[0] === PROBE_BEGINS && this.#sidePorts.receive(datagram, performance.now());
  }

  /** Loses everything from and to these processes for this long. */
  cut(from: readonly ProcessId[], ms: Millis): void {
    for (const process of from) this.#cuts.set(process, performance.now() + ms);
  }

  /** Whether nothing passes between this process and that one. */
  isCut({ id }: Member): boolean {
    return this.#cuts.size > 0 && this.#cutMs(id) > 0;
  }

  /** How long it takes until this process can know that another one has ended: a connection is closed,
   * and a new one refused. */
  newsDelayMs(member: Member): Millis {
    const { links } = this.#options;
    const place = this.#places.get(member.id);
    const delayMs = links === null || place === undefined ? 0 : 3 * leastDelayMs(links(place));
    return this.#cutMs(member.id) + delayMs;
  }

  /** Sends nothing more. */
  close(): void {
    this.#emulator?.close();
  }

  #cutMs(id: number): Millis {
    return Math.max(0, (this.#cuts.get(id) ?? 0) - performance.now());
  }

  /** Somebody who is started again has the name, and so the place, that it had. */
  #add({ id, name, host: hostname, port }: Member): void {
    const { members } = this.#options;
    const former = id < members.length ? id : members.findIndex((member) => member.name === name);
    this.#places.set(id, former === -1 ? id % members.length : former);
    this.#addresses.set(id, { transport: "udp", hostname, port });
  }

  readonly #transmit = (to: number, datagram: Uint8Array): void => {
    const address = this.#addresses.get(to)!;
    if (!this.#forAll.has(datagram)) return this.#socket.send(datagram, address);
    const length = datagram.length;
    const port = this.#sidePorts.choose(to, address, length, performance.now());
    this.#socket.send(datagram, port, true);
  };
}
