/**
 * Reliable FIFO multicast within a fixed group, on a network that loses, duplicates and reorders.
 *
 * Each process numbers its segments 1, 2, 3... in one stream for all members. A receiver takes a
 * stream's segments in order, once each; its acknowledgement is a vector of contiguous numbers, one
 * per stream, sent to everyone with every frame. Three ways of recovery make up for the loss of any
 * frame:
 *
 * - **gap**: a receiver that sees a later segment, or hears of one, asks the origin for all that
 *   are missing, at once (negative acknowledgement);
 * - **timeout**: an origin that a member doesn't acknowledge within a measured round trip resends
 *   the first segments that member lacks, and asks for an answer;
 * - **probe**: a process that needs another's knowledge asks for it. This repairs the loss of an
 *   acknowledgement between two receivers, which the origin can't notice.
 *
 * Cf. Chang and Maxemchuk 1984 for negative acknowledgements, and Birman and Joseph 1987 for
 * stability.
 *
 * Methods by role: `receive` is input, `multicast` and `acknowledge` are commands, `tick` does what
 * is due, `deadline` says when.
 *
 * @module
 */

import { DatagramSizes } from "./datagram_size.ts";
import { Intake } from "./intake.ts";
import { IncomingStream, type SegmentHandler } from "./incoming_stream.ts";
import type { Knowledge } from "../knowledge.ts";
import { MemberLink } from "./member_link.ts";
import { RoundTrip } from "./round_trip.ts";
import { SegmentTimer } from "./segment_timer.ts";
import { OutgoingStream } from "./outgoing_stream.ts";
import { LossReport, Protection } from "./protection.ts";
import { type RepairOutbox, Repairs } from "./repairs.ts";
import type { RetainedSegments } from "./retained_segments.ts";
import type { PathState } from "../../../core/protocol/path_state.ts";
import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { LINK_LANDMARKS } from "../landmarks.ts";
import { GROUP_LIMITS, type PathOptions } from "../limits.ts";
import { AcknowledgementSchedule, PromptRequests } from "./acknowledgement_schedule.ts";
import { Frame, FrameFlag, FrameKind, type FrameOutbox } from "../frame.ts";

/** Enough for all processes' positions: 200 of them, 32 per segment. */
const RESERVED = 8;

/** A member that has acknowledged nothing for so many timeouts gets something again, even if later
 * segments could show it what it lacks. */
const MOST_TIMEOUTS = 3;

/** Attempts after which the pauses are far longer than at first. */
const MANY_RESENDS = 4;

/** One process's end of the links to all others. */
export class ReliableMulticast {
  readonly #self: ProcessId;
  readonly #size: number;
  readonly #knowledge: Knowledge;
  readonly #outbox: FrameOutbox;
  readonly #frame: Frame;
  readonly #sizes: DatagramSizes;
  /** Null if the others wouldn't understand what it says. */
  readonly #intake: Intake | null;
  readonly #losses: LossReport | null;
  readonly #protection: Protection | null;
  readonly #datagramBytes: number;
  readonly #timer: SegmentTimer;
  readonly #own: OutgoingStream;
  readonly #acknowledgement: AcknowledgementSchedule;
  readonly #prompt: PromptRequests;
  readonly #links: readonly MemberLink[];
  readonly #repairs: Repairs;
  readonly #retained: RetainedSegments | null;

  /** The arguments of the current call. */
  #handler: SegmentHandler = NOBODY;
  #now: Millis = 0;
  #clock = 0;
  #flags = 0;

  #urgent = false;
  /** Has this process got anything since it last told everybody what it has? */
  #isNewToAll = false;

