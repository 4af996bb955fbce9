/**
 * Judges `multicast`, by the checkers of `mpcomm compare`: what nodes were asked and what they
 * delivered becomes their journals.
 *
 * A message counts as multicast when it is written to its node. What the node had been heard to
 * deliver by then, it had certainly delivered before, so no cause is made up.
 *
 * A node that crashes owes nothing. What it delivered binds the others only if the program claims to
 * be uniform, but is a cause of its own messages in any case (Hadzilacos and Toueg 1994).
 *
 * @module
 */

import { Journal } from "../../core/history/journal.ts";
import type { Run } from "../../core/history/run.ts";
import { briefText } from "../../core/protocol/json_text.ts";
import { checkCausal } from "../../multicast/checkers/causal.ts";
import { checkIntegrity } from "../../multicast/checkers/integrity.ts";
import { judge, type Judgement } from "../../multicast/checkers/judge.ts";
import { explainInLogWords } from "../../multicast/checkers/log_words.ts";
import type { Witness } from "../../multicast/checkers/verdict.ts";
import { MessageIndex } from "../../multicast/history/message_index.ts";
import {
  type Delivery,
  type Finding,
  goneIn,
  nodesOf,
  type Request,
  type TrialRecord,
} from "../history/trial_history.ts";
import { whyMissing, whyTwice } from "./circumstances.ts";
import { at, type Breach, finding } from "./finding.ts";

/** What a program can claim. `reliable` is no order at all. */
export const CLAIMED_ORDERS = ["reliable", "fifo", "causal", "total"] as const;

/** One of them. */
export type ClaimedOrder = (typeof CLAIMED_ORDERS)[number];

const MEANINGS = {
  integrity: "A node delivers a message at most once, and only if it was multicast",
  validity: "A node delivers its own messages, and answers each request for one",
  agreement: "What one node delivers, all do",
  fifo: "Each node's messages are delivered in the order in which it multicast them",
  causal: "A message is delivered after all that its sender had delivered or multicast before",
  total: "All nodes deliver in the same order",
} as const;

type Property = keyof typeof MEANINGS;

const ADVICE: Readonly<Partial<Record<Property, string>>> = {
  fifo: "Messages overtake each other: is one held back until its sender's earlier ones are there?",
  causal: "An answer can overtake its question: is a message held back until all is there that " +
    "its sender had delivered?",
  total: "Messages arrive in another order at each node: is one held back until its place is " +
    "certain, or delivered as it arrives?",
};

/** The journals of a trial, and what the checkers say about them. */
export interface JudgedDeliveries {
  readonly run: Run;
  readonly judgement: Judgement;
}

/** Judges the journals. */
export function judgeDeliveries(record: TrialRecord, isUniform: boolean): JudgedDeliveries {
  const gone = goneIn(record);
  const nobody = new Set<number>();
  const unbinding = isUniform ? nobody : gone;
  const run = runOf(record, nobody, nobody);
  const binding = unbinding.size === 0 ? run : runOf(record, unbinding, unbinding);
  // Nothing is missing from any journal, but only those who live have to deliver everything.
  const whole = judge(binding);
  const judgement = gone.size === 0 ? whole : judge({ ...binding, incomplete: gone });
  const { validity, agreement } = judgement.verdicts;
  const verdicts = { ...whole.verdicts, validity, agreement };
  if (binding !== run) {
    const causes = new MessageIndex(runOf(record, unbinding, nobody));
    verdicts.causal = checkCausal(causes, causes.logs.filter(({ process }) => !gone.has(process)));
    verdicts.integrity = checkIntegrity(new MessageIndex(run));
  }
  const names = nodesOf(record).map((node) => `n${node}`);
  return {
    run: { ...run, incomplete: gone },
    judgement: { ...judgement, verdicts: explainInLogWords(verdicts, names) },
  };
}

/** Judges `multicast`. */
export function checkMulticast(
  record: TrialRecord,
  orders: readonly ClaimedOrder[],
  isUniform: boolean,
): Finding[] {
  const { verdicts } = judgeDeliveries(record, isUniform).judgement;
  const promised = new Set<string>(["integrity", "validity", "agreement", ...orders]);
  if (promised.has("causal")) promised.add("fifo");
  return (Object.keys(MEANINGS) as Property[]).map((property) => {
    const { witness } = verdicts[property];
    return finding(
      { property, meaning: MEANINGS[property], isPromised: promised.has(property) },
      (property === "integrity" ? findForeign(record) : null) ??
        (witness && breachOf(record, witness)) ??
        (property === "validity" ? findUnanswered(record) : null),
    );
  });
}

/** For each message that all living nodes have delivered, how long it took until the last one did. */
export function lastDeliveryTimes(record: TrialRecord): number[] {
  const gone = goneIn(record);
  const requests = requestsOf(record);
  const counting = record.deliveries.filter(({ node }) => !gone.has(node));
  return [...Map.groupBy(counting, ({ message }) => requests.get(message))].flatMap((
    [request, own],
  ) => request && own.length >= record.nodes - gone.size ? own.at(-1)!.at - request.askedAt : []);
}

