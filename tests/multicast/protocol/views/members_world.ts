/**
 * View-synchronous groups in virtual time, with the real protocol and codecs. The test controls the
 * network and the processes.
 */

import { DueQueue } from "../../../../src/base/due_queue.ts";
import type { Millis, Order } from "../../../../src/base/process.ts";
import { Random } from "../../../../src/base/random.ts";
import {
  Frame,
  type FrameOutbox,
  highestSegmentKind,
} from "../../../../src/multicast/protocol/frame.ts";
import type { Member } from "../../../../src/multicast/protocol/views/view.ts";
import type { ViewMessage } from "../../../../src/multicast/protocol/views/view_messages.ts";
import {
  type ViewSyncEvent,
  ViewSyncGroup,
  type ViewSyncOutbox,
} from "../../../../src/multicast/protocol/views/view_sync_group.ts";
import { DatagramReader } from "../../../../src/multicast/wire/datagram_reader.ts";
import { DatagramWriter } from "../../../../src/multicast/wire/datagram_writer.ts";
import {
  decodeViewMessage,
  encodeViewMessage,
  isViewDatagram,
} from "../../../../src/multicast/wire/view_messages.ts";
import { LivelockDetector } from "../../../bounded_loops.ts";

/** A process, its application, and the events that it has reported. */
export class Peer implements ViewSyncOutbox {
  readonly #world: World;
  readonly #runs = new Map<number, { reader: DatagramReader; frame: Frame }>();
  readonly group: ViewSyncGroup;
  /** The application's state: its deliveries, as `2:7` for message 7 of process 2. */
  log: string[] = [];
  /** The length of the log that the last state transfer brought. */
  restoredCount = -1;
  readonly events: (ViewSyncEvent & { readonly at: Millis })[] = [];
  isAlive = true;
  /** The end of its pause. */
  pausedUntil: Millis = -Infinity;
  /** The number of messages left to multicast, and the maximum pause between two. */
  remainingCount = 0;
  intervalMs: Millis = 5;
  nextAt: Millis = 0;

  constructor(world: World, readonly id: number, readonly port: number, order: Order) {
    this.#world = world;
    const self = { id, incarnation: 0, name: `p${id}`, host: "10.0.0.1", port };
    const { failureTimeoutMs, survivorsMayContinue } = world;
    const mayContinue = () => survivorsMayContinue;
    const sequencer = world.preferenceOf(id);
    const fragmentBytes = () => world.fragmentBytes;
    const options = { order, sequencer, fragmentBytes, failureTimeoutMs, mayContinue };
    this.group = new ViewSyncGroup(self, { ...options, limits: world.limits }, this);
  }

  get self(): Member {
    return this.group.self;
  }

  /** The IDs of the members of its view. */
  get members(): number[] {
    return (this.group.view?.members ?? []).map(({ id }) => id);
  }

  receive(bytes: Uint8Array): void {
    const { now } = this.#world;
    if (isViewDatagram(bytes)) {
      const message = decodeViewMessage(bytes);
      if (!this.group.receive(message, now)) {
        this.#world.onGarbage(`${this.id} rejected a message of type ${message.body.type}`);
      }
      return;
    }
    for (const [run, { reader, frame }] of this.#runs) {
      const result = reader.read(bytes, frame);
      if (result === "other run") continue;
      if (result === "malformed") this.#world.onGarbage(`${this.id} got a malformed datagram`);
      else this.group.receiveFrame(run, frame, now);
      return;
    }
  }

