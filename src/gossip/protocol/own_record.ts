/**
 * What a node says of itself, and how it reacts when others say something else: that it is dead, or
 * that another process has its name.
 *
 * @module
 */

import { isNewer, isUpState } from "./member_table.ts";
import type { MemberRecord } from "./messages.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { GOSSIP_LANDMARKS } from "./landmarks.ts";

/** What follows from what others say.
 *
 * - `agreed`: nothing.
 * - `renewed`: the record was renewed, to be newer than theirs.
 * - `displaced`: another process is said to have our name, and a better claim to it.
 * - `contested`: the same, but our claim is better. */
export type Verdict = "agreed" | "renewed" | "displaced" | "contested";

/** A node's record about itself. */
export class OwnRecord {
  #record: MemberRecord;

  constructor({ name, address, incarnation }: Omit<MemberRecord, "state">) {
    this.#record = { name, address, incarnation, state: "alive" };
  }

  /** Its state. */
  get record(): MemberRecord {
    return this.#record;
  }

  /** Judges what is said of our name, and contradicts it if wrong (SWIM, section 4.2). */
  judge(said: MemberRecord): Verdict {
    const isOurs = said.address === this.#record.address;
    if (!isOurs && isUpState(said.state)) {
      return isNewer({ ...said, state: this.#record.state }, this.#record)
        ? "displaced"
        : "contested";
    }
    // An earlier process of ours may have had a fast clock, and be taken for us.
    if (!isNewer(said, this.#record) || !this.outdo(said)) return "agreed";
    GOSSIP_LANDMARKS.contradicted.pass();
    return "renewed";
  }

  /** Takes an incarnation above this record's. Returns false if no number is left. */
  outdo({ incarnation }: MemberRecord): boolean {
    if (!Number.isSafeInteger(incarnation + 1)) return false;
    this.#record = { ...this.#record, incarnation: incarnation + 1 };
    return true;
  }

  /** Leaves for good. */
  leave(): void {
    this.#record = { ...this.#record, state: "left" };
  }
}

/** Another process that, according to others, has our name and a better claim to it. It may be dead
 * by now: our previous process, whose clock was ahead. So it is asked, and if it stays silent, the
 * name is ours. */
export class NameClaimant {
  readonly record: MemberRecord;
  readonly #pauseMs: Millis;
  #endsAt: Millis;
  #askAt: Millis;

  /**
   * @param pauseMs Between two questions.
   * @param patienceMs How long it has to answer.
   */
  constructor(record: MemberRecord, pauseMs: Millis, patienceMs: Millis, now: Millis) {
    this.record = record;
    this.#pauseMs = pauseMs;
    this.#askAt = now;
    this.#endsAt = now + patienceMs;
  }

  /** When there is something to do. */
  get deadline(): Millis {
    return Math.min(this.#askAt, this.#endsAt);
  }

  /** Whether its time to answer is up. */
  isSilent(now: Millis): boolean {
    return now >= this.#endsAt;
  }

  /** Gives it no longer than this to answer. */
  hurry(endsAt: Millis): void {
    this.#endsAt = Math.min(this.#endsAt, endsAt);
  }

  /** Whether to ask it now; if so, it counts as asked. */
  takeQuestion(now: Millis): boolean {
    if (now < this.#askAt) return false;
    this.#askAt = now + this.#pauseMs;
    return true;
  }
}
