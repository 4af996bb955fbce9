/**
 * Checks `broadcast` and `g-set`: grow-only sets that eventually converge.
 *
 * Each read is scanned once, however often its run is checked.
 */

import { briefJson } from "../../base/json_text.ts";
import { plural } from "../../base/plural.ts";
import type { Millis } from "../../base/process.ts";
import type { Finding, Request, Rules, RunRecord } from "../history/run_history.ts";
import { explainDuplicate, explainMissing } from "./advice.ts";
import { collectFinalAnswers, formatRunEnd, requiredWritePredicate } from "./eventual.ts";
import {
  createFinding,
  firstViolation,
  formatAt,
  inconclusiveFinding,
  requestsOfType,
  successfulRequests,
  type Violation,
} from "./finding.ts";

/** The request types and field names of a set workload. */
export interface SetSchema {
  /** The type of the request that adds an element, and the field that holds the element. */
  readonly addType: string;
  readonly elementField: string;
  /** The field of a read's reply that holds the elements. */
  readonly readField: string;
}

export const SET_SCHEMAS = {
  "broadcast": { addType: "broadcast", elementField: "message", readField: "messages" },
  "g-set": { addType: "add", elementField: "element", readField: "value" },
} as const satisfies Record<string, SetSchema>;

const INTEGRITY = {
  property: "integrity",
  description: "Nodes have only elements that clients added",
};
const VALIDITY = {
  property: "validity",
  description: "Eventually, all nodes have every acknowledged element",
};
const AGREEMENT = {
  property: "agreement",
  description: "Eventually, all nodes have every element that any node returned",
};
const UNIQUENESS = { property: "uniqueness", description: "No read contains duplicates" };

/** The reads in which one node showed one element. */
interface Sighting {
  /** The one that was answered first. */
  first: Request;
  /** The one that was scanned last. */
  last: Request;
}

/** What the reads of a run have shown so far. */
interface ReadIndex {
  readonly scanned: Set<Request>;
  /** By node, then by element. */
  readonly sightings: Map<number, Map<unknown, Sighting>>;
  duplicate?: { readonly read: Request; readonly element: unknown };
}

/** By a run's requests, which only grow. */
const readIndexes = new WeakMap<readonly Request[], ReadIndex>();

/** A set, as clients observed it. */
class ObservedSet {
  readonly adds: ReadonlyMap<unknown, Request>;
  readonly reads: readonly Request[];
  readonly schema: SetSchema;

  constructor({ requests }: RunRecord, schema: SetSchema) {
    this.adds = new Map(
      requestsOfType(requests, schema.addType).map((add) => [add.body[schema.elementField], add]),
    );
    this.reads = successfulRequests(requests, "read");
    this.schema = schema;
  }

  elementsOf({ answer }: Request): readonly unknown[] {
    return answer![this.schema.readField] as readonly unknown[] | null ?? [];
  }
}

export function checkSet(
  record: RunRecord,
  schema: SetSchema,
  isUniform: boolean,
  rules: Rules,
): Finding[] {
  const set = new ObservedSet(record, schema);
  const isRequired = requiredWritePredicate(record, isUniform);
  const { latest, unanswered } = collectFinalAnswers(record, "read", rules);
  const acknowledgedAdds = new Map([...set.adds].filter(([, add]) => isRequired(add)));
  const { sightings, duplicate } = indexReads(record, set);
  const shown = [...sightings.values()]
    .flatMap((byElement) => [...byElement].map(([element, { first }]) => [element, first] as const))
    .sort(([, a], [, b]) => a.answeredAt - b.answeredAt);
  const firstReads = new Map<unknown, Request>();
  for (const [element, read] of shown) {
    if (isRequired(read) && set.adds.has(element)) firstReads.getOrInsert(element, read);
  }
  const twice = duplicate && {
    sentence: `n${duplicate.read.node} showed ${briefJson(duplicate.element)} twice ` +
      formatAt(duplicate.read.answeredAt),
    advice: explainDuplicate(record),
    requests: [duplicate.read],
  };
  const firstMissing = (required: ReadonlyMap<unknown, Request>, verb: string) =>
    firstViolation(findMissing(record, set, latest, required, verb));
  const lost = unanswered ?? firstMissing(acknowledgedAdds, "acknowledged");
  // Maelstrom looks only for lost elements. Its test for duplicates exists, but never finds one.
  const isPromised = rules === "mpcomm";
  return [
    createFinding({ ...INTEGRITY, isPromised }, firstViolation(findUnexpectedElements(set, shown))),
    lost === null && set.adds.size === 0
      ? inconclusiveFinding(VALIDITY, "no element was added")
      : createFinding(VALIDITY, lost),
    createFinding(AGREEMENT, firstMissing(firstReads, "showed")),
    createFinding({ ...UNIQUENESS, isPromised }, twice ?? null),
  ];
}

