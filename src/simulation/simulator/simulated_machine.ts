/**
 * A simulated machine: a clock, and a process that can pause, crash and restart. The machine calls
 * the process as a real host would: with input as it arrives, and at its deadlines.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { FaultSpans } from "./fault_spans.ts";
import type { VirtualTime } from "./virtual_time.ts";

/** A process whose timer fires more often than this in a millisecond is busy-waiting. */
const MAX_TICKS_PER_MS = 100;

/** A machine's clock, with its own rate and offset. */
export class MachineClock {
  readonly #time: VirtualTime;
  readonly #rate: number;
  #offsetMs: Millis;
  /** The virtual time at which the clock was stopped; null while it runs. */
  #stoppedSince: Millis | null = null;

  constructor(time: VirtualTime, rate: number, offsetMs: Millis) {
    this.#time = time;
    this.#rate = rate;
    this.#offsetMs = offsetMs;
  }

  get now(): Millis {
    return this.#offsetMs + (this.#stoppedSince ?? this.#time.nowMs) * this.#rate;
  }

  /** Whether the clock is stopped, because the machine is asleep. */
  get isStopped(): boolean {
    return this.#stoppedSince !== null;
  }

  stop(): void {
    this.#stoppedSince ??= this.#time.nowMs;
  }

  /** Restarts the clock. Returns how far it would have advanced while it was stopped. */
  resume(): Millis {
    const missedMs = (this.#time.nowMs - (this.#stoppedSince ?? this.#time.nowMs)) * this.#rate;
    this.#offsetMs -= missedMs;
    this.#stoppedSince = null;
    return missedMs;
  }

  /** Returns the virtual time at which the clock reads `reading`, assuming that it doesn't stop. */
  toVirtualTime(reading: Millis): Millis {
    return (reading - this.#offsetMs) / this.#rate;
  }

  /** Runs `action` when the clock reads `reading`, plus a delay of `lateMs`. */
  at(reading: Millis, lateMs: Millis, action: () => void): void {
    // The extra microsecond compensates for rounding between the two clocks.
    const atMs = Math.max(this.#time.nowMs, this.toVirtualTime(reading)) + lateMs + 0.001;
    this.#time.at(atMs, action);
  }
}

interface MachineWorld {
  readonly options: {
    readonly faults: {
      /** How many bytes the machine buffers for a paused process; further datagrams are lost. */
      readonly bufferBytes: number;
      /** The maximum delay of a timer. */
      readonly timerDelayMaxMs: Millis;
    };
  };
  readonly time: VirtualTime;
  readonly counts: { crashed: number; left: number; overflowed: number };
  readonly spans: FaultSpans;
  /** Called when a process has started on a machine. */
  onProcessStart(process: ProcessId): void;
  /** Reports an invariant violation that the checkers can't detect from the history. */
  reportDefect(description: string): void;
}

/** A running process. */
export interface MachineProcess<Node> {
  /** The protocol node, which is the same code as in production. */
  readonly node: Node;
  /** The deadline of the current timer, by the machine's clock; Infinity if no timer is set. */
  tickAt: Millis;
  isLeaving: boolean;
}

/** The part of a protocol node that the machine drives. */
interface Tickable {
  readonly deadline: Millis;
  tick(now: Millis): void;
}

/** A machine on which at most one process runs. */
export class SimulatedMachine<
  Node extends Tickable,
  World extends MachineWorld,
  Process extends MachineProcess<Node> = MachineProcess<Node>,
> {
  readonly self: ProcessId;
  readonly clock: MachineClock;
  protected readonly world: World;
  protected readonly random: Random;
  /** The running process; null while the machine is down. */
  protected process: Process | null = null;
  protected isInProtocol = false;
  /** The number of overlapping pauses in effect. */
  #pauseCount = 0;
  /** The input that arrived during a pause, in order. */
  #bufferedInputs: (() => void)[] = [];
  #bufferedBytes = 0;
  /** How often the timer has fired in the millisecond that started at `#tickWindowStart`. */
  #tickCount = 0;
  #tickWindowStart: Millis = 0;

  constructor(world: World, random: Random, self: ProcessId, rate: number) {
    this.world = world;
    this.random = random;
    this.self = self;
    this.clock = new MachineClock(world.time, rate, Math.floor(random.between(0, 1e6)));
  }

  /** Whether a process is running and isn't leaving. */
  get isUp(): boolean {
    return this.process !== null && !this.process.isLeaving;
  }

  get isPaused(): boolean {
    return this.#pauseCount > 0;
  }

  pause(): void {
    this.#pauseCount++;
    this.world.spans.start("pause", this.self);
  }

  /** Ends one pause. The process continues when the last one has ended. */
  resume(): void {
    if (this.#pauseCount === 0 || --this.#pauseCount > 0) return;
    this.world.spans.end("pause", this.self);
    this.catchUp();
  }

  /** Ends all pauses. */
  heal(): void {
    if (this.#pauseCount === 0) return;
    this.#pauseCount = 1;
    this.resume();
  }

  /** Lets the process catch up after a pause. */
  protected catchUp(): void {
    // Timers may fire before or after the buffered input is read.
    if (this.random.chance(0.5)) this.#tick();
    while (this.#bufferedInputs.length > 0 && !this.isPaused) this.#bufferedInputs.shift()!();
    if (this.#bufferedInputs.length === 0) this.#bufferedBytes = 0;
    // The timer may have fired during the pause.
    if (this.process !== null) this.process.tickAt = Infinity;
    this.setTimer();
  }

  /** Registers a process that has just started. */
  protected registerProcess(process: Process): void {
    this.process = process;
    this.#tickCount = 0;
    this.world.spans.endDowntime(this.self);
    this.world.onProcessStart(this.self);
  }

  /** Removes the process and its queued input. */
  protected removeProcess(reason: "crash" | "leave"): void {
    this.world.counts[reason === "crash" ? "crashed" : "left"]++;
    this.world.spans.start(reason, this.self);
    this.world.spans.end("pause", this.self);
    this.process = null;
    this.#pauseCount = 0;
    this.#bufferedInputs = [];
    this.#bufferedBytes = 0;
  }

  /**
   * Returns whether the process can receive a datagram of this size. During a pause, this reserves
   * buffer space.
   */
  protected reserveBuffer(bytes: number): boolean {
    if (!this.isPaused) return true;
    const { bufferBytes } = this.world.options.faults;
    const isFull = this.#bufferedBytes + bytes > bufferBytes;
    if (isFull) this.world.counts.overflowed++;
    else this.#bufferedBytes += bytes;
    return !isFull;
  }

  /** Passes an input to the process, or queues it until the pause is over. */
  protected handleInput(input: (node: Node, now: Millis) => void): void {
    const { process } = this;
    if (process === null) return;
    const runInput = () => {
      if (this.process !== process) return;
      this.#callProtocol(() => input(process.node, this.clock.now));
      this.setTimer();
    };
    if (this.isPaused) this.#bufferedInputs.push(runInput);
    else runInput();
  }

  /** Sets a timer for the process's deadline. */
  protected setTimer(): void {
    const { process } = this;
    if (process === null || this.isPaused) return;
    const { deadline } = process.node;
    if (deadline === Infinity || !this.needsTimer(deadline, process.tickAt)) return;
    process.tickAt = deadline;
    const { timerDelayMaxMs } = this.world.options.faults;
    const lateMs = timerDelayMaxMs > 0 ? this.random.between(0, timerDelayMaxMs) : 0;
    this.clock.at(deadline, lateMs, () => {
      if (this.process !== process || process.tickAt !== deadline || this.isPaused) return;
      this.#tick();
      this.setTimer();
    });
  }

  /**
   * Returns whether `deadline` needs a new timer, given that the current timer is set for `tickAt`.
   * An early timer is harmless, because the deadline is read again when the timer fires.
   */
  protected needsTimer(deadline: Millis, tickAt: Millis): boolean {
    return deadline < tickAt;
  }

  #tick(): void {
    const { process } = this;
    if (process === null || this.isPaused) return;
    process.tickAt = Infinity;
    const { nowMs } = this.world.time;
    if (nowMs - this.#tickWindowStart >= 1) {
      this.#tickCount = 0;
      this.#tickWindowStart = nowMs;
    }
    if (++this.#tickCount > MAX_TICKS_PER_MS) {
      return this.world.reportDefect(`node ${this.self} spins`);
    }
    const { now } = this.clock;
    if (process.node.deadline <= now) this.#callProtocol(() => process.node.tick(now));
  }

  #callProtocol(work: () => void): void {
    this.isInProtocol = true;
    work();
    this.isInProtocol = false;
  }
}
