/**
 * A node's own membership record. The node refutes reports that it is suspect or dead, and resolves
 * name conflicts with other processes.
 */

import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import { isNewer, isUpState } from "./member_table.ts";
import type { MemberRecord } from "./messages.ts";

/**
 * The outcome of comparing a reported record of our name with our own.
 *
 * - `agreed`: nothing to do.
 * - `renewed`: our incarnation was raised to refute the report.
 * - `displaced`: another process reportedly has our name, and a better claim to it.
 * - `contested`: another process reportedly has our name, but our claim is better.
 */
export type ReconcileOutcome = "agreed" | "renewed" | "displaced" | "contested";

export class OwnRecord {
  #record: MemberRecord;

  constructor({ name, address, incarnation }: Omit<MemberRecord, "state">) {
    this.#record = { name, address, incarnation, state: "alive" };
  }

  get record(): MemberRecord {
    return this.#record;
  }

  /** Checks a reported record of our name, and refutes it if necessary (SWIM, section 4.2). */
  reconcile(reported: MemberRecord): ReconcileOutcome {
    const hasOurAddress = reported.address === this.#record.address;
    if (!hasOurAddress && isUpState(reported.state)) {
      return isNewer({ ...reported, state: this.#record.state }, this.#record)
        ? "displaced"
        : "contested";
    }
    // The record may also be from an earlier process of this node whose clock was ahead.
    if (!isNewer(reported, this.#record) || !this.supersede(reported)) return "agreed";
    GOSSIP_COVERAGE_POINTS.refuted.hit();
    return "renewed";
  }

  /** Raises our incarnation above this record's. Returns false if the number would overflow. */
  supersede({ incarnation }: MemberRecord): boolean {
    assert(incarnation >= this.#record.incarnation, "a node's incarnation never decreases");
    if (!Number.isSafeInteger(incarnation + 1)) return false;
    this.#record = { ...this.#record, incarnation: incarnation + 1 };
    return true;
  }

  leave(): void {
    this.#record = { ...this.#record, state: "left" };
  }
}

/**
 * Another process that reportedly has our name and a better claim to it. The claimant may be dead
 * by now; for example, it may be our previous process, whose clock was ahead. So the claimant is
 * probed, and this node keeps the name if there is no reply.
 */
export class NameClaimant {
  readonly record: MemberRecord;
  readonly #intervalMs: Millis;
  #timeoutAt: Millis;
  #probeAt: Millis;

  /**
   * @param intervalMs The time between probes.
   * @param timeoutMs How long the claimant has to reply.
   */
  constructor(record: MemberRecord, intervalMs: Millis, timeoutMs: Millis, now: Millis) {
    this.record = record;
    this.#intervalMs = intervalMs;
    this.#probeAt = now;
    this.#timeoutAt = now + timeoutMs;
  }

  /** When the next probe or the timeout is due. */
  get deadline(): Millis {
    return Math.min(this.#probeAt, this.#timeoutAt);
  }

  hasTimedOut(now: Millis): boolean {
    return now >= this.#timeoutAt;
  }

  /** Moves the timeout to `timeoutAt`, if that is earlier. */
  shortenTimeout(timeoutAt: Millis): void {
    this.#timeoutAt = Math.min(this.#timeoutAt, timeoutAt);
  }

  /** Returns whether a probe is due, and if so schedules the next one. */
  takeDueProbe(now: Millis): boolean {
    if (now < this.#probeAt) return false;
    this.#probeAt = now + this.#intervalMs;
    return true;
  }
}
