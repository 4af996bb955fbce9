/**
 * Resolves host names for datagram senders that can't wait: lookups run in the background, and
 * datagrams sent before one succeeds are lost.
 *
 * A name may have several addresses, and they change when its process moves. The book learns from the
 * socket which of them answer:
 *
 * - While one address answers, datagrams go only there, even if the name no longer has it.
 * - While the peer is silent, they go to all addresses of the name and to the one that answered last,
 *   and the name is resolved again every few seconds.
 * - An address that the name has lost is dropped once it is known to be another process's, because then
 *   the answers aren't the peer's. Schedulers reuse addresses.
 *
 * There are no timers: sending drives all of this, so a peer that gets nothing costs nothing.
 *
 * @module
 */

import { type Address, formatAddress } from "../protocol/address.ts";
import type { DatagramSocket } from "./datagram_socket.ts";
import { isOwnHost } from "./own_addresses.ts";
import { isIP, resolveAll } from "./resolve.ts";

/** A peer is silent if nothing has come from it this long after a datagram went there. */
export const SILENCE_MS = 1000;

/** The time between lookups of a name that is unknown, or whose peer is silent. */
export const LOOK_UP_AGAIN_MS = 2000;

/** The time between lookups of a name whose address answers: it may be another process's by now. */
export const REFRESH_MS = 30_000;

/** A datagram goes to at most this many addresses. If a name has more, they take turns. */
export const MAX_FAN_OUT = 4;

/** At most this many destinations are cached. */
const MAX_ENTRIES = 2000;

/** Where the datagrams for a `HOST:PORT` go. */
export interface Destination {
  /** Numbers destinations from 0. */
  readonly index: number;
  /** Send to each. It changes over time, and is empty while the host is unknown. */
  readonly addresses: readonly Deno.NetAddr[];
}

/** What a book needs from the operating system. */
export interface AddressBookSystem {
  readonly resolve: typeof resolveAll;
  readonly now: () => number;
}

interface Entry extends Destination {
  addresses: readonly Deno.NetAddr[];
  /** Null for an IP literal. */
  readonly peer: NamedPeer | null;
}

/** What is known about a destination whose host is a name. */
interface NamedPeer extends Address {
  /** The result of the last successful lookup. */
  listed: readonly string[];
  /** The address that answered last, listed or not. */
  chosen: string | null;
  isSilent: boolean;
  /** Whether `chosen` has been heard since the last check. */
  isHeard: boolean;
  checkAt: number;
  /** When the last lookup ended; Infinity during one. */
  resolvedAt: number;
  /** Counts the checks that found it silent, to rotate through many addresses. */
  round: number;
}

/** Addresses that one socket can send to. */
export class AddressBook {
  readonly #family: 4 | 6;
  readonly #ownPort: number;
  readonly #system: AddressBookSystem;
  readonly #entries = new Map<string, Entry>();
  /** The entries with names, by each IP address that they list or have chosen. */
  readonly #byHostname = new Map<string, Set<Entry>>();

  /** Takes the socket's `onHeard`, so a socket has one book. */
  constructor(
    socket: Pick<DatagramSocket, "address" | "onHeard">,
    system: AddressBookSystem = { resolve: resolveAll, now: () => performance.now() },
  ) {
    this.#family = socket.address.host.includes(":") ? 6 : 4;
    this.#ownPort = socket.address.port;
    this.#system = system;
    socket.onHeard = (from) => this.#hear(from);
  }

