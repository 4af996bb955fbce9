/**
 * Chooses whether UDP or TCP carries the new segments of this process's stream. A backlog overflows
 * a UDP socket's small buffer, whereas TCP's buffers grow. But TCP is slower for single messages,
 * it may be blocked, and random loss on a long path throttles most of its congestion controls.
 *
 * ```text
 * on UDP, when the window is full for a round trip:    connect, then switch to TCP
 * on TCP, after a while with little traffic:           switch to UDP
 * on a failure, a stall, or random loss far away:      switch to UDP, and suspend TCP
 * if UDP stalls too, once the stream moves again:      end the suspension
 * when a backlog's rate hasn't grown for two periods:  record it as this carrier's rate;
 *                                                      use UDP only if its rate is clearly higher
 * ```
 *
 * Only measured rates are compared. UDP gets a trial if the connections don't need their larger
 * buffers, since a slow connection doesn't tell random loss from a bottleneck. While a member is
 * silent on UDP too, it is busy or paused, and its connection counts as neither stalled nor slow.
 *
 * The stream moves at the pace of its slowest path, so one carrier serves all members. A wrong
 * choice costs only time: segments stay queued until they are acknowledged. But in a total order,
 * all later messages of the group wait while UDP repeats the megabytes that were in the connections.
 *
 * TCP controls congestion itself. Its window here only keeps the backlog out of the connections,
 * where it would add latency and take memory.
 */

import { Backoff } from "../../../base/backoff.ts";
import type { Millis } from "../../../base/process.ts";
import { CARRIER_COVERAGE } from "../coverage.ts";
import type { TcpOutbox } from "../frame.ts";
import type { LimitingFactor } from "./congestion_control.ts";
import type { OutgoingStream } from "./outgoing_stream.ts";

/** A backlog stays on UDP until it has lasted this long, and a round trip. */
const MIN_BACKLOG_MS: Millis = 20;

/**
 * With more senders, each has so small a share that TCP is no faster, and the connections cost an
 * encrypted handshake for each pair.
 */
const MAX_SENDERS = 20;

/**
 * A round lasts the longest round trip, but at least this long. Busy processes acknowledge in
 * bursts, and a rate that is measured over less time would inflate the window.
 */
const MIN_ROUND_MS: Millis = 100;

/** A carrier's rate is measured over this many rounds, but at least this long. */
const ROUNDS_PER_PERIOD = 3;
const MIN_PERIOD_MS: Millis = 500;

/**
 * A connection's slow start takes about this many round trips. A pause in a backlog keeps the
 * connections for as long, and at least for a period.
 */
const SLOW_START_ROUND_TRIPS = 16;

/** A connection has stalled if nothing is acknowledged for this long, and for a period. */
const MIN_STALL_MS: Millis = 1000;

/** A process counts as paused after this many rounds of silence. It answers a hello each round. */
const SILENT_ROUNDS = 2;

/** A rate that grows by this factor from one period to the next is still in slow start. */
const GROWTH_FACTOR = 1.5;

/** UDP takes over only if it is faster by this factor. */
const SWITCH_FACTOR = 1.25;

/** A measured rate of UDP is valid for this long. */
const UDP_RATE_TTL_MS: Millis = 60_000;

/** How long TCP is suspended. The time doubles until TCP has proved to be fast enough. */
const FIRST_SUSPENSION_MS: Millis = 10_000;
const MAX_SUSPENSION_MS: Millis = 300_000;

/** TCP's window is this multiple of the bandwidth-delay product. */
const WINDOW_GAIN = 2;

/** The multiple in slow start, where TCP's rate runs a round ahead of the measured one. */
const START_WINDOW_GAIN = 4;

/**
 * Busy processes inflate even the minimum round trip by about this much. A window that covered it
 * would let the fastest sender take ever more of their time.
 */
const PROCESSING_MS: Millis = 5;

/**
 * Instead, the senders get equal shares of this much for processing, which makes batches large
 * enough. A slow stream gets only a round's worth.
 */
const PROCESSING_BYTES = 320 * 1024;

/** A batch is acknowledged by every member to every other, so a share is never smaller than this. */
const MIN_PROCESSING_SHARE_BYTES = 128 * 1024;

/** After a round with a full window and a lower rate, the window keeps this fraction of its size. */
const WINDOW_DECAY = 7 / 8;

