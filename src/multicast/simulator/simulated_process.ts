/**
 * One process of a simulated world: the real protocol, driven as a host would. Its datagrams pass
 * through the real codecs, and events go into a journal, which the checkers judge.
 *
 * @module
 */

import { Journal } from "../../core/history/journal.ts";
import { assert } from "../../core/protocol/assert.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { Millis, Order, ProcessId } from "../../core/protocol/process.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import { type BallotEvent, type BallotMessage, isBallotMessage } from "../history/ballot_log.ts";
import { type Frame, FrameKind, type FrameOutbox } from "../protocol/frame.ts";
import { GROUP_LIMITS, type GroupLimits } from "../protocol/limits.ts";
import {
  type GroupNews,
  LastingGroup,
  type LastingOutbox,
} from "../protocol/views/lasting_group.ts";
import type { Member } from "../protocol/views/view.ts";
import type { ViewMessage } from "../protocol/views/view_messages.ts";
import type { ViewOptions } from "../protocol/views/view_parts.ts";
import { Workload, type WorkloadOptions } from "../protocol/workload.ts";
import { headerBytes } from "../wire/datagram_writer.ts";
import { isViewDatagram } from "../wire/view_messages.ts";
import type { Aim } from "./aims.ts";
import { restoreDeliveries, saveDeliveries } from "./delivery_log.ts";
import {
  largerDatagrams,
  placeOf,
  type SharedDatagrams,
  SimulatedChannel,
  type Transmit,
} from "./simulated_channels.ts";

/** The smallest fragment, even if datagrams then exceed their intended size. */
const FRAGMENT_BYTES_MIN = 64;

/** The number of the only group in a simulated world, and so of its first view's run. */
export const SIMULATED_RUN = 1;

/** Creates one process's part in the group; a bug creates a variation of it. */
export type MakeGroup = (self: Member, options: ViewOptions, outbox: LastingOutbox) => LastingGroup;

/** What a world learns from its processes, besides datagrams. */
export interface ProcessWatcher {
  /** A process will notice when one of these ends. */
  connected(process: ProcessId, members: readonly Member[]): void;
  /** A process has begun a view, or is outside. */
  moved(process: ProcessId, news: GroupNews): void;
  /** A process sends a Paxos message to this address. Returns whether the network gets it. */
  votes(place: number, message: BallotMessage, bytes: Uint8Array): boolean;
}

/** The parts of a process. */
export interface SimulatedProcessOptions extends WorkloadOptions {
  readonly member: Member;
  /** How many processes the group has at first. */
  readonly size: number;
  readonly order: Order;
  readonly payloadBytes: number;
  readonly maxDatagramBytes: number;
  /** The largest packet that links carry; undefined for any. */
  readonly mtuBytes?: number;
  /** How long a member may be silent; Infinity if the members never change. */
  readonly patienceMs: Millis;
  readonly makeGroup?: MakeGroup | undefined;
  readonly limits: Partial<GroupLimits>;
  /** Draws the pauses between multicasts. */
  readonly random: Random;
  /** Each delivery goes into its trace hash. */
  readonly time: VirtualTime;
  readonly aims: readonly Aim[];
  /** What all processes of a world can share. */
  readonly datagrams: SharedDatagrams;
  readonly transmit: Transmit;
  readonly watcher: ProcessWatcher;
  /** The log of all processes' Paxos messages. */
  readonly ballots: BallotEvent[];
}

/** A process and its journal. */
export class SimulatedProcess implements LastingOutbox {
  readonly #options: SimulatedProcessOptions;
  readonly #self: ProcessId;
  /** The latest first, to which nearly all frames belong. */
  #channels: readonly SimulatedChannel[] = [];
  readonly #group: LastingGroup;
  readonly #workload: Workload;
  #inside = false;
  /** Virtual time at the protocol's latest call. */
  #now: Millis = 0;
  /** How many deliveries came with the group's state and belong to the next view that begins. */
  #restored = 0;

  /** What happened here. */
  readonly journal: Journal;
  /** Whether it wants to leave, or has left. */
  isLeaving = false;
  /** The first delivery whose payload differs from what its sender multicast; null if none. */
  corrupted: string | null = null;
  /** The first message without an order that came and was not delivered; null if none. */
  dropped: string | null = null;
  /** Without an order: the latest message of each process that came, and all that were delivered. */
  readonly #latest: number[];
  readonly #delivered = new Set<string>();
  /** Invalid datagrams; in a simulated world each is a defect. */
  malformed = 0;

