/**
 * The flush of a view change: each member fetches its missing segments up to the cut from other
 * members, because the original sender may have failed. Each stream comes from one source, and
 * different sources are asked in parallel.
 *
 * Lamport order needs no transfers, since a message is delivered only after all members have
 * received it.
 */

import { assert } from "../../../base/assert.ts";
import { RetryTimer } from "../../../base/backoff.ts";
import { indicesWhere } from "../../../base/indices.ts";
import type { Millis, ProcessId } from "../../../base/process.ts";
import type { Frame, FrameOutbox } from "../frame.ts";
import type { GroupProcess } from "../group_process.ts";
import type { Segment } from "../transport/retained_segments.ts";
import { MAX_ROUND_TRIP_MS } from "./failure_detector.ts";
import { Transfer } from "./transfer.ts";
import { decodeSegmentPart, encodeSegmentParts } from "./transfer_encoding.ts";
import {
  isTransferRunNumber,
  type Member,
  positionOf,
  transferRunNumber,
  type View,
} from "./view.ts";
import type { ViewMessageBody } from "./view_messages.ts";

const FIRST_RETRY_MS: Millis = 20;
const MAX_RETRY_MS: Millis = 250;

/**
 * If a source sends nothing new for this long, plus a few round trips, it may have failed, so the
 * next source is asked too. The time doubles whenever an unfinished request is replaced, since a
 * queue may have grown.
 */
const SOURCE_TIMEOUT_MS: Millis = 1000;

export interface FlushOutbox {
  open(run: number, members: readonly Member[], self: ProcessId): FrameOutbox;
  close(run: number): void;
  sendViewMessage(to: ProcessId, body: ViewMessageBody): void;
}

/** Returns the members that may have p's stream up to the cut, in order of preference. */
export type SourcesOf = (p: ProcessId) => readonly ProcessId[];

/** A request to one source. */
interface SegmentRequest {
  /** Counts this member's requests from 1. */
  readonly attempt: number;
  /** For each stream, the segments after this one are requested. */
  readonly afterSeqs: readonly number[];
  readonly transfer: Transfer;
  readonly timeoutMs: Millis;
  readonly retryTimer: RetryTimer;
  /** The transfer's progress at the last tick, and when it last changed. */
  progress: number;
  progressAt: Millis;
}

/** One member's part in the flush of a view. The member's `GroupProcess` must be frozen. */
export class Flush {
  readonly #view: View;
  readonly #self: ProcessId;
  readonly #process: GroupProcess;
  readonly #fragmentBytes: number;
  readonly #outbox: FlushOutbox;
  /** For each member, the last segment received in sequence. */
  readonly #heldSeqs: number[];
  readonly #outgoingTransfers = new Map<number, Transfer>();
  /**
   * The latest request to each source. It outlives a suspicion of the source, which may be false. A
   * finished one stays open too, since the source retransmits until it gets an acknowledgement.
   */
  readonly #requests = new Map<ProcessId, SegmentRequest>();
  #attemptCount = 0;

  /** The segments received since the freeze. */
  readonly #lateSegments: Segment[] = [];

  constructor(
    view: View,
    self: ProcessId,
    process: GroupProcess,
    fragmentBytes: number,
    outbox: FlushOutbox,
  ) {
    this.#view = view;
    this.#self = self;
    this.#process = process;
    this.#fragmentBytes = fragmentBytes;
    this.#outbox = outbox;
    this.#heldSeqs = [...process.heldSeqs];
  }