/** Twice the largest send buffer that Linux gives a connection by default. */
const MAX_WINDOW_BYTES = 8 * 2 ** 20;

export interface CarrierContext {
  readonly tcp: Omit<TcpOutbox, "multicast">;
  readonly stream: Pick<
    OutgoingStream,
    | "stableBytes"
    | "hasUnstable"
    | "isWindowFull"
    | "hasManySegmentsInFlight"
    | "udpWindowBytes"
    | "smallWindowBytes"
    | "usesTcp"
    | "switchToTcp"
    | "switchToUdp"
  >;
  readonly receiverCount: number;
  /** Returns the number of members that share the receivers, where that is known; 1 by default. */
  senderCount?(): number;
  /** Returns the longest of the minimum round trips. */
  roundTripMs(): Millis;
  /** Returns the latest time at which any of the members that hold back the stream was heard. */
  slowestHeardAt(): Millis;
  /** Called after each round on TCP. */
  onTcpRound(factor: LimitingFactor): void;
  /** Called after each switch to UDP. */
  onRewind(): void;
}

/** Measures the stream's rate from a starting point. */
class Interval {
  startedAt: Millis;
  readonly startBytes: number;

  constructor(stableBytes: number, now: Millis) {
    this.startedAt = now;
    this.startBytes = stableBytes;
  }

  /** Leaves this much time out of the measurement. */
  skip(ms: Millis): void {
    this.startedAt += ms;
  }

  /** Returns bytes per millisecond. */
  rate(stableBytes: number, now: Millis): number {
    return (stableBytes - this.startBytes) / (now - this.startedAt);
  }
}

export class CarrierSelector {
  readonly #context: CarrierContext;
  readonly #suspension = new Backoff(FIRST_SUSPENSION_MS, MAX_SUSPENSION_MS);
  #suspendedUntil: Millis = -Infinity;
  /** Whether a stall has suspended TCP, and nothing has been acknowledged since. */
  #isSuspendedForStall = false;
  /** Whether a backlog has needed the connections, and they haven't been found closed since. */
  #hasConnected = false;

  /** When the backlog began; Infinity if there is none, and UDP carries the stream. */
  #backlogSince: Millis = Infinity;
  #round = new Interval(0, 0);
  #period = new Interval(0, 0);
  /** Whether the window has been full in this round, and in each earlier round of this period. */
  #wasFullInRound = false;
  #wasFullInPeriod = true;
  /** When the stream last had more traffic than a light load explains. */
  #busyAt: Millis = 0;
  /** The end of the last round in which segments became stable, or after which none were in flight. */
  #progressAt: Millis = 0;
  #roundTripMs: Millis = 0;
  /** The rate of the previous period on this carrier, and whether it had grown. */
  #previousRate = 0;
  #isGrowing = true;
  /** Whether the carrier limited the previous period's rate, and that rate hadn't grown. */
  #wasSteady = false;
  #windowBytes = 0;

  /** The rate at which TCP last gave way. */
  #tcpRate = 0;
  #measuredUdpRate = 0;
  #udpRateExpiresAt: Millis = -Infinity;

  constructor(context: CarrierContext) {
    this.#context = context;
  }

  /** When to call `tick` next. On UDP, the acknowledgements of a backlog cause enough calls. */
  get deadline(): Millis {
    return this.#context.stream.usesTcp ? this.#roundEndsAt : Infinity;
  }

