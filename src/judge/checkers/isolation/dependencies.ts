/**
 * The dependencies between transactions that count at one isolation level.
 *
 * Adya 1999, Weak Consistency, sections 3.1 and 3.2. Inferring the dependencies from what clients
 * observe is from Kingsbury and Alvaro 2020, Elle.
 */

import { briefJson } from "../../../base/json_text.ts";
import { Graph } from "./graph.ts";
import {
  type Anomaly,
  describeRead,
  type IndexedHistory,
  NOBODY,
  type Version,
} from "./indexed_history.ts";
import type { StricterRule } from "./stricter_rules.ts";

/** What one level requires, and what may be inferred at it. */
export interface Rules {
  readonly dataType: "registers" | "lists";
  /** Whether to detect and infer only what Elle does, as Maelstrom configures it. */
  readonly isElle: boolean;
  readonly ignoresUnwrittenReads: boolean;
  readonly forbidsDirtyReads: boolean;
  readonly forbidsLostUpdates: boolean;
  /** Whether reads agree with their transaction's earlier steps, and see all or none of another. */
  readonly isAtomic: boolean;
  /** The forbidden cycles with `rw` edges. "nonadjacent": those without two consecutive ones. */
  readonly rwCycles: "none" | "nonadjacent" | "all";
  readonly respectsSessions: boolean;
  readonly respectsRealTime: boolean;
  /** Whether the times of different clients can be compared. */
  readonly hasRealTime: boolean;
}

/**
 * Why one version precedes another:
 * - `initial`: the earlier one is the initial version.
 * - `read-write`: a transaction read the earlier one, and then wrote the later one.
 * - `write-read`: a transaction wrote the earlier one, and then read the later one.
 * - `list`: the list that `second` read shows it.
 * - `atomic`: `second` saw another write of the earlier one's writer, and read the later one.
 * - `session`, `time`, `forced`: `first` read or wrote the earlier one, and `second` the later one.
 *   Their client's order, real time or other dependencies put `first` before `second`.
 */
export type OrderReason =
  | "initial"
  | "read-write"
  | "write-read"
  | "list"
  | "atomic"
  | "session"
  | "time"
  | "forced";

/** The order of two versions of a key, not necessarily consecutive. */
export interface VersionOrder {
  readonly earlier: Version;
  readonly later: Version;
  readonly reason: OrderReason;
  readonly first?: number;
  readonly second?: number;
}

/** Whether an order holds only because of what the level guarantees. */
export function isInferred({ reason }: VersionOrder): boolean {
  return reason === "atomic" || reason === "session" || reason === "time" || reason === "forced";
}

const NO_READERS: readonly number[] = [];

export class Dependencies {
  readonly history: IndexedHistory;
  readonly rules: Rules;
  /** A `wr` edge's evidence is a version's ID. That of the other data edges is in `orders`. */
  readonly graph: Graph;
  readonly orders: VersionOrder[] = [];
  /** What an inference left out because it reached a limit. */
  limit: string | null = null;
  /** By transaction: 1 if it is known to have committed. Reads add to this. */
  readonly #isCommitted: Uint8Array;
  /** By version: the other transactions that read it. */
  readonly #readers: (number[] | undefined)[];
  /** By version: a transaction that read it, and then wrote the key. */
  readonly #updaters: (number | undefined)[];

  constructor(history: IndexedHistory, rules: Rules) {
    this.history = history;
    this.rules = rules;
    this.graph = new Graph(history.transactions.length);
    this.#isCommitted = new Uint8Array(history.transactions.length)
      .map((_, transaction) => Number(history.hasSucceeded(transaction)));
    this.#readers = new Array(history.versions.length);
    this.#updaters = new Array(history.versions.length);
  }

  isCommitted({ writer }: Version): boolean {
    return writer !== NOBODY && this.#isCommitted[writer] === 1;
  }

  readersOf({ id }: Version): readonly number[] {
    return this.#readers[id] ?? NO_READERS;
  }

  /** Checks where a register's value or a list's element came from. */
  checkOrigin(reader: number, step: number, version: Version): Anomaly | null {
    const { history, rules } = this;
    const { writer } = version;
    if (version === version.key.initial) return null;
    if (writer === NOBODY && rules.ignoresUnwrittenReads) return null;
    if (writer === NOBODY) {
      return history.createAnomaly(
        "A read of an unwritten value",
        (name) =>
          `${name(reader)} read ${briefJson(version.value)} from ${version.key}, which no ` +
          "transaction had written",
        rules.dataType === "registers" ? ["unwritten-value"] : [],
      );
    }
    const futureRead = this.#checkWriteCameFirst(reader, step, version);
    if (futureRead !== null) return futureRead;
    if (history.transactions[writer]!.failed) {
      if (!rules.forbidsDirtyReads) return null;
      return history.createAnomaly("An aborted read (G1a)", (name) => {
        const aborted = name(writer);
        return `${name(reader)} ${
          describeRead(version)
        }, although ${aborted}, which wrote it, aborted`;
      });
    }
    // If dirty reads are allowed, a writer without a response may have aborted after the read.
    const provesCommit = rules.isElle ? rules.dataType === "lists" : rules.forbidsDirtyReads;
    if (provesCommit) this.#isCommitted[writer] = 1;
    return null;
  }

