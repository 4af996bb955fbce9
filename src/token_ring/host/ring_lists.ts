/**
 * The lists of machines that a ring's nodes have: the same machines, in any sequence and spelling.
 *
 * A node asks for a list that it doesn't know, and then it can read datagrams that use its numbers.
 * Nodes with the same file need none of this.
 *
 * @module
 */

import { type Address, formatAddress } from "../../core/protocol/address.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { groupOf, type RingDatagrams } from "../wire/ring_datagrams.ts";
import { RingLanguages } from "../wire/ring_languages.ts";
import {
  decodeListPart,
  encodeListPart,
  partsOf,
  type RingListPart,
  type RingMachine,
} from "../wire/ring_lists.ts";
import type { RingDatagram } from "../wire/ring_templates.ts";
import { differencesOf } from "./ring_differences.ts";
import { identifyRing, type RingDestinations } from "./ring_machines.ts";

/** How often to ask for the same list. */
const ASK_AGAIN_MS: Millis = 300;

/** How often to tell our list to a node of another ring. A restart takes longer than this, so the first
 * datagram of a new process is answered. */
const TELL_AGAIN_MS: Millis = 50;

/** The most senders that are remembered for each list. */
const MAX_SENDERS = 128;

/** A node that hasn't told its list after this many questions runs a version that can't. */
const MAX_QUESTIONS = 4;

/** Datagrams in an unknown list are kept until it is known: of each list, the last ones. */
const MAX_KEPT = 8;

/** The most unknown lists that are remembered. */
const MAX_STRANGERS = 16;

/** A list that this node didn't know. */
interface Stranger {
  /** The machines heard of so far, by number. */
  readonly machines: RingMachine[];
  askedAt: Millis;
  questions: number;
  /** Datagrams that can be read once the list is known. */
  kept: Uint8Array[];
  /** Who has used it, by address, and when each was last told our list. */
  readonly senders: Map<string, { readonly address: Address; toldAt: Millis }>;
  /** All of it was heard, and it isn't a list of this ring. */
  isOther: boolean;
}

/** What the lists need from their node. */
export interface RingListsPort {
  readonly self: ProcessId;
  readonly machines: readonly RingMachine[];
  readonly leaseMs: Millis;
  /** Identifies the machines and the lease. */
  readonly group: number;
  /** Whether the ring is closed. */
  readonly isSealed: boolean;
  readonly destinations: RingDestinations;
  readonly send: (bytes: Uint8Array, to: Address) => void;
  /** Handles a datagram again. */
  readonly receive: (bytes: Uint8Array, from: Address) => void;
  readonly warn: (reason: string) => void;
  /** How long ago the node first had a quorum; null if it has none now. */
  readonly ageMs: () => Millis | null;
  /** The machine `sender` runs with a list that isn't this ring's, and may have told its age. */
  readonly sawOtherList: (
    sender: RingMachine,
    list: readonly RingMachine[],
    ageMs?: Millis,
  ) => void;
}

/** Encodes and decodes the datagrams of a node, in all lists that it knows. */
export class RingLists {
  readonly #port: RingListsPort;
  readonly #languages: RingLanguages;
  readonly #strangers = new Map<number, Stranger>();
  readonly #warnings = new Set<string>();

  constructor(port: RingListsPort) {
    const { self, machines, group, isSealed } = port;
    this.#port = port;
    this.#languages = new RingLanguages({ group, self, size: machines.length, isSealed });
  }

  /** Whether it is known as a list of this ring. */
  knows(group: number): boolean {
    return this.#languages.knows(group);
  }

  /** The datagrams that a node understands. */
  of(node: ProcessId): RingDatagrams {
    return this.#languages.of(node);
  }

  /** Decodes a datagram. Returns null if the protocol has nothing to do with it. */
  decode(bytes: Uint8Array, from?: Deno.NetAddr): RingDatagram | "malformed" | null {
    const reading = this.#languages.decode(bytes);
    if (reading === "malformed") return this.#hearList(bytes, from) ? null : reading;
    if (reading !== "other ring") return reading;
    if (from !== undefined) this.#meet(bytes, { host: from.hostname, port: from.port });
    return null;
  }

  // --- lists that this node doesn't know

