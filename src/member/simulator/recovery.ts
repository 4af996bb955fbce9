/**
 * The end of a run, once everything has healed: the group must come together and deliver all messages.
 *
 * The scheduler stops the processes that it has replaced, and an operator does what `member status` asks
 * for if the group stays stuck. Neither touches a split group before it has had time to notice.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { SPLIT_DETECTED_WITHIN_MS } from "../history/member_history.ts";
import type { Deployment } from "./deployment.ts";
import type { MemberWorld } from "./member_world.ts";
import type { SimulatedMember } from "./simulated_member.ts";
import { removeAwaited } from "./simulated_operator.ts";

/** How often the group is inspected. */
const INSPECT_EVERY_MS: Millis = 250;

/** A replaced process is asked to leave within this time, and killed if it still runs that much later. */
const STOP_WITHIN_MS: Millis = 3000;
const GRACE_MS: Millis = 7000;

/** An operator who has stepped in looks again this often. */
const OPERATOR_LOOKS_MS: Millis = 2000;

/** How the end of a run went. */
export interface RecoveryResult {
  /** What was still wrong when the time was up; null if nothing was. */
  readonly unsettled: string | null;
  /** The time from healing until all were in one view; null if that took an operator, or never came. */
  readonly recoveredMs: Millis | null;
}

/** Watches a healed group. */
export class Recovery {
  readonly #world: MemberWorld;
  readonly #deployment: Deployment;
  readonly #onEnd: (result: RecoveryResult) => void;
  readonly #healedAt: Millis;
  readonly #stopAt: Millis;
  #splitSince: Millis = Infinity;
  #operatorAt: Millis;
  #hasOperatorActed = false;
  #togetherAt: Millis | null = null;
  /** The processes that have sent their last message. */
  readonly #finished = new Set<SimulatedMember>();

  constructor(world: MemberWorld, deployment: Deployment, onEnd: (result: RecoveryResult) => void) {
    const { time: { nowMs }, options, processRandom } = world;
    this.#world = world;
    this.#deployment = deployment;
    this.#onEnd = onEnd;
    this.#healedAt = nowMs;
    this.#stopAt = nowMs + processRandom.between(0, STOP_WITHIN_MS);
    this.#operatorAt = nowMs + options.recoveryMs;
    this.#inspect();
  }

  /** Whether programs still send messages at their own pace. */
  get isLoaded(): boolean {
    return this.#togetherAt === null;
  }

  /** A process has installed a view or ended: the operator waits to see what comes of it. */
  noteProgress(): void {
    const { time: { nowMs }, options: { recoveryMs } } = this.#world;
    this.#operatorAt = nowMs + recoveryMs;
  }

  #inspect(): void {
    const { time, options: { livenessMs } } = this.#world;
    const { nowMs } = time;
    const reachable = this.#reachable();
    this.#world.record({ event: "inspected", reachable: reachable.map(({ number }) => number) });
    this.#splitSince = isSplit(reachable) ? Math.min(this.#splitSince, nowMs) : Infinity;
    const isDetectionDue = this.#splitSince <= nowMs &&
      nowMs - this.#splitSince < SPLIT_DETECTED_WITHIN_MS;
    if (!isDetectionDue) this.#intervene(reachable);
    const unsettled = this.#advance();
    if (unsettled !== null && nowMs - this.#healedAt < livenessMs) {
      return time.after(INSPECT_EVERY_MS, () => this.#inspect());
    }
    const isTimed = this.#togetherAt !== null && !this.#hasOperatorActed;
    this.#onEnd({ unsettled, recoveredMs: isTimed ? this.#togetherAt! - this.#healedAt : null });
  }

  /** The running processes whose addresses the others have, from the manager or from their files. */
  #reachable(): SimulatedMember[] {
    const { running, current } = this.#deployment;
    const isListed = (process: SimulatedMember) =>
      current.includes(process) ||
      current.some(({ file }) => file?.some(({ name }) => name === process.name) ?? true);
    return running.filter((process) =>
      process.isAddressable && isListed(process) &&
      !current.some((other) => other.hasStaleAddressOf(process))
    );
  }

  #intervene(reachable: readonly SimulatedMember[]): void {
    const world = this.#world;
    const { superseded, running } = this.#deployment;
    const { nowMs } = world.time;
    for (const process of nowMs >= this.#stopAt ? superseded : []) {
      if (this.#finished.has(process)) continue;
      this.#finished.add(process);
      process.leave();
      world.time.after(GRACE_MS, () => process.end("crashed", "the scheduler kills it"));
    }
    if (superseded.length > 0 || nowMs < this.#operatorAt || areTogether(running)) return;
    world.record({ event: "operator-needed", reachable: reachable.map(({ number }) => number) });
    this.#hasOperatorActed = true;
    this.#operatorAt = nowMs + OPERATOR_LOOKS_MS;
    for (const process of running) if (process.isRunning) removeAwaited(world, process, "healed");
  }

  /** Has each member send a last message once all are together. Returns what is still to happen. */
  #advance(): string | null {
    const { running, isSettled } = this.#deployment;
    if (!isSettled || !areTogether(running)) return running.map(describe).join("; ");
    this.#togetherAt ??= this.#world.time.nowMs;
    for (const process of running) {
      if (!this.#finished.has(process)) process.program.send();
      this.#finished.add(process);
    }
    const longest = Math.max(...running.map(({ program }) => program.sequence.length));
    const behind = running.find(({ program: { sequence, undelivered } }) =>
      undelivered.size > 0 || sequence.length < longest
    );
    return behind === undefined ? null : `${behind.name}#${behind.number} still lacks messages`;
  }
}

/** Whether all are in one view that has nobody else, and none is cut off. */
function areTogether(processes: readonly SimulatedMember[]): boolean {
  const first = processes[0]?.group?.view;
  return first?.members.length === processes.length &&
    processes.every(({ group, now }) =>
      group?.view?.group === first.group && group.view.number === first.number &&
      group.status(now).state === "member"
    );
}

function isSplit(processes: readonly SimulatedMember[]): boolean {
  const sequences = processes.map(({ program }) => program.sequence);
  const longest = sequences.reduce((best, each) => each.length > best.length ? each : best, []);
  return sequences.some((sequence) => sequence.some((message, i) => message !== longest[i]));
}

function describe({ name, number, group, now }: SimulatedMember): string {
  if (group === null) return `${name}#${number} hasn't heard from the manager`;
  const { state, view, waitingFor, reason } = group.status(now);
  const where = view === null ? "" : ` in view ${view.number} of ${view.members.length}`;
  const waiting = waitingFor.length === 0 ? "" : `, waiting for ${waitingFor} (${reason})`;
  return `${name}#${number}: ${state}${where}${waiting}`;
}
