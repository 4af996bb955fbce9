/** The state of a store, and how operations change it when they run one after the other. */

import { HELD, isWrite, type Operation, stepsOf } from "../history/operation.ts";

/** Returns a key's value. */
export type State = (key: string) => unknown;

/** Stands for an initial value that may be anything. */
export const UNKNOWN = Symbol("unknown");

/** Follows the state through a valid order of operations. */
export class StateTracker {
  readonly #initial: State;
  readonly #values = new Map<string, unknown>();

  constructor(initial: State) {
    this.#initial = initial;
  }

  readonly state: State = (key) =>
    this.#values.has(key) ? this.#values.get(key) : this.#initial(key);

  apply(operation: Operation): void {
    if (!isWrite(operation)) return;
    if (operation.op !== "txn") {
      this.#values.set(operation.key, valueAfter(operation, this.state(operation.key)));
      return;
    }
    for (const [kind, key, value] of stepsOf(operation)) {
      if (kind === "w") this.#values.set(String(key), value);
    }
  }
}

function valueAfter({ op, value = null }: Operation, before: unknown): unknown {
  switch (op) {
    case "add":
      return Number(before ?? 0) + Number(value);
    case "append":
      return `${before ?? ""}${value}`;
    case "acquire":
      return HELD;
    case "delete":
    case "release":
      return null;
    default:
      return value;
  }
}

/** Returns the state after a valid order of operations. */
export function stateAfter(initial: State, order: readonly Operation[]): State {
  const tracker = new StateTracker(initial);
  for (const operation of order) tracker.apply(operation);
  return tracker.state;
}