function indexReads({ requests }: RunRecord, set: ObservedSet): ReadIndex {
  const index = readIndexes.getOrInsert(requests, { scanned: new Set(), sightings: new Map() });
  for (const read of set.reads.filter((read) => !index.scanned.has(read))) {
    index.scanned.add(read);
    const byElement = index.sightings.getOrInsertComputed(read.node, () => new Map());
    for (const element of set.elementsOf(read)) {
      const sighting = byElement.get(element);
      if (sighting === undefined) {
        byElement.set(element, { first: read, last: read });
        continue;
      }
      if (sighting.last === read) index.duplicate ??= { read, element };
      if (read.answeredAt < sighting.first.answeredAt) sighting.first = read;
      sighting.last = read;
    }
  }
  return index;
}

function* findUnexpectedElements(
  set: ObservedSet,
  shown: Iterable<readonly [element: unknown, read: Request]>,
): Generator<Violation> {
  for (const [element, read] of shown) {
    const add = set.adds.get(element);
    if (add !== undefined && add.outcome !== "failed" && add.requestedAt <= read.answeredAt) {
      continue;
    }
    const readText = `n${read.node} showed ${briefJson(element)} ${formatAt(read.answeredAt)}`;
    yield add?.outcome === "failed"
      ? {
        sentence: `${readText}, although n${add.node} had refused it with error ${
          add.answer!.code
        }`,
        advice:
          "This code means that the request had no effect; if that isn't certain, use error 13",
        requests: [add, read],
      }
      : {
        sentence: `${readText}, which no client had added`,
        advice: typeof element === "string" && set.adds.has(Number(element))
          ? "Clients sent a number: was it converted to a string, for example as an object key?"
          : null,
        requests: [read],
      };
  }
}

function* findMissing(
  record: RunRecord,
  set: ObservedSet,
  finalReads: readonly Request[],
  required: ReadonlyMap<unknown, Request>,
  verb: string,
): Generator<Violation> {
  for (const read of finalReads) {
    const present = new Set(set.elementsOf(read));
    const missing = [...required].filter(([element]) => !present.has(element));
    if (missing.length === 0) continue;
    const [element, { node, answeredAt }] = missing[0]!;
    const othersText = missing.length === 1 ? "" : ` and ${plural(missing.length - 1, "other")}`;
    const addRequest = set.adds.get(element)!;
    yield {
      sentence:
        `n${node} ${verb} ${briefJson(element)} ${
          formatAt(answeredAt)
        }, but n${read.node} is missing ` +
        `it${othersText} ${formatRunEnd(record)}`,
      advice: explainMissing(record, addRequest.node, read.node, addRequest.requestedAt),
      requests: [missing[0]![1], read],
      at: answeredAt,
      mayResolve: true,
    };
  }
}

/**
 * Returns each element's stable latency, as Jepsen's `set-full` checker defines it: the time from
 * the element's acknowledgement, or from an earlier read that returned it, to the start of the last
 * read that didn't return it. Final reads are excluded, because they are sent in batches.
 */
export function computeStaleTimes(record: RunRecord, schema: SetSchema): Millis[] {
  const set = new ObservedSet(record, schema);
  const reads = set.reads.filter(({ isFinal }) => !isFinal);
  const elements = new Map([...set.adds].map(([element, { outcome, answeredAt }]) => [element, {
    knownAt: outcome === "ok" ? answeredAt : Infinity,
    /** How many of the last reads have shown it, without a gap. */
    streak: 0,
  }]));
  for (const [fromEnd, read] of reads.toReversed().entries()) {
    for (const element of set.elementsOf(read)) {
      const state = elements.get(element);
      if (state === undefined) continue;
      state.knownAt = Math.min(state.knownAt, read.answeredAt);
      if (state.streak === fromEnd) state.streak++;
    }
  }
  return [...elements.values()].filter(({ knownAt }) => knownAt < Infinity).map((
    { knownAt, streak },
  ) => Math.max(0, (reads.at(-1 - streak)?.requestedAt ?? 0) - knownAt));
}
