/**
 * A store with a replica, in virtual time. Clients send one request at a time. The store crashes
 * occasionally and keeps its stored data. It can have one of the typical bugs of such stores.
 *
 * ```ts
 * import { simulateStore } from "./simulated_store.ts";
 *
 * const [operation] = simulateStore(7, "stale-replica");
 * console.assert(operation?.start !== undefined);
 * ```
 */

import { Random } from "../../../src/base/random.ts";
import type { Operation, OperationKind } from "../../../src/judge/history/operation.ts";

/** The bugs that a store can have. */
export const STORE_BUGS = [
  "stale-replica",
  "answers-before-storing",
  "forgets-at-crash",
  "loses-an-update",
  "applies-twice",
] as const;

export type StoreBug = typeof STORE_BUGS[number];

const CLIENTS = 5;
const OPERATIONS = 120;
const TIMEOUT = 40;
const REGISTER_KINDS: readonly OperationKind[] = ["get", "get", "put", "put", "cas", "delete"];

interface Request {
  readonly operation: Operation;
  readonly answer: (found: Partial<Operation>) => void;
}

/** Returns the operations that the clients recorded. */
export function simulateStore(seed: number, bug: StoreBug | null = null): Operation[] {
  const world = new World(seed, bug);
  return world.run();
}

class World {
  readonly #random: Random;
  readonly #bug: StoreBug | null;
  readonly #history: Operation[] = [];
  readonly #events: { readonly at: number; readonly act: () => void }[] = [];
  readonly #store = new Map<string, unknown>();
  /** The replica's state, which lags behind. */
  readonly #replica = new Map<string, unknown>();
  /** How to take back what was stored last. */
  readonly #undo: (() => void)[] = [];
  #now = 0;
  #asked = 0;
  /** How often the store has crashed. */
  #incarnation = 0;
  #isUp = true;

  constructor(seed: number, bug: StoreBug | null) {
    this.#random = new Random([seed]);
    this.#bug = bug;
  }

  run(): Operation[] {
    for (let client = 1; client <= CLIENTS; client++) this.#soon(5, () => this.#ask(`c${client}`));
    this.#soon(150, () => this.#crash());
    while (this.#events.length > 0) {
      const next = this.#events.reduce((one, other) => other.at < one.at ? other : one);
      this.#events.splice(this.#events.indexOf(next), 1);
      this.#now = next.at;
      next.act();
    }
    return this.#history;
  }

  /** Does something within this time. */
  #soon(within: number, act: () => void): void {
    this.#events.push({ at: this.#now + this.#random.float() * within, act });
  }

  #ask(client: string): void {
    if (this.#asked++ >= OPERATIONS) return;
    const operation = this.#draw(client);
    let isOpen = true;
    const note = (more: Partial<Operation>) => {
      if (!isOpen) return;
      isOpen = false;
      this.#history.push({ ...operation, end: this.#now, ...more });
      this.#soon(5, () => this.#ask(client));
    };
    this.#events.push({ at: this.#now + TIMEOUT, act: () => note({ end: Infinity }) });
    const answer = (found: Partial<Operation>) => this.#soon(4, () => note(found));
    this.#soon(4, () => this.#receive({ operation, answer }));
  }

  #draw(client: string): Operation {
    const start = this.#now;
    const random = this.#random;
    const asked = { client, start, end: Infinity };
    if (random.below(3) === 0) {
      const op = random.below(2) === 0 ? "add" : "get";
      return { ...asked, op, key: "hits", ...op === "add" ? { value: 1 + random.below(2) } : {} };
    }
    const op = REGISTER_KINDS[random.below(REGISTER_KINDS.length)]!;
    const key = "xy"[random.below(2)]!;
    const value = op === "put" || op === "cas" ? { value: this.#asked } : {};
    return {
      ...asked,
      op,
      key,
      ...value,
      ...op === "cas" ? { old: this.#store.get(key) ?? null } : {},
    };
  }

  #receive({ operation, answer }: Request): void {
    if (!this.#isUp) return answer({ failed: true });
    const incarnation = this.#incarnation;
    // A request that is in progress during a crash is never answered.
    const reply = (found: Partial<Operation>) =>
      this.#soon(4, () => {
        if (this.#incarnation === incarnation) answer(found);
      });
    const { op, key, value = null, old } = operation;
    const present = this.#store.get(key) ?? null;
    if (op === "get") {
      const isStale = this.#bug === "stale-replica" && this.#random.below(2) === 0;
      return reply({ value: (isStale ? this.#replica.get(key) : present) ?? null });
    }
    if (op === "cas" && present !== old) return reply({ result: false });
    const write = () => {
      const before = this.#bug === "loses-an-update" ? present : this.#store.get(key) ?? null;
      this.#write(key, op === "add" ? Number(before) + Number(value) : value);
    };
    const isLate = this.#bug === "answers-before-storing" ||
      (this.#bug === "loses-an-update" && op === "add");
    if (isLate) this.#soon(15, write);
    else write();
    if (this.#bug === "applies-twice" && this.#random.below(4) === 0) this.#soon(30, write);
    reply(op === "cas" ? { result: true } : {});
  }

  #write(key: string, value: unknown): void {
    const before = this.#store.get(key);
    this.#undo.push(() => this.#store.set(key, before));
    this.#store.set(key, value);
    this.#soon(30, () => this.#replica.set(key, value));
  }

  #crash(): void {
    this.#incarnation++;
    this.#isUp = false;
    if (this.#bug === "forgets-at-crash") {
      for (const undo of this.#undo.splice(-4).reverse()) undo();
    }
    this.#soon(20, () => this.#isUp = true);
    if (this.#asked < OPERATIONS) this.#soon(150, () => this.#crash());
  }
}
