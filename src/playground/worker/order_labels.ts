/** Names the messages of ordered multicast, and writes what an order attaches to them. */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { ProcessId } from "../../base/process.ts";
import { DELIVER, type Journal, MULTICAST } from "../../history/journal.ts";
import { withTimestamp } from "../../multicast/cli/order_sentences.ts";
import { findMessageTexts, hidesDuplicates } from "../model/lessons.ts";
import type { Scenario } from "../model/scenario.ts";

/** In a larger group with a workload, acknowledgements and vectors would hide the messages. */
const MAX_PROCESSES_WITH_DETAILS = 4;

export class MessageLabels {
  /** Whether there is room for more than the messages' names and timestamps. */
  readonly showsDetails: boolean;
  readonly hidesDuplicates: boolean;
  readonly #scenario: Scenario;
  readonly #texts: Readonly<Record<string, string>>;
  readonly #journalOf: (process: ProcessId) => Journal;

  constructor(scenario: Scenario, journalOf: (process: ProcessId) => Journal) {
    this.showsDetails = scenario.peers <= MAX_PROCESSES_WITH_DETAILS || !scenario.hasWorkload;
    this.hidesDuplicates = hidesDuplicates(scenario);
    this.#scenario = scenario;
    this.#texts = findMessageTexts(scenario);
    this.#journalOf = journalOf;
  }

  /** Returns the text that a lesson gives a message, or else its ID, such as `0:3`. */
  name(sender: ProcessId, seq: number): string {
    return this.#texts[`${sender}:${seq}`] ?? `${sender}:${seq}`;
  }

  /**
   * Returns the name with the message's timestamp, vector clock or sequence number.
   *
   * @param time Its Lamport timestamp, if the order has one.
   */
  stamp(sender: ProcessId, seq: number, time: number): string {
    const { order, peers } = this.#scenario;
    const { hasClock, hasVectorClock } = ORDER_TRAITS[order];
    const name = this.name(sender, seq);
    if (hasClock) return withTimestamp(name, time);
    if (hasVectorClock && this.showsDetails) {
      return `${name} ${formatVector(findVectorClock(this.#journalOf(sender), seq, peers))}`;
    }
    // An ID already contains the sequence number.
    return isFifoOnly(order) && `${sender}:${seq}` in this.#texts ? `${name} n=${seq}` : name;
  }
}

/** Returns whether an order goes by the senders' sequence numbers alone. */
export function isFifoOnly(order: Scenario["order"]): boolean {
  const { isReliable, isTotal, hasVectorClock } = ORDER_TRAITS[order];
  return isReliable && !isTotal && !hasVectorClock;
}

export function formatVector(counts: readonly number[]): string {
  return `[${counts.join(",")}]`;
}

/** Counts the messages that a sender had delivered from each member, including the new one. */
function findVectorClock(journal: Journal, messageSeq: number, initialSize: number): number[] {
  const { kind, sender, seq } = journal.columns();
  const index = kind.findIndex((code, i) => code === MULTICAST && seq[i] === messageSeq);
  const members = journal.views.findLast(({ after }) => after <= index)?.members ??
    [...Array(initialSize).keys()];
  const counts = new Map([[journal.process, messageSeq]]);
  for (let i = 0; i < index; i++) {
    if (kind[i] === DELIVER && sender[i] !== journal.process) counts.set(sender[i]!, seq[i]!);
  }
  return members.map((member) => counts.get(member) ?? 0);
}