  #checkWriteCameFirst(reader: number, step: number, version: Version): Anomaly | null {
    const { history, rules } = this;
    const { writer } = version;
    if (rules.hasRealTime && !rules.isElle && history.start(writer) > history.end(reader)) {
      return history.createAnomaly(
        "A read from the future",
        (name) =>
          `${name(reader)} ${describeRead(version)}, and had ended before ${name(writer)}, ` +
          "which wrote it, began",
        ["later-writer", ...this.stricterRulesOfRead(reader, version)],
      );
    }
    const isLists = rules.dataType === "lists";
    const forbidsFutureReads = !rules.isElle || isLists && rules.forbidsDirtyReads;
    if (writer !== reader || version.step < step || !forbidsFutureReads) return null;
    return history.createAnomaly(
      "A read from the future",
      (name) => `${name(reader)} ${describeRead(version)} before writing that value itself`,
      [isLists ? "own-later-append" : "own-later-write"],
    );
  }

  /** Checks the latest version that a read shows. */
  checkIsFinal(reader: number, version: Version): Anomaly | null {
    if (version.isFinal || version.writer === reader || !this.rules.forbidsDirtyReads) return null;
    return this.history.createAnomaly("An intermediate read (G1b)", (name) => {
      const writer = name(version.writer);
      return `${name(reader)} ${describeRead(version)}, which ${writer} wrote and then overwrote`;
    });
  }

  /** Records that a transaction read a version. Add the transactions one after the other. */
  addRead(reader: number, version: Version): void {
    if (version.writer === reader) return;
    const readers = this.#readers[version.id];
    if (readers?.at(-1) === reader) return;
    if (readers === undefined) this.#readers[version.id] = [reader];
    else readers.push(reader);
    if (this.rules.forbidsDirtyReads && this.isCommitted(version)) {
      this.graph.addEdge(version.writer, reader, "wr", version.id);
    }
  }

  /** Records that a transaction read a version and then wrote the key. Detects a lost update. */
  addUpdate(updater: number, version: Version): Anomaly | null {
    const other = this.#updaters[version.id] ??= updater;
    if (other === updater || !this.rules.forbidsLostUpdates) return null;
    return this.history.createAnomaly(
      "A lost update (P4)",
      (name) =>
        `${name(other)} and ${name(updater)} both ${describeRead(version)}, and both wrote it`,
      [other, updater].every((reader) => this.#isFirstStep(reader, version)) ? [] : ["later-read"],
    );
  }

  /** Returns why Elle wouldn't make a reader depend on a version's writer. */
  stricterRulesOfRead(reader: number, version: Version): StricterRule[] {
    if (this.rules.dataType === "lists") return [];
    if (!this.history.hasSucceeded(version.writer)) return ["unanswered-writer"];
    return this.#isFirstStep(reader, version) ? [] : ["later-read"];
  }

  /** Whether a version's reader read it in its first step on the key. */
  #isFirstStep(reader: number, version: Version): boolean {
    const { history, rules } = this;
    const { key } = version;
    const [, , value] = history.transactions[reader]!.steps.find(([, name]) =>
      history.key(name) === key
    )!;
    const values = rules.dataType === "lists" ? (value ?? []) as unknown[] : [value ?? null];
    return version === (values.length === 0 ? key.initial : key.versionOf(values.at(-1)));
  }

  /** Adds the `ww` and `rw` edges that follow from version orders. Add all reads first. */
  addOrders(orders: readonly VersionOrder[]): void {
    const sorted = orders.filter(({ later }) => this.isCommitted(later))
      .sort((a, b) => a.earlier.id - b.earlier.id || a.later.id - b.later.id);
    let groupStart = this.orders.length;
    for (const [index, order] of sorted.entries()) {
      const { earlier, later } = order;
      if (this.orders.length === groupStart || later !== this.orders.at(-1)!.later) {
        const evidence = this.orders.push(order) - 1;
        const kind = isInferred(order) ? "inferred" : "ww";
        if (this.isCommitted(earlier)) {
          this.graph.addEdge(earlier.writer, later.writer, kind, evidence);
        }
      }
      if (sorted[index + 1]?.earlier === earlier) continue;
      if (this.rules.rwCycles !== "none") this.#addAntiDependencies(earlier, groupStart);
      groupStart = this.orders.length;
    }
  }

  /** Orders a version's readers before the later writers of the orders from `groupStart` on. */
  #addAntiDependencies(version: Version, groupStart: number): void {
    const { graph, orders, rules } = this;
    const addEdgesFrom = (vertex: number, kind: "rw" | "inferred") => {
      for (let i = groupStart; i < orders.length; i++) {
        graph.addEdge(vertex, orders[i]!.later.writer, kind, i);
      }
    };
    const readers = this.readersOf(version);
    const isDense = readers.length > 2 && orders.length - groupStart > 2;
    const hub = isDense ? graph.addAuxiliaryVertex() : null;
    if (hub !== null) addEdgesFrom(hub, "rw");
    let writingReaderCount = 0;
    for (const reader of readers) {
      if (version.key.finalWriteOf(reader) === null) {
        if (hub === null) addEdgesFrom(reader, "rw");
        else graph.addEdge(reader, hub, "link");
      } else if (++writingReaderCount <= 2) {
        // The hub would lead this reader back to itself. Two such readers already form a cycle.
        // Under snapshot isolation, no write comes between a transaction's read and its write.
        addEdgesFrom(reader, rules.rwCycles === "nonadjacent" && !rules.isElle ? "inferred" : "rw");
      }
    }
  }
}