  /** @param patienceMs How long acknowledgements may wait, here and everywhere else, if no
   * delivery needs them; 0 if one does.
   * @param retained Keeps what others may lack; null if nobody will ask for it.
   * @param paths What is between the processes. */
  constructor(
    self: ProcessId,
    size: number,
    knowledge: Knowledge,
    outbox: FrameOutbox,
    patienceMs: Millis = 0,
    limits = GROUP_LIMITS,
    retained: RetainedSegments | null = null,
    { fragmentBytes, datagramBytes = fragmentBytes, largerDatagrams = [], isLocal = false }:
      PathOptions = { fragmentBytes: Infinity },
  ) {
    this.#self = self;
    this.#size = size;
    this.#knowledge = knowledge;
    this.#outbox = outbox;
    this.#frame = new Frame(size);
    this.#frame.kind = FrameKind.data;
    this.#sizes = new DatagramSizes(self, size, outbox, largerDatagrams);
    this.#datagramBytes = datagramBytes;
    const knowNotices = largerDatagrams.length > 0;
    this.#intake = knowNotices ? new Intake(self, size, outbox) : null;
    this.#losses = knowNotices ? new LossReport(self, size, outbox) : null;
    this.#protection = knowNotices ? new Protection(self, size, outbox) : null;
    this.#frame.from = self;
    this.#acknowledgement = new AcknowledgementSchedule(patienceMs);
    this.#prompt = new PromptRequests(patienceMs);
    this.#timer = new SegmentTimer(patienceMs > 0);
    this.#retained = retained;
    this.#own = new OutgoingStream(self, size, limits, fragmentBytes, isLocal);
    // With parities, second copies would add little, and a loss report would count each one as a
    // datagram that was only late.
    const sendsTwice = this.#protection === null;
    const repairOutbox: RepairOutbox = {
      header: (flags) => this.#header(flags),
      send: (q, frame) => this.#send(q, frame),
    };
    const isPatient = patienceMs > 0;
    this.#repairs = new Repairs(
      this.#own,
      this.#sizes,
      limits,
      repairOutbox,
      isPatient,
      sendsTwice,
    );
    this.#links = Array.from({ length: size }, (_, q) => {
      const taker = {
        hasRoom: () => this.#handler.hasRoom(q),
        take: (seq: number, time: number, kind: number, payload: Uint8Array) =>
          this.#accept(q, seq, time, kind, payload),
      };
      const roundTrip = new RoundTrip();
      return new MemberLink(roundTrip, new IncomingStream(limits, roundTrip, taker, sendsTwice));
    });
  }

  /** Is there room in the window? If not, a multicast segment waits here. */
  get writable(): boolean {
    return this.#own.writable;
  }

  /** How many segments may be multicast, whatever the window. A few places are kept for what an
   * order must send before a message. */
  get room(): number {
    return this.#own.room - RESERVED;
  }

  /** Adds to `to` the processes whose acknowledgements keep the window closed. */
  collectAwaited(to: ProcessId[]): void {
    if (!this.#own.isBlocked) return;
    for (let q = 0; q < this.#size; q++) {
      if (this.#knowledge.acknowledged(q, this.#self) <= this.#own.stable) to.push(q);
    }
  }

  /** Takes in a round trip to q that a hello has measured.
   *
   * @param thereMs How long the way there took, plus or minus the difference between both clocks. */
  sampleRoundTrip(q: ProcessId, ms: Millis, thereMs: Millis, now: Millis): void {
    this.#links[q]!.sample(ms, now);
    this.#own.sample(q, ms, thereMs, now);
    // The window may be open now, or the path has to be measured again.
    if (this.#own.isWaiting || this.#links[q]!.isDoubtful) this.#urgent = true;
  }

  /** Whether another hello should measure the path to q now. */
  takeMeasurement(q: ProcessId, now: Millis): boolean {
    return this.#links[q]!.takeDoubt() || this.#own.takeSample(q, now);
  }

  /** Takes in what a process says about its path. Of what this one sends to itself, only sizes come
   * back: for anything else, this returns false. */
  hearOfPath(frame: Frame, now: Millis): boolean {
    const { kind, from: q } = frame;
    if (q === this.#self) {
      if (kind === FrameKind.size) this.#intake?.hear(now);
      return kind === FrameKind.size;
    }
    if (kind === FrameKind.size) this.#sizes.to(q).hear(frame.probedBytes, now);
    if (kind === FrameKind.pace) this.#own.heed(q, frame.bytesPerSecond / 1000, now);
    if (kind === FrameKind.lost) this.#protection?.hear(q, frame.lostRate, now);
    return true;
  }

  /** Segments sent again so far. */
  get retransmitted(): number {
    return this.#repairs.count;
  }

  /** The retransmission timeout towards q. */
  timeoutMs(q: ProcessId): Millis {
    return this.#links[q]!.roundTrip.timeoutMs();
  }

  /** The shortest round trip to the farthest process, as far as any is measured. */
  get roundTripMs(): Millis {
    let slowest = 0;
    for (const { roundTrip } of this.#links) {
      if (roundTrip.isMeasured) slowest = Math.max(slowest, roundTrip.shortestMs);
    }
    return slowest;
  }

  /** The paths to all members, by number; null for this process itself. */
  get paths(): (PathState | null)[] {
    return this.#links.map(({ roundTrip, repairs }, q) => {
      if (q === this.#self) return null;
      const repairRate = repairs / Math.max(1, this.#own.transmitted);
      return {
        roundTripMs: roundTrip.isMeasured ? roundTrip.shortestMs : null,
        bytesPerSecond: this.#own.bytesPerSecond(q, this.#now),
        lostRate: Math.max(repairRate, this.#protection?.lostRate(q) ?? 0),
        datagramBytes: this.#sizes.to(q).bytes,
        limitedBy: this.#own.pathTo(q).limitedBy,
      };
    });
  }

  /** How much of a message to put into the next segment, if so much of it is left. */
  cut(payloadBytes: number): number {
    return this.#own.cut(payloadBytes);
  }

  /** Multicasts a segment and returns its number. The payload must not change afterwards. It
   * leaves at the next tick that finds room in the window, together with all else due by then.
   *
   * @throws {RangeError} A million segments are waiting. */
  multicast(time: number, kind: number, payload: Uint8Array): number {
    const seq = this.#own.push(time, kind, payload);
    this.#retained?.keep(this.#self, seq, kind, payload);
    this.#knowledge.multicasted(seq);
    this.#urgent = true;
    return seq;
  }

  /** Lets everybody know what is here, if that is new, and forgets what all have. To be called every
   * now and then. */
  settle(): void {
    if (this.#isNewToAll) this.acknowledge();
    for (let p = 0; p < this.#size; p++) this.#retained?.forget(p, this.#knowledge.stable(p));
  }

  /** The next tick sends everyone the current clock, vector and flags, without delay. */
  acknowledge(): void {
    this.#acknowledgement.hurry();
    this.#urgent = true;
  }

  /** Takes in a data frame. Returns false, and changes nothing, if it acknowledges what was never
   * sent: no member of this run does. */
  receive(frame: Frame, now: Millis, handler: SegmentHandler): boolean {
    const q = frame.from;
    if (frame.acks[this.#self]! > this.#own.transmitted) return false;
    this.#handler = handler;
    this.#now = now;
    const link = this.#links[q]!;
    const acknowledgedBefore = this.#knowledge.acknowledged(q, this.#self);
    if (this.#knowledge.learn(q, frame.acks, frame.sent, frame.clock)) link.endProbing();
    if (this.#knowledge.acknowledged(q, this.#self) > acknowledgedBefore) this.#acknowledged(q);
    this.#receiveSegments(frame, link);
    this.#knowledge.settle(q);
    const acknowledged = this.#knowledge.acknowledged(q, this.#self);
    if (frame.gaps.length > 0) this.#repairs.miss(q, link, acknowledged, frame.gaps, now);
    if (frame.flags & FrameFlag.replyWanted) link.isReplyOwed = true;
    this.#urgent = true; // Any news may let a message be delivered or the window open.
    return true;
  }

  /** Takes in a parity, and what it has restored. */
  receiveParity(frame: Frame, now: Millis, handler: SegmentHandler): void {
    this.#handler = handler;
    this.#now = now;
    this.#receiveSegments(frame, this.#links[frame.from]!);
    this.#knowledge.settle(frame.from);
    this.#urgent = true;
  }

  /** Resumes where the handler had no room, if it has some now. Returns whether it did. */
  resume(now: Millis, handler: SegmentHandler): boolean {
    this.#handler = handler;
    this.#now = now;
    let hasResumed = false;
    for (const { incoming } of this.#links) {
      if (incoming.resume(now)) hasResumed = true;
    }
    return hasResumed;
  }

  /** When to call `tick` next: -Infinity for "at the end of this turn". */
  get deadline(): Millis {
    if (this.#urgent) return -Infinity;
    let deadline = Math.min(
      this.#acknowledgement.deadline,
      this.#own.deadline,
      this.#sizes.deadline,
      this.#protection?.deadline ?? Infinity,
    );
    for (let q = 0; q < this.#size; q++) deadline = Math.min(deadline, this.#links[q]!.deadline);
    return deadline;
  }

  /** Sends what is due. `clock` is what frames announce; `awaited` are the processes whose
   * knowledge this one needs to proceed. */
  tick(now: Millis, clock: number, done: boolean, awaited: readonly ProcessId[]): void {
    this.#urgent = false;
    this.#now = now;
    this.#clock = clock;
    this.#flags = done ? FrameFlag.done : 0;
    this.#transmit();
    if (this.#protection !== null && now >= this.#protection.deadline) {
      this.#protection.tick(this.#own.announcedClock(clock), now);
    }
    for (let q = 0; q < this.#size; q++) {
      if (q !== this.#self) this.#serve(q, this.#links[q]!);
    }
    this.#intake?.tick(now);
    this.#sizes.probe(now, (q, probes) => this.#links[q]!.roundTrip.timeoutMs(probes));
    for (const q of awaited) this.#probe(q);
    for (const link of this.#links) {
      if (link.probeAt <= now) link.endProbing(); // No longer awaited.
    }
  }

  // --- receiving

  #receiveSegments(frame: Frame, link: MemberLink): void {
    const { from, firstSeq, times, kinds, payloads } = frame;
    const { incoming } = link;
    this.#intake?.add(from, payloads);
    if (times.length > 0) this.#losses?.add(frame, incoming);
    for (let i = 0; i < times.length; i++) {
      const seq = firstSeq + i;
      const isNew = incoming.receive(seq, times[i]!, kinds[i]!, payloads[i]!, this.#now);
      if (!isNew) link.isReplyOwed = true;
    }
    incoming.hearOf(frame.sent, this.#now);
  }

  #accept(q: ProcessId, seq: number, time: number, kind: number, payload: Uint8Array): void {
    this.#knowledge.accept(q, seq, time);
    this.#retained?.keep(q, seq, kind, payload);
    this.#isNewToAll = true;
    this.#handler.accept(q, seq, time, kind, payload);
    this.#links[q]!.isUntold = true;
    this.#acknowledgement.accepted(this.#now, this.#slowestRoundTripMs);
  }

  /** The slowest round trip; 0 until all are measured. */
  readonly #slowestRoundTripMs = (): Millis => {
    let slowest = 0;
    for (let q = 0; q < this.#size; q++) {
      if (q === this.#self) continue;
      const { isMeasured, smoothedMs, shortestMs } = this.#links[q]!.roundTrip;
      if (!isMeasured) return 0;
      // Where no data flows, the handshake's may be the only ones, and those of a process that has just
      // started are long.
      slowest = Math.max(slowest, Math.min(smoothedMs, 2 * shortestMs));
    }
    return slowest;
  };

  get #isPatient(): boolean {
    return this.#acknowledgement.patienceMs > 0;
  }

  /** q has acknowledged more than before. */
  #acknowledged(q: ProcessId): void {
    const acknowledged = this.#knowledge.acknowledged(q, this.#self);
    const link = this.#links[q]!;
    this.#timer.stop(link, acknowledged, this.#now);
    if (acknowledged >= link.repaired) {
      // Had it been lost, the answer would have taken longer.
      const isInVain = link.roundTrip.isTooEarly(this.#now - link.repairedAt);
      if (isInVain) this.#own.pathTo(q).find(link.repairedBytes);
      link.repairedBytes = 0;
    }
    if (link.resends >= MANY_RESENDS) LINK_LANDMARKS.recoveredPace.pass();
    link.resends = 0;
    const isOwed = acknowledged < this.#own.transmitted;
    link.owedSince = isOwed ? this.#now : Infinity;
    link.resendAt = isOwed ? this.#firstResendAt(q) : Infinity;
    this.#own.arrive(q, acknowledged, this.#now);
    this.#release();
  }

  #release(): void {
    this.#own.release(this.#knowledge.stable(this.#self));
  }

  // --- sending

  /** Sends everyone what the window allows, or else an acknowledgement. */
  #transmit(): void {
    const count = this.#own.openWindow(this.#now);
    if (count === 0) {
      if (this.#now < this.#acknowledgement.deadline) return;
      if (this.#acknowledgement.isForOrigins) return this.#tellOrigins();
    }
    const { transmitted: last, stable } = this.#own;
    const first = last - count + 1;
    const isTimed = count > 0 && this.#timer.start(first, stable, this.#links, this.#now);
    const isPrompt = count > 0 && this.#isPatient &&
      this.#prompt.ask(this.#now, last, stable, this.#own.isTight, isTimed);
    const frame = this.#header(isPrompt ? FrameFlag.replyWanted : 0);
    const bytes = this.#own.fill(frame, first, last, Infinity);
    frame.datagramBytes = this.#sizes.toAll(bytes, this.#now);
    const datagramBytes = Math.max(this.#datagramBytes, frame.datagramBytes);
    this.#own.moreBytes = datagramBytes - this.#datagramBytes;
    if (this.#own.fillsPath) this.#protection?.leaveOff();
    else if (count > 0 && this.#protection !== null) {
      const datagrams = bytes / datagramBytes;
      frame.row = this.#protection.cover(datagrams, this.#slowestRoundTripMs(), this.#now);
    }
    this.#outbox.multicast(frame);
    this.#isNewToAll = false;
    this.#acknowledgement.told();
    for (let q = 0; q < this.#size; q++) {
      const link = this.#links[q]!;
      link.isReplyOwed = link.isUntold = false;
      if (count > 0 && link.resends === 0) this.#expect(q, link);
    }
    this.#links[this.#self]!.resendAt = Infinity; // It sends nothing to itself.
    if (this.#size > 1) return;
    this.#release();
    this.#urgent = this.#own.isWaiting;
  }

  /** Later segments show a member what it lacks, so the time to send again begins anew with each: but
   * not for ever. (QUIC's probe timeout, RFC 9002, section 6.2.1.) */
  #expect(q: ProcessId, link: MemberLink): void {
    if (link.owedSince === Infinity) link.owedSince = this.#now;
    const timeoutMs = this.#firstResendAt(q) - this.#now;
    link.resendAt = Math.min(this.#now + timeoutMs, link.owedSince + MOST_TIMEOUTS * timeoutMs);
  }

  /** Acknowledges only to the origins of new segments: no delivery elsewhere waits for it. */
  #tellOrigins(): void {
    this.#acknowledgement.told();
    for (const link of this.#links) {
      if (link.isUntold) link.isReplyOwed = true;
    }
  }

  /** When to resend what has just left, unless acknowledged by then. */
  #firstResendAt(q: ProcessId): Millis {
    const timeoutMs = this.#links[q]!.roundTrip.firstTimeoutMs;
    const isAsked = this.#prompt.isOpen(this.#knowledge.acknowledged(q, this.#self));
    return this.#now + timeoutMs + (isAsked ? 0 : this.#acknowledgement.patienceMs);
  }

  /** Sends a member what's due. */
  #serve(q: ProcessId, link: MemberLink): void {
    this.#repairs.serve(q, link, this.#knowledge.acknowledged(q, this.#self), this.#now);
    if (this.#now >= link.incoming.deadline) this.#ask(q, link);
    if (link.isReplyOwed) this.#send(q, this.#header());
    this.#losses?.tick(q, link.roundTrip.shortestMs, this.#now);
  }

  #probe(q: ProcessId): void {
    const link = this.#links[q]!;
    if (link.probeAt === Infinity) {
      link.probeAt = this.#now + link.roundTrip.timeoutMs();
    } else if (this.#now >= link.probeAt) {
      LINK_LANDMARKS.probed.pass();
      this.#send(q, this.#header(FrameFlag.replyWanted));
      link.probeAt = this.#now + link.roundTrip.timeoutMs(++link.probes);
    }
  }

  #ask(q: ProcessId, link: MemberLink): void {
    const frame = this.#header(FrameFlag.replyWanted);
    const lost = link.incoming.ask(this.#now, frame.gaps);
    if (frame.gaps.length === 0) return;
    this.#losses?.lose(q, lost);
    this.#send(q, frame);
    link.postponeProbe(this.#now);
  }

  /** An empty frame with everything this process knows. */
  #header(flags = 0): Frame {
    const frame = this.#frame;
    frame.clear();
    frame.flags = this.#flags | flags;
    frame.datagramBytes = 0;
    frame.row = 0;
    frame.sent = this.#own.transmitted;
    frame.clock = this.#own.announcedClock(this.#clock);
    frame.acks.set(this.#knowledge.own);
    return frame;
  }

  #send(q: ProcessId, frame: Frame): void {
    const link = this.#links[q]!;
    this.#outbox.send(q, frame);
    link.isReplyOwed = link.isUntold = false;
  }
}

/** Used before the first call. */
const NOBODY: SegmentHandler = {
  hasRoom: () => false,
  accept: () => {},
};
