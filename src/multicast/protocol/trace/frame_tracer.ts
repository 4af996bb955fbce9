/**
 * Reports what a process's frames say. Every data frame repeats all acknowledgements, and hellos
 * also measure round trips, so only what has changed is reported.
 */

import { ORDER_TRAITS } from "../../../base/order_traits.ts";
import type { ProcessId } from "../../../base/process.ts";
import type { AckMatrix } from "../ack_matrix.ts";
import { type Frame, FrameFlag, FrameKind } from "../frame.ts";
import type { GroupOptions } from "../group_process.ts";
import type { StreamHistory } from "./stream_history.ts";
import type { TracedSegment, TraceStep } from "./trace_event.ts";

/** What has been reported for one direction of a link. */
class LinkReport {
  readonly acks: number[] = [];
  /** The highest timestamp or clock value. */
  time: number;
  hello: "none" | "unready" | "ready" = "none";
  /** The latest announcement of relayed acknowledgements. */
  announcedSeq = 0;
  announcedTime = 0;

  constructor(initialTime: number) {
    this.time = initialTime;
  }
}

export class FrameTracer {
  readonly #hasClock: boolean;
  /** Whether deliveries wait for announcements. */
  readonly #needsAnnouncements: boolean;
  readonly #streams: readonly StreamHistory[];
  readonly #ackMatrix: AckMatrix;
  readonly #emit: (step: TraceStep) => void;
  readonly #sent: readonly LinkReport[];
  readonly #received: readonly LinkReport[];

  constructor(
    { order, initialTime = 0, hasViewChanges = false }: GroupOptions,
    streams: readonly StreamHistory[],
    ackMatrix: AckMatrix,
    emit: (step: TraceStep) => void,
  ) {
    this.#hasClock = ORDER_TRAITS[order].hasClock;
    const { heldBy } = ORDER_TRAITS[order];
    this.#needsAnnouncements = heldBy === "all" || (heldBy === "half" && hasViewChanges);
    this.#streams = streams;
    this.#ackMatrix = ackMatrix;
    this.#emit = emit;
    this.#sent = streams.map(() => new LinkReport(initialTime));
    this.#received = streams.map(() => new LinkReport(initialTime));
  }

  /** @param peer Null for a frame to all other members. */
  onSend(peer: ProcessId | null, frame: Frame): void {
    if (frame.kind === FrameKind.hello) return this.#reportHello("send-hello", peer!, frame);
    if (this.#streams.length === 1) return;
    const { from, firstSeq, kinds, gaps } = frame;
    if (frame.kind === FrameKind.bestEffort && frame.fragmentIndex === frame.fragmentCount - 1) {
      this.#emit({ type: "send", peer, segments: [bestEffortMessage(from, frame.bestEffortSeq)] });
    }
    if (frame.kind !== FrameKind.data) return;
    if (kinds.length > 0) {
      const segments = this.#streams[from]!.range(firstSeq, kinds.length);
      // New segments always go to all members.
      this.#emit({ type: peer === null ? "send" : "retransmit", peer, segments });
    }
    const links = peer === null ? this.#sent.toSpliced(from, 1) : [this.#sent[peer]!];
    const newAcks = this.#takeNewAcks(frame, links);
    this.#reportAnnouncement("send-announcement", peer, frame, links);
    const isReply = peer !== null && isEmpty(frame) && !isProbe(frame);
    if (newAcks !== null || isReply) {
      this.#emit({ type: "send-ack", peer, segments: newAcks ?? [], time: this.#timeOf(frame) });
    }
    if (peer === null) return;
    if (gaps.length > 0) this.#emit({ type: "send-nack", peer, count: countMissing(gaps) });
    if (isProbe(frame)) this.#emit({ type: "send-probe", peer });
  }

  /** Reports what causes the process's reaction to a frame, and so must precede it. */
  beforeReceive(frame: Frame): void {
    const { kind, from: peer, firstSeq, kinds } = frame;
    if (kind === FrameKind.hello) this.#reportHello("receive-hello", peer, frame);
    if (kind !== FrameKind.parity) return;
    const isNew = countAfter(this.#ackMatrix.ownRow[peer]!, firstSeq, kinds.length) > 0;
    if (isNew) this.#emit({ type: "recover", peer, count: frame.recoveredDatagramCount });
  }

  /**
   * Reports the rest of a valid data frame, after the segments that the process has accepted.
   *
   * @param previousSeq The sender's last accepted segment before the frame.
   * @param progress How many segments the transport has accepted or buffered because of the frame.
   */
  afterReceive(frame: Frame, previousSeq: number, progress: number): void {
    const { from: peer, clock, gaps } = frame;
    this.#reportUnaccepted(frame, previousSeq, progress);
    const segments = this.#takeNewAcks(frame, [this.#received[peer]!]);
    if (segments !== null) {
      const isEarly = !this.#ackMatrix.isCompleteUpTo(peer, clock);
      this.#emit({ type: "receive-ack", peer, segments, time: this.#timeOf(frame), isEarly });
    }
    this.#reportAnnouncement("receive-announcement", peer, frame, [this.#received[peer]!]);
    if (gaps.length > 0) this.#emit({ type: "receive-nack", peer, count: countMissing(gaps) });
    if (isProbe(frame)) this.#emit({ type: "receive-probe", peer });
  }

  #reportUnaccepted(frame: Frame, previousSeq: number, progress: number): void {
    const { from: peer, firstSeq, kinds } = frame;
    const acceptedSeq = this.#ackMatrix.ownRow[peer]!;
    const duplicateCount = kinds.length - countAfter(previousSeq, firstSeq, kinds.length);
    const earlyCount = progress - (acceptedSeq - previousSeq);
    const droppedCount = countAfter(acceptedSeq, firstSeq, kinds.length) - earlyCount;
    if (duplicateCount > 0) {
      const segments = this.#streams[peer]!.range(firstSeq, duplicateCount);
      this.#emit({ type: "duplicate", segments });
    }
    if (earlyCount > 0) this.#emit({ type: "early", peer, count: earlyCount });
    if (droppedCount > 0) this.#emit({ type: "drop", peer, count: droppedCount });
  }

  #reportHello(type: "send-hello" | "receive-hello", peer: ProcessId, { flags }: Frame): void {
    const link = type === "send-hello" ? this.#sent[peer]! : this.#received[peer]!;
    const isReady = (flags & FrameFlag.done) !== 0;
    const hello = isReady ? "ready" : "unready";
    if (link.hello === hello || link.hello === "ready") return;
    link.hello = hello;
    this.#emit({ type, peer, isReady });
  }

