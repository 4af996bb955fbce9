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
  /** The run number of its frames. */
  readonly run: number;
  /** Its members. `before` counts each member's messages in earlier views. */
  readonly members: readonly {
    readonly process: ProcessId;
    readonly earlierMessageCount: number;
  }[];
}

export interface GroupObserver extends NetworkObserver {
  /** Called each time a process installs a view. */
  viewInstalled(view: ObservedView): void;
}

type FlightStart = Omit<Flight, "arrivedAt" | "outcome">;

/**
 * The transmission of one or more pieces of a message over a link. The first transmission covers
 * all pieces; a duplicate or retransmission covers those sent at the same instant. A flight arrives
 * with its last piece, and fails if any piece does.
 */
class RecordedFlight {
  readonly #start: FlightStart;
  readonly #isFirst: boolean;
  #position = -1;
  #hasLastPiece = false;
  /** The number of pieces in flight. */
  #inFlightCount = 0;
  #arrivedAt: Millis | null = null;
  #outcome: FlightOutcome = "underway";

  constructor(start: FlightStart) {
    this.#start = start;
    this.#isFirst = !start.isRetransmission && !start.isDuplicate;
  }

  /** Returns whether a piece that is sent now belongs to this flight. */
  accepts(piece: MessagePiece, now: Millis): boolean {
    const { sender, seq, sentAt } = this.#start;
    if (piece.sender !== sender || piece.seq !== seq) return false;
    // A new view resends the whole message, which starts a new flight.
    if (piece.position - this.#position > MAX_FRAGMENTS) return false;
    return piece.position > this.#position && (this.#isFirst || sentAt === now);
  }

  add({ position, isLast }: MessagePiece): void {
    this.#position = position;
    this.#hasLastPiece ||= isLast;
    this.#inFlightCount++;
  }

  /** Records the outcome of one piece. */
  settle(outcome: Exclude<FlightOutcome, "underway">, now: Millis): void {
    this.#inFlightCount--;
    if (this.#outcome !== "underway") return; // Another piece has already decided the outcome.
    const isWaiting = this.#inFlightCount > 0 || (this.#isFirst && !this.#hasLastPiece);
    if (outcome === "arrived" && isWaiting) return;
    this.#outcome = outcome;
    if (outcome === "arrived" || outcome === "unheard") this.#arrivedAt = now;
  }

  toFlight(): Flight {
    return { ...this.#start, arrivedAt: this.#arrivedAt, outcome: this.#outcome };
  }
}

/** A datagram with copies in flight, and the flight of each of its pieces. */
interface TrackedDatagram {
  readonly datagram: SentDatagram;
  readonly sentAt: Millis;
  readonly pieces: readonly MessagePiece[];
  readonly original: readonly RecordedFlight[];
  readonly duplicate: readonly RecordedFlight[];
  /** The number of copies still in flight. */
  copiesInFlight: number;
}

export class NetworkRecorder implements GroupObserver {
  readonly #maxFlights: number;
  readonly #pieces: PieceDecoder;
  readonly #flights: RecordedFlight[] = [];
  #omittedCount = 0;
  readonly #faults: TracedFault[] = [];
  #healedAt: Millis | null = null;
  /** By datagram number. */
  readonly #trackedDatagrams = new Map<number, TrackedDatagram>();
  /** The position of the last piece sent over each link. */
  readonly #lastSentPositions = new Map<number, number>();
  /**
   * The pieces that have arrived over each link, and the number of parity datagrams per FEC row.
   */
  readonly #arrivedPositions = new Map<number, Set<number>>();
  readonly #parityCounts = new Map<string, number>();
  /** The latest flight of each kind over each link; it may not have all its pieces yet. */
  readonly #latestFlights = new Map<number, RecordedFlight>();

  /** Keeps the first `maxFlights` flights and only counts the rest. */
  constructor(
    { order, processes: size }: Pick<OrderSimulationOptions, "order" | "processes">,
    maxFlights = MAX_FLIGHTS,
  ) {
    this.#maxFlights = maxFlights;
    this.#pieces = new PieceDecoder(order, size);
  }

  /** Returns the trace so far. */
  trace(): NetworkTrace {
    return {
      flights: this.#flights.map((flight) => flight.toFlight()),
      left: this.#omittedCount,
      faults: [...this.#faults],
      healedAt: this.#healedAt,
    };
  }

  viewInstalled(view: ObservedView): void {
    this.#pieces.addView(view);
  }

  onSend(datagram: SentDatagram, now: Millis): void {
    const link = linkKey(datagram);
    const pieces = this.#pieces.read(datagram.bytes);
    if (pieces.length === 0) return;
    const original: RecordedFlight[] = [];
    const duplicate: RecordedFlight[] = [];
    for (const piece of pieces) {
      if (piece.coveredIndex !== null) continue;
      const isRetransmission = piece.position <= (this.#lastSentPositions.get(link) ?? 0);
      if (!isRetransmission) this.#lastSentPositions.set(link, piece.position);
      original.push(this.#addToFlight(datagram, piece, isRetransmission, false, now));
      if (datagram.outcome !== "doubled") continue;
      duplicate.push(this.#addToFlight(datagram, piece, isRetransmission, true, now));
    }
    const { number, outcome } = datagram;
    if (outcome === "cut" || outcome === "lost") {
      for (const flight of original) flight.settle(outcome, now);
    } else {
      const copiesInFlight = outcome === "doubled" ? 2 : 1;
      this.#trackedDatagrams.set(number, {
        datagram,
        sentAt: now,
        pieces,
        original,
        duplicate,
        copiesInFlight,
      });
    }
  }

  onOutcome(number: number, isDuplicate: boolean, fate: CopyOutcome, now: Millis): void {
    const tracked = this.#trackedDatagrams.get(number);
    if (tracked === undefined) return; // The datagram carries no message.
    if (--tracked.copiesInFlight === 0) this.#trackedDatagrams.delete(number);
    const flights = isDuplicate ? tracked.duplicate : tracked.original;
    for (const flight of flights) flight.settle(fate, now);
    if (fate === "arrived") this.#recordArrival(tracked, now);
  }

  onSlowProcess(process: ProcessId, end: Millis): void {
    this.#faults.push({ kind: "slow", process, links: [], at: 0, end });
  }

  onFaultStart(fault: Fault): void {
    const { kind, at, end } = fault;
    this.#faults.push({
      kind,
      process: "process" in fault ? fault.process : null,
      links: "links" in fault ? fault.links : [],
      at: at / 1000,
      end: end === Infinity ? null : end / 1000,
    });
  }

  onHeal(now: Millis): void {
    this.#healedAt = now;
  }

  /**
   * Records an arrival. Parity datagrams recover the missing pieces of their FEC row once their
   * number reaches that of the missing datagrams.
   */
  #recordArrival({ datagram, sentAt, pieces }: TrackedDatagram, now: Millis): void {
    const link = linkKey(datagram);
    const arrived = this.#arrivedPositions.getOrInsertComputed(link, () => new Set());
    const missing = pieces.filter(({ position }) => !arrived.has(position));
    if (pieces[0]!.coveredIndex !== null) {
      const row = `${link} ${pieces[0]!.position}`;
      const parities = (this.#parityCounts.get(row) ?? 0) + 1;
      this.#parityCounts.set(row, parities);
      if (new Set(missing.map(({ coveredIndex }) => coveredIndex)).size > parities) return;
      for (const piece of missing) {
        this.#addToFlight(datagram, piece, true, false, sentAt).settle("arrived", now);
      }
    }
    for (const { position } of missing) arrived.add(position);
  }

  /** Adds a piece to the flight of the preceding pieces, or to a new flight. */
  #addToFlight(
    datagram: SentDatagram,
    piece: MessagePiece,
    isRetransmission: boolean,
    isDuplicate: boolean,
    now: Millis,
  ): RecordedFlight {
    const kind = 4 * linkKey(datagram) + 2 * Number(isRetransmission) + Number(isDuplicate);
    let flight = this.#latestFlights.get(kind);
    if (flight === undefined || !flight.accepts(piece, now)) {
      const { from, to } = datagram;
      const { sender, seq } = piece;
      const start = { from, to, sender, seq, sentAt: now };
      flight = new RecordedFlight({ ...start, isRetransmission, isDuplicate });
      this.#latestFlights.set(kind, flight);
      if (this.#flights.length < this.#maxFlights) this.#flights.push(flight);
      else this.#omittedCount++;
    }
    flight.add(piece);
    return flight;
  }
}

function linkKey({ from, to }: SentDatagram): number {
  return from * MAX_PROCESSES + to;
}

/** The recorder decodes as a nonexistent member, because a reader rejects datagrams from itself. */
const NO_MEMBER: ProcessId = -1;

/** A fragment of a message, or a whole unfragmented message. */
export interface MessagePiece {
  readonly sender: ProcessId;
  readonly seq: number;
  /** Increases in the order in which the sender first sent its pieces. */
  readonly position: number;
  readonly isLast: boolean;
  /**
   * In a parity datagram, the index of the covered datagram that carries the piece; otherwise null.
   */
  readonly coveredIndex: number | null;
}

/** Decodes a simulated group's datagrams as they are sent. */
export class PieceDecoder {
  readonly #order: Order;
  /** By run number. */
  readonly #views = new Map<number, ViewDecoder>();
  /** Caches the last datagram, because a multicast sends the same bytes to many receivers. */
  #cachedBytes: Uint8Array | null = null;
  #pieces: readonly MessagePiece[] = [];

  /** @param size The initial number of processes. */
  constructor(order: Order, size: number) {
    this.#order = order;
    const members = Array.from(
      { length: size },
      (_, process) => ({ process, earlierMessageCount: 0 }),
    );
    this.addView({ run: SIMULATED_RUN, members });
  }

  /** Starts decoding the frames of another view. */
  addView(view: ObservedView): void {
    if (this.#views.has(view.run)) return;
    this.#views.set(view.run, new ViewDecoder(view, this.#order, this.#views.size));
  }

  /** Returns the message pieces in a datagram, if any. */
  read(bytes: Uint8Array): readonly MessagePiece[] {
    if (bytes === this.#cachedBytes) return this.#pieces;
    this.#cachedBytes = bytes;
    this.#pieces = isViewDatagram(bytes) ? [] : this.#readFrame(bytes);
    return this.#pieces;
  }

  #readFrame(bytes: Uint8Array): readonly MessagePiece[] {
    // Most frames belong to the latest view. State transfer frames belong to no view.
    for (const view of [...this.#views.values()].reverse()) {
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
  readonly #reader: DatagramReader;
  readonly #frame: Frame;
  readonly #streams: readonly SegmentedMessages[];
  /** The position of the view's first piece. */
  readonly #firstPosition: number;

  constructor({ run, members }: ObservedView, order: Order, earlierViewCount: number) {
    const size = members.length;
    this.#members = members;
    this.#reader = new DatagramReader(run, NO_MEMBER, size, highestSegmentKind(order));
    this.#frame = new Frame(size);
    this.#streams = members.map(() => new SegmentedMessages());
    this.#firstPosition = earlierViewCount * MAX_SEGMENTS_PER_VIEW;
  }

  /** Returns the pieces in a frame; null if the frame belongs to another view. */
  read(bytes: Uint8Array): readonly MessagePiece[] | null {
    const result = this.#reader.read(bytes, this.#frame);
    if (result === "other run") return null;
    return result === "frame" ? this.#collectPieces() : [];
  }

  #collectPieces(): MessagePiece[] {
    const { kind, from, firstSeq, kinds, segmentCounts } = this.#frame;
    const { process: sender, earlierMessageCount } = this.#members[from]!;
    if (kind === FrameKind.bestEffort) return [this.#bestEffortPiece(sender)];
    const stream = this.#streams[from]!;
    const isParity = kind === FrameKind.parity;
    const covered = isParity
      ? segmentCounts.flatMap((count, i) => Array<number>(count).fill(i))
      : null;
    if (!isParity) {
      for (const [i, segmentKind] of kinds.entries()) stream.add(firstSeq + i, segmentKind);
    }
    const pieces: MessagePiece[] = [];
    for (let i = 0; i < (covered ?? kinds).length; i++) {
      const segment = firstSeq + i;
      const seq = stream.getMessageNumber(segment);
      const isLast = stream.isLast(segment);
      const position = this.#firstPosition + segment;
      if (seq === 0) continue;
      pieces.push({
        sender,
        seq: earlierMessageCount + seq,
        position,
        isLast,
        coveredIndex: covered?.[i] ?? null,
      });
    }
    return pieces;
  }

  #bestEffortPiece(sender: ProcessId): MessagePiece {
    const { bestEffortSeq, fragmentIndex, fragmentCount } = this.#frame;
    const position = bestEffortSeq * MAX_FRAGMENTS + fragmentIndex;
    const isLast = fragmentIndex === fragmentCount - 1;
    return { sender, seq: bestEffortSeq, position, isLast, coveredIndex: null };
  }
}

/** Maps one process's segments to its messages. */
class SegmentedMessages {
  /** The message number of each segment, or 0 for a control segment. Segments count from 1. */
  readonly #messages: number[] = [0];
  readonly #kinds: number[] = [0];
  /** The number of complete messages. */
  #completeCount = 0;

  /** Adds the next segment. Retransmitted segments are ignored. */
  add(segment: number, kind: number): void {
    if (segment < this.#messages.length) return;
    assert(segment === this.#messages.length, "segments are first sent in order");
    const isMessageSegment = kind === SegmentKind.last || kind === SegmentKind.more;
    this.#messages.push(isMessageSegment ? this.#completeCount + 1 : 0);
    this.#kinds.push(kind);
    if (kind === SegmentKind.last) this.#completeCount++;
  }

  /** Returns the number of the message that a segment belongs to; 0 for a control segment. */
  getMessageNumber(segment: number): number {
    return this.#messages[segment]!;
  }

  /** Returns whether the segment is the last of its message. */
  isLast(segment: number): boolean {
    return this.#kinds[segment] === SegmentKind.last;
  }
}
