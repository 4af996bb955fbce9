/**
 * Transactions as clients observed them, and the dependencies and anomalies inferred from them.
 *
 * Each value is written to a key only once, so a read identifies its writer.
 */

import { briefJson } from "../../../base/json_text.ts";
import type { Request } from "../../history/run_history.ts";
import { formatAt, type Violation } from "../finding.ts";
import type { Dependency, DependencyKind } from "./dependencies.ts";

/** From weakest to strongest. Each level forbids everything that the earlier ones do. */
export const ISOLATION_LEVELS = [
  "read-uncommitted",
  "read-committed",
  "snapshot-isolation",
  "serializable",
  "strict-serializable",
] as const;

export type IsolationLevel = (typeof ISOLATION_LEVELS)[number];

/** A micro-operation of a transaction: a read or a write. */
export type MicroOp = readonly [kind: string, key: number, value: unknown];

/** The write that produced a value. */
export interface Write {
  readonly transaction: number;
  readonly key: number;
  readonly value: unknown;
  /** The same transaction's previous write to the key. */
  readonly previous: Write | null;
  /** Whether this is the transaction's last write to the key. */
  isLast: boolean;
}

/** The transactions of a test run, numbered in request order. */
export class Transactions {
  readonly requests: readonly Request[];
  readonly dependencies: Dependency[] = [];
  /**
   * For each level, the first anomaly found without a cycle search. An anomaly is stored under the
   * weakest level that forbids it.
   */
  readonly anomalies = new Map<IsolationLevel, Violation>();
  /** All writes, by key and then by value. */
  readonly #writes = new Map<number, Map<unknown, Write>>();
  readonly #observedWriters = new Set<number>();

  constructor(requests: readonly Request[]) {
    this.requests = requests;
    for (const [transaction, { body }] of requests.entries()) {
      const latestWriteByKey = new Map<number, Write>();
      for (const [kind, key, value] of body.txn as readonly MicroOp[]) {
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
        this.#writes.getOrInsertComputed(key, () => new Map()).set(value, write);
      }
    }
  }

  /** Yields the number and the completed steps of each successful transaction. */
  *succeeded(): Generator<readonly [number, readonly MicroOp[]]> {
    for (const [transaction, { outcome, answer }] of this.requests.entries()) {
      if (outcome === "ok") yield [transaction, answer!.txn as readonly MicroOp[]];
    }
  }

  /**
   * Returns the writes to a key that are known to have committed. Call this only after all reads
   * have been processed.
   */
  committedWrites(key: number): Write[] {
    return [...this.#writes.get(key)?.values() ?? []].filter(({ transaction }) =>
      this.requests[transaction]!.outcome === "ok" || this.#observedWriters.has(transaction)
    );
  }

  /**
   * Returns the write that produced the value that `reader` read. If there is no such write, or if
   * its transaction aborted, records an anomaly and returns null.
   */
  resolveWrite(reader: number, key: number, value: unknown): Write | null {
    const write = this.#writes.get(key)?.get(value);
    const readText = `read ${briefJson(value)} from key ${key}`;
    if (
      write === undefined || this.requests[write.transaction]!.requestedAt > this.endTime(reader)
    ) {
      const describe = (a: string) => `${a} ${readText}, which no transaction had written`;
      // Written values start at 1, so a 0 is the default value of the program's language.
      const advice = value === 0 ? "A key without a value must be read as null" : undefined;
      this.addAnomaly("read-uncommitted", [reader], describe, advice);
      return null;
    }
    if (this.requests[write.transaction]!.outcome === "failed") {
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
    const { outcome, answeredAt } = this.requests[transaction]!;
    return outcome === "ok" ? answeredAt : Infinity;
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
    anomalyName?: string,
  ): void {
    if (!this.anomalies.has(level)) {
      this.anomalies.set(level, this.createViolation(involved, describe, anomalyName));
    }
  }

  /** Creates a violation that names the transactions T1, T2, and so on. */
  createViolation(
    involved: readonly number[],
    describe: (...names: string[]) => string,
    anomalyName?: string,
  ): Violation {
    const requests = involved.map((transaction) => this.requests[transaction]!);
    const legend = requests.map(({ node, body, answer, outcome, requestedAt }, i) => {
      const steps = briefJson((outcome === "ok" ? answer! : body).txn, 120);
      return `T${i + 1} is ${steps}, sent to n${node} ${formatAt(requestedAt)}`;
    });
    return {
      sentence: describe(...involved.map((_, i) => `T${i + 1}`)),
      advice: [...anomalyName === undefined ? [] : [anomalyName], ...legend].join(". "),
      requests,
    };
  }
}
