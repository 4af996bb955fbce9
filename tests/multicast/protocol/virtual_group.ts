/**
 * A group in virtual time, with the real protocol and codec on a network that the test controls;
 * and helpers for tests.
 */

import assert from "node:assert/strict";
import { DueQueue } from "../../../src/base/due_queue.ts";
import type { Millis, Order, ProcessId } from "../../../src/base/process.ts";
import { Random } from "../../../src/base/random.ts";
import type { Run } from "../../../src/history/run.ts";
import { checkRun, promised } from "../../../src/multicast/checkers/check_run.ts";
import { Frame } from "../../../src/multicast/protocol/frame.ts";
import { DatagramReader } from "../../../src/multicast/wire/datagram_reader.ts";
import { LivelockDetector } from "../../bounded_loops.ts";
import { type MemberWorld, RecordedMember } from "./recorded_member.ts";

/** The network's treatment of one datagram: the delays of its copies. */
export type NetworkModel = (
  from: ProcessId,
  to: ProcessId,
  now: Millis,
  bytes: Uint8Array,
) => Millis[];

export interface VirtualGroupOptions {
  size: number;
  order?: Order;
  maxDatagramBytes?: number;
  networkModel: NetworkModel;
}

interface Arrival {
  readonly at: Millis;
  readonly sequence: number;
  readonly to: ProcessId;
  readonly bytes: Uint8Array;
}

const RUN = 77;

/** One process and what it has done. */
export class VirtualMember extends RecordedMember {
  /** The deliveries: `0:1:hello` is message 1 of process 0, with the start of its payload. */
  readonly delivered: string[] = [];
  /** The datagrams in flight to it. */
  readonly arrivals = new DueQueue<Arrival>();
  /** A paused process neither receives nor ticks. */
  isPaused = false;
  /** When the test next acts on this process. */
  wakeAt: Millis = Infinity;
  malformed = 0;

  override deliver(sender: ProcessId, seq: number, time: number, payload: Uint8Array): void {
    super.deliver(sender, seq, time, payload);
    this.delivered.push(`${sender}:${seq}:${new TextDecoder().decode(payload.subarray(0, 40))}`);
  }
}

export class VirtualGroup implements MemberWorld {
  now: Millis = 0;
  readonly members: VirtualMember[];
  datagrams = 0;
  /** The invariants that have been violated. */
  readonly violations: string[] = [];
  #networkModel: NetworkModel;
  #sequence = 0;

  constructor(options: VirtualGroupOptions) {
    this.#networkModel = options.networkModel;
    const settings = { run: RUN, order: "lamport", maxDatagramBytes: 1400, ...options } as const;
    this.members = Array.from(
      { length: options.size },
      (_, p) => new VirtualMember(this, p, settings),
    );
  }

  transmit(from: ProcessId, receivers: readonly ProcessId[], bytes: Uint8Array): void {
    for (const to of receivers) {
      this.datagrams++;
      for (const delay of this.#networkModel(from, to, this.now, bytes)) {
        const at = this.now + delay;
        this.members[to]!.arrivals.push(at, { at, sequence: this.#sequence++, to, bytes });
      }
    }
  }

  violate(description: string): void {
    this.violations.push(description);
  }

  /** Runs until `condition` holds. Returns false if `limitMs` of virtual time pass first. */
  runUntil(condition: () => boolean, limitMs: Millis): boolean {
    const end = this.now + limitMs;
    const livelock = new LivelockDetector();
    for (;;) {
      livelock.turn(this.now);
      for (const member of this.members) this.#tick(member);
      this.#checkComplete();
      if (condition()) return true;
      const next = this.#nextTime();
      if (next > end) return false;
      this.now = Math.max(this.now, next);
      this.#deliverArrivals();
    }
  }

  #tick(member: VirtualMember): void {
    if (!member.isPaused && member.process.deadline <= this.now) member.process.tick(this.now);
  }

  /** Checks that no process is complete before all have finished. */
  #checkComplete(): void {
    const completeProcess = this.members.findIndex(({ process }) => process.areAllFinished);
    if (completeProcess === -1) return;
    const unfinishedProcess = this.members.findIndex(({ process }) => !process.isFinished);
    if (unfinishedProcess !== -1) {
      this.violate(`${completeProcess} is complete before ${unfinishedProcess} has finished`);
    }
  }

  #nextTime(): Millis {
    let next = Infinity;
    for (const { process, isPaused, wakeAt, arrivals } of this.members) {
      if (!isPaused) next = Math.min(next, process.deadline, arrivals.nextDueAt);
      if (wakeAt > this.now) next = Math.min(next, wakeAt);
    }
    return next;
  }

  /** Datagrams that arrive meanwhile wait for the next turn. */
  #deliverArrivals(): void {
    const due: Arrival[] = [];
    for (const { isPaused, arrivals } of this.members) {
      while (!isPaused && arrivals.nextDueAt <= this.now) due.push(arrivals.pop()!);
    }
    due.sort((a, b) => a.at - b.at || a.sequence - b.sequence);
    for (const { to, bytes } of due) {
      const member = this.members[to]!;
      if (member.receive(bytes) !== "frame") member.malformed++;
    }
  }
}

