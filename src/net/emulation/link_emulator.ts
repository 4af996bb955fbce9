/**
 * An emulated network on one machine: sits between the datagram host and its socket, on the sending
 * side, and drops, duplicates, delays and reorders datagrams.
 *
 * {@linkcode LinkModel} derives each datagram's outcome from the seed, the sender, the receiver and
 * the datagram's position among those of this pair. So the decisions for a pair repeat from run to
 * run, whatever the other pairs do. The actual timing depends on the machine and doesn't repeat.
 *
 * **Accuracy.** Timers are accurate to about a millisecond. That is fine for a wide-area network,
 * but ten times the 0.1 ms delay of a local one. So delays below {@linkcode POLLING_THRESHOLD_MS}
 * are awaited by polling the clock in each turn of the event loop. All other delays share one
 * timer, which is set for the earliest of them. On an idle machine, the median time from send to
 * receipt over loopback exceeded a polled delay by 0.03 to 0.1 ms, and a longer delay by 0.4 to 0.9
 * ms. Nearly all datagrams arrived between 0.5 ms early and 2 ms late.
 *
 * ```ts
 * import { LinkEmulator } from "./link_emulator.ts";
 * import { PERFECT_LINK } from "./link_spec.ts";
 *
 * const emulator = new LinkEmulator({
 *   seed: 42,
 *   process: 0,
 *   links: (to) => ({ ...PERFECT_LINK, delayMs: to === 1 ? 40 : 0 }),
 *   transmit: (_to, datagram) => console.assert(datagram.length === 1),
 * });
 * emulator.send(1, new Uint8Array([7])); // transmitted 40 ms later
 * emulator.close(); // or not at all
 * ```
 */

import { DueQueue } from "../../base/due_queue.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import { type LinkClock, type LinkTimer, SYSTEM_CLOCK } from "./link_clock.ts";
import { LinkModel } from "./link_model.ts";
import { isPerfect, type LinkSpec } from "./link_spec.ts";

/**
 * Delays shorter than this are awaited by polling the clock, because a timer isn't accurate enough.
 *
 * Trade-off: polling keeps a core busy while a polled datagram is in flight. A process that sends
 * every millisecond uses a tenth of a core with delays of 0.1 ms, and a whole core with 1 ms. At
 * that point, processes on one machine would lose more accuracy by competing for cores than they
 * gain by polling.
 */
export const POLLING_THRESHOLD_MS: Millis = 1;

/**
 * A delay that uses the timer may end early by this much, because waiting for another timer would
 * make it up to 2 ms late.
 */
export const EARLY_RELEASE_MS: Millis = 0.5;

/**
 * The maximum number of bytes in flight from one process, including {@linkcode OVERHEAD_BYTES} per
 * datagram. Further datagrams are dropped, as by a router's full queue.
 */
export const MAX_IN_FLIGHT_BYTES: number = 64 * 2 ** 20;

/** A fixed cost per datagram, so that the limit also bounds the memory used by small datagrams. */
export const OVERHEAD_BYTES = 256;

/**
 * Identifies link emulation's random stream, so that other uses of the same seed get different
 * numbers.
 */
const RANDOM_STREAM = 0x6c696e6b;

/** What happened to a process's datagrams. */
export interface LinkCounts {
  /** Datagrams that will never arrive, including `overflowed` ones. */
  lost: number;
  /** Datagrams that arrive twice. */
  duplicated: number;
  /** Copies held back so that later ones overtake them. Excludes the effect of jitter. */
  reordered: number;
  /** Copies that weren't transmitted immediately, including those held back. */
  delayed: number;
  /** Datagrams dropped because the queue was full. */
  overflowed: number;
}

export interface LinkEmulatorOptions {
  /** A safe integer. Together with the pair of processes, it determines every decision. */
  readonly seed: number;
  /** The sending process. */
  readonly process: ProcessId;
  /** Returns the link to a process. Called once per process, on the first datagram to it. */
  readonly links: (to: ProcessId) => LinkSpec;
  /**
   * Sends a datagram on the real network. It must not throw, and must not keep the bytes after it
   * returns.
   */
  readonly transmit: (to: ProcessId, datagram: Uint8Array) => void;
  /**
   * Set if the bytes of a datagram never change, so that they needn't be copied.
   *
   * @default {false}
   */
  readonly areDatagramsImmutable?: boolean;
  /** The machine's clock by default. */
  readonly clock?: LinkClock;
}

interface InFlightDatagram {
  readonly to: ProcessId;
  readonly datagram: Uint8Array;
  readonly isPolled: boolean;
}

/** The sending side of all of a process's links. */
export class LinkEmulator {
  readonly counts: Readonly<LinkCounts>;
  readonly #counts: LinkCounts;
  readonly #options: LinkEmulatorOptions;
  readonly #clock: LinkClock;
  /** The link model for each receiver; null if the link is perfect. */
  readonly #models = new Map<ProcessId, LinkModel | null>();
  readonly #queue = new DueQueue<InFlightDatagram>();
  #inFlightBytes = 0; // Invariant: the total cost of #queue, at most the limit.
  #polledCount = 0; // Invariant: the number of polled entries in #queue.
  #isTurnScheduled = false;
  #timer: LinkTimer | undefined;
  #timerDueAt: Millis = Infinity; // Invariant: Infinity exactly if #timer is unset.
  #isClosed = false;
  /** Resolved when nothing is in flight. */
  #drained = Promise.withResolvers<void>();

