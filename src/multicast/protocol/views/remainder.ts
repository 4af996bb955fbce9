/**
 * What is left of a view that is ending: segments that some members have and others lack, because
 * their origin has gone.
 *
 * In Lamport's order there are none: what anybody has delivered, all have.
 *
 * @module
 */

import { RetryTimer } from "../../../core/protocol/backoff.ts";
import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import type { Frame, FrameOutbox } from "../frame.ts";
import type { GroupProcess } from "../group_process.ts";
import type { Segment } from "../links/retained_segments.ts";
import { Transfer } from "./transfer.ts";
import { partsOfSegments, readSegment } from "./transfer_parts.ts";
import { type Member, positionOf, transferRunOf, type View } from "./view.ts";
import type { ViewNews } from "./view_messages.ts";

/** A request is repeated after this time, then less and less often. */
const FIRST_REQUEST_MS: Millis = 20;
const MAX_REQUEST_MS: Millis = 250;

/** A member that hasn't given anything for this long, and some round trips, may be gone: another one is
 * asked. */
const GIVE_UP_MS: Millis = 1000;

/** What transfers need from outside. */
export interface RemainderOutbox {
  open(run: number, members: readonly Member[], self: ProcessId): FrameOutbox;
  close(run: number): void;
  tell(to: ProcessId, news: ViewNews): void;
}

/** Segments on their way to this member. */
interface Request {
  readonly from: ProcessId;
  readonly transfer: Transfer;
  /** When something last came. */
  heardAt: Millis;
  readonly repeat: RetryTimer;
}

/** One member's part in completing a view. It must be frozen. */
export class Remainder {
  readonly #view: View;
  readonly #self: ProcessId;
  readonly #process: GroupProcess;
  readonly #fragmentBytes: number;
  readonly #outbox: RemainderOutbox;
  /** For each member, the last segment that is here without a gap. */
  readonly #held: number[];
  readonly #given = new Map<number, Transfer>();
  #request: Request | null = null;
  #requests = 0;
  /** The sources that have been asked since all had their turn. */
  readonly #asked = new Set<ProcessId>();

  /** What has come since the member stopped. */
  readonly #segments: Segment[] = [];

  constructor(
    view: View,
    self: ProcessId,
    process: GroupProcess,
    fragmentBytes: number,
    outbox: RemainderOutbox,
  ) {
    this.#view = view;
    this.#self = self;
    this.#process = process;
    this.#fragmentBytes = fragmentBytes;
    this.#outbox = outbox;
    this.#held = [...process.held];
  }

  /** What has come since the member stopped, and belongs to the view. */
  segmentsUpTo(cut: readonly number[]): Segment[] {
    return this.#segments.filter(({ sender, seq }) => seq <= cut[sender]!);
  }

  /** Whether everything up to this cut is here. If not, it asks one of `sources` after the other. */
  obtain(
    cut: readonly number[],
    sources: readonly ProcessId[],
    roundTripMs: Millis,
    now: Millis,
  ): boolean {
    if (cut.every((seq, p) => seq <= this.#held[p]!)) return true;
    const request = this.#request;
    const isAsked = request !== null && sources.includes(request.from);
    const patienceMs = GIVE_UP_MS + 4 * roundTripMs;
    if (isAsked && now < request.heardAt + patienceMs) return false;
    const others = sources.filter((p) => p !== this.#self);
    if (others.length === 0) return false;
    this.#endRequest();
    // The order of the sources can change, so a counter might pick the same dead one again.
    if (others.every((p) => this.#asked.has(p))) this.#asked.clear();
    const from = others.find((p) => !this.#asked.has(p))!;
    this.#asked.add(from);
    this.#requests++;
    const run = transferRunOf(this.#view, this.#self, this.#requests);
    this.#request = {
      from,
      transfer: this.#transfer(run, from, this.#self, null),
      heardAt: now,
      repeat: new RetryTimer(FIRST_REQUEST_MS, MAX_REQUEST_MS),
    };
    return false;
  }

  /** Another member asks for what comes after these segments. */
  give(member: Member, run: number, held: readonly number[]): void {
    const to = positionOf(member, this.#view.members);
    if (to === -1 || this.#given.has(run)) return;
    const parts = partsOfSegments(this.#segmentsAfter(held));
    this.#given.set(run, this.#transfer(run, this.#self, to, parts));
  }

  /** Takes in a frame of the view that was on its way when this member stopped. Nearly always, that is
   * all that it lacks. */
  catch({ from, firstSeq, kinds, payloads }: Frame): void {
    for (const [i, payload] of payloads.entries()) {
      this.#take({ sender: from, seq: firstSeq + i, kind: kinds[i]!, payload });
    }
  }

  /** Takes in a frame of a transfer. Returns undefined if there is none with this run number. */
  receive(run: number, frame: Frame, now: Millis): boolean | undefined {
    const transfer = this.#transfers().find((each) => each.run === run);
    if (this.#request !== null && this.#request.transfer === transfer) this.#request.heardAt = now;
    return transfer?.receive(frame, now);
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    const transfers = this.#transfers().map(({ deadline }) => deadline);
    return Math.min(this.#request?.repeat.at ?? Infinity, ...transfers);
  }

  /** Asks and gives. */
  tick(now: Millis): void {
    for (const transfer of this.#transfers()) if (transfer.deadline <= now) transfer.tick(now);
    if (this.#request === null) return;
    const { from, transfer, repeat } = this.#request;
    if (transfer.received !== null) {
      for (const part of transfer.received) {
        const segment = readSegment(part, this.#view.members.length);
        if (segment !== null) this.#take(segment); // If any is missing then, another member is asked.
      }
      this.#endRequest();
    } else if (repeat.due(now)) {
      this.#outbox.tell(from, { type: "want", run: transfer.run, held: this.#held });
    }
  }

  /** Ends all transfers. */
  close(): void {
    for (const { run } of this.#transfers()) this.#outbox.close(run);
  }

  #take(segment: Segment): void {
    const { sender, seq } = segment;
    if (seq !== (this.#held[sender] ?? Infinity) + 1) return;
    this.#held[sender] = seq;
    this.#segments.push(segment);
  }

  *#segmentsAfter(held: readonly number[]): Generator<Segment> {
    yield* this.#process.segmentsAfter(held);
    for (const segment of this.#segments) {
      if (segment.seq > (held[segment.sender] ?? 0)) yield segment;
    }
  }

  #transfer(
    run: number,
    giver: ProcessId,
    receiver: ProcessId,
    parts: Iterable<Uint8Array> | null,
  ): Transfer {
    const pair = [this.#view.members[giver]!, this.#view.members[receiver]!];
    const frames = this.#outbox.open(run, pair, parts === null ? 1 : 0);
    return new Transfer(run, frames, this.#fragmentBytes, parts, true);
  }

  #endRequest(): void {
    if (this.#request !== null) this.#outbox.close(this.#request.transfer.run);
    this.#request = null;
  }

  #transfers(): Transfer[] {
    return [...(this.#request === null ? [] : [this.#request.transfer]), ...this.#given.values()];
  }
}
