/** Faulty frame handling, for the planted bugs in `order_bugs.ts`. */

import type { Millis, ProcessId } from "../../base/process.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import {
  type Frame,
  FrameFlag,
  FrameKind,
  type GroupOutbox,
  SegmentKind,
} from "../protocol/frame.ts";
import {
  DEFAULT_GROUP_FACTORIES,
  type GroupFactories,
  type GroupOptions,
  GroupProcess,
} from "../protocol/group_process.ts";
import type { Ordering } from "../protocol/ordering/ordering.ts";
import { INITIAL_SEQUENCER } from "../protocol/ordering/sequencer_choice.ts";
import { positionCount, processAt, seqAt, writePositions } from "../protocol/positions.ts";

type AcceptedSegment = Parameters<GroupProcess["accept"]>;

/** A base class for bugs that deliver a message twice. */
class RedeliveringGroup extends GroupProcess {
  readonly #redeliver: (sender: ProcessId, seq: number) => boolean;
  /** For each sender, maps the last segment of a message to the message's number. */
  readonly #messageByLastSegment: Map<number, number>[];

  constructor(options: GroupOptions, outbox: GroupOutbox, factories?: GroupFactories) {
    const payloads = new Map<string, Uint8Array>();
    let lastDeliveryTime = 0;
    const recordingOutbox = withOverrides(outbox, {
      deliver: (sender, seq, time, payload) => {
        payloads.set(`${sender}:${seq}`, payload.slice());
        lastDeliveryTime = time;
        outbox.deliver(sender, seq, time, payload);
      },
    });
    super(options, recordingOutbox, factories);
    this.#redeliver = (sender, seq) => {
      const payload = payloads.get(`${sender}:${seq}`);
      if (payload !== undefined) outbox.deliver(sender, seq, lastDeliveryTime, payload);
      return payload !== undefined;
    };
    this.#messageByLastSegment = Array.from({ length: options.size }, () => new Map());
  }

  override accept(...segment: AcceptedSegment): void {
    super.accept(...segment);
    const [sender, seq, , kind] = segment;
    const messages = this.#messageByLastSegment[sender]!;
    if (kind === SegmentKind.last) messages.set(seq, messages.size + 1);
  }

  /**
   * Redelivers the message that ends with this segment, unless the message is still held back or
   * hasn't arrived. Returns whether it was redelivered.
   */
  protected redeliverSegment(sender: ProcessId, segmentSeq: number): boolean {
    const messageSeq = this.#messageByLastSegment[sender]!.get(segmentSeq);
    return messageSeq !== undefined && this.#redeliver(sender, messageSeq);
  }
}

/** Delivers a message again whenever a duplicate of it arrives. */
export class NoDedupGroup extends RedeliveringGroup {
  override receive(frame: Frame, now: Millis): boolean {
    if (frame.kind === FrameKind.data) {
      for (let i = 0; i < frame.timestamps.length; i++) {
        this.redeliverSegment(frame.from, frame.firstSeq + i);
      }
    }
    return super.receive(frame, now);
  }
}

/** Assigns a sequence number to every copy of a message. */
export class DoubleNumberingGroup extends RedeliveringGroup {
  readonly #self: ProcessId;
  readonly #ordering: Ordering;
  /** The last segment of each process that the sequencer has numbered. */
  readonly #lastNumberedSeqs: Float64Array;

  constructor(options: GroupOptions, outbox: GroupOutbox) {
    const orderings: Ordering[] = [];
    super(options, outbox, {
      ...DEFAULT_GROUP_FACTORIES,
      makeOrdering: (...args) => {
        orderings.push(DEFAULT_GROUP_FACTORIES.makeOrdering(...args));
        return orderings[0]!;
      },
    });
    this.#self = options.self;
    this.#ordering = orderings[0]!;
    this.#lastNumberedSeqs = new Float64Array(options.size);
  }

  override accept(...segment: AcceptedSegment): void {
    super.accept(...segment);
    const [sender, , , kind, payload] = segment;
    if (sender === INITIAL_SEQUENCER && kind === SegmentKind.order) {
      this.#redeliverRenumbered(payload);
    }
  }

  override receive(frame: Frame, now: Millis): boolean {
    if (this.#self === INITIAL_SEQUENCER && frame.kind === FrameKind.data) {
      this.#numberDuplicates(frame);
    }
    return super.receive(frame, now);
  }

  /** At the sequencer: assigns another number to each duplicate. */
  #numberDuplicates(frame: Frame): void {
    for (let i = 0; i < frame.timestamps.length; i++) {
      const seq = frame.firstSeq + i;
      // A duplicate of a message that has no number yet does no harm.
      if (!this.redeliverSegment(frame.from, seq)) continue;
      this.#ordering.multicast(SegmentKind.order, writePositions([[frame.from, seq]]));
    }
  }

  /** At the other members: redelivers each message that got a second number. */
  #redeliverRenumbered(payload: Uint8Array): void {
    for (let i = 0; i < positionCount(payload); i++) {
      const p = processAt(payload, i);
      const seq = seqAt(payload, i);
      if (seq <= this.#lastNumberedSeqs[p]!) this.redeliverSegment(p, seq);
      this.#lastNumberedSeqs[p] = Math.max(this.#lastNumberedSeqs[p]!, seq);
    }
  }
}

/** Exits once all stop markers have arrived, even if messages are still held back. */
export class EarlyStopGroup extends GroupProcess {
  /** The number of members whose stop marker hasn't been seen. */
  #unstoppedCount: number;
  #hasExited = false;

  constructor(options: GroupOptions, outbox: GroupOutbox) {
    super(options, outbox);
    this.#unstoppedCount = options.size;
  }

  override stop(now: Millis): void {
    super.stop(now);
    this.#unstoppedCount--;
  }

  override accept(...segment: AcceptedSegment): void {
    super.accept(...segment);
    const [, , , kind] = segment;
    if (kind === SegmentKind.stop) this.#unstoppedCount--;
  }

  override tick(now: Millis): void {
    if (this.#hasExited) return;
    super.tick(now);
    this.#hasExited = this.#unstoppedCount === 0;
  }

  override receive(frame: Frame, now: Millis): boolean {
    return this.#hasExited || super.receive(frame, now);
  }

  override get areAllFinished(): boolean {
    return this.#hasExited || super.areAllFinished;
  }

  override get deadline(): Millis {
    return this.#hasExited ? Infinity : super.deadline;
  }
}

/**
 * Exits once this process has delivered everything, although the other members may still be waiting
 * for acknowledgements.
 */
export class EarlyExitGroup extends GroupProcess {
  override get areAllFinished(): boolean {
    return this.isFinished;
  }
}

/** Returns whether a frame only asks for acknowledgements. */
export function isProbe({ kind, flags, timestamps, gaps }: Frame): boolean {
  return kind === FrameKind.data && (flags & FrameFlag.replyRequested) !== 0 &&
    timestamps.length === 0 && gaps.length === 0;
}
