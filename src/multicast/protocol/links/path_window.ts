/**
 * How much may be under way to one member, and how fast it may leave.
 *
 * A process's stream is a flow on each path, and each path has a window. It follows what arrives, and how
 * long that takes. As long as datagrams don't have to wait on the way, the window grows. When they do, it
 * shrinks to what the path carries without a queue. If the queue stays although it does so again and
 * again, others fill it, and then the window behaves as theirs do. This is after YeAH-TCP (Baiocchi,
 * Castellani and Vacirca 2007), with the signs of a queue of HyStart++ (RFC 9406) and a pace of BBR's,
 * and CUBIC for the company of others (RFC 9438).
 *
 * A loss without a queue is none of congestion, unless much is lost: then something on the way drops
 * what is too much for it.
 *
 * @module
 */

import type { PathLimit } from "../../../core/protocol/path_state.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { LINK_LANDMARKS } from "../landmarks.ts";
import { Cubic } from "./cubic.ts";
import { SLOWEST, TOLD_MS } from "./intake.ts";
import { LowestOf } from "./lowest_of.ts";
import { RoundWaits, WAIT_MIN_MS } from "./round_waits.ts";

/** A stream that has to wait for a path in more rounds than this fills it. */
const MOST_BUSY = 8;

/** Counts the rounds of a path. */
class RoundLimits {
  readonly #counts: Record<PathLimit, number> = { sender: 0, start: 0, path: 0, receiver: 0 };
  #busyInARow = 0;

  /** How many there were. */
  rounds = 0;

  /** Another round is over, in which this was the limit.
   *
   * @param isSteep Whether the window still doubled, which tells nothing about the path. */
  add(limit: PathLimit, isSteep: boolean): void {
    this.rounds++;
    this.#counts[limit]++;
    this.#busyInARow = limit === "sender" || isSteep ? 0 : this.#busyInARow + 1;
  }

  /** What it was for most of the time. */
  get usual(): PathLimit {
    const { sender, receiver, start } = this.#counts;
    const busy = this.rounds - sender;
    if (busy <= sender) return "sender";
    if (2 * receiver > busy) return "receiver";
    return 2 * start > busy ? "start" : "path";
  }

  /** Does the stream fill the path? It does if it has to wait for it again and again. */
  get areBusy(): boolean {
    return this.#busyInARow > MOST_BUSY;
  }
}

/** Measurements in a round trip, if the window is in use. On short paths it hardly matters. */
const SAMPLES = 8;
const SELDOM_MS: Millis = 500;
const WORTH_BYTES = 4000;

/** Differences between times are exact to this. */
const EXACT_MS: Millis = 0.001;

/** The first window on a path, unless a receiver can hold less; and the smallest. */
const FIRST_BYTES = 64 * 1024;
const LEAST_BYTES = 6 * 1024;

/** After congestion the window grows by some datagrams in the first round, by twice as many in the next,
 * and so on up to a share of it: a step that goes too far shows only a round later. */
const STEP_BYTES = 5000;
const FIRST_STEP = 1 / 32;
const MOST_STEP = 1 / 8;

/** A stream leaves this much faster than it arrives, so that it can become faster. */
const GAIN = 1.2;

/** It never leaves slower than this share of the window in a round trip, whatever arrived of late. */
const LEAST_PACE = 1 / 4;

/** A process that stood still when the first round trip was measured isn't that far away. */
const SLOW_MS: Millis = 1000;

/** Networks lose up to this much without being full, and so few datagrams prove nothing. */
const USUAL_LOSS = 0.04;
const CHANCE = 3;

/** If so much of the window is lost while it doubles, it has doubled once too often. */
const LOST_AT_ONCE = 1 / 8;

/** What remains of the window at least, however much is lost. */
const LEAST_LEFT = 0.7;

/** A window that has shrunk is judged again after this many rounds: the queue needs one to go, and the
 * first round that shows it another. */
const ROUNDS_TO_SETTLE = 2;

