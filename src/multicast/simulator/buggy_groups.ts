/**
 * Processes that handle frames wrongly, for the mistakes in `order_bugs.ts`.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import {
  GROUP_PARTS,
  type GroupOptions,
  type GroupParts,
  GroupProcess,
} from "../protocol/group_process.ts";
import { SEQUENCER } from "../protocol/ordering/sequencer.ts";
import { positionCount, processAt, seqAt, writePositions } from "../protocol/positions.ts";
import type { Ordering } from "../protocol/ordering/ordering.ts";
import {
  type Frame,
  FrameFlag,
  FrameKind,
  type GroupOutbox,
  SegmentKind,
} from "../protocol/frame.ts";

type AcceptedSegment = Parameters<GroupProcess["accept"]>;

/** Can redeliver what it has delivered. */
class RepeatingGroup extends GroupProcess {
  readonly #redeliver: (sender: ProcessId, seq: number) => boolean;
  /** Which message of process p each segment in `#messages[p]` completes. */
  readonly #messages: Map<number, number>[];

  constructor(options: GroupOptions, outbox: GroupOutbox, parts?: GroupParts) {
    const payloads = new Map<string, Uint8Array>();
    let clock = 0;
    const remembering = withOverrides(outbox, {
      deliver: (sender, seq, time, payload) => {
        payloads.set(`${sender}:${seq}`, payload.slice());
        clock = time;
        outbox.deliver(sender, seq, time, payload);
      },
    });
    super(options, remembering, parts);
    this.#redeliver = (sender, seq) => {
      const payload = payloads.get(`${sender}:${seq}`);
      if (payload !== undefined) outbox.deliver(sender, seq, clock, payload);
      return payload !== undefined;
    };
    this.#messages = Array.from({ length: options.size }, () => new Map());
  }

  override accept(...segment: AcceptedSegment): void {
    super.accept(...segment);
    const [sender, seq, , kind] = segment;
    const messages = this.#messages[sender]!;
    if (kind === SegmentKind.last) messages.set(seq, messages.size + 1);
  }

  /** Delivers the message that this segment completed once more, unless it is still held back or
   * hasn't come. Returns whether it was delivered. */
  protected deliverAgain(sender: ProcessId, segment: number): boolean {
    const seq = this.#messages[sender]!.get(segment);
    return seq !== undefined && this.#redeliver(sender, seq);
  }
}

/** Delivers again what it receives again. */
export class ForgetfulGroup extends RepeatingGroup {
  override receive(frame: Frame, now: Millis): boolean {
    if (frame.kind === FrameKind.data) {
      for (let i = 0; i < frame.times.length; i++) {
        this.deliverAgain(frame.from, frame.firstSeq + i);
      }
    }
    return super.receive(frame, now);
  }
}

/** Gives each copy of a message a place in the order. */
export class CopyingGroup extends RepeatingGroup {
  readonly #self: ProcessId;
  readonly #ordering: Ordering;
  /** The last segment of each process that the sequencer has numbered. */
  readonly #numbered: Float64Array;

  constructor(options: GroupOptions, outbox: GroupOutbox) {
    const orderings: Ordering[] = [];
    super(options, outbox, {
      ...GROUP_PARTS,
      makeOrdering: (...args) => {
        orderings.push(GROUP_PARTS.makeOrdering(...args));
        return orderings[0]!;
      },
    });
    this.#self = options.self;
    this.#ordering = orderings[0]!;
    this.#numbered = new Float64Array(options.size);
  }

  override accept(...segment: AcceptedSegment): void {
    super.accept(...segment);
    const [sender, , , kind, payload] = segment;
    if (sender === SEQUENCER && kind === SegmentKind.order) this.#follow(payload);
  }

  override receive(frame: Frame, now: Millis): boolean {
    if (this.#self === SEQUENCER && frame.kind === FrameKind.data) this.#numberCopies(frame);
    return super.receive(frame, now);
  }

  /** At the sequencer: whatever was received before gets another number. */
  #numberCopies(frame: Frame): void {
    for (let i = 0; i < frame.times.length; i++) {
      const seq = frame.firstSeq + i;
      // A copy of something unnumbered comes too early to do harm.
      if (!this.deliverAgain(frame.from, seq)) continue;
      this.#ordering.multicast(SegmentKind.order, writePositions([[frame.from, seq]]));
    }
  }

  /** At the others: whatever is renumbered is redelivered. */
  #follow(payload: Uint8Array): void {
    for (let i = 0; i < positionCount(payload); i++) {
      const p = processAt(payload, i);
      const seq = seqAt(payload, i);
      if (seq <= this.#numbered[p]!) this.deliverAgain(p, seq);
      this.#numbered[p] = Math.max(this.#numbered[p]!, seq);
    }
  }
}

/** Leaves once all stop markers have come, whatever is still held back. */
export class HurriedGroup extends GroupProcess {
  /** How many have not stopped, as far as this process knows. */
  #active: number;
  #hasLeft = false;

  constructor(options: GroupOptions, outbox: GroupOutbox) {
    super(options, outbox);
    this.#active = options.size;
  }

  override stop(now: Millis): void {
    super.stop(now);
    this.#active--;
  }

  override accept(...segment: AcceptedSegment): void {
    super.accept(...segment);
    const [, , , kind] = segment;
    if (kind === SegmentKind.stop) this.#active--;
  }

  override tick(now: Millis): void {
    if (this.#hasLeft) return;
    super.tick(now);
    this.#hasLeft = this.#active === 0;
  }

  override receive(frame: Frame, now: Millis): boolean {
    return this.#hasLeft || super.receive(frame, now);
  }

  override get complete(): boolean {
    return this.#hasLeft || super.complete;
  }

  override get deadline(): Millis {
    return this.#hasLeft ? Infinity : super.deadline;
  }
}

/** It ends when it has delivered everything, whether or not it hears that the others have: they
 * may only be waiting for acknowledgements. */
export class ContentGroup extends GroupProcess {
  override get complete(): boolean {
    return this.finished;
  }
}

/** Whether a frame only asks for knowledge. */
export function isProbe({ kind, flags, times, gaps }: Frame): boolean {
  return kind === FrameKind.data && (flags & FrameFlag.replyWanted) !== 0 &&
    times.length === 0 && gaps.length === 0;
}
