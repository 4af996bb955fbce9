/**
 * Coverage points mark branches of a protocol that simulation campaigns should reach, such as the
 * merge of a full table. A campaign lists the points that it never hit, because those branches went
 * untested.
 *
 * A coverage point is only a counter. No protocol reads it, so it can't affect behaviour.
 *
 * ```ts
 * import { CoveragePoint } from "./coverage.ts";
 *
 * const TABLE_FULL = new CoveragePoint("the table was full");
 * TABLE_FULL.hit();
 * console.assert(TABLE_FULL.hits === 1);
 * ```
 *
 * Conditions observed from outside the protocol would miss much, and line coverage doesn't say what
 * matters.
 */

export class CoveragePoint {
  /** A description of the event, in the past tense and without a full stop. */
  readonly what: string;
  #hits = 0;

  constructor(description: string) {
    this.what = description;
  }

  get hits(): number {
    return this.#hits;
  }

  hit(): void {
    this.#hits++;
  }
}
