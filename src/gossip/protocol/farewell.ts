/**
 * How a node leaves. First it repeats those of its rumors that no other is known to have. Then it
 * says goodbye to several members, a few times, and goes once they have heard it, or without that,
 * since it can't wait forever.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { MemberTable } from "./member_table.ts";
import type { MemberRecord, NodeName } from "./messages.ts";
import { REQUESTED_AGAIN_MS } from "./rumor_packer.ts";
import type { RumorKey } from "./rumor_store.ts";
import { GOSSIP_LANDMARKS } from "./landmarks.ts";

/** How many members must hear it: they tell others. */
const WITNESSES = 5;

/** How many times to tell a silent member. */
const ROUNDS = 4;

/** The goodbye of one node. */
export class Farewell {
  readonly #table: MemberTable;
  readonly #pauseMs: Millis;
  readonly #needed: number;
  readonly #witnesses = new Set<NodeName>();
  #roundsLeft = ROUNDS;
  #at: Millis;

  constructor(table: MemberTable, pauseMs: Millis, now: Millis) {
    this.#table = table;
    this.#pauseMs = pauseMs;
    this.#needed = Math.min(WITNESSES, table.upCount);
    this.#at = now;
  }

  /** When there is something to do. */
  get deadline(): Millis {
    return this.#at;
  }

  /** Whether enough have heard it, or rounds are over. */
  isOver(now: Millis): boolean {
    const isVain = this.#roundsLeft === 0 && now >= this.#at;
    if (isVain) GOSSIP_LANDMARKS.leftInVain.pass();
    return isVain || this.#witnesses.size >= this.#needed;
  }

  /** It heard the goodbye. */
  heard(name: NodeName): void {
    this.#witnesses.add(name);
  }

  /** Members to tell. */
  take(now: Millis): MemberRecord[] {
    if (now < this.#at || this.#roundsLeft === 0) return [];
    this.#roundsLeft--;
    this.#at = now + this.#pauseMs;
    const drawn = this.#table.draw(2 * WITNESSES);
    return drawn.filter(({ name }) => !this.#witnesses.has(name)).slice(0, WITNESSES);
  }
}

/** Last words are repeated until nobody has answered for this time, or longer if one is large; at
 * this interval, and at most this many at once. */
const PATIENCE_MS: Millis = 2000;
const PAUSE_MS: Millis = 200;
const TOLD_AT_ONCE = 500;

/** How often a leaving node repeats a rumor if no node answers. */
export const REPEATS_ON_LEAVING: number = 1 + (REQUESTED_AGAIN_MS + PATIENCE_MS) / PAUSE_MS;

/** The most rumors to track; the latest are kept. */
const MAX_UNHEARD = 100_000;

/** A node's own rumors that no other is known to have: repeated when it leaves, until one
 * answers. */
export class LastWords {
  /** In the order they were said. */
  readonly #unheard = new Set<RumorKey>();
  /** Those of them that are sent only on request. */
  readonly #large = new Set<RumorKey>();
  #endsAt: Millis = Infinity;
  #tellAt: Millis = Infinity;

  /** How many rumors nobody is known to have. */
  get count(): number {
    return this.#unheard.size;
  }

  /** The next rumors to repeat: those nobody is known to have, if still kept, oldest first. */
  next(isThere: (key: RumorKey) => boolean): readonly RumorKey[] {
    return [...this.#unheard.values().filter(isThere).take(TOLD_AT_ONCE)];
  }

  /** When to repeat them or give up; Infinity if the node isn't leaving, or this is over. */
  get deadline(): Millis {
    return Math.min(this.#tellAt, this.#endsAt);
  }

  /** A rumor is said that others will answer.
   *
   * @param isLarge Whether it is offered first. */
  said(key: RumorKey, isLarge: boolean): void {
    this.#unheard.add(key);
    if (isLarge) this.#large.add(key);
    if (this.#unheard.size > MAX_UNHEARD) this.#forget(this.#unheard.keys().next().value!);
  }

  /** Another has it. */
  heard(key: RumorKey, now: Millis): void {
    if (this.#forget(key)) this.answered(now);
  }

  /** A node is there and takes them. */
  answered(now: Millis): void {
    if (this.#endsAt < Infinity) this.#endsAt = now + this.#patienceMs;
  }

  /** The node starts to leave. */
  begin(now: Millis): void {
    this.#endsAt = now + this.#patienceMs;
    this.#tellAt = now;
  }

  /** What to do now: repeat them, leave for good (returned once), or nothing.
   *
   * @param isAlone Whether there is nobody to tell, now or later. */
  due(now: Millis, isAlone: boolean): "tell" | "leave" | "nothing" {
    if (this.#endsAt === Infinity) return "nothing";
    if (this.#unheard.size === 0 || isAlone) return this.#end();
    if (now >= this.#endsAt) {
      GOSSIP_LANDMARKS.leftUnheard.pass();
      return this.#end();
    }
    if (now < this.#tellAt) return "nothing";
    this.#tellAt = now + PAUSE_MS;
    return "tell";
  }

  /** Who has requested a large rumor is silent until it requests it again. */
  get #patienceMs(): Millis {
    return this.#large.size === 0 ? PATIENCE_MS : REQUESTED_AGAIN_MS + PATIENCE_MS;
  }

  #forget(key: RumorKey): boolean {
    this.#large.delete(key);
    return this.#unheard.delete(key);
  }

  #end(): "leave" {
    this.#endsAt = Infinity;
    this.#tellAt = Infinity;
    return "leave";
  }
}
