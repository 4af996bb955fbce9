/**
 * Infers dependencies from transactions on lists. A list shows the order of its appends, so the
 * longest read of a key gives the order of all appends that it contains. All other appends came
 * later.
 */

import { briefJson } from "../../../base/json_text.ts";
import { AtomicReads } from "./atomic_reads.ts";
import type { Dependencies, VersionOrder } from "./dependencies.ts";
import type { Anomaly, Key, Version } from "./indexed_history.ts";

interface Read {
  readonly reader: number;
  readonly key: Key;
  /** The list as it was returned. */
  readonly list: readonly unknown[];
  readonly elements: readonly Version[];
}

/** What a transaction has done to a key so far. */
interface Access {
  firstRead: Read | null;
  latestRead: Read | null;
  /** Its appends since `latestRead`, or since it began. */
  recentAppends: Version[];
  hasAppended: boolean;
}

/** Records the dependencies. Returns the first anomaly that the steps show by themselves. */
export function inferFromLists(dependencies: Dependencies): Anomaly | null {
  return new ListInference(dependencies).run();
}

class ListInference {
  readonly #dependencies: Dependencies;
  readonly #atomicReads: AtomicReads;
  /** By key: the longest read, reduced to its settled elements. */
  readonly #longestReads = new Map<Key, Read>();
  /** By version: the number of the latest read that contained it. */
  readonly #readNumbers: Int32Array;
  #readCount = 0;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    this.#atomicReads = new AtomicReads(dependencies);
    this.#readNumbers = new Int32Array(dependencies.history.versions.length);
  }

  run(): Anomaly | null {
    const { history } = this.#dependencies;
    for (const transaction of history.transactions.keys()) {
      const anomaly = history.hasSucceeded(transaction) ? this.#addSteps(transaction) : null;
      if (anomaly !== null) return anomaly;
    }
    const orders = this.#longestReads.values().flatMap((read) => this.#orderAppends(read));
    this.#dependencies.addOrders(orders.toArray().concat(this.#atomicReads.orders));
    return null;
  }

  #addSteps(transaction: number): Anomaly | null {
    const { history, rules } = this.#dependencies;
    const accesses = new Map<Key, Access>();
    for (const [step, [kind, name, value]] of history.transactions[transaction]!.steps.entries()) {
      const key = history.key(name);
      if (key === null) continue;
      const access = accesses.getOrInsertComputed(
        key,
        () => ({ firstRead: null, latestRead: null, recentAppends: [], hasAppended: false }),
      );
      const anomaly = kind === "r"
        ? this.#addRead(resolveRead(transaction, key, value), step, access)
        : this.#addAppend(key.versionOf(value ?? null), access);
      if (anomaly !== null) return anomaly;
    }
    // Where `rw` edges count, the lists already show everything that atomic visibility would.
    if (!rules.isAtomic || rules.rwCycles !== "none") return null;
    const reads = [...accesses.values()].flatMap(({ firstRead }) =>
      firstRead === null ? [] : latestVersion(this.#settle(firstRead))
    );
    return this.#atomicReads.add(transaction, reads);
  }

  #addAppend(element: Version, access: Access): Anomaly | null {
    const basis = this.#dependencies.rules.isElle ? access.firstRead : access.latestRead;
    const isUpdate = basis !== null && !access.hasAppended;
    access.hasAppended = true;
    access.recentAppends.push(element);
    return isUpdate ? this.#dependencies.addUpdate(element.writer, latestVersion(basis)) : null;
  }

  #addRead(read: Read, step: number, access: Access): Anomaly | null {
    const dependencies = this.#dependencies;
    const anomaly = this.#checkElements(read, step) ?? this.#checkOwnSteps(read, access);
    if (anomaly !== null) return anomaly;
    access.firstRead ??= read;
    access.latestRead = read;
    access.recentAppends = [];
    const settled = this.#settle(read);
    const latestOfOthers = dependencies.rules.isElle
      ? read.elements.at(-1)
      : read.elements.findLast(({ writer }) => writer !== read.reader);
    dependencies.addRead(read.reader, latestVersion(settled));
    return this.#compareWithLongest(settled) ??
      dependencies.checkIsFinal(read.reader, latestOfOthers ?? read.key.initial);
  }

  #checkElements(read: Read, step: number): Anomaly | null {
    const { history, rules } = this.#dependencies;
    const readNumber = ++this.#readCount;
    for (const element of read.elements) {
      const anomaly = this.#dependencies.checkOrigin(read.reader, step, element);
      if (anomaly !== null) return anomaly;
      if (this.#readNumbers[element.id] === readNumber) {
        return history.createAnomaly(
          "A duplicate element",
          (name) => `${name(read.reader)} ${describeList(read)}, with an element twice`,
        );
      }
      this.#readNumbers[element.id] = readNumber;
      const { previous, writer, value } = element;
      if (previous !== null && this.#readNumbers[previous.id] !== readNumber && !rules.isElle) {
        return history.createAnomaly(
          "Appends out of order",
          (name) =>
            `${name(read.reader)} ${describeList(read)}, where ${
              briefJson(value)
            } doesn't follow ` +
            `the ${briefJson(previous.value)} that ${name(writer)} appended before it`,
          ["append-order"],
        );
      }
    }
    return null;
  }

  /** Checks that a list is the transaction's previous read, if any, plus its appends since then. */
  #checkOwnSteps(read: Read, { latestRead, recentAppends }: Access): Anomaly | null {
    const { history, rules } = this.#dependencies;
    if (!rules.isAtomic) return null;
    const expected = (latestRead?.elements ?? []).concat(recentAppends);
    const offset = latestRead === null ? read.elements.length - expected.length : 0;
    const isConsistent = offset + expected.length === read.elements.length &&
      expected.every((element, i) => element === read.elements[offset + i]);
    return isConsistent ? null : history.createAnomaly(
      "An internal inconsistency",
      (name) =>
        `${name(read.reader)} ${describeList(read)}, which contradicts its own earlier steps`,
      ["internal"],
    );
  }

  /**
   * Reduces a read to the elements whose positions are final. At the weak levels, an append may yet
   * be rolled back, and the reader's own appends may get their positions only when it commits.
   */
  #settle(read: Read): Read {
    const dependencies = this.#dependencies;
    if (dependencies.rules.isElle || dependencies.rules.rwCycles !== "none") return read;
    const committed = read.elements.filter((element) => dependencies.isCommitted(element));
    const length = committed.findLastIndex(({ writer }) => writer !== read.reader) + 1;
    return { ...read, elements: committed.slice(0, length) };
  }

  #compareWithLongest(read: Read): Anomaly | null {
    const { history, rules } = this.#dependencies;
    const other = this.#longestReads.getOrInsert(read.key, read);
    const [shorter, longer] = read.elements.length > other.elements.length
      ? [other, read]
      : [read, other];
    this.#longestReads.set(read.key, longer);
    if (rules.isElle && !rules.forbidsDirtyReads) return null;
    if (shorter.elements.every((element, i) => element === longer.elements[i])) return null;
    return history.createAnomaly(
      "Incompatible orders",
      (name) =>
        `${name(shorter.reader)} ${describeList(shorter)}, and ${name(longer.reader)} read ` +
        `${briefJson(longer.list)}: neither is a prefix of the other`,
      ["one-list-order"],
    );
  }

  *#orderAppends({ reader, key, elements }: Read): Generator<VersionOrder> {
    let earlier = key.initial;
    for (const later of elements) {
      yield { earlier, later, reason: "list", second: reader };
      earlier = later;
    }
    const readElements = new Set(elements);
    for (const later of key.writes) {
      if (!readElements.has(later)) yield { earlier, later, reason: "list", second: reader };
    }
  }
}

function resolveRead(reader: number, key: Key, value: unknown): Read {
  const list = (value ?? []) as readonly unknown[];
  return { reader, key, list, elements: list.map((element) => key.versionOf(element)) };
}

function latestVersion({ key, elements }: Read): Version {
  return elements.at(-1) ?? key.initial;
}

function describeList(read: Read): string {
  return `read ${briefJson(read.list)} from ${read.key}`;
}