  /** Saves a backlog the round trips of connecting, unless it may have too many senders for TCP. */
  connectEarly(): void {
    if (this.#context.receiverCount < MAX_SENDERS) this.#context.tcp.open();
  }

  /** Saves a trial of TCP, which would take two seconds to show that it is slower. */
  onRandomLoss(now: Millis): void {
    this.#tcpRate = 0;
    this.#isSuspendedForStall = false;
    this.#suspendedUntil = Math.max(this.#suspendedUntil, now + FIRST_SUSPENSION_MS);
    this.#switchToUdp(now);
  }

  /**
   * Handles a random loss on the way to this process. Its own first window is often too small to
   * show one. The loss isn't this stream's, so it doesn't count once either carrier is fast.
   */
  onIncomingLoss(now: Millis): void {
    const { usesTcp, udpWindowBytes, smallWindowBytes } = this.#context.stream;
    const isFast = usesTcp
      ? this.#needsLargeBuffers(this.#previousRate)
      : udpWindowBytes > smallWindowBytes;
    if (!isFast) this.onRandomLoss(now);
  }

  /** Call this before each transmission, when the application has queued what it may. */
  tick(now: Millis): void {
    const { stream, tcp } = this.#context;
    if (this.#backlogSince === Infinity) {
      if (!stream.isWindowFull) return;
      this.#backlogSince = now;
      this.#restartMeasuring(now);
    }
    this.#wasFullInRound ||= stream.isWindowFull;
    if (stream.isWindowFull || stream.hasManySegmentsInFlight) this.#busyAt = now;
    if (this.#hasConnected && tcp.state === "closed") {
      CARRIER_COVERAGE.tcpFailed.hit();
      this.#suspendTcp(0, now);
    }
    if (now >= this.#roundEndsAt) this.#endRound(now);
    if (stream.usesTcp) this.#growWindow();
    else if (stream.isWindowFull && now >= this.#suspendedUntil) this.#tryTcp(now);
  }

  get #roundMs(): Millis {
    return Math.max(this.#roundTripMs, MIN_ROUND_MS);
  }

  get #roundEndsAt(): Millis {
    return this.#round.startedAt + this.#roundMs;
  }

  #tryTcp(now: Millis): void {
    const { stream, tcp } = this.#context;
    if ((this.#context.senderCount?.() ?? 1) > MAX_SENDERS) return;
    const backlogMs = now - this.#backlogSince;
    // Connecting takes round trips of its own, so it doesn't wait for a whole round.
    if (!this.#hasConnected && backlogMs >= MIN_BACKLOG_MS) {
      this.#hasConnected = true;
      tcp.open();
    }
    if (backlogMs < Math.max(this.#roundTripMs, MIN_BACKLOG_MS) || tcp.state !== "open") return;
    CARRIER_COVERAGE.tcpChosen.hit();
    this.#setWindow(0);
    this.#restartMeasuring(now);
    this.#wasFullInRound = stream.isWindowFull;
  }

  #endRound(now: Millis): void {
    const { stream } = this.#context;
    const wasWindowFull = this.#wasFullInRound;
    const rate = this.#round.rate(stream.stableBytes, now);
    if (stream.usesTcp) this.#skipRoundIfPaused(now);
    this.#startRound(now);
    const periodMs = Math.max(ROUNDS_PER_PERIOD * this.#roundMs, MIN_PERIOD_MS);
    if (rate > 0 || !stream.hasUnstable) {
      if (this.#isSuspendedForStall) this.#reviewStall(now - this.#progressAt > periodMs);
      this.#progressAt = now;
    }
    if (stream.usesTcp) {
      if (now >= this.#progressAt + Math.max(periodMs, MIN_STALL_MS)) {
        CARRIER_COVERAGE.tcpTooSlow.hit();
        this.#isSuspendedForStall = true;
        return this.#suspendTcp(0, now);
      }
      const decay = wasWindowFull ? WINDOW_DECAY : 1;
      this.#setWindow(Math.max(this.#windowFor(rate), decay * this.#windowBytes));
      this.#context.onTcpRound(!wasWindowFull ? "sender" : this.#isGrowing ? "start" : "path");
    }
    if (!wasWindowFull && !stream.usesTcp) return this.#endBacklog(now);
    this.#wasFullInPeriod &&= wasWindowFull;
    if (now >= this.#period.startedAt + periodMs) this.#endPeriod(now);
  }

  /** A round doesn't count if the slowest members are silent, or this process is a round late. */
  #skipRoundIfPaused(now: Millis): void {
    const elapsedMs = now - this.#round.startedAt;
    const silentMs = now - this.#context.slowestHeardAt();
    if (Math.max(elapsedMs, silentMs) <= SILENT_ROUNDS * this.#roundMs) return;
    this.#progressAt += elapsedMs;
    this.#period.skip(elapsedMs);
  }

  /** If UDP has stalled too, the connections weren't at fault: a receiver was full, for example. */
  #reviewStall(hasUdpStalled: boolean): void {
    this.#isSuspendedForStall = false;
    if (!hasUdpStalled) return;
    this.#suspendedUntil = -Infinity;
    this.#suspension.reset();
  }

  #endPeriod(now: Millis): void {
    const rate = this.#period.rate(this.#context.stream.stableBytes, now);
    if (this.#needsLargeBuffers(rate)) this.#busyAt = now;
    const maxPauseMs = Math.max(SLOW_START_ROUND_TRIPS * this.#roundTripMs, MIN_PERIOD_MS);
    if (now >= this.#busyAt + maxPauseMs) return this.#endBacklog(now);
    this.#isGrowing = rate > GROWTH_FACTOR * this.#previousRate;
    // A rate says nothing about a carrier that wasn't the bottleneck.
    const isSteady = this.#wasFullInPeriod && !this.#isGrowing;
    const isMeasured = isSteady && this.#wasSteady;
    // One slow period may only mean that a process was busy.
    const carrierRate = Math.max(rate, this.#previousRate);
    this.#previousRate = rate;
    this.#wasSteady = isSteady;
    this.#startPeriod(now);
    if (isMeasured) this.#compareCarriers(carrierRate, now);
  }

  #endBacklog(now: Millis): void {
    this.#switchToUdp(now);
    this.#backlogSince = Infinity;
  }

  #compareCarriers(rate: number, now: Millis): void {
    if (!this.#context.stream.usesTcp) {
      this.#measuredUdpRate = rate;
      this.#udpRateExpiresAt = now + UDP_RATE_TTL_MS;
      if (SWITCH_FACTOR * this.#tcpRate > rate) this.#suspendedUntil = -Infinity;
      return;
    }
    const keepsTcp = now < this.#udpRateExpiresAt
      ? SWITCH_FACTOR * rate > this.#measuredUdpRate
      : this.#needsLargeBuffers(SWITCH_FACTOR * rate);
    if (keepsTcp) return this.#suspension.reset();
    CARRIER_COVERAGE.tcpTooSlow.hit();
    this.#suspendTcp(rate, now);
  }

  #needsLargeBuffers(rate: number): boolean {
    return rate * this.#roundMs > this.#context.stream.smallWindowBytes;
  }

  #suspendTcp(rate: number, now: Millis): void {
    this.#tcpRate = rate;
    this.#suspendedUntil = now + this.#suspension.next();
    this.#switchToUdp(now);
  }

  /** Also closes the connections, since a host answers datagrams faster without them. */
  #switchToUdp(now: Millis): void {
    const { stream, tcp, onRewind } = this.#context;
    tcp.close();
    this.#hasConnected = false;
    if (!stream.usesTcp) return;
    stream.switchToUdp();
    onRewind();
    this.#restartMeasuring(now);
  }

  /** In slow start, the window must grow within the round. */
  #growWindow(): void {
    const bytes = this.#context.stream.stableBytes - this.#round.startBytes;
    const windowBytes = this.#windowFor(bytes / this.#roundMs);
    if (windowBytes > this.#windowBytes) this.#setWindow(windowBytes);
  }

  #windowFor(rate: number): number {
    const gain = this.#isGrowing ? START_WINDOW_GAIN : WINDOW_GAIN;
    const pathBytes = gain * rate * Math.max(0, this.#roundTripMs - PROCESSING_MS);
    const { receiverCount } = this.#context;
    const shareBytes = Math.max(PROCESSING_BYTES / receiverCount, MIN_PROCESSING_SHARE_BYTES);
    return Math.min(pathBytes + Math.min(shareBytes, rate * MIN_ROUND_MS), MAX_WINDOW_BYTES);
  }

  /** Switches to TCP if necessary. Its window is never smaller than UDP's. */
  #setWindow(bytes: number): void {
    const { stream } = this.#context;
    this.#windowBytes = Math.max(bytes, stream.udpWindowBytes);
    stream.switchToTcp(this.#windowBytes);
  }

  #startRound(now: Millis): void {
    this.#roundTripMs = this.#context.roundTripMs();
    this.#round = new Interval(this.#context.stream.stableBytes, now);
    this.#wasFullInRound = false;
  }

  #startPeriod(now: Millis): void {
    this.#period = new Interval(this.#context.stream.stableBytes, now);
    this.#wasFullInPeriod = true;
  }

  #restartMeasuring(now: Millis): void {
    this.#startRound(now);
    this.#startPeriod(now);
    this.#progressAt = now;
    this.#previousRate = 0;
    this.#isGrowing = true;
    this.#wasSteady = false;
  }
}
