/**
 * Records what happens to the messages of a simulated run: which flew from where to where, what
 * became of them, and what went wrong meanwhile.
 *
 * ```ts
 * import { NetworkRecorder } from "./network_recorder.ts";
 * import type { SimulationOptions } from "./order_simulation_options.ts";
 * import { simulateOrder } from "./order_simulation.ts";
 *
 * function flights(options: SimulationOptions): number {
 *   const recorder = new NetworkRecorder(options);
 *   simulateOrder(options, recorder);
 *   return recorder.trace().flights.length;
 * }
 * ```
 *
 * @module
 */

import {
  type Flight,
  type FlightFate,
  MAX_FLIGHTS,
  type NetworkTrace,
  type TracedFault,
} from "../../core/history/network_trace.ts";
import { MAX_PROCESSES } from "../../core/history/json_lines.ts";
import { assert } from "../../core/protocol/assert.ts";
import type { Millis, Order, ProcessId } from "../../core/protocol/process.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type {
  CopyFate,
  NetworkObserver,
  SentDatagram,
} from "../../simulation/simulator/simulated_network.ts";
import {
  Frame,
  FrameKind,
  highestSegmentKind,
  MAX_FRAGMENTS,
  SegmentKind,
} from "../protocol/frame.ts";
import { DatagramReader } from "../wire/datagram_reader.ts";
import { isViewDatagram } from "../wire/view_messages.ts";
import type { SimulationOptions } from "./order_simulation_options.ts";
import { SIMULATED_RUN } from "./simulated_process.ts";

/** A view that somebody has begun. */
export interface ObservedView {
  /** The run number of its frames. */
  readonly run: number;
  /** Its members, and how many messages of each belong to earlier views. */
  readonly members: readonly { readonly process: ProcessId; readonly before: number }[];
}

/** Observes a simulated group. */
export interface GroupObserver extends NetworkObserver {
  /** Somebody has begun a view, perhaps after others. */
  began(view: ObservedView): void;
}

/** What is known when a flight begins. */
type FlightBeginning = Omit<Flight, "arrivedAt" | "fate">;

/** A flight of one or more pieces of a message: the first over its link, unless a duplicate, has
 * all of them; any other has those sent at one moment. It arrives with its last piece, and not at
 * all if one doesn't. */
class RecordedFlight {
  readonly #beginning: FlightBeginning;
  readonly #isFirst: boolean;
  #position = -1;
  #hasLast = false;
  /** How many of its pieces are in flight. */
  #flying = 0;
  #arrivedAt: Millis | null = null;
  #fate: FlightFate = "underway";

  /** A flight without pieces. */
  constructor(beginning: FlightBeginning) {
    this.#beginning = beginning;
    this.#isFirst = !beginning.isRetransmission && !beginning.isDuplicate;
  }

