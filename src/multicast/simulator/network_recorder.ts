/**
 * Records what happens to the messages of a simulated run: each transmission over a link (a
 * flight), its outcome, and the faults. Pass a `NetworkRecorder` to `simulateOrder` as the
 * observer, and call `trace()` afterwards.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import { MAX_PROCESSES } from "../../history/json_lines.ts";
import {
  type Flight,
  type FlightOutcome,
  MAX_FLIGHTS,
  type NetworkTrace,
  type TracedFault,
} from "../../history/network_trace.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type {
  CopyOutcome,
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
import type { OrderSimulationOptions } from "./order_simulation_options.ts";
import { SIMULATED_RUN } from "./simulated_process.ts";

/** A view that a process has installed. */
export interface ObservedView {
  /** The run number that tags the view's frames. */
  readonly run: number;
  /** The view's members. `earlierMessageCount` counts a member's messages in earlier views. */
  readonly members: readonly {
    readonly process: ProcessId;
    readonly earlierMessageCount: number;
  }[];
}

export interface GroupObserver extends NetworkObserver {
  /** Called each time a process installs a view. */
  viewInstalled(view: ObservedView, process: ProcessId): void;
}

type FlightStart = Omit<Flight, "arrivedAt" | "outcome">;

/**
 * The transmission of one or more pieces of a message over a link. The first transmission covers
 * all pieces; a duplicate or retransmission covers the pieces sent at the same instant. A flight
 * arrives when its last piece arrives, and fails if any piece fails.
 */
class RecordedFlight {
  readonly #start: FlightStart;
  readonly #isFirstTransmission: boolean;
  #lastPosition = -1;
  #hasLastPiece = false;
  /** The number of pieces in flight. */
  #inFlightCount = 0;
  #arrivedAt: Millis | null = null;
  #outcome: FlightOutcome = "underway";

  constructor(start: FlightStart) {
    this.#start = start;
    this.#isFirstTransmission = !start.isRetransmission && !start.isDuplicate;
  }

