/**
 * A history of transactions, with an index from each value to the write that produced it. A
 * transaction is identified by its position in the order of start times.
 */

import { findFirstTrue } from "../../../base/binary_search.ts";
import { briefJson, canonicalJson } from "../../../base/json_text.ts";
import type { MicroOp, Transaction } from "../../history/transaction.ts";
import type { StricterRule } from "./stricter_rules.ts";

/** Stands for a transaction where there is none. */
export const NOBODY = -1;

/** A value of a register, or a list up to one of its elements. */
export interface Version {
  /** The index in `IndexedHistory.versions`. */
  readonly id: number;
  readonly key: Key;
  /** The register's value, or the list's last element. */
  readonly value: unknown;
  /** `NOBODY` for a key's initial version, and for a value that was read but never written. */
  readonly writer: number;
  /** The index of the write among the writer's steps. */
  readonly step: number;
  /** The writer's previous write to the key. */
  readonly previous: Version | null;
  /** Whether this is the writer's last write to the key. */
  isFinal: boolean;
}

/** Something that an isolation level forbids. */
export interface Anomaly<T extends Transaction = Transaction> {
  /** Such as "A lost update (P4)". */
  readonly name: string;
  /** What happened, in terms of T1, T2 and so on, without a final full stop. */
  readonly sentence: string;
  /** T1 comes first. */
  readonly transactions: readonly T[];
  /** The rules that it relies on, and that Elle may lack. */
  readonly stricterRules: readonly StricterRule[];
}

/** Returns a transaction's name in a sentence, such as "T1". */
export type NameOf = (transaction: number) => string;

/** A key and its versions. */
export class Key {
  readonly initial: Version;
  /** In the order of their writers. */
  readonly writes: Version[] = [];
  /** Whether the key gets a value twice, so that a read doesn't identify its writer. */
  isAmbiguous = false;
  readonly #name: MicroOp[1];
  readonly #allVersions: Version[];
  readonly #versionsByValue = new Map<unknown, Version>();

  constructor(name: MicroOp[1], initialValue: unknown, allVersions: Version[]) {
    this.#name = name;
    this.#allVersions = allVersions;
    this.initial = this.#createVersion(initialValue, NOBODY, 0, null);
  }

  addWrite(value: unknown, writer: number, step: number): Version {
    const latest = this.writes.at(-1);
    const previous = latest?.writer === writer ? latest : null;
    if (previous !== null) previous.isFinal = false;
    const version = this.#createVersion(value, writer, step, previous);
    this.writes.push(version);
    return version;
  }

  /** Returns the version with a value. Call this only after all writes have been added. */
  versionOf(value: unknown): Version {
    return this.#versionsByValue.get(identify(value)) ??
      this.#createVersion(value, NOBODY, 0, null);
  }

  finalWriteOf(writer: number): Version | null {
    const end = findFirstTrue(this.writes.length, (i) => this.writes[i]!.writer > writer);
    return end > 0 && this.writes[end - 1]!.writer === writer ? this.writes[end - 1]! : null;
  }

  toString(): string {
    return `key ${briefJson(this.#name)}`;
  }

  #createVersion(value: unknown, writer: number, step: number, previous: Version | null): Version {
    const id = this.#allVersions.length;
    const version = { id, key: this, value, writer, step, previous, isFinal: true };
    this.#allVersions.push(version);
    // A list's initial version has no element.
    if (value === undefined) return version;
    if (this.#versionsByValue.getOrInsert(identify(value), version) !== version) {
      this.isAmbiguous = true;
    }
    return version;
  }
}

/** Returns a primitive that is the same for values with the same content. */
function identify(value: unknown): unknown {
  return typeof value === "object" || typeof value === "string" ? canonicalJson(value) : value;
}

export class IndexedHistory {
  readonly transactions: readonly Transaction[];
  readonly versions: Version[] = [];
  readonly stepCount: number = 0;
  /** The first write of a value that its key also gets in another way. */
  readonly repeatedWrite: Version | null = null;
  readonly #keys = new Map<MicroOp[1], Key>();
  /** By transaction: the ID at which its versions start. One more entry ends the last. */
  readonly #firstVersionIds: Int32Array;

  /** @param initialValue Of a register, or undefined for lists. */
  constructor(transactions: readonly Transaction[], initialValue: unknown) {
    this.transactions = transactions.toSorted((a, b) => a.start - b.start);
    this.#firstVersionIds = new Int32Array(transactions.length + 1);
    for (const [writer, { steps }] of this.transactions.entries()) {
      for (const [step, [kind, name, value]] of steps.entries()) {
        if (!this.#keys.has(name)) this.#keys.set(name, new Key(name, initialValue, this.versions));
        if (kind === "r") continue;
        const write = this.#keys.get(name)!.addWrite(value ?? null, writer, step);
        if (write.key.isAmbiguous) this.repeatedWrite ??= write;
      }
      this.stepCount += steps.length;
      this.#firstVersionIds[writer + 1] = this.versions.length;
    }
  }

  /** Returns null for an ambiguous key. Leaving a key out never adds an anomaly. */
  key(name: MicroOp[1]): Key | null {
    const key = this.#keys.get(name)!;
    return key.isAmbiguous ? null : key;
  }

  keys(): Iterable<Key> {
    return this.#keys.values().filter(({ isAmbiguous }) => !isAmbiguous);
  }

  finalWritesOf(writer: number): Version[] {
    return this.versions.slice(this.#firstVersionIds[writer], this.#firstVersionIds[writer + 1])
      .filter((version) =>
        version.writer === writer && version.isFinal && !version.key.isAmbiguous
      );
  }

  /** Whether the client was told that the transaction committed. */
  hasSucceeded(transaction: number): boolean {
    return this.end(transaction) < Infinity;
  }

  start(transaction: number): number {
    return this.transactions[transaction]!.start;
  }

  /** Returns the time by which a transaction is known to have committed, or Infinity. */
  end(transaction: number): number {
    const { failed, end } = this.transactions[transaction]!;
    return failed ? Infinity : end;
  }

  /** Creates an anomaly. Its transactions are numbered in the order in which they are named. */
  createAnomaly(
    name: string,
    describe: (nameOf: NameOf) => string,
    stricterRules: readonly StricterRule[] = [],
  ): Anomaly {
    const numbers = new Map<number, number>();
    const sentence = describe((transaction) =>
      `T${numbers.getOrInsert(transaction, numbers.size + 1)}`
    );
    const transactions = Array.from(numbers.keys(), (index) => this.transactions[index]!);
    return { name, sentence, transactions, stricterRules };
  }
}

/** Describes a read, without its subject: "read 2 from key 1". */
export function describeRead({ key, value }: Version): string {
  return value === key.initial.value && (value ?? null) === null
    ? `found ${key} empty`
    : `read ${briefJson(value)} from ${key}`;
}