  constructor(options: SimulatedProcessOptions) {
    const { member, size, order, maxDatagramBytes, mtuBytes, limits, patienceMs } = options;
    const makeGroup = options.makeGroup ?? realGroup;
    this.#options = options;
    this.#self = member.id;
    this.journal = new Journal(member.id);
    this.#latest = new Array(size).fill(0);
    const fragmentBytes = (size: number) =>
      Math.max(FRAGMENT_BYTES_MIN, maxDatagramBytes - headerBytes(size));
    this.#group = makeGroup(member, {
      order,
      fragmentBytes,
      limits,
      patienceMs,
      // Where links carry anything, there is nothing to find out.
      largerDatagrams: mtuBytes === undefined
        ? []
        : largerDatagrams({ mtuBytes, maxDatagramBytes }),
    }, this);
    this.#workload = new Workload(options, options.random);
  }

  /** The protocol, read-only. */
  get group(): Readonly<
    Pick<
      LastingGroup,
      | "ready"
      | "writable"
      | "state"
      | "finished"
      | "complete"
      | "deadline"
      | "waitingFor"
      | "inconsistencies"
      | "self"
      | "view"
      | "isOutside"
      | "left"
    >
  > {
    return this.#group;
  }

  /** Begins the group with these members. */
  found(members: readonly Member[]): void {
    this.#group.found(SIMULATED_RUN, members, 0);
  }

  /** Asks these to be let in. */
  join(contacts: readonly Member[], now: Millis): void {
    this.#enter(now);
    this.#group.join(contacts);
    this.#inside = false;
  }

  /** Multicasts nothing more, and leaves when all is delivered. */
  leave(now: Millis): void {
    this.#enter(now);
    this.isLeaving = true;
    this.#group.leave();
    this.#group.tick(now); // Nothing else may be due here ever again.
    this.#inside = false;
  }

  /** The connection to this member has closed, and a new one was refused. */
  suspect(member: Member, now: Millis): void {
    this.#enter(now);
    this.#group.suspect(member);
    this.#inside = false;
  }

  /** The process of this member is proven dead. */
  end(member: Member, now: Millis): void {
    this.#enter(now);
    this.#group.end(member);
    this.#inside = false;
  }

  /** A datagram came. */
  receive(bytes: Uint8Array, now: Millis): void {
    this.#enter(now);
    const isFine = isViewDatagram(bytes)
      ? this.#receiveMessage(bytes, now)
      : this.#receiveFrame(bytes, now);
    if (!isFine) this.malformed++;
    this.#inside = false;
  }

  #receiveMessage(bytes: Uint8Array, now: Millis): boolean {
    const { datagrams, ballots } = this.#options;
    const message = datagrams.views.decode(bytes);
    if (isBallotMessage(message)) ballots.push({ kind: "received", process: this.#self, message });
    return this.#group.receive(message, now);
  }

  /** Frames of other views are ignored. */
  #receiveFrame(bytes: Uint8Array, now: Millis): boolean {
    for (const { run, reader, frame } of this.#channels) {
      const reading = reader.read(bytes, frame);
      if (reading === "other run") continue;
      if (reading !== "frame" || !this.#group.receiveFrame(run, frame, now)) return false;
      if (frame.kind === FrameKind.loose) this.#checkLoose(frame);
      return true;
    }
    return true;
  }

  /** A message that came in one piece has been delivered, unless it was too old to be known as new. */
  #checkLoose({ from, looseSeq, fragments }: Frame): void {
    if (fragments > 1) return;
    const { rememberedLimit = GROUP_LIMITS.rememberedLimit } = this.#options.limits;
    const isOld = looseSeq <= this.#latest[from]! - rememberedLimit;
    this.#latest[from] = Math.max(this.#latest[from]!, looseSeq);
    const name = `${from}:${looseSeq}`;
    if (!isOld && !this.#delivered.has(name)) this.dropped ??= name;
  }

  /** When something is next due here. */
  get deadline(): Millis {
    const group = this.#group;
    const { nextAt } = this.#workload;
    // It has yet to begin its multicasts, or to end them.
    if (nextAt === Infinity && group.state === "running") return -Infinity;
    const { deadline } = group;
    return deadline <= nextAt || !group.writable ? deadline : nextAt;
  }

  /** Multicasts what is due, and the stop marker after the last message. Returns whether there was
   * anything. */
  multicastDue(now: Millis): boolean {
    const group = this.#group;
    if (group.state !== "running") return false;
    const { payloadBytes } = this.#options;
    const workload = this.#workload;
    this.#enter(now);
    workload.begin(now);
    const before = workload.left;
    while (workload.nextAt <= now && group.writable) {
      workload.take(now);
      group.multicast(makePayload(this.#self, group.multicastCount + 1, payloadBytes), now);
    }
    if (workload.left === 0) group.stop(now);
    this.#inside = false;
    return workload.left < before || workload.left === 0;
  }

  /** Delivers what may be delivered. */
  advance(now: Millis): void {
    this.#enter(now);
    this.#group.advance(now);
    this.#inside = false;
  }

  /** Ends a turn. */
  tick(now: Millis): void {
    this.#enter(now);
    this.#group.tick(now);
    this.#inside = false;
  }

  #enter(now: Millis): void {
    assert(!this.#inside, "an outbox doesn't call back into the protocol");
    this.#inside = true;
    this.#now = now;
  }

  // --- LastingOutbox

  /** @ignore */
  open(run: number, members: readonly Member[], self: ProcessId): FrameOutbox {
    const channel = new SimulatedChannel({ ...this.#options, run, members, self });
    this.#channels = [channel, ...this.#channels];
    this.#options.watcher.connected(this.#self, members);
    return channel;
  }

  /** @ignore */
  close(run: number): void {
    this.#channels = this.#channels.filter((channel) => channel.run !== run);
  }

  /** @ignore */
  tell(to: Member, message: ViewMessage): void {
    const isTarget = message.news.type === "decided" && this.#options.aims.includes("decisions");
    const { transmit, datagrams, ballots, watcher } = this.#options;
    const bytes = datagrams.views.encode(message);
    if (isBallotMessage(message)) {
      ballots.push({ kind: "sent", message });
      if (!watcher.votes(placeOf(to), message, bytes)) return;
    }
    transmit(placeOf(to), bytes, isTarget);
  }

  /** @ignore */
  multicasted(seq: number, time: number, sizeBytes: number): void {
    this.journal.multicast(seq, time, this.#now, sizeBytes);
  }

  /** @ignore */
  received(sender: ProcessId, seq: number, time: number): void {
    this.journal.receive(sender, seq, time, this.#now);
  }

  /** @ignore */
  deliver(sender: ProcessId, seq: number, time: number, payload: Uint8Array): void {
    this.journal.deliver(sender, seq, time, this.#now);
    this.#options.time.note(sender * this.#options.size + this.#self);
    this.#options.time.note(seq);
    this.#options.time.note(time);
    if (this.#options.order === "none") this.#delivered.add(`${sender}:${seq}`);
    if (!isPayload(sender, seq, this.#options.payloadBytes, payload)) {
      this.corrupted ??= `${sender}:${seq}`;
    }
  }

  /** @ignore */
  save(): Uint8Array {
    return saveDeliveries(this.journal);
  }

  /** @ignore */
  restore(state: Uint8Array): void {
    this.#restored = restoreDeliveries(this.journal, state);
  }

  /** @ignore */
  news(news: GroupNews): void {
    this.#options.watcher.moved(this.#self, news);
    if (news.type === "outside") {
      const { self } = this.#group;
      this.#options.ballots.push({ kind: "ended", member: { ...self, life: self.life - 1 } });
    }
    if (news.type !== "view" || this.#options.patienceMs === Infinity) return;
    this.journal.view({
      after: this.journal.length,
      restored: this.#restored,
      number: news.number,
      members: news.members.map(({ id }) => id),
      left: news.left.map(({ member, why }) => ({ process: member.id, why })),
      since: news.since,
      at: this.#now,
    });
    this.#restored = 0;
  }
}

function realGroup(...group: Parameters<MakeGroup>): LastingGroup {
  return new LastingGroup(...group);
}

/** The largest payload that is cut from `COUNTING`. */
const CUT_BYTES = 8192;

/** The bytes 0 to 255, again and again. */
const COUNTING = Uint8Array.from({ length: CUT_BYTES + 256 }, (_, i) => i);

/** The payload of message `seq` of `sender`: its bytes identify the message and each position. */
function makePayload(sender: ProcessId, seq: number, sizeBytes: number): Uint8Array {
  const first = (sender * 31 + seq * 7) & 0xff;
  if (sizeBytes <= CUT_BYTES) return COUNTING.subarray(first, first + sizeBytes);
  return Uint8Array.from({ length: sizeBytes }, (_, i) => first + i);
}

function isPayload(
  sender: ProcessId,
  seq: number,
  sizeBytes: number,
  payload: Uint8Array,
): boolean {
  if (payload.length !== sizeBytes) return false;
  const first = sender * 31 + seq * 7;
  for (let i = 0; i < sizeBytes; i++) if (payload[i] !== ((first + i) & 0xff)) return false;
  return true;
}
