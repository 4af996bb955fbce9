/**
 * A DNS cache for datagram senders, which can't block: lookups run in the background, and datagrams
 * sent before the first lookup succeeds are lost.
 *
 * A name may have several addresses, and they change when its process moves. The cache
 * learns from the socket which addresses reply:
 *
 * - While one address replies, datagrams go only there, even if the name no longer resolves to it.
 * - While the peer is silent, datagrams go to all addresses of the name and to the one that replied
 *   last, and the name is resolved again every few seconds.
 * - An address that the name no longer resolves to is dropped once it is known to belong to another
 *   process, because then the replies don't come from the peer. This happens because cluster
 *   schedulers reuse addresses.
 *
 * All of this work is triggered by sends rather than timers, so an idle peer costs nothing.
 *
 * Following every DNS change instead would divert a live peer's traffic whenever a name server is
 * wrong.
 */

import { type Address, formatAddress } from "./address.ts";
import type { Millis } from "./process.ts";

/** A peer counts as silent if nothing arrives from it within this time of a send. */
export const SILENCE_TIMEOUT_MS = 1000;

/** The interval between lookups of a name that is unresolved, or whose peer is silent. */
export const LOOKUP_RETRY_MS = 2000;

/**
 * The interval between lookups of a name whose peer replies. These lookups are needed because the
 * address may have been reassigned.
 */
export const LOOKUP_REFRESH_MS = 30_000;

/**
 * A datagram goes to at most this many addresses. If a name has more, they are tried in rotation.
 */
export const MAX_FAN_OUT = 4;

/** At most this many destinations are cached. */
const MAX_ENTRIES = 2000;

/** An IP address and a port, in the form that sockets take. */
export interface UdpAddress {
  readonly transport: "udp";
  readonly hostname: string;
  readonly port: number;
}

/** The resolved addresses of a `HOST:PORT`. */
export interface Destination {
  /** Numbers the cached destinations consecutively, from 0. */
  readonly index: number;
  /**
   * The addresses to which each datagram must be sent. The list changes over time, and is empty
   * while the host is unresolved.
   */
  readonly addresses: readonly UdpAddress[];
}

/** The resolver and the clock of the socket's machine. */
export interface NameSystem {
  /** Only names need the time, so a datagram to an IP address doesn't read the clock. */
  now(): Millis;
  /** Returns 0 for a name. */
  familyOf(host: string): 0 | 4 | 6;
  isOwnHost(ip: string): boolean;
  /** Starts a lookup, which later calls `onDone` once: with null if it has failed. */
  lookUp(host: string, family: 4 | 6, onDone: (ips: readonly string[] | null) => void): void;
}

interface Entry extends Destination {
  addresses: readonly UdpAddress[];
  /** Null for an IP literal. */
  readonly peer: NamedPeer | null;
}

/** The state of a destination whose host is a name. */
interface NamedPeer extends Address {
  /** The result of the last successful lookup. */
  resolvedIps: readonly string[];
  /** The address that replied last, even if the name no longer resolves to it. */
  activeIp: string | null;
  isSilent: boolean;
  /** Whether anything has arrived from `activeIp` since the last check. */
  hasReceived: boolean;
  nextCheckAt: number;
  /** When the last lookup finished; Infinity during a lookup. */
  resolvedAt: number;
  /** The number of checks that found the peer silent. It drives the rotation of addresses. */
  silentCheckCount: number;
}

/** Resolves destinations for one socket. */
export class AddressCache {
  readonly #family: 4 | 6;
  readonly #ownPort: number;
  readonly #system: NameSystem;
  readonly #entries = new Map<string, Entry>();
  /**
   * The entries whose host is a name, indexed by each of their resolved and active IP addresses.
   */
  readonly #entriesByIp = new Map<string, Set<Entry>>();

  constructor(socketAddress: Address, system: NameSystem) {
    this.#family = socketAddress.host.includes(":") ? 6 : 4;
    this.#ownPort = socketAddress.port;
    this.#system = system;
  }