/** A queue that comes back more often than this is other people's. */
const ROUNDS_TO_BELIEVE = 3;

/** Others are gone if there has been no queue for more rounds than this, */
const CALM_ROUNDS = 1;
/** or than this, after a loss: then they need some to come back. */
const ROUNDS_TO_COME_BACK = 12;

/** A round without a queue counts so much against that: it may only have seemed to be one. */
const CALM = 1 / 4;

/** Beside others, the window grows by this share in a round trip until losses have shown twice how much
 * fits: they have filled the path in the same way, and keep the most of it. */
const CATCH_UP = 1 / 8;
const LOSSES = 2;

/** Whoever has no more than this under way has nothing to give way with. */
const LITTLE_BYTES = 16 * 1024;

/** If no more than this remains of what fitted before, others have taken it. */
const FAIR_SHARE = 0.6;

/** The shortest delays are those of the last ten to twenty seconds: paths change, and clocks drift. */
const REMEMBERED_MS: Millis = 10_000;

/** If half as much under way gets at least this share of what it did through, and waits for no more than
 * this share of the time, the queue was the stream's own. */
const AS_MUCH = 0.9;
const SHORTER = 0.8;

/** What is under way for less than this is in the machines, and not on a path. */
const MACHINE_MS: Millis = 1;

/** Busy processes answer this late; the shortest of several round trips comes closer to the path's. */
const BUSY_MS: Millis = 60;

/** On a shorter path than this, the window is at most so many times what arrives in a round trip, as long
 * as nobody else is noticed: the rest would only overflow the buffer of a slow receiver. */
const NEAR_MS: Millis = 30;
const MOST_ARRIVING = 8;

/** What had left, and what was under way, when the measurement of a round trip began. */
interface Departure {
  readonly at: Millis;
  readonly sentBytes: number;
  readonly underWay: number;
}

/** How a window grows. `steep`: it doubles in each round trip; `careful`: in small steps; `crowded`: as
 * TCP's does, because there is a queue anyway. */
type Growth = "steep" | "careful" | "crowded";

/** The window on one path. */
export class PathWindow {
  readonly #shareBytes: number;
  readonly #isPath: boolean;
  readonly #roundTrip = new LowestOf(REMEMBERED_MS);
  readonly #wayThere = new LowestOf(REMEMBERED_MS);
  readonly #measured: Departure[] = [];
  #sampleAt: Millis = -Infinity;
  #sampledBytes = -Infinity;

  #windowBytes: number;
  #growth: Growth = "steep";
  #stepBytes = 0;
  /** Its growth where it is crowded. */
  #cubic: Cubic | null = null;
  /** How much arrives in a millisecond, of late; and in the latest round. */
  #rate = 0;
  #roundRate = 0;

  /** How often a queue came back. */
  #signs = 0;
  /** For how many rounds nothing has had to wait beside them. */
  #calmRounds = 0;
  /** How often something was lost since others were noticed. */
  #losses = 0;
  /** What fitted on the path at such times, negative. */
  readonly #leastOfMost = new LowestOf(REMEMBERED_MS);
  /** Rounds until the window is judged again. */
  #settling = 0;
  /** When to look again how fast the path is without a queue; and what it was like before that. */
  #drainAt: Millis = Infinity;
  #drained: { windowBytes: number; waitMs: Millis; rate: number } | null = null;
  /** What to return to if the losses of the last round prove to be none. */
  #beforeLoss: { windowBytes: number; cubic: Cubic | null; lostBytes: number } | null = null;
  #isSilent = false;

  // A round ends when everything has arrived that had left when it began.
  #roundEnd = 0;
  #roundBegan: Millis = 0;
  #arrivedBefore = 0;
  readonly #waits = new RoundWaits();
  #lostBytes = 0;
  #lostDatagrams = 0;
  #lossyRounds = 0;
  /** Has the path held the stream up? And was that the window, or only the pace? */
  #isBusy = false;
  #isFull = false;
  #wasBusy = false;
  /** How long datagrams waited in the round before. */
  #waitMs: Millis = 0;