  open(run: number, members: readonly Member[], self: number): FrameOutbox {
    const size = members.length;
    const reader = new DatagramReader(run, self, size, highestSegmentKind(this.#world.order));
    this.#runs.set(run, { reader, frame: new Frame(size) });
    const writer = new DatagramWriter(run, this.#world.fragmentBytes + 200);
    const send = (to: Member, bytes: Uint8Array) => this.#world.send(this, to.port, bytes.slice());
    return {
      send: (to, frame) => writer.write(frame, (bytes) => send(members[to]!, bytes)),
      sendToAll: (frame) =>
        writer.write(frame, (bytes) => {
          for (const [to, member] of members.entries()) if (to !== self) send(member, bytes);
        }),
    };
  }

  close(run: number): void {
    this.#runs.delete(run);
  }

  sendViewMessage(to: Member, message: ViewMessage): void {
    this.#world.send(this, to.port, encodeViewMessage(message), message);
  }

  onMulticast(): void {}

  onReceive(): void {}

  deliver(sender: number, seq: number, _time: number, payload: Uint8Array): void {
    const name = `${sender}:${seq}`;
    if (new TextDecoder().decode(payload).trimEnd() !== name) {
      this.#world.onGarbage(`${name} is garbled`);
    }
    this.log.push(name);
  }

  saveState(): Uint8Array {
    return new TextEncoder().encode(this.log.join(" "));
  }

  restoreState(state: Uint8Array): void {
    const log = new TextDecoder().decode(state).split(" ").filter((name) => name !== "");
    const known = new Set(this.log);
    this.restoredCount = log.length;
    this.log = [...this.log, ...log.filter((name) => !known.has(name))];
  }

  onEvent(event: ViewSyncEvent): void {
    this.events.push({ ...event, at: this.#world.now });
  }
}

type WorldEvent = { readonly to: Peer; readonly bytes: Uint8Array } | (() => void);

/** Returns whether a membership message or a frame (null) gets through. */
export type MessageFilter = (from: Peer, to: Peer, message: ViewMessage | null) => boolean;

export class World {
  now: Millis = 0;
  readonly peers: Peer[] = [];
  readonly #queue = new DueQueue<WorldEvent>();
  readonly #random = new Random(7);
  /** Decide whether a datagram arrives, and how long it takes. */
  filter: MessageFilter = () => true;
  delayOf: (from: Peer, to: Peer, sizeBytes: number) => Millis = () => this.#random.between(1, 2);
  /** Returns the option `sequencer` of the process that is being added. */
  preferenceOf: (id: number) => string | undefined = () => undefined;
  /** The limits of the processes that are added from now on. */
  limits = {};
  fragmentBytes = 100;
  /** The size of every message; null for a mix of short ones and ones with several fragments. */
  messageBytes: number | null = null;
  /** Called when a process receives or delivers what no correct process sends. */
  onGarbage = (description: string): void => {
    throw new Error(description);
  };

  constructor(
    readonly order: Order = "lamport",
    readonly failureTimeoutMs: Millis = 1000,
    readonly survivorsMayContinue = false,
  ) {}

  /** Creates a group of `size` members, each of which multicasts `messages` messages. */
  static create(
    size: number,
    messages: number,
    order?: Order,
    survivorsMayContinue = false,
  ): World {
    const world = new World(order, 1000, survivorsMayContinue);
    for (let id = 0; id < size; id++) world.add().remainingCount = messages;
    const members = world.peers.map(({ self }) => self);
    for (const { group } of world.peers) group.create(77, members, 0);
    return world;
  }

  /** Adds a process, on a new port or on that of a dead process. */
  add(port = 7000 + this.peers.length): Peer {
    const peer = new Peer(this, this.peers.length, port, this.order);
    this.peers.push(peer);
    return peer;
  }

  /** Kills a process. Its death shows only by its silence. */
  kill(...ids: number[]): void {
    for (const id of ids) this.peers[id]!.isAlive = false;
  }

  /** Kills a process, and gives all others proof of it. */
  killWithProof(peer: Peer): void {
    this.kill(peer.id);
    for (const { group } of this.alive) group.markDead(peer.self);
  }

  /** A new process that joins in place of a dead one. */
  restart(id: number, messages = 0): Peer {
    const former = this.peers[id]!;
    const peer = this.add(former.port);
    peer.remainingCount = messages;
    peer.group.join(this.peers.filter((other) => other !== peer).map(({ self }) => self));
    return peer;
  }

  get alive(): Peer[] {
    return this.peers.filter(({ isAlive }) => isAlive);
  }

  schedule(schedule: Millis, action: () => void): void {
    this.#queue.push(schedule, action);
  }

  send(from: Peer, port: number, bytes: Uint8Array, message: ViewMessage | null = null): void {
    const to = this.peers.findLast((peer) => peer.port === port && peer.isAlive);
    if (to === undefined || !this.filter(from, to, message)) return;
    this.#queue.push(this.now + this.delayOf(from, to, bytes.length), { to, bytes });
  }

  /** Runs until `condition` holds. Returns false if `limitMs` pass first. */
  runUntil(condition: () => boolean, limitMs: Millis = 30_000): boolean {
    const end = this.now + limitMs;
    const livelock = new LivelockDetector();
    while (!condition()) {
      livelock.turn(this.now);
      const next = Math.min(this.#queue.nextDueAt, ...this.alive.map((peer) => this.#dueAt(peer)));
      if (next > end) {
        this.now = end;
        return condition();
      }
      this.now = Math.max(this.now, next);
      while (this.#queue.nextDueAt <= this.now) this.#dispatch(this.#queue.pop()!);
      for (const peer of this.alive) if (this.#dueAt(peer) <= this.now) this.#turn(peer);
    }
    return true;
  }

  runFor(ms: Millis): void {
    this.runUntil(() => false, ms);
  }

  /**
   * Whether all live processes are in one view, have multicast everything, and have the same log.
   */
  get isSettled(): boolean {
    const [first, ...others] = this.alive;
    return first !== undefined &&
      this.alive.every(({ remainingCount, group }) => remainingCount === 0 && group.isReady) &&
      this.alive.every(({ members }) => members.length === this.alive.length) &&
      others.every(({ log }) => log.length === first.log.length) &&
      first.log.length === this.alive[0]!.group.deliveredCount && this.isQuiet;
  }

  /** Whether no process has own messages in flight. */
  get isQuiet(): boolean {
    return this.alive.every((peer) => {
      const ownCount = peer.log.filter((name) => name.startsWith(`${peer.id}:`)).length;
      return ownCount === peer.group.multicastCount;
    });
  }

  #dispatch(event: WorldEvent): void {
    if (typeof event === "function") return event();
    const { to } = event;
    if (!to.isAlive) return;
    if (this.now < to.pausedUntil) this.#queue.push(to.pausedUntil, event);
    else to.receive(event.bytes);
  }

  #dueAt({ group, remainingCount, nextAt, pausedUntil }: Peer): Millis {
    const multicastAt = remainingCount > 0 && group.isWritable ? nextAt : Infinity;
    return Math.max(pausedUntil, Math.min(group.deadline, multicastAt));
  }

  #turn(peer: Peer): void {
    const { group } = peer;
    while (peer.remainingCount > 0 && group.isWritable && peer.nextAt <= this.now) {
      peer.remainingCount--;
      peer.nextAt = this.now + this.#random.between(0, peer.intervalMs);
      const name = `${peer.id}:${group.multicastCount + 1}`;
      const size = this.messageBytes ?? (this.#random.chance(0.2) ? 350 : name.length);
      group.multicast(new TextEncoder().encode(name.padEnd(size)), this.now);
    }
    group.tick(this.now);
  }
}
