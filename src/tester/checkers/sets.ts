/**
 * Checks `broadcast` and `g-set`: grow-only sets that eventually converge.
 *
 * The time taken is linear in the total size of all reads.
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
  const firstReads = new Map<unknown, Request>();
  for (const read of set.reads.filter(isRequired)) {
    for (const element of set.elementsOf(read)) {
      if (set.adds.has(element) && !firstReads.has(element)) firstReads.set(element, read);
    }
  }
  const firstMissing = (required: ReadonlyMap<unknown, Request>, verb: string) =>
    firstViolation(findMissing(record, set, latest, required, verb));
  const lost = unanswered ?? firstMissing(acknowledgedAdds, "acknowledged");
  // Maelstrom looks only for lost elements. Its test for duplicates exists, but never finds one.
  const isPromised = rules === "mpcomm";
  return [
    createFinding({ ...INTEGRITY, isPromised }, firstViolation(findUnexpectedElements(set))),
    lost === null && set.adds.size === 0
      ? inconclusiveFinding(VALIDITY, "no element was added")
      : createFinding(VALIDITY, lost),
    createFinding(AGREEMENT, firstMissing(firstReads, "showed")),
    createFinding({ ...UNIQUENESS, isPromised }, firstViolation(findDuplicates(record, set))),
  ];
}

function* findUnexpectedElements(set: ObservedSet): Generator<Violation> {
  for (const read of set.reads) {
    for (const element of set.elementsOf(read)) {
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

function* findDuplicates(record: RunRecord, set: ObservedSet): Generator<Violation> {
  for (const read of set.reads) {
    const seen = new Set<unknown>();
    for (const element of set.elementsOf(read)) {
      if (seen.size === seen.add(element).size) {
        const sentence = `n${read.node} showed ${briefJson(element)} twice ${
          formatAt(read.answeredAt)
        }`;
        yield { sentence, advice: explainDuplicate(record), requests: [read] };
      }
    }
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
  const knownAt = new Map<unknown, Millis>();
  for (const [element, { outcome, answeredAt }] of set.adds) {
    knownAt.set(element, outcome === "ok" ? answeredAt : Infinity);
  }
  for (const read of reads) {
    for (const element of set.elementsOf(read)) {
      if (read.answeredAt < (knownAt.get(element) ?? 0)) knownAt.set(element, read.answeredAt);
    }
  }
  const known = [...knownAt].filter(([, at]) => at < Infinity);
  const staleMsByElement = new Map<unknown, Millis>();
  // Iterate backwards from the last read, so that each element is examined only until a read is
  // found that doesn't contain it.
  let remaining = known;
  for (const read of reads.toReversed()) {
    const present = new Set(set.elementsOf(read));
    remaining = remaining.filter(([element, at]) => {
      if (at >= read.requestedAt) return false;
      if (!present.has(element)) staleMsByElement.set(element, read.requestedAt - at);
      return present.has(element);
    });
  }
  return known.map(([element]) => staleMsByElement.get(element) ?? 0);
}
