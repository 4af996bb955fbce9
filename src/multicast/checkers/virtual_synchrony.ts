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
  return new SynchronyChecker(index, views).findViolation();
}

/** The deliveries of one process in one view. */
interface ViewDeliveries {
  readonly log: DeliveryLog;
  readonly span: ViewSpan;
  readonly messages: Int32Array;
  /**
   * The messages that the process delivered in views that excluded it. It doesn't deliver them
   * again.
   */
  readonly nonUniformMessages: ReadonlySet<number>;
}

class SynchronyChecker {
  readonly #index: MessageIndex;
  readonly #viewDeliveries: readonly ViewDeliveries[];
  /** The reference deliveries of each view, by view number. */
  readonly #references = new Map<number, ViewDeliveries>();
  /** The number of each message's view; 0 if no reference process delivered the message. */
  readonly #viewNumbers: Uint32Array;

  constructor(index: MessageIndex, views: GroupViews) {
    this.#index = index;
    this.#viewNumbers = new Uint32Array(index.messageCount);
    const logs = index.logs.filter((log) => !log.isDamaged);
    this.#viewDeliveries = logs.flatMap((log) =>
      splitByView(index, log, views.spansOf(log.process))
    );
    for (const deliveries of this.#viewDeliveries) {
      const { number, continuesToNext } = deliveries.span;
      const other = this.#references.get(number);
      // Prefer a process that was never excluded.
      const isBetter = other === undefined ||
        (other.nonUniformMessages.size > 0 && deliveries.nonUniformMessages.size === 0);
      if (continuesToNext && isBetter) this.#references.set(number, deliveries);
    }
  }

  findViolation(): Verdict | null {
    return this.#findMessageInTwoViews() ??
      this.#findFirst((deliveries) => this.#findDifferentDeliveries(deliveries)) ??
      this.#findFirst((deliveries) => this.#findWrongState(deliveries)) ??
      this.#findFirst((deliveries) => this.#findDivergedPrefix(deliveries));
  }

  #findFirst(check: (deliveries: ViewDeliveries) => Verdict | null): Verdict | null {
    for (const deliveries of this.#viewDeliveries) {
      const verdict = check(deliveries);
      if (verdict !== null) return verdict;
    }
    return null;
  }

  /** Fills in `#viewNumbers`, and finds a message that belongs to two views. */
  #findMessageInTwoViews(): Verdict | null {
    const references = [...this.#references].sort(([a], [b]) => a - b);
    for (const [number, reference] of references) {
      for (const m of reference.messages) {
        const other = this.#viewNumbers[m]!;
        if (other !== 0) {
          return this.#describeMessageInTwoViews(this.#references.get(other)!, reference, m);
        }
        this.#viewNumbers[m] = number;
      }
    }
    return null;
  }

  #describeMessageInTwoViews(first: ViewDeliveries, other: ViewDeliveries, m: number): Verdict {
    const sentence =
      `process ${first.log.process} delivered ${this.#index.formatMessage(m)} in view ` +
      `${first.span.number}, but process ${other.log.process} only in view ${other.span.number}`;
    return this.#violated(first, other, m, sentence);
  }

  /** Compares a survivor of a view with the reference. */
  #findDifferentDeliveries(deliveries: ViewDeliveries): Verdict | null {
    const { messages, span: { number, continuesToNext } } = deliveries;
    const reference = this.#references.get(number);
    if (!continuesToNext || reference === undefined || reference === deliveries) return null;
    const extraMessage = messages.find((m) =>
      this.#viewNumbers[m] !== number && !reference.nonUniformMessages.has(m)
    );
    if (extraMessage !== undefined) {
      return this.#describeDifference(deliveries, reference, extraMessage);
    }
    if (reference.messages.length === messages.length) return null;
    const delivered = new Set(messages);
    const missingMessage = reference.messages.find((m) =>
      !delivered.has(m) && !deliveries.nonUniformMessages.has(m)
    );
    return missingMessage === undefined
      ? null
      : this.#describeDifference(reference, deliveries, missingMessage);
  }

  /** Describes a message that `first` delivered in its view and `other` didn't. */
  #describeDifference(first: ViewDeliveries, other: ViewDeliveries, m: number): Verdict {
    const { number } = first.span;
    return this.#violated(
      first,
      other,
      m,
      `process ${first.log.process} delivered ${
        this.#index.formatMessage(m)
      } in view ${number}, but ` +
        `process ${other.log.process} didn't, and both continued to view ${number + 1}`,
    );
  }

  /** Checks the state that a process received when it joined or rejoined. */
  #findWrongState(deliveries: ViewDeliveries): Verdict | null {
    const { log, span: { number, from, continuesPrevious }, nonUniformMessages } = deliveries;
    if (continuesPrevious) return null;
    const earlierReferences: ViewDeliveries[] = [];
    for (let n = 1; n < number; n++) {
      const reference = this.#references.get(n);
      if (reference === undefined) return null; // No reference to compare with.
      earlierReferences.push(reference);
    }
    const restored = this.#index.firstDeliveriesBetween(log, 0, from);
    const positions = this.#index.positionsIn(log);
    const isRestored = (m: number) => positions[m]! >= 0 && positions[m]! < restored.length;
    const lastReference = earlierReferences.at(-1);
    for (const m of restored) {
      const view = this.#viewNumbers[m]!;
      if ((view > 0 && view < number) || nonUniformMessages.has(m) || lastReference === undefined) {
        continue;
      }
      if (earlierReferences.some((reference) => reference.nonUniformMessages.has(m))) continue;
      const sentence =
        `process ${log.process} had ${this.#index.formatMessage(m)} when it installed view ` +
        `${number}, but process ${lastReference.log.process} hadn't delivered it by then`;
      return this.#violated(deliveries, lastReference, m, sentence);
    }
    for (const reference of earlierReferences) {
      const m = reference.messages.find((m) => !isRestored(m));
      if (m === undefined) continue;
      const sentence = `process ${log.process} installed view ${number} without ` +
        `${
          this.#index.formatMessage(m)
        }, which process ${reference.log.process} had delivered in view ` +
        `${reference.span.number}`;
      return this.#violated(deliveries, reference, m, sentence);
    }
    return null;
  }

  /**
   * In a uniform order, checks that an excluded process delivered a prefix of the view's messages.
   */
  #findDivergedPrefix({ log, span, messages }: ViewDeliveries): Verdict | null {
    const reference = this.#references.get(span.number);
    if (!span.isLeftBehind || reference === undefined || !this.#index.isUniform) return null;
    const position = messages.findIndex((m, i) => m !== reference.messages[i]);
    if (position === -1) return null;
    const m = messages[position]!;
    const expected = reference.messages[position];
    const expectedText = expected === undefined
      ? "nothing more"
      : this.#index.formatMessage(expected);
    const sentence = `process ${log.process}, which was left behind in view ${span.number}, ` +
      `delivered ${
        this.#index.formatMessage(m)
      } where process ${reference.log.process} delivered ${expectedText}`;
    return this.#violated({ log }, reference, m, sentence);
  }

  #violated(
    { log: first }: Pick<ViewDeliveries, "log">,
    { log: other }: Pick<ViewDeliveries, "log">,
    m: number,
    sentence: string,
  ): Verdict {
    return violated("views", sentence, [
      this.#index.witnessEvent(first, m),
      this.#index.witnessEvent(other, m),
    ]);
  }
}

function splitByView(
  index: MessageIndex,
  log: DeliveryLog,
  spans: readonly ViewSpan[],
): ViewDeliveries[] {
  const nonUniformMessages = new Set<number>();
  return spans.map((span) => {
    const messages = index.firstDeliveriesBetween(log, span.from, span.to);
    if (span.isLeftBehind && !index.isUniform) {
      for (const m of messages) nonUniformMessages.add(m);
    }
    return { log, span, messages, nonUniformMessages };
  });
}
