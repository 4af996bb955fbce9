/** The links from one process of a run to the others: addresses, link emulation, and partitions. */

import { BumpAllocator } from "../../base/bump_allocator.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type { DatagramSocket } from "../../net/datagram_socket.ts";
import { LinkEmulator } from "../../net/emulation/link_emulator.ts";
import { type LinkSpec, minOneWayDelayMs } from "../../net/emulation/link_spec.ts";

export interface MemberLinksOptions {
  readonly seed: number;
  readonly self: ProcessId;
  /** Indexed by process number. The hosts are IP literals. */
  readonly members: readonly Member[];
  /** The emulated link to each member; null for no emulation. */
  readonly links: ((to: ProcessId) => LinkSpec) | null;
}

type Socket = Pick<DatagramSocket, "send">;

export class MemberLinks {
  readonly #options: MemberLinksOptions;
  readonly #socket: Socket;
  readonly #emulator: LinkEmulator | null;
  readonly #addresses = new Map<number, Deno.NetAddr>();
  /** Maps each member to the original process whose emulated links it uses. */
  readonly #originalProcesses = new Map<number, ProcessId>();
  readonly #allocator = new BumpAllocator();
  /** The datagrams in the emulator that are for all members. */
  readonly #emulatedMulticasts = new WeakSet<Uint8Array>();
  #lastMulticast: { readonly datagram: Uint8Array; readonly copy: Uint8Array } | null = null;
  /** When the partition from each member ends. */
  readonly #partitionEndTimes = new Map<number, Millis>();

  constructor(options: MemberLinksOptions, socket: Socket) {
    const { seed, self, members, links } = options;
    this.#options = options;
    this.#socket = socket;
    for (const member of members) this.#addMember(member);
    this.#emulator = links === null ? null : new LinkEmulator({
      seed,
      process: self,
      transmit: (to, datagram) =>
        this.#transmit(to, datagram, this.#emulatedMulticasts.has(datagram)),
      areDatagramsImmutable: true,
      links: (to) => links(this.#originalProcesses.get(to)!),
    });
  }

  /** Sends a datagram, whose bytes may be reused afterwards. */
  send(to: Member, datagram: Uint8Array, isForAllMembers = false): void {
    if (!this.#addresses.has(to.id)) this.#addMember(to);
    if (this.isPartitionedFrom(to)) return;
    if (this.#emulator === null) return this.#transmit(to.id, datagram, isForAllMembers);
    const copy = isForAllMembers ? this.#copyMulticast(datagram) : this.#allocator.copy(datagram);
    this.#emulator.send(to.id, copy);
  }

  /** Returns one copy for all consecutive calls with this datagram. */
  #copyMulticast(datagram: Uint8Array): Uint8Array {
    if (this.#lastMulticast?.datagram !== datagram) {
      this.#lastMulticast = { datagram, copy: this.#allocator.copy(datagram) };
      this.#emulatedMulticasts.add(this.#lastMulticast.copy);
    }
    return this.#lastMulticast.copy;
  }

  /** Simulates a partition: drops all traffic from and to these processes for `ms`. */
  cut(processes: readonly ProcessId[], ms: Millis): void {
    for (const process of processes) this.#partitionEndTimes.set(process, performance.now() + ms);
  }

  isPartitionedFrom({ id }: Member): boolean {
    return this.#partitionEndTimes.size > 0 && this.#remainingPartitionMs(id) > 0;
  }

  /**
   * Returns how long it would take to detect a member's exit: a one-way delay to see its connection
   * close, plus a round trip to have a new connection refused.
   */
  exitDetectionMs(member: Member): Millis {
    const { links } = this.#options;
    const originalProcess = this.#originalProcesses.get(member.id);
    const delayMs = links === null || originalProcess === undefined
      ? 0
      : 3 * minOneWayDelayMs(links(originalProcess));
    return this.#remainingPartitionMs(member.id) + delayMs;
  }

  close(): void {
    this.#emulator?.close();
  }

  #remainingPartitionMs(id: number): Millis {
    return Math.max(0, (this.#partitionEndTimes.get(id) ?? 0) - performance.now());
  }

  /**
   * Adds a member. A restarted process has the same name as its predecessor, and takes over the
   * predecessor's links.
   */
  #addMember({ id, name, host: hostname, port }: Member): void {
    const { members } = this.#options;
    const predecessor = id < members.length
      ? id
      : members.findIndex((member) => member.name === name);
    this.#originalProcesses.set(id, predecessor === -1 ? id % members.length : predecessor);
    this.#addresses.set(id, { transport: "udp", hostname, port });
  }

  #transmit(to: number, datagram: Uint8Array, isForAllMembers: boolean): void {
    this.#socket.send(datagram, this.#addresses.get(to)!, isForAllMembers);
  }
}