  /** Returns whether a piece that is sent now belongs to this flight. */
  accepts(piece: MessagePiece, now: Millis): boolean {
    const { sender, seq, sentAt } = this.#start;
    if (piece.sender !== sender || piece.seq !== seq) return false;
    // A new view resends the whole message, which starts a new flight.
    if (piece.position - this.#lastPosition > MAX_FRAGMENTS) return false;
    return piece.position > this.#lastPosition && (this.#isFirstTransmission || sentAt === now);
  }

  add({ position, isLast }: MessagePiece): void {
    this.#lastPosition = position;
    this.#hasLastPiece ||= isLast;
    this.#inFlightCount++;
  }

  /** Records the outcome of one piece. */
  recordOutcome(outcome: Exclude<FlightOutcome, "underway">, now: Millis): void {
    this.#inFlightCount--;
    if (this.#outcome !== "underway") return; // Another piece has already decided the outcome.
    const isIncomplete = this.#inFlightCount > 0 ||
      (this.#isFirstTransmission && !this.#hasLastPiece);
    if (outcome === "arrived" && isIncomplete) return;
    this.#outcome = outcome;
    if (outcome === "arrived" || outcome === "unheard") this.#arrivedAt = now;
  }

  toFlight(): Flight {
    return { ...this.#start, arrivedAt: this.#arrivedAt, outcome: this.#outcome };
  }
}

/** A datagram that has copies in transit, with the flight that each of its pieces belongs to. */
interface TrackedDatagram {
  readonly datagram: SentDatagram;
  readonly sentAt: Millis;
  readonly pieces: readonly MessagePiece[];
  readonly originalFlights: readonly RecordedFlight[];
  readonly duplicateFlights: readonly RecordedFlight[];
  copiesInFlight: number;
}

export class NetworkRecorder implements GroupObserver {
  readonly #maxFlights: number;
  readonly #pieceDecoder: PieceDecoder;
  readonly #flights: RecordedFlight[] = [];
  #omittedCount = 0;
  readonly #faults: TracedFault[] = [];
  #healedAt: Millis | null = null;
  /** By datagram number. */
  readonly #trackedDatagrams = new Map<number, TrackedDatagram>();
  /** The position of the last piece sent over each link. */
  readonly #lastSentPositions = new Map<number, number>();
  /** The positions of the pieces that have arrived over each link. */
  readonly #arrivedPositions = new Map<number, Set<number>>();
  /**
   * The latest original, duplicate and retransmitted flight over each link. These flights may not
   * have all their pieces yet.
   */
  readonly #latestFlights = new Map<number, RecordedFlight>();

  /** Keeps the first `maxFlights` flights and only counts the rest. */
  constructor(
    { order, processes: size }: Pick<OrderSimulationOptions, "order" | "processes">,
    maxFlights = MAX_FLIGHTS,
  ) {
    this.#maxFlights = maxFlights;
    this.#pieceDecoder = new PieceDecoder(order, size);
  }

  /** Returns the trace so far. */
  trace(): NetworkTrace {
    return {
      // The flight of a recovered piece is recorded only when it arrives.
      flights: this.#flights.map((flight) => flight.toFlight()).sort((a, b) => a.sentAt - b.sentAt),
      left: this.#omittedCount,
      faults: [...this.#faults],
      healedAt: this.#healedAt,
    };
  }

  viewInstalled(view: ObservedView, process: ProcessId): void {
    this.#pieceDecoder.addView(view, process);
  }

  onSend(datagram: SentDatagram, now: Millis): void {
    const link = linkKey(datagram);
    const pieces = this.#pieceDecoder.read(datagram.from, datagram.bytes);
    const originalFlights: RecordedFlight[] = [];
    const duplicateFlights: RecordedFlight[] = [];
    for (const piece of pieces) {
      const isRetransmission = piece.position <= (this.#lastSentPositions.get(link) ?? 0);
      if (!isRetransmission) this.#lastSentPositions.set(link, piece.position);
      originalFlights.push(this.#addToFlight(datagram, piece, isRetransmission, false, now));
      if (datagram.outcome !== "doubled") continue;
      duplicateFlights.push(this.#addToFlight(datagram, piece, isRetransmission, true, now));
    }
    const { number, outcome } = datagram;
    if (outcome === "cut" || outcome === "lost") {
      for (const flight of originalFlights) flight.recordOutcome(outcome, now);
    } else {
      const copiesInFlight = outcome === "doubled" ? 2 : 1;
      this.#trackedDatagrams.set(number, {
        datagram,
        sentAt: now,
        pieces,
        originalFlights,
        duplicateFlights,
        copiesInFlight,
      });
    }
  }

  onOutcome(datagramNumber: number, isDuplicate: boolean, outcome: CopyOutcome, now: Millis): void {
    const tracked = this.#trackedDatagrams.get(datagramNumber);
    if (tracked === undefined) return; // An attacker sent it.
    if (--tracked.copiesInFlight === 0) this.#trackedDatagrams.delete(datagramNumber);
    const flights = isDuplicate ? tracked.duplicateFlights : tracked.originalFlights;
    for (const flight of flights) flight.recordOutcome(outcome, now);
    if (outcome === "arrived") this.#recordArrival(tracked, now);
  }

  onSlowProcess(process: ProcessId, end: Millis): void {
    this.#faults.push({ kind: "slow", process, links: [], at: 0, end });
  }

  onFaultStart(fault: Fault): void {
    this.#faults.push(toTracedFault(fault));
  }

  onHeal(now: Millis): void {
    this.#healedAt = now;
  }

  /** Records an arrival. A piece that a parity datagram recovers gets a flight of its own. */
  #recordArrival({ datagram, sentAt, pieces }: TrackedDatagram, now: Millis): void {
    const arrived = this.#arrivedPositions.getOrInsertComputed(linkKey(datagram), () => new Set());
    for (const { position } of pieces) arrived.add(position);
    for (const piece of this.#pieceDecoder.recover(datagram)) {
      if (arrived.has(piece.position)) continue;
      arrived.add(piece.position);
      this.#addToFlight(datagram, piece, true, false, sentAt).recordOutcome("arrived", now);
    }
  }

  /** Adds a piece to the flight of the preceding pieces, or to a new flight. */
  #addToFlight(
    datagram: SentDatagram,
    piece: MessagePiece,
    isRetransmission: boolean,
    isDuplicate: boolean,
    now: Millis,
  ): RecordedFlight {
    const flightKey = 4 * linkKey(datagram) + 2 * Number(isRetransmission) + Number(isDuplicate);
    let flight = this.#latestFlights.get(flightKey);
    if (flight === undefined || !flight.accepts(piece, now)) {
      const { from, to } = datagram;
      const { sender, seq } = piece;
      const start = { from, to, sender, seq, sentAt: now };
      flight = new RecordedFlight({ ...start, isRetransmission, isDuplicate });
      this.#latestFlights.set(flightKey, flight);
      if (this.#flights.length < this.#maxFlights) this.#flights.push(flight);
      else this.#omittedCount++;
    }
    flight.add(piece);
    return flight;
  }
}

export function toTracedFault(fault: Fault): TracedFault {
  const { kind, at, end } = fault;
  return {
    kind: kind === "slow-link" ? "clog" : kind,
    process: "process" in fault ? fault.process : null,
    links: "links" in fault ? fault.links : [],
    at: at / 1000,
    end: end === Infinity ? null : end / 1000,
  };
}

function linkKey({ from, to }: SentDatagram): number {
  return from * MAX_PROCESSES + to;
}

/**
 * The recorder decodes under a nonexistent process ID, because a reader rejects datagrams that come
 * from its own ID.
 */
const NO_MEMBER: ProcessId = -1;

/** A fragment of a message, or a whole unfragmented message. */
export interface MessagePiece {
  readonly sender: ProcessId;
  readonly seq: number;
  /** Increases in the order in which the sender first sent its pieces. */
  readonly position: number;
  readonly isLast: boolean;
}

/** Decodes a simulated group's datagrams as they are sent. */
export class PieceDecoder {
  readonly #order: Order;
  /** By run number and members, because a planted bug may give two views the same number. */
  readonly #views = new Map<string, ViewDecoder>();
  /** The views of each process, by run number. */
  readonly #viewsByProcess: Map<number, ViewDecoder>[] = [];
  /** Caches the last datagram, because a multicast sends the same bytes to many receivers. */
  #cachedBytes: Uint8Array | null = null;
  #cachedPieces: readonly MessagePiece[] = [];

  /** @param size The initial number of processes. */
  constructor(order: Order, size: number) {
    this.#order = order;
    const members = Array.from(
      { length: size },
      (_, process) => ({ process, earlierMessageCount: 0 }),
    );
    this.addView({ run: SIMULATED_RUN, members }, 0);
  }

  /** Starts decoding the frames of another view. */
  addView(view: ObservedView, installer: ProcessId): void {
    const processes = view.members.map(({ process }) => process);
    const decoder = this.#views.getOrInsertComputed(
      `${view.run} ${processes}`,
      () => new ViewDecoder(view, this.#order, this.#views.size),
    );
    this.#viewsOf(installer).set(view.run, decoder);
    // A joiner sends frames before it has the state, and reports the view only then.
    for (const process of processes) this.#viewsOf(process).getOrInsert(view.run, decoder);
  }

  /** Returns the message pieces in a datagram, if any. */
  read(from: ProcessId, bytes: Uint8Array): readonly MessagePiece[] {
    if (bytes === this.#cachedBytes) return this.#cachedPieces;
    this.#cachedBytes = bytes;
    this.#cachedPieces = isViewDatagram(bytes) ? [] : this.#readFrame(from, bytes);
    return this.#cachedPieces;
  }

  /** Takes each datagram that arrives, and returns the pieces that its receiver recovers from it. */
  recover({ from, to, bytes }: SentDatagram): readonly MessagePiece[] {
    if (isViewDatagram(bytes)) return [];
    return [...this.#viewsOf(from).values()].flatMap((view) => view.recover(to, bytes));
  }

  /** Returns a datagram's frame, which is valid until the next call; null if it is of no view. */
  peekFrame(from: ProcessId, bytes: Uint8Array): Frame | null {
    for (const view of this.#viewsOf(from).values()) {
      if (view.read(bytes) !== null) return view.frame;
    }
    return null;
  }

  /**
   * Returns the number of the message that a sent segment belongs to; null for a control segment.
   *
   * @param position The sender's position in the view.
   */
  findMessage(
    receiver: ProcessId,
    run: number,
    position: number,
    segmentSeq: number,
  ): number | null {
    return this.#viewsOf(receiver).get(run)!.findMessage(position, segmentSeq);
  }

  #viewsOf(process: ProcessId): Map<number, ViewDecoder> {
    return this.#viewsByProcess[process] ??= new Map();
  }

  #readFrame(from: ProcessId, bytes: Uint8Array): readonly MessagePiece[] {
    // Most frames belong to the latest view. State transfer frames belong to no view.
    for (const view of [...this.#viewsOf(from).values()].reverse()) {
      const pieces = view.read(bytes);
      if (pieces !== null) return pieces;
    }
    return [];
  }
}

/** An upper bound on a process's segments in one view. */
const MAX_SEGMENTS_PER_VIEW = 2 ** 32;

/** Decodes the frames of one view. */
class ViewDecoder {
  readonly #members: ObservedView["members"];
  readonly #createReader: () => DatagramReader;
  readonly #reader: DatagramReader;
  /** What a parity datagram recovers depends on what its receiver has read before. */
  readonly #readersByReceiver = new Map<ProcessId, DatagramReader>();
  /** The frame that was read last. */
  readonly frame: Frame;
  readonly #streams: readonly SegmentedMessages[];
  /** The position of the view's first piece. */
  readonly #firstPosition: number;

  constructor({ run, members }: ObservedView, order: Order, earlierViewCount: number) {
    const size = members.length;
    this.#members = members;
    this.#createReader = () => new DatagramReader(run, NO_MEMBER, size, highestSegmentKind(order));
    this.#reader = this.#createReader();
    this.frame = new Frame(size);
    this.#streams = members.map(() => new SegmentedMessages());
    this.#firstPosition = earlierViewCount * MAX_SEGMENTS_PER_VIEW;
  }

  /** Returns the pieces in a frame; null if the frame belongs to another view. */
  read(bytes: Uint8Array): readonly MessagePiece[] | null {
    const result = this.#reader.read(bytes, this.frame);
    if (result === "other run") return null;
    return result === "frame" && this.frame.kind !== FrameKind.parity ? this.#collectPieces() : [];
  }

  recover(receiver: ProcessId, bytes: Uint8Array): readonly MessagePiece[] {
    const reader = this.#readersByReceiver.getOrInsertComputed(receiver, this.#createReader);
    const result = reader.read(bytes, this.frame);
    return result === "frame" && this.frame.kind === FrameKind.parity ? this.#collectPieces() : [];
  }

  findMessage(position: number, segmentSeq: number): number | null {
    const seq = this.#streams[position]!.getMessageNumber(segmentSeq);
    return seq === 0 ? null : this.#members[position]!.earlierMessageCount + seq;
  }

  #collectPieces(): MessagePiece[] {
    const { kind, from, firstSeq, kinds } = this.frame;
    const { process: sender, earlierMessageCount } = this.#members[from]!;
    if (kind === FrameKind.bestEffort) return [this.#bestEffortPiece(sender)];
    const stream = this.#streams[from]!;
    const pieces: MessagePiece[] = [];
    for (const [i, segmentKind] of kinds.entries()) {
      const segmentSeq = firstSeq + i;
      stream.add(segmentSeq, segmentKind);
      const seq = stream.getMessageNumber(segmentSeq);
      if (seq === 0) continue;
      const position = this.#firstPosition + segmentSeq;
      const isLast = segmentKind === SegmentKind.last;
      pieces.push({ sender, seq: earlierMessageCount + seq, position, isLast });
    }
    return pieces;
  }

  #bestEffortPiece(sender: ProcessId): MessagePiece {
    const { bestEffortSeq, fragmentIndex, fragmentCount } = this.frame;
    const position = bestEffortSeq * MAX_FRAGMENTS + fragmentIndex;
    const isLast = fragmentIndex === fragmentCount - 1;
    return { sender, seq: bestEffortSeq, position, isLast };
  }
}

/** Maps one process's segments to its messages. */
class SegmentedMessages {
  /** The message number of each segment, or 0 for a control segment. Segments count from 1. */
  readonly #messageNumbers: number[] = [0];
  /** The number of complete messages. */
  #completeCount = 0;

  /** Adds the next segment. Retransmitted segments are ignored. */
  add(segment: number, kind: number): void {
    if (segment < this.#messageNumbers.length) return;
    assert(segment === this.#messageNumbers.length, "segments are first sent in order");
    const isMessageSegment = kind === SegmentKind.last || kind === SegmentKind.more;
    this.#messageNumbers.push(isMessageSegment ? this.#completeCount + 1 : 0);
    if (kind === SegmentKind.last) this.#completeCount++;
  }

  /** Returns the number of the message that a segment belongs to; 0 for a control segment. */
  getMessageNumber(segment: number): number {
    return this.#messageNumbers[segment]!;
  }
}
