/** A large view whose members have a backlog, on a network that a test chooses, and their turns. */

import assert from "node:assert/strict";
import { Random } from "../../../../src/base/random.ts";
import { decodeValue } from "../../../../src/codec/msgpack.ts";
import { FrameFlag } from "../../../../src/multicast/protocol/frame.ts";
import { RELEASED_LIMITS } from "../../../../src/multicast/simulator/released_processes.ts";
import { type Peer, World } from "../views/members_world.ts";

export const SIZE = 20;
export const MESSAGES = 100;

/** Each sender's share is two messages, and a burst has up to 18. */
const LIMITS = { sharedBufferBytes: 155_000 };
const MESSAGE_BYTES = 2000;
const LOAD_STARTS_AT = 500;

/** The first bytes of msgpack's arrays of 8 and 14 elements. */
const RELAYED_HELLO = 0x98;
const RELAYED_DATA = 0x9e;

/** Returns a function that carries a datagram. */
type Network = (world: World) => (from: Peer, to: Peer, bytes: Uint8Array) => void;

/**
 * The members run on one processor, in no fixed order. Each reads all that has arrived, which takes far
 * longer for a further sender's messages than for a further datagram.
 */
export const SHARED_PROCESSOR: Network = (world) => {
  const inboxes = new Map<Peer, { from: Peer; bytes: Uint8Array }[]>();
  const random = new Random(1);
  let isRunning = false;
  const runNext = () => {
    isRunning = inboxes.size > 0;
    if (!isRunning) return;
    const [peer, inbox] = random.pick([...inboxes]);
    inboxes.delete(peer);
    if (peer.isAlive) { for (const { bytes } of inbox) peer.receive(bytes); }
    const messages = inbox.filter(({ bytes }) => bytes.length > MESSAGE_BYTES);
    const senderCount = new Set(messages.map(({ from }) => from)).size;
    world.schedule(world.now + 0.05 + 0.3 * senderCount + 0.002 * inbox.length, runNext);
  };
  return (from, to, bytes) => {
    inboxes.getOrInsert(to, []).push({ from, bytes });
    if (!isRunning) world.schedule(world.now + 0.01, runNext);
    isRunning = true;
  };
};

/** Each member's datagrams wait for its own uplink of 20 Mbit/s. */
export const SLOW_UPLINKS: Network = (world) => {
  const freeAt = new Array<number>(SIZE).fill(0);
  const queued: { from: Peer; to: Peer; bytes: Uint8Array }[] = [];
  // Like the batched driver, it sends each receiver's datagrams together.
  const flush = () => {
    for (const { from: { id }, to, bytes } of queued.splice(0).sort((a, b) => a.to.id - b.to.id)) {
      freeAt[id] = Math.max(freeAt[id], world.now) + bytes.length / 2500;
      world.schedule(Math.ceil(freeAt[id]), () => to.receive(bytes));
    }
  };
  return (from, to, bytes) => {
    if (queued.push({ from, to, bytes }) === 1) world.schedule(world.now, flush);
  };
};

export const LONG_PATHS: Network = (world) => (_from, to, bytes) =>
  world.schedule(world.now + 40, () => to.receive(bytes));

interface BusyOptions {
  /** A member without a backlog. */
  readonly quiet?: number;
  /** A member that relays, but neither makes nor reads the offer to take turns. */
  readonly withoutTurns?: number;
  readonly withoutRelay?: number;
  readonly messages?: number;
  readonly messageBytes?: number;
}

export class BusyGroup extends World {
  readonly #carry: ReturnType<Network>;
  readonly #withoutTurns: Peer | undefined;
  /** Each burst, and whether its sender has announced it. */
  readonly bursts: { sender: Peer; lastSeq: number; isOver: boolean }[] = [];
  /** The members whose latest datagram has said that they take turns. */
  readonly takingTurns = new Set<Peer>();
  /** Whether any datagram has needed a receiver that knows of turns. */
  hasTakenTurns = false;

  constructor(network: Network, options: BusyOptions = {}) {
    super("lamport", 1000);
    const { quiet, withoutTurns = -1, withoutRelay, messages = MESSAGES } = options;
    this.#carry = network(this);
    this.fragmentBytes = MESSAGE_BYTES;
    this.messageBytes = options.messageBytes ?? MESSAGE_BYTES;
    for (let id = 0; id < SIZE; id++) {
      this.limits = id === withoutRelay ? { ...LIMITS, ...RELEASED_LIMITS } : LIMITS;
      const remainingCount = id === quiet ? 0 : messages;
      Object.assign(this.add(), { intervalMs: 0, nextAt: LOAD_STARTS_AT + 3 * id, remainingCount });
    }
    this.#withoutTurns = this.peers[withoutTurns];
    const members = this.peers.map(({ self }) => self);
    for (const { group } of this.peers) group.create(77, members, 0);
    this.runFor(LOAD_STARTS_AT / 2);
    // The idle group shows each member the true round trips.
    for (const { group } of this.peers) {
      group.measureRoundTrips(this.now);
      this.runFor(10);
    }
  }

  get openBursts() {
    return this.bursts.filter(({ isOver }) => !isOver);
  }

  override send(from: Peer, port: number, bytes: Uint8Array, message = null): void {
    const to = this.peers.find((peer) => peer.port === port)!;
    if (!this.filter(from, to, message)) return;
    if (bytes[0] === RELAYED_HELLO && !message && [from, to].includes(this.#withoutTurns!)) {
      bytes[bytes.length - 19] &= ~FrameFlag.offersTurns; // Two floats follow the flags.
    }
    const isObserved = to.id === (from.id + 1) % SIZE || to === this.#withoutTurns;
    if (bytes[0] === RELAYED_DATA && isObserved) this.#observe(from, bytes);
    this.#carry(from, to, bytes);
  }

  #observe(sender: Peer, bytes: Uint8Array): void {
    const fields = decodeValue(bytes) as number[] & { 10: number[] };
    const { 4: flags, 5: stableSeq, 9: lastSeq, 10: acks } = fields;
    if (flags & FrameFlag.takesTurns) this.takingTurns.add(sender);
    else this.takingTurns.delete(sender);
    this.hasTakenTurns ||= this.takingTurns.size > 0 || acks.length === 0;
    const open = this.openBursts.find((burst) => burst.sender === sender);
    if (open === undefined) {
      if (acks.length === 0) this.bursts.push({ sender, lastSeq, isOver: false });
    } else if (acks.length === 0) open.lastSeq = lastSeq;
    else open.isOver = stableSeq >= open.lastSeq;
  }

  waitUntil(condition: () => boolean): void {
    assert.ok(this.runUntil(condition), `never: ${condition}`);
  }

  /** Runs until all have delivered everything in one order, and returns how long the load took. */
  finish(): number {
    const isDone = ({ remainingCount, group }: Peer) =>
      remainingCount === 0 && group.undeliveredCount === 0;
    this.waitUntil(() => this.alive.every(isDone) && this.isSettled);
    for (const { log } of this.alive) assert.deepEqual(log, this.alive[0].log);
    return this.now - LOAD_STARTS_AT;
  }
}
