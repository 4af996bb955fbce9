/**
 * Checks virtual synchrony: a view change occurs at the same point in every member's deliveries.
 *
 * The reference for a view is the first process that survived from it into the next view. Every
 * other survivor must have delivered the same messages in that view. A process that joined later
 * must have received, as its state, exactly the messages of the earlier views.
 *
 * In a non-uniform order, an excluded process may have delivered messages that the others delivered
 * later, or never. If it rejoins, those messages are not compared.
 */

import type { GroupViews, ViewSpan } from "../history/group_views.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { type Verdict, violated } from "./verdict.ts";

/** Returns a violation if processes delivered different messages before a view change, or null. */
export function checkVirtualSynchrony(index: MessageIndex, views: GroupViews): Verdict | null {
  return new SynchronyChecker(index, views).find();
}

/** The deliveries of one process in one view. */
interface ViewDeliveries {
  readonly log: DeliveryLog;
  readonly stay: ViewSpan;
  readonly messages: Int32Array;
  /**
   * The messages that the process delivered in views that excluded it. It doesn't deliver them
   * again.
   */
  readonly nonUniform: ReadonlySet<number>;
}

class SynchronyChecker {
  readonly #index: MessageIndex;
  readonly #parts: readonly ViewDeliveries[];
  /** The reference deliveries of each view, by view number. */
  readonly #references = new Map<number, ViewDeliveries>();
  /** The number of each message's view; 0 if no reference process delivered the message. */
  readonly #viewOf: Uint32Array;

  constructor(index: MessageIndex, views: GroupViews) {
    this.#index = index;
    this.#viewOf = new Uint32Array(index.size);
    const logs = index.logs.filter((log) => !log.damaged);
    this.#parts = logs.flatMap((log) => splitByView(index, log, views.spansOf(log.process)));
    for (const part of this.#parts) {
      const { number, continuesToNext } = part.stay;
      const other = this.#references.get(number);
      // Prefer a process that was never excluded.
      const isBetter = other === undefined ||
        (other.nonUniform.size > 0 && part.nonUniform.size === 0);
      if (continuesToNext && isBetter) this.#references.set(number, part);
    }
  }

  find(): Verdict | null {
    return this.#findRepeated() ?? this.#findFirst((part) => this.#findDifferent(part)) ??
      this.#findFirst((part) => this.#findWrongState(part)) ??
      this.#findFirst((part) => this.#findDivergedPrefix(part));
  }