  /** Returns the destination with its current addresses. Call this method for each datagram. */
  find(address: Address): Destination {
    const key = formatAddress(address);
    const entry = this.#entries.get(key) ?? this.#add(key, address);
    const { peer } = entry;
    if (peer !== null && this.#system.now() >= peer.nextCheckAt) this.#checkSilence(entry, peer);
    return entry;
  }

  /** Records the source of a datagram that the socket has accepted. */
  recordArrival(hostname: string, port: number): void {
    if (this.#entriesByIp.size === 0) return;
    const entries = this.#entriesByIp.get(hostname);
    if (entries === undefined) return;
    // Collect the entries first, because `#setActiveIp` modifies the set.
    let reactivatedEntries: Entry[] | undefined;
    for (const entry of entries) {
      const peer = entry.peer!;
      if (peer.port !== port) continue;
      if (peer.isSilent) (reactivatedEntries ??= []).push(entry);
      else if (peer.activeIp === hostname) peer.hasReceived = true;
    }
    reactivatedEntries?.forEach((entry) => this.#setActiveIp(entry, entry.peer!, hostname));
  }

  #add(key: string, { host, port }: Address): Entry {
    const family = this.#system.familyOf(host);
    const peer: NamedPeer | null = family !== 0 ? null : {
      host,
      port,
      resolvedIps: [],
      activeIp: null,
      isSilent: true,
      hasReceived: false,
      nextCheckAt: -Infinity,
      resolvedAt: -Infinity,
      silentCheckCount: 0,
    };
    const addresses = family === this.#family ? [udpAddress(host, port)] : [];
    const entry = { index: this.#allocateIndex(), addresses, peer };
    this.#entries.set(key, entry);
    return entry;
  }

  /**
   * Returns the index for a new entry. When the cache is full, evicts the oldest entry and reuses
   * its index.
   */
  #allocateIndex(): number {
    const oldest = this.#entries.entries().next().value;
    if (oldest === undefined || this.#entries.size < MAX_ENTRIES) return this.#entries.size;
    const [key, entry] = oldest;
    this.#entries.delete(key);
    if (entry.peer !== null) this.#updateAddresses(entry, entry.peer, [], null);
    return entry.index;
  }

  #setActiveIp(entry: Entry, peer: NamedPeer, ip: string): void {
    peer.isSilent = false;
    peer.hasReceived = true;
    this.#updateAddresses(entry, peer, peer.resolvedIps, ip);
  }

  #checkSilence(entry: Entry, peer: NamedPeer): void {
    const now = this.#system.now();
    peer.nextCheckAt = now + SILENCE_TIMEOUT_MS;
    if (peer.isSilent) peer.silentCheckCount++;
    peer.isSilent = !peer.hasReceived;
    peer.hasReceived = false;
    const isReassigned = this.#isActiveIpReassigned(peer);
    if (isReassigned) peer.isSilent = true;
    if (peer.isSilent) {
      this.#updateAddresses(entry, peer, peer.resolvedIps, isReassigned ? null : peer.activeIp);
    }
    const intervalMs = peer.isSilent || this.#isActiveIpShared(peer)
      ? LOOKUP_RETRY_MS
      : LOOKUP_REFRESH_MS;
    if (now - peer.resolvedAt >= intervalMs) this.#lookUp(entry, peer);
  }

  /**
   * Whether another name with the same port resolves to this peer's active address, in which case
   * one of the two entries may be stale.
   */
  #isActiveIpShared(peer: NamedPeer): boolean {
    for (const { peer: otherPeer } of this.#entriesByIp.get(peer.activeIp ?? "") ?? []) {
      if (
        otherPeer !== peer && otherPeer!.port === peer.port &&
        otherPeer!.resolvedIps.includes(peer.activeIp!)
      ) {
        return true;
      }
    }
    return false;
  }

  /** Whether the active address now belongs to another peer, or to this socket. */
  #isActiveIpReassigned(peer: NamedPeer): boolean {
    const { activeIp, resolvedIps, port } = peer;
    if (activeIp === null || resolvedIps.includes(activeIp)) return false;
    return this.#isActiveIpShared(peer) ||
      this.#entries.has(formatAddress({ host: activeIp, port })) ||
      port === this.#ownPort && this.#system.isOwnHost(activeIp);
  }

  #lookUp(entry: Entry, peer: NamedPeer): void {
    peer.resolvedAt = Infinity;
    this.#system.lookUp(peer.host, this.#family, (ips) => {
      peer.resolvedAt = this.#system.now();
      const isEvicted = this.#entries.get(formatAddress(peer)) !== entry;
      if (!isEvicted) this.#updateAddresses(entry, peer, ips ?? peer.resolvedIps, peer.activeIp);
    });
  }

  /** Updates a peer's addresses, the reverse index and the destination. */
  #updateAddresses(
    entry: Entry,
    peer: NamedPeer,
    resolvedIps: readonly string[],
    activeIp: string | null,
  ): void {
    for (const ip of candidateAddresses(peer)) {
      const entries = this.#entriesByIp.get(ip)!;
      entries.delete(entry);
      if (entries.size === 0) this.#entriesByIp.delete(ip);
    }
    peer.resolvedIps = resolvedIps;
    peer.activeIp = activeIp;
    const candidates = candidateAddresses(peer);
    for (const ip of candidates) {
      this.#entriesByIp.set(ip, (this.#entriesByIp.get(ip) ?? new Set()).add(entry));
    }
    const targetIps = peer.isSilent || activeIp === null
      ? selectInRotation(candidates, peer.silentCheckCount)
      : [activeIp];
    entry.addresses = targetIps.map((ip) => udpAddress(ip, peer.port));
  }
}

function candidateAddresses(
  { resolvedIps, activeIp }: NamedPeer,
): readonly string[] {
  return activeIp === null || resolvedIps.includes(activeIp)
    ? resolvedIps
    : [...resolvedIps, activeIp];
}

/**
 * Returns the addresses to try at this step of the rotation. They are sorted first, because name
 * servers shuffle them.
 */
function selectInRotation(ips: readonly string[], step: number): readonly string[] {
  if (ips.length <= MAX_FAN_OUT) return ips;
  const start = step % Math.ceil(ips.length / MAX_FAN_OUT) * MAX_FAN_OUT;
  return ips.toSorted().slice(start, start + MAX_FAN_OUT);
}

function udpAddress(hostname: string, port: number): UdpAddress {
  return { transport: "udp", hostname, port };
}
