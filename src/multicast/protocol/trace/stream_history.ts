/** Translates the segment numbers of one sender's stream, which frames use, into messages. */

import { ORDER_TRAITS, type OrderTraits } from "../../../base/order_traits.ts";
import type { Order, ProcessId } from "../../../base/process.ts";
import { SegmentKind } from "../frame.ts";
import { INITIAL_SEQUENCER } from "../ordering/sequencer_choice.ts";
import { positionCount, processAt } from "../positions.ts";
import type { TracedSegment } from "./trace_event.ts";

/** This many delivered segments are kept, to name late duplicates and acknowledgements. */
export const DELIVERED_HISTORY_LENGTH = 1024;

const DELIVERABLE_KINDS: readonly TracedSegment["kind"][] = ["message", "fragment", "stop"];

export class StreamHistory {
  readonly #sender: ProcessId;
  readonly #traits: OrderTraits;
  readonly #segments = new Map<number, TracedSegment>();
  #firstSeq = 1;
  #lastSeq = 0;
  /** The first undelivered segment other than ordering metadata, or `#lastSeq + 1`. */
  #nextDeliverySeq = 1;
  #messageCount = 0;
  #fragmentCount = 0;
  /** Only the initial sequencer assigns positions before it has completed a placement report. */
  #mayAssignPositions: boolean;

  constructor(sender: ProcessId, order: Order) {
    this.#sender = sender;
    this.#traits = ORDER_TRAITS[order];
    this.#mayAssignPositions = sender === INITIAL_SEQUENCER;
  }

  /** Records the stream's next segment. */
  append(time: number, kind: number, payload: Uint8Array): TracedSegment {
    const isData = kind === SegmentKind.last || kind === SegmentKind.more;
    const segment: TracedSegment = {
      sender: this.#sender,
      kind: this.#classify(kind, payload),
      messageSeq: isData ? this.#messageCount + 1 : 0,
      fragmentIndex: isData ? this.#fragmentCount : 0,
      time: this.#traits.hasClock ? time : NaN,
    };
    if (kind === SegmentKind.more) this.#fragmentCount++;
    if (kind === SegmentKind.last) {
      this.#messageCount++;
      this.#fragmentCount = 0;
    }
    this.#segments.set(++this.#lastSeq, segment);
    this.#skipMetadata();
    return segment;
  }

  at(seq: number): TracedSegment {
    return this.#segments.get(seq) ?? {
      sender: this.#sender,
      kind: seq > this.#lastSeq ? "missing" : "old",
      messageSeq: 0,
      fragmentIndex: 0,
      time: NaN,
    };
  }

  range(firstSeq: number, count: number): TracedSegment[] {
    return Array.from({ length: count }, (_, i) => this.at(firstSeq + i));
  }

  /** Returns the segment that is being delivered. Every order delivers a stream in sequence. */
  takeDelivered(): TracedSegment {
    const segment = this.at(this.#nextDeliverySeq);
    this.#nextDeliverySeq++;
    this.#skipMetadata();
    return segment;
  }

  listUndelivered(): TracedSegment[] {
    const count = this.#lastSeq - this.#nextDeliverySeq + 1;
    return this.range(this.#nextDeliverySeq, count).filter(isDeliverable);
  }

  /** Forgets old segments, but none that is undelivered or comes after `maxSeq`. */
  prune(maxSeq: number): void {
    const lastOldSeq = Math.min(maxSeq, this.#nextDeliverySeq - 1) - DELIVERED_HISTORY_LENGTH;
    while (this.#firstSeq <= lastOldSeq) this.#segments.delete(this.#firstSeq++);
  }

  #skipMetadata(): void {
    while (this.#nextDeliverySeq <= this.#lastSeq) {
      if (isDeliverable(this.at(this.#nextDeliverySeq))) return;
      this.#nextDeliverySeq++;
    }
  }

  #classify(kind: number, payload: Uint8Array): TracedSegment["kind"] {
    if (kind === SegmentKind.last) return "message";
    if (kind === SegmentKind.more) return "fragment";
    if (kind === SegmentKind.stop) return "stop";
    if (this.#traits.hasVectorClock) return "dependencies";
    // A report and an appointment end with a position that names their sender.
    if (processAt(payload, positionCount(payload) - 1) === this.#sender) {
      this.#mayAssignPositions = true;
      return "placement";
    }
    return this.#mayAssignPositions ? "positions" : "placement";
  }
}

function isDeliverable({ kind }: TracedSegment): boolean {
  return DELIVERABLE_KINDS.includes(kind);
}