  /** A datagram in an unknown list came. */
  #meet(bytes: Uint8Array, from: Address): void {
    const stranger = this.#strangerOf(groupOf(bytes));
    const now = performance.now();
    const { senders } = stranger;
    const key = formatAddress(from);
    if (!senders.has(key)) {
      if (senders.size >= MAX_SENDERS) senders.delete(senders.keys().next().value!);
      senders.set(key, { address: from, toldAt: -Infinity });
    }
    if (stranger.isOther) return this.#tellOtherRing(senders.get(key)!);
    if (stranger.kept.push(bytes.slice()) > MAX_KEPT) stranger.kept.shift();
    if (now < stranger.askedAt + ASK_AGAIN_MS) return;
    stranger.askedAt = now;
    if (++stranger.questions === MAX_QUESTIONS && this.#port.destinations.isMachine(from)) {
      this.#warn(
        `${formatAddress(from)} runs an earlier version of mpcomm, and has another --lease or ` +
          "another machines file: for that version, the order of the machines must be the same too",
      );
    }
    // Whoever doesn't know our address answers only those who tell their own list.
    const parts = partsOf(this.#port.machines);
    this.#tell(stranger.questions === 1 ? [{ first: 0, machines: [] }] : parts, true, from);
  }

  /** Each process of another ring must hear of this one, or new machines could make a second token. */
  #tellOtherRing(sender: { readonly address: Address; toldAt: Millis }): void {
    const now = performance.now();
    if (now < sender.toldAt + TELL_AGAIN_MS) return;
    sender.toldAt = now;
    this.#tell(partsOf(this.#port.machines), false, sender.address);
    const ageMs = this.#port.ageMs();
    if (ageMs !== null) this.#tell([{ first: 0, machines: [], ageMs }], false, sender.address);
  }

  #strangerOf(group: number): Stranger {
    const known = this.#strangers.get(group);
    if (known !== undefined) return known;
    const [oldest] = this.#strangers.keys();
    if (this.#strangers.size >= MAX_STRANGERS) this.#strangers.delete(oldest!);
    const stranger: Stranger = {
      machines: [],
      askedAt: -Infinity,
      questions: 0,
      kept: [],
      senders: new Map(),
      isOther: false,
    };
    this.#strangers.set(group, stranger);
    return stranger;
  }

  /** Returns whether it is part of a list, or a question for ours. */
  #hearList(bytes: Uint8Array, sender: Deno.NetAddr | undefined): boolean {
    const part = decodeListPart(bytes);
    if (part === null || sender === undefined) return false;
    const from = { host: sender.hostname, port: sender.port };
    const isIncomplete = !this.knows(part.group) && this.#learn(part, from);
    // Nobody else is sent more than it has sent.
    const isEntitled = part.machines.length > 0 || this.#port.destinations.isHost(from.host);
    if (part.isQuestion && isEntitled) this.#tell(partsOf(this.#port.machines), isIncomplete, from);
    return true;
  }

  /** Returns whether some of the list is still missing. */
  #learn(
    { group, from: number, leaseMs, size, first, machines, ageMs }: RingListPart,
    from: Address,
  ): boolean {
    const stranger = this.#strangerOf(group);
    // A list that has been checked against its number stays as it is.
    if (!stranger.isOther) {
      for (const [i, machine] of machines.entries()) stranger.machines[first + i] = machine;
    }
    const list = Array.from({ length: size }, (_, i) => stranger.machines[i]);
    if (!list.every((machine) => machine !== undefined)) return true;
    if (stranger.isOther) this.#port.sawOtherList(list[number]!, list, ageMs);
    else void this.#judge(group, list, leaseMs, list[number]!, from);
    return false;
  }

  /** The whole list is known. Its number is checked, so that all mean the same by it. */
  async #judge(
    group: number,
    list: readonly RingMachine[],
    leaseMs: Millis,
    sender: RingMachine,
    from: Address,
  ): Promise<void> {
    const { name } = sender;
    const { machines } = this.#port;
    if ((await identifyRing(list, leaseMs)).group !== group) {
      return void this.#strangers.delete(group);
    }
    const differences = differencesOf({ machines: list, leaseMs }, this.#port);
    if (differences !== null) {
      const stranger = this.#strangerOf(group);
      if (stranger.isOther) return this.#port.sawOtherList(sender, list);
      stranger.isOther = true;
      stranger.kept = [];
      for (const each of stranger.senders.values()) this.#tellOtherRing(each);
      this.#port.sawOtherList(sender, list);
      return this.#warn(`${name} (${formatAddress(from)}) is in another ring: ${differences}`);
    }
    if (this.knows(group)) return;
    const numbers = machines.map(({ name }) => list.findIndex((machine) => machine.name === name));
    this.#languages.learn(group, numbers, machines.findIndex((machine) => machine.name === name));
    const kept = this.#strangers.get(group)?.kept ?? [];
    this.#strangers.delete(group);
    for (const bytes of kept) this.#port.receive(bytes, from);
  }

  /** Sends parts of our list. */
  #tell(
    parts: readonly Pick<RingListPart, "first" | "machines" | "ageMs">[],
    isQuestion: boolean,
    to: Address,
  ): void {
    const { self: from, leaseMs, machines: { length: size }, group } = this.#port;
    for (const part of parts) {
      this.#port.send(encodeListPart({ group, from, leaseMs, isQuestion, size, ...part }), to);
    }
  }

  /** Warns only once of the same thing. */
  #warn(reason: string): void {
    if (this.#warnings.has(reason) || this.#warnings.size >= MAX_STRANGERS) return;
    this.#warnings.add(reason);
    this.#port.warn(reason);
  }
}
