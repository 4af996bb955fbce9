/** Simulated stores, and clients whose transactions interleave step by step. */

import type { Random } from "../../../../src/base/random.ts";
import type { Transaction } from "../../../../src/judge/history/transaction.ts";

type State = Map<number, unknown>;
export type Step = [kind: "r" | "w" | "append", key: number, value: unknown];

/** Runs a transaction, filling in its reads. It yields between steps, and returns if it commits. */
export type Store = (steps: Step[], client: number) => Generator<void, boolean>;

export function apply(state: State, step: Step): void {
  const [kind, key, value] = step;
  if (kind === "r") step[2] = state.get(key) ?? null;
  else state.set(key, kind === "w" ? value : [...state.get(key) as unknown[] ?? [], value]);
}

export const isWrite = ([kind]: Step) => kind !== "r";

/** Writes in place, with write locks or without any, and rolls back when it aborts. */
export function inPlace(random: Random, hasLocks: boolean): Store {
  const state: State = new Map();
  const owners = new Map<number, unknown>();
  return function* (steps) {
    const undo = new Map();
    let commits = !hasLocks || random.chance(0.8);
    for (const step of steps) {
      yield;
      const key = step[1];
      if (hasLocks && isWrite(step) && !undo.has(key)) {
        for (let i = 0; i < 3 && owners.has(key); i++) yield;
        if (owners.has(key)) {
          commits = false;
          break;
        }
        owners.set(key, steps);
        undo.set(key, state.get(key));
      }
      apply(state, step);
    }
    yield;
    for (const [key, value] of undo) {
      if (!commits) state.set(key, value);
      owners.delete(key);
    }
    return commits;
  };
}

interface Multiversion {
  /** Whether all steps read one state. */
  readonly hasSnapshot?: boolean;
  readonly hidesOwnWrites?: boolean;
  /** How old a state may be: any recent one, none before the client's last, or the latest. */
  readonly freshness: "stale" | "session" | "latest";
  /** It aborts if the keys of these steps have changed since it used them. */
  readonly validates?: "writes" | "all";
}

/** Keeps every committed state, and applies a transaction's writes when it commits. */
export function multiversion(random: Random, options: Multiversion): Store {
  const { hasSnapshot, hidesOwnWrites, freshness, validates } = options;
  const states: State[] = [new Map()];
  const seenByClient: number[] = [];
  const pick = (client: number) => {
    const oldest = freshness === "session" ? seenByClient[client] ?? 0 : 0;
    const age = freshness === "latest" ? 0 : random.below(4);
    return states[seenByClient[client] = Math.max(oldest, states.length - 1 - age)]!;
  };
  return function* (steps, client) {
    const snapshot = pick(client);
    const used: [step: Step, value: unknown][] = [];
    for (const [index, step] of steps.entries()) {
      yield;
      const view = new Map(hasSnapshot ? snapshot : pick(client));
      used.push([step, view.get(step[1])]);
      for (const own of hidesOwnWrites ? [] : steps.slice(0, index).filter(isWrite)) {
        apply(view, own);
      }
      apply(view, step);
    }
    yield;
    const writes = steps.filter(isWrite);
    if (writes.length === 0) return true;
    const next = new Map(states.at(-1));
    const isValidated = (key) =>
      validates === "all" || validates && writes.some(([, k]) => k === key);
    if (used.some(([[, key], value]) => isValidated(key) && next.get(key) !== value)) return false;
    for (const write of writes) apply(next, write);
    seenByClient[client] = states.push(next) - 1;
    return true;
  };
}

/**
 * Totally available replicas. Each runs transactions locally and sends their writes to the others,
 * where they are applied in any order, and sometimes twice.
 *
 * @param isAtomic Whether a replica finishes a transaction before it does anything else.
 */
export function replicas(random: Random, isAtomic: boolean): Store {
  const nodes = [0, 1, 2].map(() => ({ state: new Map(), inbox: [] as Step[][] }));
  return function* (steps, client) {
    const { state, inbox } = nodes[client % nodes.length]!;
    for (const [index, step] of steps.entries()) {
      if (index === 0 || !isAtomic) {
        yield;
        while (inbox.length > 0 && random.chance(0.7)) {
          const position = random.below(inbox.length);
          for (const write of inbox[position]!) apply(state, write);
          if (random.chance(0.8)) inbox.splice(position, 1);
        }
      }
      apply(state, step);
    }
    for (const node of nodes) if (node.state !== state) node.inbox.push(steps.filter(isWrite));
    return true;
  };
}

/** Returns the history of four clients. Some responses are late, and some are lost. */
export function simulate(store: Store, dataType: string, count: number, random: Random) {
  const history: Transaction[] = [];
  let now = 0;
  let values = 0;
  function* runClient(client: number) {
    while (history.length < count) {
      const requested = Array.from({ length: 1 + random.below(5) }, (): Step => {
        const key = Math.floor(history.length / 12) + random.below(3);
        return random.chance(0.5)
          ? ["r", key, null]
          : [dataType === "lists" ? "append" : "w", key, ++values];
      });
      const transaction = { client: `c${client}`, steps: requested, start: now, end: Infinity };
      history.push(transaction);
      const steps = structuredClone(requested);
      const commits = yield* store(steps, client);
      while (random.chance(0.6)) yield;
      if (random.chance(0.85)) {
        Object.assign(transaction, { end: now }, commits ? { steps } : { failed: true });
      }
      yield;
    }
  }
  const clients = [0, 1, 2, 3].map(runClient);
  for (; clients.length > 0; now++) {
    const index = random.below(clients.length);
    if (clients[index]!.next().done) clients.splice(index, 1);
  }
  return history;
}
