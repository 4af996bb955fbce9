/**
 * The flush of a view change: each member fetches its missing segments up to the cut from other
 * members, because the original sender may have failed.
 *
 * Lamport order needs no transfers, since a message is delivered only after all members have
 * received it.
 */

import { assert } from "../../../base/assert.ts";
import { RetryTimer } from "../../../base/backoff.ts";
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
 * If a source sends nothing for this long, plus a few round trips, it may have failed, so the next
 * source is tried. The time doubles with each pass over the sources, since a queue may have grown.
 */
const SOURCE_TIMEOUT_MS: Millis = 1000;

export interface FlushOutbox {
  open(run: number, members: readonly Member[], self: ProcessId): FrameOutbox;
  close(run: number): void;
  sendViewMessage(to: ProcessId, body: ViewMessageBody): void;
}

/** This member's outstanding request for segments. */
interface SegmentRequest {
  readonly from: ProcessId;
  readonly transfer: Transfer;
  lastFrameAt: Millis;
  readonly retryTimer: RetryTimer;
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
  #request: SegmentRequest | null = null;
  #attemptCount = 0;
  #sourceTimeoutMs = SOURCE_TIMEOUT_MS;
  /** The sources tried in the current pass over all sources. */
  readonly #triedSources = new Set<ProcessId>();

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

  /**
   * Returns whether all segments up to the cut have been received. If not, requests them from one
   * source at a time.
   */
  fetchUpToCut(
    cut: readonly number[],
    sources: readonly ProcessId[],
    roundTripMs: Millis,
    now: Millis,
  ): boolean {
    if (this.#holds(cut)) return true;
    const request = this.#request;
    const isPending = request !== null && sources.includes(request.from);
    const timeoutMs = this.#sourceTimeoutMs + 4 * roundTripMs;
    if (isPending && now < request.lastFrameAt + timeoutMs) return false;
    const otherSources = sources.filter((p) => p !== this.#self);
    if (otherSources.length === 0) return false;
    this.#endRequest();
    // Track the tried sources: their order can change, so an index might pick the same dead one
    // again.
    if (otherSources.every((p) => this.#triedSources.has(p))) {
      this.#triedSources.clear();
      this.#sourceTimeoutMs = Math.min(2 * this.#sourceTimeoutMs, MAX_ROUND_TRIP_MS);
    }
    const source = otherSources.find((p) => !this.#triedSources.has(p))!;
    this.#triedSources.add(source);
    this.#attemptCount++;
    const run = transferRunNumber(this.#view, this.#self, this.#attemptCount);
    this.#request = {
      from: source,
      transfer: this.#openTransfer(run, source, this.#self, null),
      lastFrameAt: now,
      retryTimer: new RetryTimer(FIRST_RETRY_MS, MAX_RETRY_MS),
    };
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

  /** Handles a frame of a transfer. Returns undefined if no transfer has this run number. */
  receive(run: number, frame: Frame, now: Millis): boolean | undefined {
    const transfer = this.#transfers().find((candidate) => candidate.run === run);
    if (this.#request !== null && this.#request.transfer === transfer) {
      this.#request.lastFrameAt = now;
    }
    return transfer?.receive(frame, now);
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    let deadline = this.#request?.retryTimer.dueAt ?? Infinity;
    for (const transfer of this.#transfers()) deadline = Math.min(deadline, transfer.deadline);
    return deadline;
  }

  /** Drives the transfers, and repeats the outstanding request. */
  tick(now: Millis): void {
    for (const transfer of this.#transfers()) if (transfer.deadline <= now) transfer.tick(now);
    if (this.#request === null) return;
    const { from, transfer, retryTimer } = this.#request;
    if (transfer.receivedParts !== null) {
      for (const part of transfer.receivedParts) {
        const segment = decodeSegmentPart(part, this.#view.members.length);
        if (segment !== null) this.#accept(segment); // If a segment is still missing, another member is asked.
      }
      this.#endRequest();
    } else if (retryTimer.fireIfDue(now)) {
      const held = [...this.#heldSeqs];
      this.#outbox.sendViewMessage(from, { type: "want", run: transfer.run, held });
    }
  }

  close(): void {
    for (const { run } of this.#transfers()) this.#outbox.close(run);
  }

  #holds(cut: readonly number[]): boolean {
    return cut.every((seq, p) => seq <= this.#heldSeqs[p]!);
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
    return new Transfer(run, frameOutbox, this.#fragmentBytes, parts, true);
  }

  #endRequest(): void {
    if (this.#request !== null) this.#outbox.close(this.#request.transfer.run);
    this.#request = null;
  }

  #transfers(): Transfer[] {
    const transfers = this.#request === null ? [] : [this.#request.transfer];
    for (const transfer of this.#outgoingTransfers.values()) transfers.push(transfer);
    return transfers;
  }
}
