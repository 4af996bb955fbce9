/**
 * The events of a run and "happened before", worked out the slow way: straight from the definition
 * (Lamport 1978, section "The Partial Ordering"), without any clock.
 */

import type { ProcessId } from "../../../src/base/process.ts";
import type { Journal } from "../../../src/history/journal.ts";
import { actionsOf } from "../checkers/script.ts";

/** The sending or the receipt of a message. */
export interface SpaceTimeEvent {
  readonly process: ProcessId;
  readonly kind: "multicast" | "receive";
  /** `0:3` is message 3 of process 0. */
  readonly message: string;
  /** The process's logical time. */
  readonly time: number;
}

/** The events of a run. */
export class SpaceTime {
  readonly events: readonly SpaceTimeEvent[];
  /** The same, process by process, in the order in which they happened there. */
  readonly byProcess: readonly (readonly SpaceTimeEvent[])[];
  readonly #successors: Map<SpaceTimeEvent, Set<SpaceTimeEvent>>;

  constructor(journals: readonly Journal[]) {
    this.byProcess = journals.map(eventsOf);
    this.events = this.byProcess.flat();
    this.#successors = new Map(this.events.map((event) => [event, this.#reachableFrom(event)]));
  }

  /** Whether a → b. */
  readonly happenedBefore = (a: SpaceTimeEvent, b: SpaceTimeEvent): boolean =>
    this.#successors.get(a)!.has(b);

  /** The multicast of `message`. */
  readonly multicastOf = (message: string): SpaceTimeEvent =>
    this.events.find((event) => event.kind === "multicast" && event.message === message)!;

  /** Everything that follows from `a` by the steps (i) and (ii), any number of them: (iii). */
  #reachableFrom(a: SpaceTimeEvent): Set<SpaceTimeEvent> {
    const reached = new Set<SpaceTimeEvent>();
    const pending = [a];
    for (let event = pending.pop(); event !== undefined; event = pending.pop()) {
      for (const next of this.#steps(event)) {
        if (reached.has(next)) continue;
        reached.add(next);
        pending.push(next);
      }
    }
    return reached;
  }

  /** (i): the next event of the same process. (ii): the receipts of the message that was sent. */
  #steps(event: SpaceTimeEvent): SpaceTimeEvent[] {
    const processEvents = this.byProcess[event.process]!;
    const next = processEvents[processEvents.indexOf(event) + 1];
    const receipts = event.kind === "receive"
      ? []
      : this.events.filter(({ kind, message }) => kind === "receive" && message === event.message);
    return next === undefined ? receipts : [next, ...receipts];
  }
}

function eventsOf(journal: Journal): SpaceTimeEvent[] {
  return actionsOf(journal).flatMap(({ kind, sender, seq, time }) =>
    kind === "deliver"
      ? []
      : [{ process: journal.process, kind, message: `${sender}:${seq}`, time }]
  );
}
