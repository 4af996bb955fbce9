/**
 * Virtual synchrony: a change of view is the same point in everybody's deliveries.
 *
 * **How.** For each view, the first process that followed from it to the next one tells what belongs
 * to it. All others who followed must have delivered the same there; and whoever came later must have
 * been given all that belongs to earlier views, and nothing else.
 *
 * In an order that isn't uniform, a process may have delivered messages where it was left behind that
 * the others got later, or never. If it comes back, these are not compared.
 *
 * @module
 */

import type { GroupViews, Stay } from "../history/group_views.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { type Verdict, violated } from "./verdict.ts";

/** Finds a process that delivered something else than the others before a change of view. */
export function findUnsynchronized(index: MessageIndex, views: GroupViews): Verdict | null {
  return new Synchrony(index, views).find();
}

/** What a process delivered in one view. */
interface Part {
  readonly log: DeliveryLog;
  readonly stay: Stay;
  readonly messages: Int32Array;
  /** What it had delivered where it was left behind, and may not deliver again. */
  readonly own: ReadonlySet<number>;
}

class Synchrony {
  readonly #index: MessageIndex;
  readonly #parts: readonly Part[];
  /** Who tells what belongs to a view, by its number. */
  readonly #tellers = new Map<number, Part>();
  /** The number of the view that a message belongs to; 0 if no teller delivered it. */
  readonly #viewOf: Uint32Array;

  constructor(index: MessageIndex, views: GroupViews) {
    this.#index = index;
    this.#viewOf = new Uint32Array(index.size);
    const logs = index.logs.filter((log) => !log.damaged);
    this.#parts = logs.flatMap((log) => partsOf(index, log, views.staysOf(log.process)));
    for (const part of this.#parts) {
      const { number, isFollowed } = part.stay;
      const other = this.#tellers.get(number);
      // Whoever was never left behind knows best.
      const isBetter = other === undefined || (other.own.size > 0 && part.own.size === 0);
      if (isFollowed && isBetter) this.#tellers.set(number, part);
    }
  }

  find(): Verdict | null {
    return this.#findRepeated() ?? this.#findFirst((part) => this.#findDifferent(part)) ??
      this.#findFirst((part) => this.#findMisinformed(part)) ??
      this.#findFirst((part) => this.#findAstray(part));
  }

  #findFirst(check: (part: Part) => Verdict | null): Verdict | null {
    for (const part of this.#parts) {
      const verdict = check(part);
      if (verdict !== null) return verdict;
    }
    return null;
  }

  /** Notes which view each message belongs to, and finds one that belongs to two. */
  #findRepeated(): Verdict | null {
    const tellers = [...this.#tellers].sort(([a], [b]) => a - b);
    for (const [number, teller] of tellers) {
      for (const m of teller.messages) {
        const other = this.#viewOf[m]!;
        if (other !== 0) return this.#describeRepeated(this.#tellers.get(other)!, teller, m);
        this.#viewOf[m] = number;
      }
    }
    return null;
  }

  #describeRepeated(one: Part, other: Part, m: number): Verdict {
    const sentence = `process ${one.log.process} delivered ${this.#index.nameOf(m)} in view ` +
      `${one.stay.number}, but process ${other.log.process} only in view ${other.stay.number}`;
    return this.#violated(one, other, m, sentence);
  }

  /** Compares those who followed to the next view. */
  #findDifferent(part: Part): Verdict | null {
    const { messages, stay: { number, isFollowed } } = part;
    const teller = this.#tellers.get(number);
    if (!isFollowed || teller === undefined || teller === part) return null;
    const more = messages.find((m) => this.#viewOf[m] !== number && !teller.own.has(m));
    if (more !== undefined) return this.#describe(part, teller, more);
    if (teller.messages.length === messages.length) return null;
    const delivered = new Set(messages);
    const less = teller.messages.find((m) => !delivered.has(m) && !part.own.has(m));
    return less === undefined ? null : this.#describe(teller, part, less);
  }

  /** `one` delivered a message in its view, and `other` didn't. */
  #describe(one: Part, other: Part, m: number): Verdict {
    const { number } = one.stay;
    return this.#violated(
      one,
      other,
      m,
      `process ${one.log.process} delivered ${this.#index.nameOf(m)} in view ${number}, but ` +
        `process ${other.log.process} didn't, and both followed to view ${number + 1}`,
    );
  }

  /** Checks what a process was given when it came, or came back. */
  #findMisinformed(part: Part): Verdict | null {
    const { log, stay: { number, from, isFollowing }, own } = part;
    if (isFollowing) return null;
    const earlier: Part[] = [];
    for (let n = 1; n < number; n++) {
      const teller = this.#tellers.get(n);
      if (teller === undefined) return null; // Nobody can tell.
      earlier.push(teller);
    }
    const given = this.#index.firstsBetween(log, 0, from);
    const positions = this.#index.positionsIn(log);
    const isGiven = (m: number) => positions[m]! >= 0 && positions[m]! < given.length;
    const last = earlier.at(-1);
    for (const m of given) {
      const view = this.#viewOf[m]!;
      if ((view > 0 && view < number) || own.has(m) || last === undefined) continue;
      if (earlier.some((teller) => teller.own.has(m))) continue;
      const sentence = `process ${log.process} had ${this.#index.nameOf(m)} when it began view ` +
        `${number}, but process ${last.log.process} hadn't delivered it by then`;
      return this.#violated(part, last, m, sentence);
    }
    for (const teller of earlier) {
      const m = teller.messages.find((m) => !isGiven(m));
      if (m === undefined) continue;
      const sentence = `process ${log.process} began view ${number} without ` +
        `${this.#index.nameOf(m)}, which process ${teller.log.process} had delivered in view ` +
        `${teller.stay.number}`;
      return this.#violated(part, teller, m, sentence);
    }
    return null;
  }

  /** In a uniform order, finds somebody who was left behind and hadn't delivered a beginning of what
   * belongs to the view. */
  #findAstray({ log, stay, messages }: Part): Verdict | null {
    const teller = this.#tellers.get(stay.number);
    if (!stay.isLeftBehind || teller === undefined || !this.#index.isUniform) return null;
    const place = messages.findIndex((m, i) => m !== teller.messages[i]);
    if (place === -1) return null;
    const m = messages[place]!;
    const expected = teller.messages[place];
    const instead = expected === undefined ? "nothing more" : this.#index.nameOf(expected);
    const sentence = `process ${log.process}, which was left behind in view ${stay.number}, ` +
      `delivered ${this.#index.nameOf(m)} where process ${teller.log.process} delivered ${instead}`;
    return this.#violated({ log }, teller, m, sentence);
  }

  #violated(
    { log: one }: Pick<Part, "log">,
    { log: other }: Pick<Part, "log">,
    m: number,
    sentence: string,
  ): Verdict {
    return violated("views", sentence, [this.#index.sight(one, m), this.#index.sight(other, m)]);
  }
}

function partsOf(index: MessageIndex, log: DeliveryLog, stays: readonly Stay[]): Part[] {
  const own = new Set<number>();
  return stays.map((stay) => {
    const messages = index.firstsBetween(log, stay.from, stay.to);
    if (stay.isLeftBehind && !index.isUniform) { for (const m of messages) own.add(m); }
    return { log, stay, messages, own };
  });
}
