/**
 * The base of simulations with a fault period: faults occur at first, then everything heals, and
 * the run must finish.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import { FaultSpans } from "./fault_spans.ts";
import { Simulation } from "./simulation.ts";
import { randomStream } from "./streams.ts";

/**
 * The label of the PRNG stream for faults. Each simulation uses other labels for its other streams,
 * so that drawing from one stream doesn't affect the others.
 */
const FAULT_STREAM = 2;

/** More events than this in a virtual second mean that time has stopped advancing. */
const MAX_EVENTS_PER_SECOND = 2_000_000;

/** The options that every simulation has. */
interface WorldOptions {
  readonly seed: number;
  /** Faults occur during this period; then everything heals. */
  readonly faultPeriodMs: Millis;
}

/** An event without its timestamp, which the recorder adds. */
export type Untimed<Event> = Event extends unknown ? Omit<Event, "at"> : never;

/** The part of a result that every simulation has. */
export interface WorldResult {
  /** Faults with their start and end. */
  readonly spans: readonly FaultSpan[];
  readonly events: number;
  readonly virtualMs: Millis;
  readonly traceHash: string;
  /**
   * An invariant violation that the checkers can't detect from the history; null if none occurred.
   */
  readonly defect: string | null;
}

/**
 * A simulation with a fault period. The simulation ends on an invariant violation, or when a
 * subclass calls `end`.
 */
export class WorldSimulation<Options extends WorldOptions> extends Simulation {
  readonly options: Options;
  readonly spans = new FaultSpans(this.time);
  protected readonly random: Random;
  /** Whether the fault period is over. */
  protected isHealed = false;
  protected isOver = false;
  /** When the current virtual second started, and the number of events before it. */
  #windowStartMs: Millis = 0;
  #eventsBeforeWindow = 0;

  constructor(options: Options) {
    super();
    this.options = options;
    this.random = randomStream(options, FAULT_STREAM);
  }

  protected override runNextEvent(): void {
    if (!this.time.step()) this.end();
    this.#checkProgress();
  }

  protected end(): void {
    this.isOver = true;
  }

  /** The common part of the result. */
  protected get outcome(): WorldResult {
    const { events, nowMs: virtualMs, traceHash } = this.time;
    return { spans: this.spans.all, events, virtualMs, traceHash, defect: this.defect };
  }

  /** Schedules `count` faults at random times of the fault period. */
  scheduleFaults(count: number, injectFault: () => void): void {
    for (let i = 0; i < count; i++) {
      this.time.at(this.random.between(0, this.options.faultPeriodMs), () => {
        if (!this.isHealed) injectFault();
      });
    }
  }

  #checkProgress(): void {
    const { nowMs, events } = this.time;
    if (nowMs - this.#windowStartMs >= 1000) {
      this.#windowStartMs = nowMs;
      this.#eventsBeforeWindow = events;
    }
    if (events - this.#eventsBeforeWindow > MAX_EVENTS_PER_SECOND) {
      this.reportDefect("virtual time has stopped advancing");
    }
  }
}
