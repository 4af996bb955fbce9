/** One process of a scenario, which logs its actions. */

import type { ProcessId } from "../../../src/base/process.ts";
import type { AckMatrix } from "../../../src/multicast/protocol/ack_matrix.ts";
import { DEFAULT_GROUP_FACTORIES } from "../../../src/multicast/protocol/group_process.ts";
import type { Ordering } from "../../../src/multicast/protocol/ordering/ordering.ts";
import {
  type GroupSettings,
  type MemberWorld,
  RecordedMember,
} from "../protocol/recorded_member.ts";
import { describePayload } from "./describe.ts";

interface LoggingWorld extends MemberWorld {
  logEvent(level: "action" | "detail", text: string): void;
}

/** A process is running, paused or crashed. */
export type Health = "up" | "paused" | "crashed";

/** One process and what it has done. */
export class Member extends RecordedMember {
  /** The payloads of the deliveries, as {@linkcode describePayload} has them. */
  readonly log: string[] = [];
  health: Health = "up";
  readonly #world: LoggingWorld;
  readonly #ackMatrix: AckMatrix;
  readonly #ordering: Ordering;
  #receivedCount = 0;

  constructor(world: LoggingWorld, self: ProcessId, settings: GroupSettings) {
    // Uses the real components, and keeps the two that `status` inspects.
    let [ackMatrix, ordering]: [AckMatrix?, Ordering?] = [];
    super(world, self, settings, {
      ...DEFAULT_GROUP_FACTORIES,
      makeAckMatrix: (...args) => ackMatrix = DEFAULT_GROUP_FACTORIES.makeAckMatrix(...args),
      makeOrdering: (...args) => ordering = DEFAULT_GROUP_FACTORIES.makeOrdering(...args),
    });
    this.#world = world;
    this.#ackMatrix = ackMatrix!;
    this.#ordering = ordering!;
  }

  /** One line with the process's progress, and the processes that it waits for. */
  get status(): string {
    const { process, health } = this;
    if (health === "crashed") return `${this.self} crashed`;
    const parts: string[] = [health === "paused" ? `${process.state} (paused)` : process.state];
    const time = this.#ordering.time;
    if (!Number.isNaN(time)) parts.push(`clock ${time}`);
    parts.push(`has [${this.#ackMatrix.ownRow.join(" ")}]`);
    const heldBack = process.multicastCount + this.#receivedCount - process.deliveredCount;
    if (heldBack > 0) parts.push(`holds back ${heldBack}`);
    if (process.waitingFor.length > 0) parts.push(`waits for ${process.waitingFor.join(", ")}`);
    return `${this.self} ${parts.join(", ")}`;
  }

  override onMulticast(seq: number, time: number, sizeBytes: number): void {
    super.onMulticast(seq, time, sizeBytes);
    this.#world.logEvent("detail", `${this.self} multicasts ${this.self}:${seq}${clock(time)}`);
  }

  override onReceive(sender: ProcessId, seq: number, time: number): void {
    super.onReceive(sender, seq, time);
    this.#receivedCount++;
    this.#world.logEvent("detail", `${this.self} receives ${sender}:${seq}${clock(time)}`);
  }

  override deliver(sender: ProcessId, seq: number, time: number, payload: Uint8Array): void {
    super.deliver(sender, seq, time, payload);
    const text = describePayload(payload);
    this.log.push(text);
    this.#world.logEvent("action", `${this.self} delivers ${sender}:${seq} ${text}${clock(time)}`);
  }
}

function clock(time: number): string {
  return Number.isNaN(time) ? "" : `, clock ${time}`;
}