  /** Returns the segments up to the cut that were received since the freeze. */
  segmentsUpTo(cut: readonly number[]): Segment[] {
    assert(this.#holds(cut), "a member ends a view with all segments up to the cut");
    return this.#lateSegments.filter(({ sender, seq }) => seq <= cut[sender]!);
  }

  /** Returns whether all segments up to the cut have been received. If not, requests them. */
  fetchUpToCut(
    cut: readonly number[],
    sourcesOf: SourcesOf,
    roundTripMs: Millis,
    now: Millis,
  ): boolean {
    if (this.#holds(cut)) return true;
    const missingStreams = indicesWhere(cut, (seq, p) => seq > this.#heldSeqs[p]!);
    const streamsBySource = Map.groupBy(
      missingStreams,
      (p) => this.#chooseSource(sourcesOf(p), roundTripMs, now),
    );
    for (const [source, streams] of streamsBySource) {
      if (source === null) continue;
      // Skip the other streams, or several sources would send the same segments.
      const afterSeqs = this.#heldSeqs.map((seq, p) =>
        streams.includes(p) ? seq : Math.max(seq, cut[p]!)
      );
      this.#startRequest(source, afterSeqs, now);
    }
    return false;
  }

  /** Handles another member's request for the segments after `heldSeqs`. */
  serve(member: Member, run: number, heldSeqs: readonly number[]): void {
    const to = positionOf(member, this.#view.members);
    if (to === -1 || heldSeqs.length !== this.#heldSeqs.length) return;
    // Any other run number may belong to a view, whose channel the transfer would replace.
    if (!isTransferRunNumber(run, this.#view, to) || this.#outgoingTransfers.has(run)) return;
    const parts = encodeSegmentParts(this.#segmentsAfter(heldSeqs));
    this.#outgoingTransfers.set(run, this.#openTransfer(run, this.#self, to, parts));
  }

  /**
   * Handles a frame of the view that was in flight when this member froze. Such frames nearly
   * always complete the cut.
   */
  receiveLateFrame({ from, firstSeq, kinds, payloads }: Frame): void {
    for (const [i, payload] of payloads.entries()) {
      this.#accept({ sender: from, seq: firstSeq + i, kind: kinds[i]!, payload });
    }
  }

  /** Returns the transfer with this run number, if any. */
  findTransfer(run: number): Transfer | undefined {
    return this.#transfers().find((transfer) => transfer.run === run);
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    let deadline = Infinity;
    for (const { transfer, retryTimer } of this.#requests.values()) {
      if (!transfer.hasReceivedAll) deadline = Math.min(deadline, retryTimer.dueAt);
    }
    for (const transfer of this.#transfers()) deadline = Math.min(deadline, transfer.deadline);
    return deadline;
  }

  /** Drives the transfers, and repeats the outstanding requests. */
  tick(now: Millis): void {
    for (const transfer of this.#transfers()) if (transfer.deadline <= now) transfer.tick(now);
    for (const [source, request] of this.#requests) {
      const { afterSeqs, transfer, retryTimer } = request;
      if (transfer.progress > request.progress) request.progressAt = now;
      request.progress = transfer.progress;
      for (const part of transfer.takeParts()) {
        const segment = decodeSegmentPart(part, this.#view.members.length);
        if (segment !== null) this.#accept(segment); // If a segment is still missing, another member is asked.
      }
      if (!transfer.hasReceivedAll && retryTimer.fireIfDue(now)) {
        this.#outbox.sendViewMessage(source, { type: "want", run: transfer.run, held: afterSeqs });
      }
    }
  }

  close(): void {
    for (const { run } of this.#transfers()) this.#outbox.close(run);
  }

  #holds(cut: readonly number[]): boolean {
    return cut.every((seq, p) => seq <= this.#heldSeqs[p]!);
  }

  /** Returns the source that was asked least recently, or null while one of them may still answer. */
  #chooseSource(sources: readonly ProcessId[], roundTripMs: Millis, now: Millis): ProcessId | null {
    const isAnswering = (source: ProcessId): boolean => {
      const request = this.#requests.get(source);
      return request !== undefined && !request.transfer.hasReceivedAll &&
        now < request.progressAt + request.timeoutMs + 4 * roundTripMs;
    };
    if (sources.some(isAnswering)) return null;
    const lastAttempt = (source: ProcessId): number => this.#requests.get(source)?.attempt ?? 0;
    const otherSources = sources.filter((p) => p !== this.#self);
    return otherSources.sort((p, q) => lastAttempt(p) - lastAttempt(q))[0] ?? null;
  }

  /** Opens a request, in place of the previous one to this source. */
  #startRequest(source: ProcessId, afterSeqs: readonly number[], now: Millis): void {
    const previous = this.#requests.get(source);
    const timeoutMs = previous === undefined || previous.transfer.hasReceivedAll
      ? SOURCE_TIMEOUT_MS
      : Math.min(2 * previous.timeoutMs, MAX_ROUND_TRIP_MS);
    const run = this.#nextRunNumber();
    if (previous !== undefined) this.#outbox.close(previous.transfer.run);
    this.#requests.set(source, {
      attempt: this.#attemptCount,
      afterSeqs,
      transfer: this.#openTransfer(run, source, this.#self, null),
      timeoutMs,
      retryTimer: new RetryTimer(FIRST_RETRY_MS, MAX_RETRY_MS),
      progress: 0,
      progressAt: now,
    });
  }

  /** Run numbers wrap around, so this skips those that are in use. */
  #nextRunNumber(): number {
    while (true) {
      const run = transferRunNumber(this.#view, this.#self, ++this.#attemptCount);
      if (this.findTransfer(run) === undefined) return run;
    }
  }

  #accept(segment: Segment): void {
    const { sender, seq } = segment;
    if (sender === this.#self) return; // This member has all segments that it has really sent.
    if (seq !== (this.#heldSeqs[sender] ?? Infinity) + 1) return;
    this.#heldSeqs[sender] = seq;
    this.#lateSegments.push(segment);
  }

  *#segmentsAfter(heldSeqs: readonly number[]): Generator<Segment> {
    yield* this.#process.segmentsAfter(heldSeqs);
    for (const segment of this.#lateSegments) {
      if (segment.seq > (heldSeqs[segment.sender] ?? 0)) yield segment;
    }
  }

  #openTransfer(
    run: number,
    provider: ProcessId,
    receiver: ProcessId,
    parts: Iterable<Uint8Array> | null,
  ): Transfer {
    const endpoints = [this.#view.members[provider]!, this.#view.members[receiver]!];
    const frameOutbox = this.#outbox.open(run, endpoints, parts === null ? 1 : 0);
    const peer = parts === null ? provider : receiver;
    return new Transfer(run, peer, frameOutbox, this.#fragmentBytes, parts, true);
  }

  #transfers(): Transfer[] {
    const transfers = Array.from(this.#requests.values(), ({ transfer }) => transfer);
    for (const transfer of this.#outgoingTransfers.values()) transfers.push(transfer);
    return transfers;
  }
}