function requestsOf({ requests }: TrialRecord): ReadonlyMap<unknown, Request> {
  return new Map(requests.map((request) => [request.body.message, request]));
}

function seqOf({ body }: Request): number {
  return Number(String(body.message).split(":")[1]);
}

/**
 * @param unbinding The nodes whose deliveries don't prove that a message was multicast.
 * @param muted Those whose deliveries are left out.
 */
function runOf(
  record: TrialRecord,
  unbinding: ReadonlySet<number>,
  muted: ReadonlySet<number>,
): Run {
  const journals = new Map(nodesOf(record).map((node) => [node, new Journal(node)]));
  const requests = requestsOf(record);
  const delivered = new Set(
    record.deliveries.filter(({ node }) => !unbinding.has(node)).map(({ message }) => message),
  );
  const gone = goneIn(record);
  let next = 0;
  const deliverUpTo = (end: number) => {
    for (; next < end; next++) {
      const { node, message, at } = record.deliveries[next]!;
      const request = requests.get(message);
      if (request === undefined || muted.has(node)) continue;
      journals.get(node)!.deliver(request.node, seqOf(request), NaN, at);
    }
  };
  for (const request of record.requests) {
    const { node, body, outcome, answer, askedAt, deliveriesBefore } = request;
    deliverUpTo(deliveriesBefore);
    // An error may mean that it wasn't multicast. So may silence, but only a crash excuses that.
    const isOwed = outcome === "ok" || answer === null && !gone.has(node);
    if (isOwed || outcome === "unknown" && delivered.has(body.message)) {
      journals.get(node)!.multicast(seqOf(request), NaN, askedAt, -1);
    }
  }
  deliverUpTo(record.deliveries.length);
  return { processes: record.nodes, journals, incomplete: new Set() };
}

/** Finds a delivery that isn't even the name of a message. */
function findForeign(record: TrialRecord): Breach | null {
  const requests = requestsOf(record);
  const place = record.deliveries.findIndex(({ message }) => !requests.has(message));
  const delivery = record.deliveries[place];
  if (delivery === undefined) return null;
  const { node, message } = delivery;
  return {
    sentence: `n${node} delivered ${briefText(message)} ${at(delivery.at)}, which nobody multicast`,
    advice: `The "message" of a delivery is that of the request, as it came`,
    requests: [],
    nodes: [node],
    at: delivery.at,
    deliveries: [place],
  };
}

/** A node that doesn't answer is asked nothing more, and so would get away with anything. */
function findUnanswered(record: TrialRecord): Breach | null {
  const gone = goneIn(record);
  const request = record.requests.find(({ node, answer }) => answer === null && !gone.has(node));
  if (request === undefined) return null;
  const { node, body, askedAt } = request;
  return {
    sentence: `n${node} was asked to multicast ${body.message} ${at(askedAt)}, and never answered`,
    advice: "Each multicast needs its multicast_ok: a node is asked for the next one only then",
    requests: [request],
    mayMend: true,
  };
}

function breachOf(record: TrialRecord, witness: Witness): Breach {
  const { property, processes, positions } = witness;
  const messages = witness.messages.map((name) => `n${name}`);
  const all = requestsOf(record);
  const requests = [...new Set(messages)].flatMap((message) => all.get(message) ?? []);
  const isSighted = ({ node, message }: Delivery) =>
    processes.some((process, i) => process === node && messages[i] === message);
  const deliveries = record.deliveries.flatMap((each, place) => isSighted(each) ? [place] : []);
  const missing = positions.indexOf(-1);
  const origin = all.get(messages[missing]);
  const isTwice = property === "integrity" && positions.length === 2;
  const mayMend = property === "validity" || property === "agreement";
  return {
    sentence: witness.sentence.replaceAll("process n", "n"),
    advice: origin !== undefined
      ? whyUndelivered(record, origin, processes[missing]!)
      : isTwice
      ? whyTwice(record)
      : ADVICE[property as Property] ?? null,
    requests,
    deliveries,
    mayMend,
    nodes: processes,
    at: record.deliveries[deliveries.at(-1) ?? -1]?.at ?? requests[0]?.askedAt ?? record.endedAt,
  };
}

function whyUndelivered(record: TrialRecord, origin: Request, node: number): string {
  if (record.deliveries.length === 0) {
    return `A node tells each delivery, its own messages too: {"src": "n0", "dest": "app", ` +
      `"body": {"type": "deliver", "message": "n0:1"}}`;
  }
  if (origin.node !== node) return whyMissing(record, origin.node, node, origin.askedAt);
  const { traffic: { lost, cut }, plan: { crashes } } = record;
  return lost + cut + crashes.length === 0
    ? "Does a node deliver its own messages, too, and the last ones, behind which no others come?"
    : "Does it still wait for a message that was lost, or for a node that has crashed?";
}