/** A network with the same faults everywhere. */
export function faultyNetwork(
  seed: number,
  faults: { delayMs?: [number, number]; loss?: number; duplicate?: number },
): NetworkModel {
  const random = new Random(seed);
  const { delayMs: [min, max] = [1, 1], loss = 0, duplicate = 0 } = faults;
  return () => {
    if (random.chance(loss)) return [];
    const delays = [random.between(min, max)];
    if (random.chance(duplicate)) delays.push(random.between(min, max));
    return delays;
  };
}

/** What each process multicasts. */
export interface Load {
  messages: number;
  /** Bounds of the pause between two multicasts. */
  intervalMs?: [number, number];
  seed?: number;
  /** The senders; all processes by default. */
  senders?: ProcessId[];
  payload?: (sender: ProcessId, seq: number) => Uint8Array;
}

/**
 * Lets the processes multicast and stop, until all are complete. Returns whether that happens
 * within `limitMs` of virtual time.
 */
export function runLoad(group: VirtualGroup, load: Load, limitMs: Millis = 600_000): boolean {
  const { messages, intervalMs: [min, max] = [0, 10], seed = 1, payload = textPayload } = load;
  const random = new Random([seed, 99]);
  const senders = load.senders ?? group.members.map((_, p) => p);
  const remainingCounts = group.members.map((_, p) => senders.includes(p) ? messages : 0);
  const nextAt = group.members.map(() => random.between(min, max));
  const stopped = group.members.map(() => false);
  return group.runUntil(() => {
    for (const [p, member] of group.members.entries()) {
      const { process } = member;
      if (member.isPaused) continue;
      while (remainingCounts[p]! > 0 && process.isWritable && group.now >= nextAt[p]!) {
        process.multicast(payload(p, messages - --remainingCounts[p]!), group.now);
        nextAt[p] = group.now + random.between(min, max);
      }
      member.wakeAt = nextAt[p]!;
      if (remainingCounts[p] === 0 && process.isReady && !stopped[p]) {
        stopped[p] = true;
        process.stop(group.now);
      }
    }
    return group.members.every((m) => m.process.areAllFinished);
  }, limitMs);
}

/** `2:7`: short, and different for each message. */
export function textPayload(sender: ProcessId, seq: number): Uint8Array {
  return new TextEncoder().encode(`${sender}:${seq}`);
}

/** Returns the group's journals, for the checkers. */
export function runOf(group: VirtualGroup): Run {
  return {
    processes: group.members.length,
    journals: new Map(group.members.map((member, p) => [p, member.journal])),
    incomplete: new Set(),
  };
}

/** Every datagram takes a millisecond. */
export const PERFECT_NETWORK: NetworkModel = () => [1];

/** Returns a group that has completed its handshake. */
export function readyGroup(options: VirtualGroupOptions): VirtualGroup {
  const group = new VirtualGroup(options);
  assert.ok(group.runUntil(() => group.members.every((m) => m.process.isReady), 1000));
  return group;
}

/**
 * Runs a load to its end, in a new group unless there is one, and checks everything that the order
 * promises.
 */
export function runAndCheck(
  options: VirtualGroup | VirtualGroupOptions,
  load: Load,
  order: Order = "lamport",
): VirtualGroup {
  const group = options instanceof VirtualGroup ? options : new VirtualGroup(options);
  assert.ok(runLoad(group, load), `stuck: ${group.members.map((m) => m.process.state)}`);
  assert.deepEqual(group.violations, []);
  const { verdicts } = checkRun(runOf(group));
  for (const property of promised(order)) {
    const { outcome, witness } = verdicts[property];
    assert.equal(outcome, "holds", `${order}: ${property}: ${witness?.sentence}`);
  }
  const isEmpty = load.messages === 0 || load.senders?.length === 0;
  if (order === "lamport" && !isEmpty) assert.equal(verdicts.clock.outcome, "holds");
  for (const { malformed, process } of group.members) {
    assert.deepEqual([malformed, process.stopMarkerMismatches, process.waitingFor], [0, 0, []]);
  }
  return group;
}

/** What each process has delivered: `0:1` is message 1 of process 0. */
export function deliveries(group: VirtualGroup): string[][] {
  return group.members.map(({ delivered }) =>
    delivered.map((entry) => entry.split(":", 2).join(":"))
  );
}

/** A datagram's contents, as an observer sees them. */
export function peek(bytes: Uint8Array, to: ProcessId, size: number): Frame {
  const frame = new Frame(size);
  assert.equal(new DatagramReader(77, to, size).read(bytes, frame), "frame");
  return frame;
}
