/**
 * Judges `broadcast` and `g-set`: sets that only grow, and that are the same everywhere in the end.
 *
 * Takes time in proportion to all that was read.
 *
 * @module
 */

import { briefText } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Finding, Request, TrialRecord } from "../history/trial_history.ts";
import { whyMissing, whyTwice } from "./circumstances.ts";
import { finalAnswers, inTheEnd, owedIn } from "./eventual.ts";
import { at, type Breach, counted, finding, first, ofType, succeeded } from "./finding.ts";

/** What a workload calls things. */
export interface SetWords {
  /** The type of the request that adds, and its field. */
  readonly add: string;
  readonly element: string;
  /** The field of the answer to a read. */
  readonly elements: string;
}

/** The words of the two workloads. */
export const SET_WORDS = {
  "broadcast": { add: "broadcast", element: "message", elements: "messages" },
  "g-set": { add: "add", element: "element", elements: "value" },
} as const satisfies Record<string, SetWords>;

const INTEGRITY = { property: "integrity", meaning: "Nodes have only what clients gave them" };
const VALIDITY = {
  property: "validity",
  meaning: "What a node has acknowledged, all have in the end",
};
const AGREEMENT = { property: "agreement", meaning: "What a node has shown, all have in the end" };
/** Maelstrom lets this pass, and so programs that were written for it do it. */
const UNIQUENESS = {
  property: "uniqueness",
  meaning: "No read has anything twice",
  isPromised: false,
};

/** A set, as clients saw it. */
class SeenSet {
  readonly adds: ReadonlyMap<unknown, Request>;
  readonly reads: readonly Request[];
  readonly words: SetWords;

  constructor({ requests }: TrialRecord, words: SetWords) {
    this.adds = new Map(ofType(requests, words.add).map((add) => [add.body[words.element], add]));
    this.reads = succeeded(requests, "read");
    this.words = words;
  }

  elementsOf({ answer }: Request): readonly unknown[] {
    return answer![this.words.elements] as readonly unknown[] | null ?? [];
  }
}

/** Judges a set. */
export function checkSet(record: TrialRecord, words: SetWords, isUniform: boolean): Finding[] {
  const set = new SeenSet(record, words);
  const isOwed = owedIn(record, isUniform);
  const { latest, silence } = finalAnswers(record, "read");
  const acknowledged = new Map([...set.adds].filter(([, add]) => isOwed(add)));
  const shown = new Map<unknown, Request>();
  for (const read of set.reads.filter(isOwed)) {
    for (const element of set.elementsOf(read)) {
      if (set.adds.has(element) && !shown.has(element)) shown.set(element, read);
    }
  }
  const lacks = (owed: ReadonlyMap<unknown, Request>, did: string) =>
    first(findLacking(record, set, latest, owed, did));
  return [
    finding(INTEGRITY, first(findInvented(set))),
    finding(VALIDITY, silence ?? lacks(acknowledged, "acknowledged")),
    finding(AGREEMENT, lacks(shown, "showed")),
    finding(UNIQUENESS, first(findRepeated(record, set))),
  ];
}

function* findInvented(set: SeenSet): Generator<Breach> {
  for (const read of set.reads) {
    for (const element of set.elementsOf(read)) {
      const add = set.adds.get(element);
      if (add !== undefined && add.outcome !== "failed" && add.askedAt <= read.answeredAt) continue;
      const showed = `n${read.node} showed ${briefText(element)} ${at(read.answeredAt)}`;
      yield add?.outcome === "failed"
        ? {
          sentence: `${showed}, although n${add.node} had refused it with error ${
            add.answer!.code
          }`,
          advice: "This code says that nothing has happened; where that isn't certain, use 13",
          requests: [add, read],
        }
        : {
          sentence: `${showed}, which no client had given to anybody`,
          advice: typeof element === "string" && set.adds.has(Number(element))
            ? "Clients gave a number: has it become a text, as a key of an object?"
            : null,
          requests: [read],
        };
    }
  }
}

function* findLacking(
  record: TrialRecord,
  set: SeenSet,
  finalReads: readonly Request[],
  owed: ReadonlyMap<unknown, Request>,
  did: string,
): Generator<Breach> {
  for (const read of finalReads) {
    const has = new Set(set.elementsOf(read));
    const lacking = [...owed].filter(([element]) => !has.has(element));
    if (lacking.length === 0) continue;
    const [element, { node, answeredAt }] = lacking[0]!;
    const others = lacking.length === 1 ? "" : ` and ${counted(lacking.length - 1, "other")}`;
    const origin = set.adds.get(element)!;
    yield {
      sentence:
        `n${node} ${did} ${briefText(element)} ${at(answeredAt)}, but n${read.node} lacks ` +
        `it${others} ${inTheEnd(record)}`,
      advice: whyMissing(record, origin.node, read.node, origin.askedAt),
      requests: [lacking[0]![1], read],
      at: answeredAt,
      mayMend: true,
    };
  }
}

function* findRepeated(record: TrialRecord, set: SeenSet): Generator<Breach> {
  for (const read of set.reads) {
    const seen = new Set<unknown>();
    for (const element of set.elementsOf(read)) {
      if (seen.size === seen.add(element).size) {
        const sentence = `n${read.node} showed ${briefText(element)} twice ${at(read.answeredAt)}`;
        yield { sentence, advice: whyTwice(record), requests: [read] };
      }
    }
  }
}

/** For each acknowledged element, how long after its acknowledgement a read still began that lacked it.
 * Maelstrom calls this its stable latency. Final reads don't count, since they come in rounds. */
export function staleTimes(record: TrialRecord, words: SetWords): Millis[] {
  const set = new SeenSet(record, words);
  const adds = [...set.adds].filter(([, add]) => add.outcome === "ok");
  const stale = new Map<unknown, Millis>();
  // From the last read back, so each element is looked at only until a read lacks it.
  let open = adds;
  for (const read of set.reads.filter(({ isFinal }) => !isFinal).reverse()) {
    const has = new Set(set.elementsOf(read));
    open = open.filter(([element, { answeredAt }]) => {
      if (answeredAt >= read.askedAt) return false;
      if (!has.has(element)) stale.set(element, read.askedAt - answeredAt);
      return has.has(element);
    });
  }
  return adds.map(([element]) => stale.get(element) ?? 0);
}
