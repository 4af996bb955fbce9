/**
 * Checks virtual synchrony: a view change occurs at the same point in every member's deliveries.
 *
 * The reference for a view is the first process that survived from it into the next view. Every
 * other survivor must have delivered the same messages in that view. A process that joined later
 * must have received, as its state, exactly the messages of the earlier views.
 *
 * In a non-uniform order, an excluded process may have delivered messages that the others delivered
 * later, or never. If it rejoins, those messages are not compared, neither at that process nor at
 * the joiners that take over its state.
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
  /** The messages that the process had before the group. It doesn't deliver them again. */
  readonly nonUniformMessages: ReadonlySet<number>;
}

class SynchronyChecker {
  readonly #index: MessageIndex;
  readonly #viewDeliveries: readonly ViewDeliveries[];
  /** The reference deliveries of each view, by view number. */
  readonly #references = new Map<number, ViewDeliveries>();
  /**
   * The number of the view in which each message was delivered; 0 if no reference process delivered
   * the message.
   */
  readonly #viewNumbers: Uint32Array;

  constructor(index: MessageIndex, views: GroupViews) {
    this.#index = index;
    this.#viewNumbers = new Uint32Array(index.messageCount);
    const logs = index.logs.filter((log) => !log.isDamaged);
    this.#viewDeliveries = logs.flatMap((log) => {
      const nonUniformMessages = index.nonUniformDeliveries(log);
      return views.spansOf(log.process).map((span) => {
        const messages = index.firstDeliveriesBetween(log, span.from, span.to);
        return { log, span, messages, nonUniformMessages };
      });
    });
    for (const deliveries of this.#viewDeliveries) {
      const { number, continuesToNext } = deliveries.span;
      const currentReference = this.#references.get(number);
      // Prefer a process that was never ahead of the group.
      const isBetter = currentReference === undefined ||
        (currentReference.nonUniformMessages.size > 0 && deliveries.nonUniformMessages.size === 0);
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
        const earlierViewNumber = this.#viewNumbers[m]!;
        if (earlierViewNumber !== 0) {
          return this.#describeMessageInTwoViews(
            this.#references.get(earlierViewNumber)!,
            reference,
            m,
          );
        }
        this.#viewNumbers[m] = number;
      }
    }
    return null;
  }

  #describeMessageInTwoViews(first: ViewDeliveries, second: ViewDeliveries, m: number): Verdict {
    const description =
      `process ${first.log.process} delivered ${this.#index.formatMessage(m)} in view ` +
      `${first.span.number}, but process ${second.log.process} only in view ${second.span.number}`;
    return this.#buildViolation(first, second, m, description);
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

  /** Describes message m, which is in the deliveries `present` but not in `absent`. */
  #describeDifference(present: ViewDeliveries, absent: ViewDeliveries, m: number): Verdict {
    const { number } = present.span;
    return this.#buildViolation(
      present,
      absent,
      m,
      `process ${present.log.process} delivered ${
        this.#index.formatMessage(m)
      } in view ${number}, but ` +
        `process ${absent.log.process} didn't, and both continued to view ${number + 1}`,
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
      const viewNumber = this.#viewNumbers[m]!;
      if (
        (viewNumber > 0 && viewNumber < number) || nonUniformMessages.has(m) ||
        lastReference === undefined
      ) {
        continue;
      }
      if (earlierReferences.some((reference) => reference.nonUniformMessages.has(m))) continue;
      const description =
        `process ${log.process} had ${this.#index.formatMessage(m)} when it installed view ` +
        `${number}, but process ${lastReference.log.process} hadn't delivered it by then`;
      return this.#buildViolation(deliveries, lastReference, m, description);
    }
    for (const reference of earlierReferences) {
      const m = reference.messages.find((m) => !isRestored(m));
      if (m === undefined) continue;
      const description = `process ${log.process} installed view ${number} without ` +
        `${
          this.#index.formatMessage(m)
        }, which process ${reference.log.process} had delivered in view ` +
        `${reference.span.number}`;
      return this.#buildViolation(deliveries, reference, m, description);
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
    const description = `process ${log.process}, which was left behind in view ${span.number}, ` +
      `delivered ${
        this.#index.formatMessage(m)
      } where process ${reference.log.process} delivered ${expectedText}`;
    return this.#buildViolation({ log }, reference, m, description);
  }

  #buildViolation(
    { log: first }: Pick<ViewDeliveries, "log">,
    { log: other }: Pick<ViewDeliveries, "log">,
    m: number,
    description: string,
  ): Verdict {
    return violated("views", description, [
      this.#index.witnessEvent(first, m),
      this.#index.witnessEvent(other, m),
    ]);
  }
}
