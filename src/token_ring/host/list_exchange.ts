/**
 * Exchanges machine lists between nodes whose files differ in order or notation, and detects nodes
 * of other rings.
 *
 * A node requests a list that it doesn't know, and can then decode datagrams that use the list's
 * numbers. Nodes with identical files exchange nothing.
 */

import { type Address, formatAddress } from "../../base/address.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import {
  decodeListPart,
  encodeListPart,
  type RingListPart,
  type RingMachine,
  splitList,
} from "../wire/list_datagrams.ts";
import { RingCodecs } from "../wire/ring_codecs.ts";
import { readListId, type RingDatagramCodec } from "../wire/ring_datagrams.ts";
import type { RingDatagram } from "../wire/ring_templates.ts";
import { describeDifferences } from "./ring_differences.ts";
import { identifyRing, type RingDestinations } from "./ring_machines.ts";

/** The minimum interval between requests for the same list. */
const REQUEST_INTERVAL_MS: Millis = 300;

/**
 * The minimum interval for sending our list to a node of another ring. A restart takes longer than
 * this, so the first datagram of a new process is always answered.
 */
const ANNOUNCE_INTERVAL_MS: Millis = 50;

/** The maximum number of senders remembered for each list. */
const MAX_SENDERS = 128;

/**
 * A node that hasn't sent its list after this many requests runs an older release, which can't send
 * lists.
 */
const MAX_REQUESTS = 4;

/** How many of the latest datagrams are buffered for each unknown list. */
const MAX_BUFFERED = 8;

/** The maximum number of unknown lists remembered. */
const MAX_FOREIGN_LISTS = 16;

/** A list that is still unknown, or that belongs to another ring. */
interface ForeignList {
  /** The machines received so far, by number. */
  readonly machines: RingMachine[];
  requestedAt: Millis;
  requests: number;
  /** Datagrams to decode once the list is known. */
  buffered: Uint8Array[];
  /** The senders that have used it, by address, and when each was last sent our list. */
  readonly senders: Map<string, { readonly address: Address; sentAt: Millis }>;
  /** Whether the list is complete and belongs to another ring. */
  isOtherRing: boolean;
}

/** The node's configuration and callbacks. */
export interface ListExchangeHost {
  readonly self: ProcessId;
  readonly machines: readonly RingMachine[];
  readonly leaseMs: Millis;
  /** The list ID, which identifies the machines and the lease. */
  readonly group: number;
  /** Whether the ring has a secret, so that its datagrams are encrypted. */
  readonly isEncrypted: boolean;
  readonly destinations: RingDestinations;
  readonly send: (bytes: Uint8Array, to: Address) => void;
  /** Handles a buffered datagram. */
  readonly receive: (bytes: Uint8Array, from: Address) => void;
  readonly warn: (reason: string) => void;
  /** Returns how long ago the node first had a quorum; null if it has no quorum now. */
  readonly ageMs: () => Millis | null;
  /**
   * Called when `sender` runs with the list of another ring. `ageMs` is that ring's age, if it was
   * sent.
   */
  readonly onOtherList: (
    sender: RingMachine,
    list: readonly RingMachine[],
    ageMs?: Millis,
  ) => void;
}

/** Encodes and decodes a node's datagrams, in all the lists that it knows. */
export class ListExchange {
  readonly #host: ListExchangeHost;
  readonly #codecs: RingCodecs;
  readonly #foreignLists = new Map<number, ForeignList>();
  readonly #warnings = new Set<string>();

  constructor(host: ListExchangeHost) {
    const { self, machines, group, isEncrypted } = host;
    this.#host = host;
    this.#codecs = new RingCodecs({ group, self, size: machines.length, isEncrypted });
  }

  /** Returns whether this is a known list of this ring. */
  isKnownList(group: number): boolean {
    return this.#codecs.isKnownList(group);
  }

  /** Returns the codec for sending to a node. */
  codecFor(node: ProcessId): RingDatagramCodec {
    return this.#codecs.codecFor(node);
  }

  /** Decodes a datagram. Returns null if it isn't for the protocol. */
  decode(bytes: Uint8Array, from?: Deno.NetAddr): RingDatagram | "malformed" | null {
    const decoded = this.#codecs.decode(bytes);
    if (decoded === "malformed") return this.#receiveListPart(bytes, from) ? null : decoded;
    if (decoded !== "other ring") return decoded;
    if (from !== undefined) this.#receiveUnknown(bytes, { host: from.hostname, port: from.port });
    return null;
  }

  // --- unknown lists

