/**
 * Transactions as clients observed them, and the dependencies and anomalies inferred from them.
 *
 * Each value is written to a key only once, so a read identifies its writer.
 */

import { briefJson, canonicalJson } from "../../../base/json_text.ts";
import type { MicroOp, Transaction } from "../../history/transaction.ts";
import type { Dependency, DependencyKind } from "./dependencies.ts";
import type { IsolationLevel } from "./levels.ts";

export type Key = MicroOp[1];

/** Something that an isolation level forbids. */
export interface Anomaly<T extends Transaction = Transaction> {
  /** Such as "A lost update (P4)". */
  readonly name: string;
  /** What happened, in terms of T1, T2 and so on, without a final full stop. */
  readonly sentence: string;
  /** T1 comes first. */
  readonly transactions: readonly T[];
}

/** The write that produced a value. */
export interface Write {
  readonly transaction: number;
  readonly key: Key;
  readonly value: unknown;
  /** The same transaction's previous write to the key. */
  readonly previous: Write | null;
  /** Whether this is the transaction's last write to the key. */
  isLast: boolean;
}

/** The transactions of a history, numbered in the order of their start times. */
export class Transactions {
  readonly requests: readonly Transaction[];
  /** A write of a value that the key has had before. */
  repeatedWrite: Write | null = null;
  readonly dependencies: Dependency[] = [];
  /**
   * For each level, the first anomaly found without a cycle search. An anomaly is stored under the
   * weakest level that forbids it.
   */
  readonly anomalies = new Map<IsolationLevel, Anomaly>();
  /** All writes, by key and then by value. */
  readonly #writes = new Map<Key, Map<unknown, Write>>();
  readonly #observedWriters = new Set<number>();

  constructor(transactions: readonly Transaction[]) {
    this.requests = transactions.toSorted((a, b) => a.start - b.start);
    for (const [transaction, { steps }] of this.requests.entries()) {
      const latestWriteByKey = new Map<Key, Write>();
      for (const [kind, key, value] of steps) {
        if (kind === "r") continue;
        const write: Write = {
          transaction,
          key,
          value,
          previous: latestWriteByKey.get(key) ?? null,
          isLast: true,
        };
        if (write.previous !== null) write.previous.isLast = false;
        latestWriteByKey.set(key, write);
        const writes = this.#writes.getOrInsertComputed(key, () => new Map());
        if (writes.getOrInsert(canonicalJson(value), write) !== write) this.repeatedWrite ??= write;
      }
    }
  }

  /** Yields the number and the completed steps of each successful transaction. */
  *succeeded(): Generator<readonly [number, readonly MicroOp[]]> {
    for (const [transaction, { steps }] of this.requests.entries()) {
      if (this.endTime(transaction) < Infinity) yield [transaction, steps];
    }
  }

  /**
   * Returns the writes to a key that are known to have committed. Call this only after all reads
   * have been processed.
   */
  committedWrites(key: Key): Write[] {
    return [...this.#writes.get(key)?.values() ?? []].filter(({ transaction }) =>
      this.endTime(transaction) < Infinity || this.#observedWriters.has(transaction)
    );
  }

  /**
   * Returns the write that produced the value that `reader` read. If there is no such write, or if
   * its transaction aborted, records an anomaly and returns null.
   */
  resolveWrite(reader: number, key: Key, value: unknown): Write | null {
    const write = this.#writes.get(key)?.get(canonicalJson(value));
    const readText = `read ${briefJson(value)} from key ${key}`;
    if (
      write === undefined || this.requests[write.transaction]!.start > this.endTime(reader)
    ) {
      const describe = (a: string) => `${a} ${readText}, which no transaction had written`;
      this.addAnomaly("read-uncommitted", [reader], describe, "A read of an unwritten value");
      return null;
    }
    if (this.requests[write.transaction]!.failed) {
      const describe = (a: string, b: string) =>
        `${b} ${readText}, although ${a}, which wrote it, aborted`;
      this.addAnomaly(
        "read-committed",
        [write.transaction, reader],
        describe,
        "An aborted read (G1a)",
      );
      return null;
    }
    this.#observedWriters.add(write.transaction);
    return write;
  }

  /** Records that a transaction observed a write as the latest one to its key. */
  recordRead(reader: number, { transaction, key, value, isLast }: Write): void {
    const readText = `read ${value} from key ${key}`;
    this.addDependency(transaction, reader, "wr", (a, b) => `${b} ${readText}, which ${a} wrote`);
    if (isLast || transaction === reader) return;
    const describe = (a: string, b: string) =>
      `${b} ${readText}, which ${a} wrote and then overwrote`;
    this.addAnomaly(
      "read-committed",
      [transaction, reader],
      describe,
      "An intermediate read (G1b)",
    );
  }

  /** Returns the time by which a transaction is known to have ended. */
  endTime(transaction: number): number {
    const { failed, end } = this.requests[transaction]!;
    return failed ? Infinity : end;
  }

  addDependency(
    from: number,
    to: number,
    kind: DependencyKind,
    explain: Dependency["explain"],
  ): void {
    if (from !== to) this.dependencies.push({ from, to, kind, explain });
  }

  /**
   * Records an anomaly, unless the level already has one.
   *
   * @param describe Receives the names of the transactions.
   */
  addAnomaly(
    level: IsolationLevel,
    involved: readonly number[],
    describe: (...names: string[]) => string,
    anomalyName = "An inconsistent read",
  ): void {
    if (!this.anomalies.has(level)) {
      this.anomalies.set(level, this.createAnomaly(involved, describe, anomalyName));
    }
  }

  /** Creates an anomaly that names the transactions T1, T2, and so on. */
  createAnomaly(
    involved: readonly number[],
    describe: (...names: string[]) => string,
    name: string,
  ): Anomaly {
    return {
      name,
      sentence: describe(...involved.map((_, i) => `T${i + 1}`)),
      transactions: involved.map((transaction) => this.requests[transaction]!),
    };
  }
}
