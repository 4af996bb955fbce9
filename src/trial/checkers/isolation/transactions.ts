/**
 * Transactions as clients saw them, and what can be inferred from that.
 *
 * Each value is written to a key only once, so a read names its writer.
 *
 * @module
 */

import { briefText } from "../../../core/protocol/json_text.ts";
import type { Request } from "../../history/trial_history.ts";
import { at, type Breach } from "../finding.ts";
import type { Dependency, DependencyKind } from "./dependencies.ts";

/** Each forbids what the ones before it do. */
export const ISOLATION_LEVELS = [
  "read-uncommitted",
  "read-committed",
  "snapshot-isolation",
  "serializable",
  "strict-serializable",
] as const;

/** One of them. */
export type IsolationLevel = (typeof ISOLATION_LEVELS)[number];

/** A read or a write. */
export type Step = readonly [kind: string, key: number, value: unknown];

/** Where a value comes from. */
export interface Write {
  readonly by: number;
  readonly key: number;
  readonly value: unknown;
  /** What its transaction wrote to the key before it. */
  readonly previous: Write | null;
  /** Whether its transaction wrote nothing to the key after it. */
  isLast: boolean;
}

/** The transactions of a trial, numbered in the order in which they were asked. */
export class Transactions {
  readonly requests: readonly Request[];
  readonly dependencies: Dependency[] = [];
  /** The first thing that each level is the weakest to forbid, of those that need no cycle to see. */
  readonly anomalies = new Map<IsolationLevel, Breach>();
  /** By key and value. */
  readonly #writes = new Map<number, Map<unknown, Write>>();
  readonly #observed = new Set<number>();

  constructor(requests: readonly Request[]) {
    this.requests = requests;
    for (const [by, { body }] of requests.entries()) {
      const latest = new Map<number, Write>();
      for (const [kind, key, value] of body.txn as readonly Step[]) {
        if (kind === "r") continue;
        const write = { by, key, value, previous: latest.get(key) ?? null, isLast: true };
        if (write.previous !== null) write.previous.isLast = false;
        latest.set(key, write);
        this.#writes.getOrInsertComputed(key, () => new Map()).set(value, write);
      }
    }
  }

  /** The answered steps of those that have succeeded, with their numbers. */
  *succeeded(): Generator<readonly [number, readonly Step[]]> {
    for (const [number, { outcome, answer }] of this.requests.entries()) {
      if (outcome === "ok") yield [number, answer!.txn as readonly Step[]];
    }
  }

  /** The writes to a key that are known to have happened. Ask when all reads have been seen. */
  committedTo(key: number): Write[] {
    return [...this.#writes.get(key)?.values() ?? []].filter(({ by }) =>
      this.requests[by]!.outcome === "ok" || this.#observed.has(by)
    );
  }

  /** The write of a value that was read; null, and an anomaly, if none can have happened. */
  sourceOf(reader: number, key: number, value: unknown): Write | null {
    const write = this.#writes.get(key)?.get(value);
    const read = `read ${briefText(value)} from key ${key}`;
    if (write === undefined || this.requests[write.by]!.askedAt > this.endOf(reader)) {
      const words = (a: string) => `${a} ${read}, which nobody had written`;
      // Values count from 1, so this is a language's default.
      const advice = value === 0 ? "A key that has nothing is read as null" : undefined;
      this.note("read-uncommitted", [reader], words, advice);
      return null;
    }
    if (this.requests[write.by]!.outcome === "failed") {
      const words = (a: string, b: string) =>
        `${b} ${read}, although ${a}, which wrote it, aborted`;
      this.note("read-committed", [write.by, reader], words, "An aborted read (G1a)");
      return null;
    }
    this.#observed.add(write.by);
    return write;
  }

  /** Notes that a transaction saw a write as the latest one to its key. */
  readFrom(reader: number, { by, key, value, isLast }: Write): void {
    const read = `read ${value} from key ${key}`;
    this.depend(by, reader, "wr", (a, b) => `${b} ${read}, which ${a} wrote`);
    if (isLast || by === reader) return;
    const words = (a: string, b: string) => `${b} ${read}, which ${a} wrote before it wrote again`;
    this.note("read-committed", [by, reader], words, "An intermediate read (G1b)");
  }

  /** When a transaction is known to have been over. */
  endOf(number: number): number {
    const { outcome, answeredAt } = this.requests[number]!;
    return outcome === "ok" ? answeredAt : Infinity;
  }

  depend(from: number, to: number, kind: DependencyKind, why: Dependency["why"]): void {
    if (from !== to) this.dependencies.push({ from, to, kind, why });
  }

  /** Notes an anomaly, unless the level has one already.
   *
   * @param words Gets the names of the transactions. */
  note(
    level: IsolationLevel,
    involved: readonly number[],
    words: (...names: string[]) => string,
    kind?: string,
  ): void {
    if (!this.anomalies.has(level)) this.anomalies.set(level, this.breach(involved, words, kind));
  }

  /** A violation by some transactions, which are called T1, T2, ... in it. */
  breach(
    involved: readonly number[],
    words: (...names: string[]) => string,
    kind?: string,
  ): Breach {
    const requests = involved.map((number) => this.requests[number]!);
    const legend = requests.map(({ node, body, answer, outcome, askedAt }, i) => {
      const steps = briefText((outcome === "ok" ? answer! : body).txn, 120);
      return `T${i + 1} is ${steps}, asked of n${node} ${at(askedAt)}`;
    });
    return {
      sentence: words(...involved.map((_, i) => `T${i + 1}`)),
      advice: [...kind === undefined ? [] : [kind], ...legend].join(". "),
      requests,
    };
  }
}