  readonly #limits = new RoundLimits();

  /** How many bytes a millisecond the receiver takes, and until when that counts. */
  #receiverRate = Infinity;
  #heedUntil: Millis = -Infinity;

  /** What has arrived there so far, of all bytes that were sent. */
  arrivedBytes = 0;

  /** @param shareBytes What a receiver that stands still for a moment can hold.
   * @param isPath Whether more may be under way. */
  constructor(shareBytes: number, isPath: boolean) {
    this.#isPath = isPath;
    this.#shareBytes = this.#windowBytes = shareBytes;
  }

  /** The window. */
  get bytes(): number {
    return this.#windowBytes;
  }

  /** The shortest round trip; Infinity if none is measured. */
  get shortestMs(): Millis {
    return this.#roundTrip.value;
  }

  /** How many bytes may leave in a millisecond. */
  get rate(): number {
    return Math.min(this.#receiverRate, this.#pathRate);
  }

  /** The receiver says how fast it can take more. */
  heed(rate: number, now: Millis): void {
    // Otherwise so little might come that nothing ever changes that.
    this.#receiverRate = Math.max(rate, SLOWEST);
    this.#heedUntil = now + TOLD_MS;
  }

  /** What is under way within a machine needs no pace. */
  get #pathRate(): number {
    if (this.#isShort || this.shortestMs <= 2 * MACHINE_MS) return Infinity;
    const ms = Math.min(this.shortestMs, SLOW_MS);
    if (this.#growth === "crowded") return GAIN * this.#windowBytes / (ms + this.#waitMs);
    const fullRate = this.#windowBytes / ms;
    if (this.#growth === "steep") return 2 * fullRate;
    // Whoever has had less to send than that may catch up when it was late.
    return this.#wasBusy ? Math.max(GAIN * this.#rate, LEAST_PACE * fullRate) : fullRate;
  }

  /** What has limited the stream for most of the time, as far as this path knows. */
  get limitedBy(): PathLimit {
    const { usual } = this.#limits;
    const isReal = this.#isPath && this.shortestMs > MACHINE_MS;
    return usual === "sender" || isReal ? usual : "receiver";
  }

  /** May it be that there is no path, only a machine? Then all that is under way is in the receiver's
   * buffer. */
  get #isShort(): boolean {
    const { value, count } = this.#roundTrip;
    return !this.#isPath || count === 0 || value <= MACHINE_MS + BUSY_MS / count;
  }

  /** Has the stream had to wait for this path in this round or the last? */
  get isBusy(): boolean {
    return this.#isBusy || this.#wasBusy;
  }

  /** Does the stream fill the path? */
  get isFilled(): boolean {
    return this.#limits.areBusy;
  }

  /** Something has to wait for this path: for room in its window, or only for its pace. */
  block(isFull: boolean): void {
    this.#isBusy = true;
    if (isFull) this.#isFull = true;
  }

  /** Is it time to measure a round trip? If so, this call counts as it.
   *
   * @param sentBytes How much has left before that. */
  takeSample(sentBytes: number, now: Millis): boolean {
    // What fits into the first windows is on its way before much is known.
    const isInUse = this.#growth === "steep" ? this.#isFull : this.#isBusy;
    if (!isInUse || now < this.#sampleAt) return false;
    // A measurement takes two datagrams, and must be worth it.
    if (sentBytes < this.#sampledBytes + WORTH_BYTES && now < this.#sampleAt + SELDOM_MS) {
      return false;
    }
    this.#sampledBytes = sentBytes;
    const ms = this.#roundTrip.value;
    const pauseMs = ms <= 2 * MACHINE_MS ? SELDOM_MS : Math.min(ms, SELDOM_MS) / SAMPLES;
    this.#sampleAt = now + Math.max(pauseMs, 1);
    this.#measured.push({ at: now, sentBytes, underWay: sentBytes - this.arrivedBytes });
    return true;
  }

  /** A round trip was measured. What left before it has arrived too, or never will: acknowledgements
   * can't tell that before every gap is closed.
   *
   * @param thereMs The way there took so long, plus or minus the difference between both clocks. Only
   * that way matters: the other one may be full of what others send.
   * @param sentBytes How much has left by now. */
  sample(ms: Millis, thereMs: Millis, sentBytes: number, now: Millis): void {
    this.#roundTrip.add(ms, now);
    this.#wayThere.add(thereMs, now);
    if (this.#limits.rounds === 0) this.#windowBytes = Math.min(this.#shareBytes, FIRST_BYTES);
    let departure: Departure | null = null;
    while (this.#measured.length > 0 && this.#measured[0]!.at <= now - ms + EXACT_MS) {
      departure = this.#measured.shift()!;
    }
    if (departure === null || this.#isShort) return;
    this.arrive(departure.sentBytes, sentBytes, now);
    const shortestMs = this.#roundTrip.value;
    this.#waits.note(thereMs - this.#wayThere.value, departure.underWay, shortestMs);
    // There is no time to lose: the latest measurements count, not the shortest of the round.
    if (this.#growth !== "steep" || !this.#waits.areEnough) return;
    if (this.#isQueueing && this.#settling === 0) this.#makeRoom(now);
    this.#waits.forget();
  }

  /** It has been silent for so long that nothing is known of the path any more. */
  silence(): void {
    this.#isSilent = true;
  }

  /** Bytes were lost on the way, in datagrams of this size. */
  lose(bytes: number, datagramBytes: number): void {
    this.#lostBytes += bytes;
    this.#lostDatagrams += Math.ceil(bytes / datagramBytes);
    const isTooMuch = this.#lostDatagrams > CHANCE &&
      this.#lostBytes > LOST_AT_ONCE * this.#windowBytes;
    if (this.#growth !== "steep" || this.#settling > 0 || !isTooMuch || !this.#isFull) return;
    // There is no time to lose here either; but a receiver may only have stood still for a moment.
    if (this.#lossyRounds > 0) return this.#shrink(this.#windowBytes / 2);
    this.#lossyRounds = 1;
    this.#settling = 1;
  }

  /** They weren't: they were only late. If the window has shrunk because of them, it recovers. */
  find(bytes: number): void {
    this.#lostBytes = Math.max(0, this.#lostBytes - bytes);
    const before = this.#beforeLoss;
    if (before === null || (before.lostBytes -= bytes) > 0) return;
    this.#beforeLoss = null;
    this.#cubic = before.cubic;
    this.#set(Math.max(this.#windowBytes, before.windowBytes));
  }

  /** This much has arrived, or never will. Without a path, the receiver is what lost it, and has to
   * get that first. */
  pass(bytes: number, sentBytes: number, now: Millis): void {
    if (!this.#isShort) this.arrive(bytes, sentBytes, now);
  }

  /** This much has arrived, of so much sent. */
  arrive(bytes: number, sentBytes: number, now: Millis): void {
    if (now > this.#heedUntil) this.#receiverRate = Infinity;
    const more = bytes - this.arrivedBytes;
    if (more <= 0) return;
    this.arrivedBytes = bytes;
    if (this.#isFull) this.#grow(more, now);
    // Whoever reports a gap says that all before it has arrived, or never will: a little early.
    const isLong = now >= this.#roundBegan + this.#roundTrip.value || this.#limits.rounds === 0;
    if (bytes >= this.#roundEnd && isLong) this.#endRound(sentBytes, now);
  }

  /** Have all datagrams of this round had to wait somewhere? */
  get #isQueueing(): boolean {
    const ms = this.#roundTrip.value;
    return this.#waits.showQueue(ms, this.#shareBytes * ms / this.#windowBytes, this.#rate);
  }

  #grow(arrived: number, now: Millis): void {
    if (this.#settling > 0) return;
    if (this.#cubic !== null) this.#set(this.#cubic.bytesAt(now, this.#roundTrip.value));
    else if (this.#growth === "steep") this.#set(this.#windowBytes + arrived);
    else if (this.#growth === "crowded") this.#set(this.#windowBytes + CATCH_UP * arrived);
    else if (!this.#isQueueing) {
      const share = arrived / Math.max(arrived, this.#roundEnd - this.#arrivedBefore);
      this.#set(this.#windowBytes + this.#stepBytes * share);
    }
  }

  #endRound(sentBytes: number, now: Millis): void {
    const arrived = this.arrivedBytes - this.#arrivedBefore;
    const rate = Math.max(0, arrived - this.#lostBytes) / Math.max(1, now - this.#roundBegan);
    this.#roundRate = rate;
    // If the path didn't hold the stream up, it might have carried more.
    this.#rate = Math.max(rate, this.#rate + (this.#isBusy ? (rate - this.#rate) / SAMPLES : 0));
    this.#beforeLoss = null;
    this.#judge(this.#lostBytes / (this.#lostBytes + arrived), now);
    if (this.#drainAt === Infinity) this.#drainAt = now + REMEMBERED_MS;
    else if (now >= this.#drainAt && this.#isFull && this.#settling === 0) this.#drain();

    this.#limits.add(this.#limitOfRound, this.#growth === "steep");
    if (this.#waits.shortestMs < Infinity) this.#waitMs = this.#waits.shortestMs;
    this.#roundEnd = sentBytes;
    this.#roundBegan = now;
    this.#arrivedBefore = this.arrivedBytes;
    this.#waits.begin();
    this.#lostBytes = this.#lostDatagrams = 0;
    this.#wasBusy = this.#isBusy;
    this.#isBusy = this.#isFull = false;
  }

  get #limitOfRound(): PathLimit {
    if (!this.#isBusy) return "sender";
    if (this.#receiverRate <= this.#pathRate) return "receiver";
    return this.#growth === "steep" ? "start" : "path";
  }

  #judge(lostShare: number, now: Millis): void {
    if (this.#isSilent) this.#restart();
    else if (this.#isShort) return;
    else if (this.#settling > 0) this.#settle(now);
    else if (this.#growth === "crowded") this.#besideOthers(now);
    else if (this.#isLossy(lostShare)) {
      this.#noteLoss();
      this.#shrink(this.#windowBytes * Math.max(1 - lostShare, LEAST_LEFT));
    } else if (this.#isQueueing) this.#makeRoom(now);
    else if (this.#isFull && this.#growth === "careful") {
      this.#signs = Math.max(0, this.#signs - CALM);
      this.#stepBytes = Math.min(2 * this.#stepBytes, MOST_STEP * this.#windowBytes);
    }
  }

  /** Is too much lost, and not only once? A receiver may have stood still for a moment. */
  #isLossy(lostShare: number): boolean {
    const isLossy = lostShare > USUAL_LOSS && this.#lostDatagrams > CHANCE;
    this.#lossyRounds = isLossy ? this.#lossyRounds + 1 : 0;
    return this.#lossyRounds > 1;
  }

  /** Begins anew. */
  #restart(): void {
    this.#isSilent = false;
    this.#cubic = null;
    this.#growth = "steep";
    this.#drained = null;
    this.#signs = this.#settling = 0;
    this.#set(Math.max(FIRST_BYTES, this.#windowBytes / 4));
  }

  /** What always waits a little is never seen to wait: for two rounds, only half as much is under way.
   * (BBR's state ProbeRTT, draft-ietf-ccwg-bbr.) */
  #drain(): void {
    const waitMs = this.#waits.shortestMs;
    this.#drained = { windowBytes: this.#windowBytes, waitMs, rate: this.#roundRate };
    this.#settling = ROUNDS_TO_SETTLE;
    this.#set(this.#windowBytes / 2);
  }

  #settle(now: Millis): void {
    if (--this.#settling > 0 || this.#drained === null) return;
    const { windowBytes, waitMs, rate } = this.#drained;
    this.#drained = null;
    this.#drainAt = now + REMEMBERED_MS;
    const isOurs = this.#roundRate > AS_MUCH * rate && this.#waits.shortestMs < SHORTER * waitMs;
    const isAlone = this.#growth === "crowded" && (isOurs || !this.#isQueueing);
    if (!isAlone) return this.#set(windowBytes);
    this.#cubic = null;
    if (this.#isQueueing) this.#shrink(this.#waits.fittingBytes);
    else this.#beCareful();
  }

  /** There is a queue: takes back what is in it. If it comes back at once, or less and less fits, others
   * fill it, and giving way to them would never end. */
  #makeRoom(now: Millis): void {
    // In a round that began with less, too little arrives; and what was under way is known only
    // roughly.
    const shortestMs = this.#roundTrip.value;
    const share = shortestMs / Math.max(1, shortestMs, now - this.#roundBegan);
    const arrived = share * (this.arrivedBytes - this.#arrivedBefore);
    const { fittingBytes: waitedBytes } = this.#waits;
    const fittingBytes = Math.min(this.#windowBytes, Math.max(waitedBytes, arrived));
    this.#leastOfMost.add(-Math.min(waitedBytes, fittingBytes), now);
    const mostBytes = -this.#leastOfMost.value;
    const isOurs = ++this.#signs <= ROUNDS_TO_BELIEVE && fittingBytes > FAIR_SHARE * mostBytes;
    if (isOurs || fittingBytes <= LITTLE_BYTES) return this.#shrink(fittingBytes);
    this.#signs = this.#calmRounds = 0;
    this.#growth = "crowded";
    this.#cubic = null;
    this.#losses = 0;
    this.#set(Math.max(fittingBytes, LEAST_LEFT * mostBytes));
  }

  #besideOthers(now: Millis): void {
    this.#calmRounds = this.#waits.shortestMs < WAIT_MIN_MS ? this.#calmRounds + 1 : 0;
    if (this.#calmRounds > (this.#cubic === null ? CALM_ROUNDS : ROUNDS_TO_COME_BACK)) {
      this.#cubic = null;
      // If the queue comes back soon, so have they.
      this.#signs = ROUNDS_TO_BELIEVE;
      return this.#beCareful();
    }
    if (this.#lostDatagrams <= 1) return; // That may be chance.
    this.#noteLoss();
    if (this.#cubic === null && ++this.#losses < LOSSES) {
      return this.#set(LEAST_LEFT * this.#windowBytes);
    }
    this.#cubic = new Cubic(this.#windowBytes, now);
    this.#set(this.#cubic.bytesAt(now, this.#roundTrip.value));
  }

  #noteLoss(): void {
    const windowBytes = this.#windowBytes;
    const cubic = this.#cubic;
    const lostBytes = this.#lostBytes;
    this.#beforeLoss = { windowBytes, cubic, lostBytes };
  }

  #shrink(bytes: number): void {
    if (this.#windowBytes > this.#shareBytes) LINK_LANDMARKS.windowShrunk.pass();
    this.#settling = ROUNDS_TO_SETTLE;
    this.#beCareful();
    this.#set(bytes);
  }

  #beCareful(): void {
    this.#growth = "careful";
    const firstBytes = Math.max(STEP_BYTES, FIRST_STEP * this.#windowBytes);
    this.#stepBytes = Math.min(firstBytes, MOST_STEP * this.#windowBytes);
  }

  #set(bytes: number): void {
    if (this.#isShort) this.#windowBytes = this.#shareBytes;
    else {
      const isNear = this.#growth !== "crowded" && this.#limits.rounds > 0 &&
        this.shortestMs < NEAR_MS;
      const most = isNear
        ? Math.max(this.#shareBytes, MOST_ARRIVING * this.#rate * this.#roundTrip.value)
        : Infinity;
      this.#windowBytes = Math.max(Math.min(LEAST_BYTES, this.#shareBytes), Math.min(bytes, most));
    }
    if (this.#windowBytes > this.#shareBytes) LINK_LANDMARKS.windowGrew.pass();
  }
}