  constructor(options: LinkEmulatorOptions) {
    this.#options = options;
    this.#clock = options.clock ?? SYSTEM_CLOCK;
    this.#counts = { lost: 0, duplicated: 0, reordered: 0, delayed: 0, overflowed: 0 };
    this.counts = this.#counts;
  }

  /** The number of copies in flight. */
  get inFlightCount(): number {
    return this.#queue.size;
  }

  /**
   * Sends a datagram over the link to a process. Unless `areDatagramsImmutable` is set, the bytes may be
   * reused when this returns. Does nothing after {@linkcode close}.
   *
   * @throws {RangeError} on the first datagram to `to`, if the link's specification is invalid.
   */
  send(to: ProcessId, datagram: Uint8Array): void {
    if (this.#isClosed) return;
    const model = this.#models.getOrInsertComputed(to, this.#createModel);
    if (model === null) {
      this.#options.transmit(to, datagram);
      return;
    }
    const delays = model.next();
    if (delays.length === 0) {
      this.#counts.lost++;
      return;
    }
    if (this.#inFlightBytes + delays.length * queuedCost(datagram) > MAX_IN_FLIGHT_BYTES) {
      this.#counts.lost++;
      this.#counts.overflowed++;
      return;
    }
    if (delays.length === 2) this.#counts.duplicated++;
    this.#counts.reordered += model.heldBackCount;
    this.#dispatch(to, datagram, delays);
  }

  /**
   * Resolves when nothing is in flight. A process that exits earlier loses datagrams that a real
   * network would still deliver.
   */
  async drained(): Promise<void> {
    if (this.#queue.size > 0) await this.#drained.promise;
  }

  /** Drops everything in flight and stops transmitting. */
  close(): void {
    this.#isClosed = true;
    this.#queue.clear();
    this.#inFlightBytes = 0;
    this.#polledCount = 0;
    this.#stopTimer();
    this.#drained.resolve();
  }

  readonly #createModel = (to: ProcessId): LinkModel | null => {
    const { seed, process, links } = this.#options;
    const spec = links(to);
    return isPerfect(spec)
      ? null
      : new LinkModel(spec, new Random([seed, RANDOM_STREAM, process, to]));
  };

  #dispatch(to: ProcessId, datagram: Uint8Array, delays: readonly Millis[]): void {
    const now = this.#clock.now();
    let queuedCopy: Uint8Array | undefined; // A duplicate shares this copy.
    let immediateCount = 0;
    for (const delayMs of delays) {
      if (delayMs === 0) {
        immediateCount++;
        continue;
      }
      // Don't use `slice`: on a Node.js Buffer it returns a view.
      queuedCopy ??= this.#options.areDatagramsImmutable ? datagram : new Uint8Array(datagram);
      const isPolled = delayMs < POLLING_THRESHOLD_MS;
      this.#queue.push(now + delayMs, { to, datagram: queuedCopy, isPolled });
      this.#inFlightBytes += queuedCost(queuedCopy);
      if (isPolled) this.#polledCount++;
      this.#counts.delayed++;
    }
    if (queuedCopy !== undefined) this.#scheduleWakeUp(now);
    while (immediateCount-- > 0 && !this.#isClosed) this.#options.transmit(to, datagram);
  }

  /** Ensures that {@linkcode #transmitDueCopies} is called when the first copy is due. */
  #scheduleWakeUp(now: Millis): void {
    const dueAt = this.#queue.nextDueAt;
    if (this.#polledCount > 0) {
      this.#stopTimer();
      if (!this.#isTurnScheduled) this.#clock.nextTurn(this.#onTurn);
      this.#isTurnScheduled = true;
    } else if (dueAt < this.#timerDueAt) {
      this.#stopTimer();
      this.#timer = this.#clock.startTimer(this.#onTimer, dueAt - now);
      this.#timerDueAt = dueAt;
    }
  }

  readonly #onTurn = (): void => {
    this.#isTurnScheduled = false;
    this.#transmitDueCopies();
  };

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    this.#timerDueAt = Infinity;
    this.#transmitDueCopies();
  };

  #transmitDueCopies(): void {
    const now = this.#clock.now();
    while (this.#queue.nextDueAt <= now + (this.#polledCount > 0 ? 0 : EARLY_RELEASE_MS)) {
      const { to, datagram, isPolled } = this.#queue.pop()!;
      this.#inFlightBytes -= queuedCost(datagram);
      if (isPolled) this.#polledCount--;
      this.#options.transmit(to, datagram);
    }
    this.#scheduleWakeUp(now);
    if (this.#queue.size > 0) return;
    this.#drained.resolve();
    this.#drained = Promise.withResolvers();
  }

  #stopTimer(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    this.#timerDueAt = Infinity;
  }
}

function queuedCost(datagram: Uint8Array): number {
  return datagram.length + OVERHEAD_BYTES;
}