  /** Reports an announcement if it is of a later segment, or has the time that was missing. */
  #reportAnnouncement(
    type: "send-announcement" | "receive-announcement",
    peer: ProcessId | null,
    { flags, from, safeSeq, completeTime }: Frame,
    links: readonly LinkReport[],
  ): void {
    if (!this.#needsAnnouncements || !(flags & FrameFlag.relayed) || safeSeq === 0) return;
    const segment = this.#streams[from]!.at(safeSeq);
    const isNew = ({ announcedSeq, announcedTime }: LinkReport) =>
      announcedSeq < safeSeq || announcedTime < Math.min(completeTime, segment.time);
    if (!links.some(isNew)) return;
    for (const link of links) {
      link.announcedSeq = Math.max(link.announcedSeq, safeSeq);
      link.announcedTime = Math.max(link.announcedTime, completeTime);
    }
    this.#emit({ type, peer, segment, time: this.#hasClock ? completeTime : NaN });
  }

  /** Returns the newly acknowledged segments; null if neither they nor the clock are new. */
  #takeNewAcks(frame: Frame, links: readonly LinkReport[]): TracedSegment[] | null {
    const segments: TracedSegment[] = [];
    for (const [p, seq] of frame.acks.entries()) {
      const laggingLinks = links.filter(({ acks }) => seq > (acks[p] ?? 0));
      if (p === frame.from || laggingLinks.length === 0) continue;
      for (const { acks } of laggingLinks) acks[p] = seq;
      segments.push(this.#streams[p]!.at(seq));
    }
    const { clock, timestamps, firstSeq, lastSentSeq } = frame;
    const lastTimestamp = timestamps.at(-1) ?? 0;
    // In the first datagrams of a batch, the clock only anticipates the later timestamps.
    const isPartial = timestamps.length > 0 && firstSeq + timestamps.length <= lastSentSeq;
    const time = isPartial && segments.length === 0 ? lastTimestamp : clock;
    const isClockNew = time > lastTimestamp && links.some((link) => time > link.time);
    for (const link of links) link.time = Math.max(link.time, time);
    return segments.length > 0 || isClockNew ? segments : null;
  }

  #timeOf({ clock }: Frame): number {
    return this.#hasClock ? clock : NaN;
  }
}

export function bestEffortMessage(sender: ProcessId, messageSeq: number): TracedSegment {
  return { sender, kind: "message", messageSeq, fragmentIndex: 0, time: NaN };
}

function isEmpty({ kinds, gaps }: Frame): boolean {
  return kinds.length === 0 && gaps.length === 0;
}

function isProbe(frame: Frame): boolean {
  return isEmpty(frame) && (frame.flags & FrameFlag.replyRequested) !== 0;
}

/** Returns how many of the `count` segments from `firstSeq` on come after segment `seq`. */
function countAfter(seq: number, firstSeq: number, count: number): number {
  return Math.max(0, Math.min(count, firstSeq + count - 1 - seq));
}

function countMissing(gaps: readonly number[]): number {
  let count = 0;
  for (let i = 0; i < gaps.length; i += 2) count += gaps[i + 1]! - gaps[i]! + 1;
  return count;
}
