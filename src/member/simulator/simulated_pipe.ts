/** The pipe from a member to its program, and the real rules for a program that reads it slowly. */

import type { Millis } from "../../base/process.ts";
import type { NamedGroupEvent } from "../../multicast/protocol/discovery/named_group_events.ts";
import type { PipeEvent, ProcessNumber, ReadingState } from "../history/member_history.ts";
import { Backpressure } from "../protocol/backpressure.ts";
import { type LimitedGroup, LogLimit } from "../protocol/log_limit.ts";
import { type OutputProgress, ProgramBacklog } from "../protocol/program_backlog.ts";
import type { ProgramGroup } from "../protocol/program_group.ts";
import { ProgramReadiness } from "../protocol/program_readiness.ts";

/** Each delivery counts as this large, so that two unread ones reach the real threshold. */
const DELIVERY_BYTES = 12 * 2 ** 20;
const LAGGING_DELIVERY_COUNT = 2;
const READY_EVENT_BYTES = 30;

type PipedGroup =
  & LimitedGroup
  & Pick<ProgramGroup, "view" | "isSendingPaused" | "setLagging" | "discardQueue">;

/** What a pipe needs from its process, with or without a disk. */
export interface PipeOwner {
  readonly number: ProcessNumber;
  after(delayMs: Millis, action: () => void): void;
  act(action: (group: PipedGroup) => void): void;
  handleEvent(event: NamedGroupEvent): void;
  leave(): void;
}

interface PipeHistory {
  record(event: PipeEvent): void;
}

export class SimulatedPipe implements OutputProgress {
  readonly #world: PipeHistory;
  readonly #member: PipeOwner;
  readonly #backlog = new ProgramBacklog(this);
  readonly #backpressure = new Backpressure(this.#backlog);
  readonly #logLimit: LogLimit;
  /** The number of overlapping faults that slow the program down. */
  #slowdownCount = 0;
  /** How much a slow program reads in each turn. */
  #slowReadBytes = 0;
  #unreadDeliveryCount = 0;
  /** Whether the program has yet to become ready since it started or was excluded. */
  #isJoiner = true;
  #recorded: ReadingState = { backlog: "none", isBlocking: false };

  readonly readiness: ProgramReadiness;
  totalBytes = 0;
  readBytes = 0;
  /** Why the member has given up on its program, and is leaving. */
  failure: string | null = null;

  constructor(world: PipeHistory, member: PipeOwner) {
    this.#world = world;
    this.#member = member;
    this.readiness = new ProgramReadiness(this.#backlog, {
      announceReady: (origin) => {
        this.totalBytes += READY_EVENT_BYTES;
        world.record({ event: "ready", process: member.number, origin });
      },
      onPhaseChange: (phase) => this.#isJoiner &&= phase !== "ready",
    });
    this.#logLimit = new LogLimit({
      warn: (reason) => member.handleEvent({ type: "warning", reason }),
      failAndLeave: (reason) => this.#failAndLeave(reason),
    });
  }

  get unreadBytes(): number {
    return this.totalBytes - this.readBytes;
  }

  get isSlow(): boolean {
    return this.#slowdownCount > 0 && this.failure === null;
  }

  /** When the member must next have a turn. */
  get deadline(): Millis {
    return Math.min(this.#backlog.deadline, this.#logLimit.deadline);
  }

  /** Makes the program read only this much in each turn, for the given time. */
  slowDown(readBytes: number, durationMs: Millis): void {
    this.#slowdownCount++;
    this.#slowReadBytes = readBytes;
    this.#member.after(durationMs, () => {
      this.#slowdownCount--;
      this.#member.act(() => {});
    });
  }

  writeDelivery(): void {
    this.totalBytes += DELIVERY_BYTES;
    this.#unreadDeliveryCount++;
  }

  handleEvent(event: NamedGroupEvent, group: Readonly<PipedGroup>): void {
    this.#isJoiner ||= event.type === "outside";
    this.readiness.handleEvent(event, group.view !== null);
  }

  endTurn(group: PipedGroup, now: Millis): void {
    const { readiness } = this;
    this.#logLimit.check(group, readiness.phase, now);
    this.#read();
    this.#read(); // The first read may have caused a `ready` event.
    const failure = this.#backlog.update(now);
    if (failure !== null) this.#failAndLeave(failure);
    const target = { group, act: (action: (group: PipedGroup) => void) => action(group) };
    this.#backpressure.update(target, readiness.phase, this.failure !== null);
    // A full log blocks the group regardless of the backlog.
    this.#record(group.isLogFull ? null : this.#backpressure.isBlockingGroup);
  }

  #read(): void {
    const limit = this.isSlow ? this.#slowReadBytes : Infinity;
    this.readBytes += Math.min(limit, this.unreadBytes);
    if (this.unreadBytes === 0) this.#unreadDeliveryCount = 0;
    this.readiness.update();
  }

  #record(isBlocking: boolean | null): void {
    const isLagging = this.#unreadDeliveryCount >= LAGGING_DELIVERY_COUNT && this.failure === null;
    const backlog = !isLagging ? "none" : this.#isJoiner ? "joiner" : "member";
    if (backlog === this.#recorded.backlog && isBlocking === this.#recorded.isBlocking) return;
    this.#recorded = { backlog, isBlocking };
    this.#world.record({ event: "reading", process: this.#member.number, ...this.#recorded });
  }

  #failAndLeave(reason: string): void {
    if (this.failure !== null) return;
    this.failure = reason;
    this.#member.after(0, () => this.#member.act((group) => group.discardQueue()));
    this.#member.leave();
  }
}
