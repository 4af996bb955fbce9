/**
 * A simulated machine: a clock, and a process that can pause, crash and restart. The machine calls
 * the process as a real host would: with input as it arrives, and at its deadlines.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { FaultSpans } from "./fault_spans.ts";
import { MachineClock, SimulatedHost } from "./simulated_host.ts";
import type { VirtualTime } from "./virtual_time.ts";

/** A process whose timer fires more often than this in a millisecond is busy-waiting. */
const MAX_TICKS_PER_MS = 100;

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
> extends SimulatedHost {
  readonly self: ProcessId;
  protected readonly world: World;
  protected readonly random: Random;
  /** The running process; null while the machine is down. */
  protected process: Process | null = null;
  /** `catchUp` decides when an overdue timer fires. */
  protected override readonly queuesTimers = false;
  protected isInProtocol = false;
  #bufferedBytes = 0;
  /** How often the timer has fired in the millisecond that started at `#tickWindowStart`. */
  #tickCount = 0;
  #tickWindowStart: Millis = 0;

  constructor(world: World, random: Random, self: ProcessId, rate: number) {
    const clock = new MachineClock(world.time, rate, Math.floor(random.between(0, 1e6)));
    super(clock, world.options.faults.timerDelayMaxMs, random);
    this.world = world;
    this.random = random;
    this.self = self;
  }

  /** Whether a process is running and isn't leaving. */
  get isUp(): boolean {
    return this.process !== null && !this.process.isLeaving;
  }

  override pause(): void {
    super.pause();
    this.world.spans.start("pause", this.self);
  }

  protected override onResume(): void {
    this.world.spans.end("pause", this.self);
    this.catchUp();
  }

  /** Lets the process catch up after a pause. */
  protected catchUp(): void {
    // Timers may fire before or after the buffered input is read.
    if (this.random.chance(0.5)) this.#tick();
    this.gate.runQueued();
    if (this.gate.queuedCount === 0) this.#bufferedBytes = 0;
    // The timer may have fired during the pause.
    this.clearTimer();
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
    this.reset();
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
    this.gate.run(() => {
      this.#callProtocol(() => input(process.node, this.clock.now));
      this.setTimer();
    });
  }

  /** Sets a timer for the process's deadline. */
  protected setTimer(): void {
    if (this.process !== null && !this.isPaused) this.wakeBy(this.process.node.deadline);
  }

  protected override onTimer(): void {
    this.#tick();
    this.setTimer();
  }

  #tick(): void {
    const { process } = this;
    if (process === null || this.isPaused) return;
    this.clearTimer();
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