  #findFirst(check: (part: ViewDeliveries) => Verdict | null): Verdict | null {
    for (const part of this.#parts) {
      const verdict = check(part);
      if (verdict !== null) return verdict;
    }
    return null;
  }

  /** Fills in `#viewOf`, and finds a message that belongs to two views. */
  #findRepeated(): Verdict | null {
    const references = [...this.#references].sort(([a], [b]) => a - b);
    for (const [number, reference] of references) {
      for (const m of reference.messages) {
        const other = this.#viewOf[m]!;
        if (other !== 0) return this.#describeRepeated(this.#references.get(other)!, reference, m);
        this.#viewOf[m] = number;
      }
    }
    return null;
  }

  #describeRepeated(one: ViewDeliveries, other: ViewDeliveries, m: number): Verdict {
    const sentence = `process ${one.log.process} delivered ${this.#index.nameOf(m)} in view ` +
      `${one.stay.number}, but process ${other.log.process} only in view ${other.stay.number}`;
    return this.#violated(one, other, m, sentence);
  }

  /** Compares a survivor of a view with the reference. */
  #findDifferent(part: ViewDeliveries): Verdict | null {
    const { messages, stay: { number, continuesToNext } } = part;
    const reference = this.#references.get(number);
    if (!continuesToNext || reference === undefined || reference === part) return null;
    const extra = messages.find((m) => this.#viewOf[m] !== number && !reference.nonUniform.has(m));
    if (extra !== undefined) return this.#describe(part, reference, extra);
    if (reference.messages.length === messages.length) return null;
    const delivered = new Set(messages);
    const missing = reference.messages.find((m) => !delivered.has(m) && !part.nonUniform.has(m));
    return missing === undefined ? null : this.#describe(reference, part, missing);
  }

  /** Describes a message that `one` delivered in its view and `other` didn't. */
  #describe(one: ViewDeliveries, other: ViewDeliveries, m: number): Verdict {
    const { number } = one.stay;
    return this.#violated(
      one,
      other,
      m,
      `process ${one.log.process} delivered ${this.#index.nameOf(m)} in view ${number}, but ` +
        `process ${other.log.process} didn't, and both continued to view ${number + 1}`,
    );
  }

  /** Checks the state that a process received when it joined or rejoined. */
  #findWrongState(part: ViewDeliveries): Verdict | null {
    const { log, stay: { number, from, continuesPrevious }, nonUniform } = part;
    if (continuesPrevious) return null;
    const earlier: ViewDeliveries[] = [];
    for (let n = 1; n < number; n++) {
      const reference = this.#references.get(n);
      if (reference === undefined) return null; // No reference to compare with.
      earlier.push(reference);
    }
    const restored = this.#index.firstsBetween(log, 0, from);
    const positions = this.#index.positionsIn(log);
    const isRestored = (m: number) => positions[m]! >= 0 && positions[m]! < restored.length;
    const last = earlier.at(-1);
    for (const m of restored) {
      const view = this.#viewOf[m]!;
      if ((view > 0 && view < number) || nonUniform.has(m) || last === undefined) continue;
      if (earlier.some((reference) => reference.nonUniform.has(m))) continue;
      const sentence = `process ${log.process} had ${this.#index.nameOf(m)} when it began view ` +
        `${number}, but process ${last.log.process} hadn't delivered it by then`;
      return this.#violated(part, last, m, sentence);
    }
    for (const reference of earlier) {
      const m = reference.messages.find((m) => !isRestored(m));
      if (m === undefined) continue;
      const sentence = `process ${log.process} began view ${number} without ` +
        `${this.#index.nameOf(m)}, which process ${reference.log.process} had delivered in view ` +
        `${reference.stay.number}`;
      return this.#violated(part, reference, m, sentence);
    }
    return null;
  }

  /**
   * In a uniform order, checks that an excluded process delivered a prefix of the view's messages.
   */
  #findDivergedPrefix({ log, stay, messages }: ViewDeliveries): Verdict | null {
    const reference = this.#references.get(stay.number);
    if (!stay.isLeftBehind || reference === undefined || !this.#index.isUniform) return null;
    const position = messages.findIndex((m, i) => m !== reference.messages[i]);
    if (position === -1) return null;
    const m = messages[position]!;
    const expected = reference.messages[position];
    const instead = expected === undefined ? "nothing more" : this.#index.nameOf(expected);
    const sentence = `process ${log.process}, which was left behind in view ${stay.number}, ` +
      `delivered ${
        this.#index.nameOf(m)
      } where process ${reference.log.process} delivered ${instead}`;
    return this.#violated({ log }, reference, m, sentence);
  }

  #violated(
    { log: one }: Pick<ViewDeliveries, "log">,
    { log: other }: Pick<ViewDeliveries, "log">,
    m: number,
    sentence: string,
  ): Verdict {
    return violated("views", sentence, [this.#index.sight(one, m), this.#index.sight(other, m)]);
  }
}

function splitByView(
  index: MessageIndex,
  log: DeliveryLog,
  stays: readonly ViewSpan[],
): ViewDeliveries[] {
  const nonUniform = new Set<number>();
  return stays.map((stay) => {
    const messages = index.firstsBetween(log, stay.from, stay.to);
    if (stay.isLeftBehind && !index.isUniform) { for (const m of messages) nonUniform.add(m); }
    return { log, stay, messages, nonUniform };
  });
}
