/**
 * Checks the invariants of docs/durable-safety.md after every step of a run, across all members.
 *
 * Together they say that a power cut of all machines after that step would lose nothing that a
 * program has been given, or that a member has reported as synced. So a bug is found where it breaks
 * an invariant, and needs no further faults to lose a write.
 */

import { formatSeconds } from "../../../base/format_seconds.ts";
import type { DurableStep } from "../../history/durable_steps.ts";
import type { MemberViolation } from "../check_members.ts";
import { CommitChecker } from "./commit.ts";
import { CompletenessChecker } from "./completeness.ts";
import { DiskIdentityChecker } from "./disk_identity.ts";
import { FreezeChecker } from "./freeze.ts";
import type { Fault, Invariant } from "./invariant.ts";
import { LogMatchingChecker } from "./log_matching.ts";
import { MajorityChecker } from "./majority.ts";
import { ObservedCluster } from "./observed_cluster.ts";
import type { ObservedProcess, StoredImage } from "./observed_disk.ts";
import { OneSuccessorChecker } from "./one_successor.ts";
import { ReadIndexChecker } from "./read_index.ts";
import { WriteAheadChecker } from "./write_ahead.ts";

/** Returns the first violation. What follows it would only show its consequences. */
export function checkInvariants(steps: readonly DurableStep[]): MemberViolation | null {
  return new InvariantsChecker().check(steps);
}

export class InvariantsChecker {
  readonly #cluster = new ObservedCluster();
  /** A step may break several invariants. Those that the others rest on come first. */
  readonly #invariants: readonly Invariant[] = [
    new WriteAheadChecker(),
    new DiskIdentityChecker(this.#cluster),
    new FreezeChecker(this.#cluster),
    new OneSuccessorChecker(this.#cluster),
    new MajorityChecker(this.#cluster),
    new CompletenessChecker(this.#cluster),
    new LogMatchingChecker(),
    new CommitChecker(this.#cluster),
    new ReadIndexChecker(this.#cluster),
  ];
  #checkedCount = 0;
  #violation: MemberViolation | null = null;

  /** Checks the steps that have been added since the last call, and returns the first violation. */
  check(steps: readonly DurableStep[]): MemberViolation | null {
    while (this.#violation === null && this.#checkedCount < steps.length) {
      this.#checkStep(steps[this.#checkedCount++]!);
    }
    return this.#violation;
  }

  #checkStep(step: DurableStep): void {
    const cluster = this.#cluster;
    if (step.event === "disk-added") return cluster.addDisk(step);
    if (step.event === "disk-opened") return cluster.addProcess(step);
    if (step.event === "disk-synced") {
      const sync = cluster.recordSync(step.disk, step.image as StoredImage);
      this.#judge(step, sync.disk.process, (invariant) => invariant.checkSync?.(sync));
      return cluster.finishSync(sync);
    }
    const process = cluster.processes[step.process]!;
    switch (step.event) {
      case "datagram-sent":
        cluster.recordSent(process, step.message);
        return this.#judge(step, process, (each) => each.checkSent?.(process, step.message));
      case "datagram-received":
        cluster.recordReceived(process, step.message);
        return this.#judge(step, process, (each) => each.checkReceived?.(process, step.message));
      case "frame-sent":
        return this.#judge(step, process, (each) => each.checkFrame?.(process));
      case "log-served":
        return this.#judge(step, process, (each) => each.checkServed?.(process, step));
      default:
        if (step.event === "delivered") {
          cluster.recordDelivered(process, process.deliveredIndex + 1);
        }
        if (step.event === "restored") cluster.recordDelivered(process, step.sequence.length);
        return this.#judge(step, process, (each) => each.checkProgram?.(process, step));
    }
  }

  /** @param process Null for a disk that only an operator has used. */
  #judge(
    { at }: DurableStep,
    process: ObservedProcess | null,
    check: (invariant: Invariant) => Fault | undefined,
  ): void {
    if (process === null || this.#cluster.logOf(process.disk)?.isForked) return;
    for (const invariant of this.#invariants) {
      const fault = check(invariant);
      if (!fault) continue;
      const witness = `at ${formatSeconds(at)}, ${process.label} ${fault}`;
      this.#violation = { property: invariant.property, witness };
      return;
    }
  }
}