  /** Handles a datagram that uses an unknown list. */
  #receiveUnknown(bytes: Uint8Array, from: Address): void {
    const foreign = this.#getOrCreateForeignList(readListId(bytes));
    const now = performance.now();
    const { senders } = foreign;
    const key = formatAddress(from);
    if (!senders.has(key)) {
      if (senders.size >= MAX_SENDERS) senders.delete(senders.keys().next().value!);
      senders.set(key, { address: from, sentAt: -Infinity });
    }
    if (foreign.isOtherRing) return this.#announceToOtherRing(senders.get(key)!);
    if (foreign.buffered.push(bytes.slice()) > MAX_BUFFERED) foreign.buffered.shift();
    if (now < foreign.requestedAt + REQUEST_INTERVAL_MS) return;
    foreign.requestedAt = now;
    if (++foreign.requests === MAX_REQUESTS && this.#host.destinations.hasAddress(from)) {
      this.#warn(
        `${formatAddress(from)} runs an earlier version of mpcomm, and has another --lease or ` +
          "another machines file: for that version, the order of the machines must be the same too",
      );
    }
    // A node that doesn't have our address in its file only answers requests that include a list.
    const parts = splitList(this.#host.machines);
    this.#sendParts(foreign.requests === 1 ? [{ firstIndex: 0, machines: [] }] : parts, true, from);
  }

  /**
   * Sends our list to a node of another ring. Each of its processes must learn of this ring, or new
   * machines could create a second token.
   */
  #announceToOtherRing(sender: { readonly address: Address; sentAt: Millis }): void {
    const now = performance.now();
    if (now < sender.sentAt + ANNOUNCE_INTERVAL_MS) return;
    sender.sentAt = now;
    this.#sendParts(splitList(this.#host.machines), false, sender.address);
    const ageMs = this.#host.ageMs();
    if (ageMs !== null) {
      this.#sendParts([{ firstIndex: 0, machines: [], ageMs }], false, sender.address);
    }
  }

  #getOrCreateForeignList(group: number): ForeignList {
    const existing = this.#foreignLists.get(group);
    if (existing !== undefined) return existing;
    const [oldest] = this.#foreignLists.keys();
    if (this.#foreignLists.size >= MAX_FOREIGN_LISTS) this.#foreignLists.delete(oldest!);
    const foreign: ForeignList = {
      machines: [],
      requestedAt: -Infinity,
      requests: 0,
      buffered: [],
      senders: new Map(),
      isOtherRing: false,
    };
    this.#foreignLists.set(group, foreign);
    return foreign;
  }

  /** Handles a part of a list or a request for ours. Returns false for any other datagram. */
  #receiveListPart(bytes: Uint8Array, sender: Deno.NetAddr | undefined): boolean {
    const part = decodeListPart(bytes);
    if (part === null || sender === undefined) return false;
    const from = { host: sender.hostname, port: sender.port };
    const isIncomplete = !this.isKnownList(part.group) && this.#storePart(part, from);
    // Prevent amplification: an unknown host must send a list to get one.
    const mayAnswer = part.machines.length > 0 || this.#host.destinations.hasHost(from.host);
    if (part.wantsReply && mayAnswer) {
      this.#sendParts(splitList(this.#host.machines), isIncomplete, from);
    }
    return true;
  }

  /** Stores a part. Returns whether the list is still incomplete. */
  #storePart(
    { group, from: senderIndex, leaseMs, size, firstIndex, machines, ageMs }: RingListPart,
    from: Address,
  ): boolean {
    const foreign = this.#getOrCreateForeignList(group);
    // A list that has been verified against its ID is never changed.
    if (!foreign.isOtherRing) {
      for (const [i, machine] of machines.entries()) foreign.machines[firstIndex + i] = machine;
    }
    const list = Array.from({ length: size }, (_, i) => foreign.machines[i]);
    if (!list.every((machine) => machine !== undefined)) return true;
    if (foreign.isOtherRing) this.#host.onOtherList(list[senderIndex]!, list, ageMs);
    else void this.#verifyList(group, list, leaseMs, list[senderIndex]!, from);
    return false;
  }

  /**
   * Handles a complete list. It is verified against its ID, so that an ID means the same on all
   * nodes.
   */
  async #verifyList(
    group: number,
    list: readonly RingMachine[],
    leaseMs: Millis,
    sender: RingMachine,
    from: Address,
  ): Promise<void> {
    const { name } = sender;
    const { machines } = this.#host;
    if ((await identifyRing(list, leaseMs)).group !== group) {
      return void this.#foreignLists.delete(group);
    }
    const differences = describeDifferences({ machines: list, leaseMs }, this.#host);
    if (differences !== null) {
      const foreign = this.#getOrCreateForeignList(group);
      if (foreign.isOtherRing) return this.#host.onOtherList(sender, list);
      foreign.isOtherRing = true;
      foreign.buffered = [];
      for (const sender of foreign.senders.values()) this.#announceToOtherRing(sender);
      this.#host.onOtherList(sender, list);
      return this.#warn(`${name} (${formatAddress(from)}) is in another ring: ${differences}`);
    }
    if (this.isKnownList(group)) return;
    const theirNumbers = machines.map(({ name }) =>
      list.findIndex((machine) => machine.name === name)
    );
    this.#codecs.addList(
      group,
      theirNumbers,
      machines.findIndex((machine) => machine.name === name),
    );
    const buffered = this.#foreignLists.get(group)?.buffered ?? [];
    this.#foreignLists.delete(group);
    for (const bytes of buffered) this.#host.receive(bytes, from);
  }

  /** Sends parts of our list. */
  #sendParts(
    parts: readonly Pick<RingListPart, "firstIndex" | "machines" | "ageMs">[],
    wantsReply: boolean,
    to: Address,
  ): void {
    const { self: from, leaseMs, machines, group } = this.#host;
    const size = machines.length;
    for (const part of parts) {
      this.#host.send(encodeListPart({ group, from, leaseMs, wantsReply, size, ...part }), to);
    }
  }

  /** Reports each warning only once. */
  #warn(reason: string): void {
    if (this.#warnings.has(reason) || this.#warnings.size >= MAX_FOREIGN_LISTS) return;
    this.#warnings.add(reason);
    this.#host.warn(reason);
  }
}