  /** Where to send now. Call it for each datagram. */
  find(address: Address): Destination {
    const key = formatAddress(address);
    const entry = this.#entries.get(key) ?? this.#add(key, address);
    const { peer } = entry;
    if (peer !== null && this.#system.now() >= peer.checkAt) this.#check(entry, peer);
    return entry;
  }

  #add(key: string, { host, port }: Address): Entry {
    const family = isIP(host);
    const peer: NamedPeer | null = family !== 0 ? null : {
      host,
      port,
      listed: [],
      chosen: null,
      isSilent: true,
      isHeard: false,
      checkAt: -Infinity,
      resolvedAt: -Infinity,
      round: 0,
    };
    const addresses = family === this.#family ? [udpAddress(host, port)] : [];
    const entry = { index: this.#nextIndex(), addresses, peer };
    this.#entries.set(key, entry);
    return entry;
  }

  /** A full book evicts its oldest entry and reuses its index. */
  #nextIndex(): number {
    const oldest = this.#entries.entries().next().value;
    if (oldest === undefined || this.#entries.size < MAX_ENTRIES) return this.#entries.size;
    const [key, entry] = oldest;
    this.#entries.delete(key);
    if (entry.peer !== null) this.#update(entry, entry.peer, [], null);
    return entry.index;
  }

  #hear({ hostname, port }: Deno.NetAddr): void {
    if (this.#byHostname.size === 0) return;
    const entries = this.#byHostname.get(hostname);
    if (entries === undefined) return;
    // Not in the loop: choosing changes the set.
    let answered: Entry[] | undefined;
    for (const entry of entries) {
      const peer = entry.peer!;
      if (peer.port !== port) continue;
      if (peer.isSilent) (answered ??= []).push(entry);
      else if (peer.chosen === hostname) peer.isHeard = true;
    }
    answered?.forEach((entry) => this.#choose(entry, entry.peer!, hostname));
  }

  #choose(entry: Entry, peer: NamedPeer, hostname: string): void {
    peer.isSilent = false;
    peer.isHeard = true;
    this.#update(entry, peer, peer.listed, hostname);
  }

  #check(entry: Entry, peer: NamedPeer): void {
    const now = this.#system.now();
    peer.checkAt = now + SILENCE_MS;
    if (peer.isSilent) peer.round++;
    peer.isSilent = !peer.isHeard;
    peer.isHeard = false;
    const isReassigned = this.#isReassigned(peer);
    if (isReassigned) peer.isSilent = true;
    if (peer.isSilent) this.#update(entry, peer, peer.listed, isReassigned ? null : peer.chosen);
    const intervalMs = peer.isSilent || this.#isShared(peer) ? LOOK_UP_AGAIN_MS : REFRESH_MS;
    if (now - peer.resolvedAt >= intervalMs) void this.#lookUp(entry, peer);
  }

  /** Whether another name at the same port has the chosen address: one of the two may be outdated. */
  #isShared(peer: NamedPeer): boolean {
    for (const { peer: other } of this.#byHostname.get(peer.chosen ?? "") ?? []) {
      if (other !== peer && other!.port === peer.port && other!.listed.includes(peer.chosen!)) {
        return true;
      }
    }
    return false;
  }

  /** Whether the name has lost the chosen address to another peer, or to this socket. */
  #isReassigned(peer: NamedPeer): boolean {
    const { chosen, listed, port } = peer;
    if (chosen === null || listed.includes(chosen)) return false;
    return this.#isShared(peer) || this.#entries.has(formatAddress({ host: chosen, port })) ||
      port === this.#ownPort && isOwnHost(chosen);
  }

  async #lookUp(entry: Entry, peer: NamedPeer): Promise<void> {
    peer.resolvedAt = Infinity;
    const listed = await this.#system.resolve(peer.host, { family: this.#family })
      .catch(() => peer.listed);
    peer.resolvedAt = this.#system.now();
    const isEvicted = this.#entries.get(formatAddress(peer)) !== entry;
    if (!isEvicted) this.#update(entry, peer, listed, peer.chosen);
  }

  /** Changes a peer's addresses, and everything that follows from them. */
  #update(entry: Entry, peer: NamedPeer, listed: readonly string[], chosen: string | null): void {
    for (const hostname of candidatesOf(peer)) {
      const entries = this.#byHostname.get(hostname)!;
      entries.delete(entry);
      if (entries.size === 0) this.#byHostname.delete(hostname);
    }
    peer.listed = listed;
    peer.chosen = chosen;
    const candidates = candidatesOf(peer);
    for (const hostname of candidates) {
      this.#byHostname.set(hostname, (this.#byHostname.get(hostname) ?? new Set()).add(entry));
    }
    const hostnames = peer.isSilent || chosen === null ? inTurn(candidates, peer.round) : [chosen];
    entry.addresses = hostnames.map((hostname) => udpAddress(hostname, peer.port));
  }
}

function candidatesOf({ listed, chosen }: NamedPeer): readonly string[] {
  return chosen === null || listed.includes(chosen) ? listed : [...listed, chosen];
}

/** The addresses whose turn it is. Sorted, because name servers shuffle them. */
function inTurn(hostnames: readonly string[], round: number): readonly string[] {
  if (hostnames.length <= MAX_FAN_OUT) return hostnames;
  const start = round % Math.ceil(hostnames.length / MAX_FAN_OUT) * MAX_FAN_OUT;
  return hostnames.toSorted().slice(start, start + MAX_FAN_OUT);
}

function udpAddress(hostname: string, port: number): Deno.NetAddr {
  return { transport: "udp", hostname, port };
}