  /** Does a piece sent now belong to it? */
  takes(piece: MessagePiece, now: Millis): boolean {
    const { sender, seq, sentAt } = this.#beginning;
    if (piece.sender !== sender || piece.seq !== seq) return false;
    // In a new view, all of a message is multicast again.
    if (piece.position - this.#position > MAX_FRAGMENTS) return false;
    return piece.position > this.#position && (this.#isFirst || sentAt === now);
  }

  /** Such a piece is sent. */
  add({ position, isLast }: MessagePiece): void {
    this.#position = position;
    this.#hasLast ||= isLast;
    this.#flying++;
  }

  /** One of its pieces ends. */
  settle(fate: Exclude<FlightFate, "underway">, now: Millis): void {
    this.#flying--;
    if (this.#fate !== "underway") return; // Another piece has decided.
    const isWaiting = this.#flying > 0 || (this.#isFirst && !this.#hasLast);
    if (fate === "arrived" && isWaiting) return;
    this.#fate = fate;
    if (fate === "arrived" || fate === "unheard") this.#arrivedAt = now;
  }

  /** Returns what is known of it. */
  toFlight(): Flight {
    return { ...this.#beginning, arrivedAt: this.#arrivedAt, fate: this.#fate };
  }
}

/** What the copies of a datagram carry, until they end: a flight per piece. */
interface Cargo {
  readonly datagram: SentDatagram;
  readonly sentAt: Millis;
  readonly pieces: readonly MessagePiece[];
  readonly original: readonly RecordedFlight[];
  readonly duplicate: readonly RecordedFlight[];
  /** How many copies are in flight. */
  copies: number;
}

/** Records one run. */
export class NetworkRecorder implements GroupObserver {
  readonly #maxFlights: number;
  readonly #pieces: MessagePieces;
  readonly #flights: RecordedFlight[] = [];
  #left = 0;
  readonly #faults: TracedFault[] = [];
  #healedAt: Millis | null = null;
  /** By datagram number. */
  readonly #cargos = new Map<number, Cargo>();
  /** The last piece sent over each link. */
  readonly #sentUpTo = new Map<number, number>();
  /** The pieces that have arrived over each link, and how many parities of each row. */
  readonly #arrived = new Map<number, Set<number>>();
  readonly #parities = new Map<string, number>();
  /** The latest flight of each kind over each link; it may not have all its pieces yet. */
  readonly #latest = new Map<number, RecordedFlight>();

  /** For a run of this order and this many processes; keeps the first `maxFlights` flights and
   * counts the rest. */
  constructor(
    { order, processes: size }: Pick<SimulationOptions, "order" | "processes">,
    maxFlights = MAX_FLIGHTS,
  ) {
    this.#maxFlights = maxFlights;
    this.#pieces = new MessagePieces(order, size);
  }

  /** What has happened so far. */
  trace(): NetworkTrace {
    return {
      flights: this.#flights.map((flight) => flight.toFlight()),
      left: this.#left,
      faults: [...this.#faults],
      healedAt: this.#healedAt,
    };
  }

  /** See {@linkcode GroupObserver.began}. */
  began(view: ObservedView): void {
    this.#pieces.follow(view);
  }

  /** See {@linkcode NetworkObserver.sent}. */
  sent(datagram: SentDatagram, now: Millis): void {
    const link = linkOf(datagram);
    const pieces = this.#pieces.read(datagram.bytes);
    if (pieces.length === 0) return;
    const original: RecordedFlight[] = [];
    const duplicate: RecordedFlight[] = [];
    for (const piece of pieces) {
      if (piece.covered !== null) continue;
      const isRetransmission = piece.position <= (this.#sentUpTo.get(link) ?? 0);
      if (!isRetransmission) this.#sentUpTo.set(link, piece.position);
      original.push(this.#fly(datagram, piece, isRetransmission, false, now));
      if (datagram.passage !== "doubled") continue;
      duplicate.push(this.#fly(datagram, piece, isRetransmission, true, now));
    }
    const { number, passage } = datagram;
    if (passage === "cut" || passage === "lost") {
      for (const flight of original) flight.settle(passage, now);
    } else {
      const copies = passage === "doubled" ? 2 : 1;
      this.#cargos.set(number, { datagram, sentAt: now, pieces, original, duplicate, copies });
    }
  }

  /** See {@linkcode NetworkObserver.settled}. */
  settled(number: number, isDuplicate: boolean, fate: CopyFate, now: Millis): void {
    const cargo = this.#cargos.get(number);
    if (cargo === undefined) return; // It carries no message.
    if (--cargo.copies === 0) this.#cargos.delete(number);
    const flights = isDuplicate ? cargo.duplicate : cargo.original;
    for (const flight of flights) flight.settle(fate, now);
    if (fate === "arrived") this.#arrive(cargo, now);
  }

  /** See {@linkcode NetworkObserver.slowed}. */
  slowed(process: ProcessId, end: Millis): void {
    this.#faults.push({ kind: "slow", process, links: [], at: 0, end });
  }

  /** See {@linkcode NetworkObserver.struck}. */
  struck(fault: Fault): void {
    const { kind, at, end } = fault;
    this.#faults.push({
      kind,
      process: "process" in fault ? fault.process : null,
      links: "links" in fault ? fault.links : [],
      at: at / 1000,
      end: end === Infinity ? null : end / 1000,
    });
  }

  /** See {@linkcode NetworkObserver.healed}. */
  healed(now: Millis): void {
    this.#healedAt = now;
  }

  /** Parities bring what hasn't arrived before them, if they are as many as the datagrams that haven't. */
  #arrive({ datagram, sentAt, pieces }: Cargo, now: Millis): void {
    const link = linkOf(datagram);
    const arrived = this.#arrived.getOrInsertComputed(link, () => new Set());
    const missing = pieces.filter(({ position }) => !arrived.has(position));
    if (pieces[0]!.covered !== null) {
      const row = `${link} ${pieces[0]!.position}`;
      const parities = (this.#parities.get(row) ?? 0) + 1;
      this.#parities.set(row, parities);
      if (new Set(missing.map(({ covered }) => covered)).size > parities) return;
      for (const piece of missing) {
        this.#fly(datagram, piece, true, false, sentAt).settle("arrived", now);
      }
    }
    for (const { position } of missing) arrived.add(position);
  }

  /** The flight that a piece joins: that of earlier pieces, or a new one. */
  #fly(
    datagram: SentDatagram,
    piece: MessagePiece,
    isRetransmission: boolean,
    isDuplicate: boolean,
    now: Millis,
  ): RecordedFlight {
    const kind = 4 * linkOf(datagram) + 2 * Number(isRetransmission) + Number(isDuplicate);
    let flight = this.#latest.get(kind);
    if (flight === undefined || !flight.takes(piece, now)) {
      const { from, to } = datagram;
      const { sender, seq } = piece;
      const beginning = { from, to, sender, seq, sentAt: now };
      flight = new RecordedFlight({ ...beginning, isRetransmission, isDuplicate });
      this.#latest.set(kind, flight);
      if (this.#flights.length < this.#maxFlights) this.#flights.push(flight);
      else this.#left++;
    }
    flight.add(piece);
    return flight;
  }
}

function linkOf({ from, to }: SentDatagram): number {
  return from * MAX_PROCESSES + to;
}

/** Reads as a nonexistent member: no datagram is its own. */
const NOBODY: ProcessId = -1;

/** A fragment of a message, or all of it. */
export interface MessagePiece {
  readonly sender: ProcessId;
  readonly seq: number;
  /** Its position among its sender's pieces: those first sent later have higher ones. */
  readonly position: number;
  readonly isLast: boolean;
  /** In a parity: which datagram of its row has it. */
  readonly covered: number | null;
}

/** Reads a simulated group's datagrams, each when it is sent. */
export class MessagePieces {
  readonly #order: Order;
  /** By the run numbers of their frames. */
  readonly #views = new Map<number, ViewPieces>();
  /** The same bytes go to many. */
  #bytes: Uint8Array | null = null;
  #pieces: readonly MessagePiece[] = [];

  /** For a group that begins with `size` processes. */
  constructor(order: Order, size: number) {
    this.#order = order;
    const members = Array.from({ length: size }, (_, process) => ({ process, before: 0 }));
    this.follow({ run: SIMULATED_RUN, members });
  }

  /** Reads the frames of another view, too. */
  follow(view: ObservedView): void {
    if (this.#views.has(view.run)) return;
    this.#views.set(view.run, new ViewPieces(view, this.#order, this.#views.size));
  }

  /** The pieces in a datagram; none if it carries no message. */
  read(bytes: Uint8Array): readonly MessagePiece[] {
    if (bytes === this.#bytes) return this.#pieces;
    this.#bytes = bytes;
    this.#pieces = isViewDatagram(bytes) ? [] : this.#readFrame(bytes);
    return this.#pieces;
  }

  #readFrame(bytes: Uint8Array): readonly MessagePiece[] {
    // Most frames belong to the latest view; some to none, since they carry a state.
    for (const view of [...this.#views.values()].reverse()) {
      const pieces = view.read(bytes);
      if (pieces !== null) return pieces;
    }
    return [];
  }
}

/** More than the segments of a process in one view. */
const SEGMENTS_MAX = 2 ** 32;

/** Reads the frames of one view. */
class ViewPieces {
  readonly #members: ObservedView["members"];
  readonly #reader: DatagramReader;
  readonly #frame: Frame;
  readonly #streams: readonly SegmentedMessages[];
  /** Where the positions of its pieces begin. */
  readonly #from: number;

  constructor({ run, members }: ObservedView, order: Order, earlierViews: number) {
    const size = members.length;
    this.#members = members;
    this.#reader = new DatagramReader(run, NOBODY, size, highestSegmentKind(order));
    this.#frame = new Frame(size);
    this.#streams = members.map(() => new SegmentedMessages());
    this.#from = earlierViews * SEGMENTS_MAX;
  }

  /** The pieces in a frame; null if it is another view's. */
  read(bytes: Uint8Array): readonly MessagePiece[] | null {
    const reading = this.#reader.read(bytes, this.#frame);
    if (reading === "other run") return null;
    return reading === "frame" ? this.#collect() : [];
  }

  #collect(): MessagePiece[] {
    const { kind, from, firstSeq, kinds, counts } = this.#frame;
    const { process: sender, before } = this.#members[from]!;
    if (kind === FrameKind.loose) return [this.#loosePiece(sender)];
    const stream = this.#streams[from]!;
    const isParity = kind === FrameKind.parity;
    const covered = isParity ? counts.flatMap((count, i) => Array<number>(count).fill(i)) : null;
    if (!isParity) { for (const [i, each] of kinds.entries()) stream.add(firstSeq + i, each); }
    const pieces: MessagePiece[] = [];
    for (let i = 0; i < (covered ?? kinds).length; i++) {
      const segment = firstSeq + i;
      const seq = stream.messageOf(segment);
      const isLast = stream.isLast(segment);
      const position = this.#from + segment;
      if (seq === 0) continue;
      pieces.push({ sender, seq: before + seq, position, isLast, covered: covered?.[i] ?? null });
    }
    return pieces;
  }

  #loosePiece(sender: ProcessId): MessagePiece {
    const { looseSeq, fragment, fragments } = this.#frame;
    const position = looseSeq * MAX_FRAGMENTS + fragment;
    const isLast = fragment === fragments - 1;
    return { sender, seq: looseSeq, position, isLast, covered: null };
  }
}

/** The messages in one process's stream of segments. */
class SegmentedMessages {
  /** The message of each segment so far, 0 if none; there is no segment 0. */
  readonly #messages: number[] = [0];
  readonly #kinds: number[] = [0];
  /** How many messages are complete. */
  #complete = 0;

  /** Takes in the next segment, or one that was here. */
  add(segment: number, kind: number): void {
    if (segment < this.#messages.length) return;
    assert(segment === this.#messages.length, "segments leave in their order at first");
    const isOfMessage = kind === SegmentKind.last || kind === SegmentKind.more;
    this.#messages.push(isOfMessage ? this.#complete + 1 : 0);
    this.#kinds.push(kind);
    if (kind === SegmentKind.last) this.#complete++;
  }

  /** The number of the message that a segment belongs to, 0 if none. */
  messageOf(segment: number): number {
    return this.#messages[segment]!;
  }

  /** Does a message end with this segment? */
  isLast(segment: number): boolean {
    return this.#kinds[segment] === SegmentKind.last;
  }
}
