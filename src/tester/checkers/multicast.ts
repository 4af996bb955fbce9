/**
 * Checks `multicast` with the checkers of `mpcomm compare`, by converting each node's requests and
 * deliveries to a journal.
 *
 * A message counts as multicast when its request is written to the node. Any delivery that the node
 * had reported by then certainly happened earlier, so no false causality is inferred.
 *
 * A crashed node is not required to deliver anything. The other nodes must match its deliveries
 * only if the program claims to be uniform. However, those deliveries always causally precede the
 * crashed node's later messages (Hadzilacos and Toueg 1994).
 */

import { briefJson } from "../../base/json_text.ts";
import { Journal } from "../../history/journal.ts";
import type { Run } from "../../history/run.ts";
import { checkCausal } from "../../multicast/checkers/causal.ts";
import { type CheckResult, checkRun } from "../../multicast/checkers/check_run.ts";
import { checkIntegrity } from "../../multicast/checkers/integrity.ts";
import { verdictsWithLogNames } from "../../multicast/checkers/log_names.ts";
import type { Witness } from "../../multicast/checkers/verdict.ts";
import { MessageIndex } from "../../multicast/history/message_index.ts";
import {
  allNodes,
  crashedNodes,
  type Delivery,
  type Finding,
  type Request,
  type RunRecord,
} from "../history/run_history.ts";
import { explainDuplicate, explainMissing } from "./advice.ts";
import { createFinding, formatAt, inconclusiveFinding, type Violation } from "./finding.ts";

/** The orders that a program can claim. `reliable` means no order at all. */
export const CLAIMED_ORDERS = ["reliable", "fifo", "causal", "total"] as const;

export type ClaimedOrder = (typeof CLAIMED_ORDERS)[number];

export const DESCRIPTIONS = {
  integrity: "A node delivers a message at most once, and only if it was multicast",
  validity: "A node delivers its own messages, and answers each multicast request",
  agreement: "If one node delivers a message, all nodes do",
  fifo: "Each node's messages are delivered in the order in which it multicast them",
  causal:
    "A message is delivered after all messages that its sender had delivered or multicast before",
  total: "All nodes deliver in the same order",
} as const;

type Property = keyof typeof DESCRIPTIONS;

export const ADVICE: Readonly<Partial<Record<Property, string>>> = {
  fifo:
    "Messages overtake each other: is each one held back until its sender's earlier ones have " +
    "arrived?",
  causal: "An answer can overtake its question: is a message held back until everything that its " +
    "sender had delivered has arrived?",
  total:
    "Messages arrive in a different order at each node: is each one held back until its position " +
    "is certain, or delivered as it arrives?",
};

/** The journals of a test run, and the checkers' verdicts on them. */
export interface CheckedDeliveries {
  readonly run: Run;
  readonly checkResult: CheckResult;
}

/** Builds the journals and checks them. */
export function checkDeliveries(record: RunRecord, isUniform: boolean): CheckedDeliveries {
  const crashed = crashedNodes(record);
  const noNodes = new Set<number>();
  const exemptNodes = isUniform ? noNodes : crashed;
  const run = buildJournals(record, noNodes, noNodes);
  const runWithoutExemptNodes = exemptNodes.size === 0
    ? run
    : buildJournals(record, exemptNodes, exemptNodes);
  // All journals are complete, but only live nodes have to deliver everything.
  const completeResult = checkRun(runWithoutExemptNodes);
  const checkResult = crashed.size === 0
    ? completeResult
    : checkRun({ ...runWithoutExemptNodes, incomplete: crashed });
  const { validity, agreement } = checkResult.verdicts;
  const verdicts = { ...completeResult.verdicts, validity, agreement };
  if (runWithoutExemptNodes !== run) {
    const causalIndex = new MessageIndex(buildJournals(record, exemptNodes, noNodes));
    verdicts.causal = checkCausal(
      causalIndex,
      causalIndex.logs.filter(({ process }) => !crashed.has(process)),
    );
    verdicts.integrity = checkIntegrity(new MessageIndex(run));
  }
  const names = allNodes(record).map((node) => `n${node}`);
  return {
    run: { ...run, incomplete: crashed },
    checkResult: { ...checkResult, verdicts: verdictsWithLogNames(verdicts, names) },
  };
}

export function checkMulticast(
  record: RunRecord,
  orders: readonly ClaimedOrder[],
  isUniform: boolean,
): Finding[] {
  const { verdicts } = checkDeliveries(record, isUniform).checkResult;
  const promisedProperties = new Set<string>(["integrity", "validity", "agreement", ...orders]);
  if (promisedProperties.has("causal")) promisedProperties.add("fifo");
  return (Object.keys(DESCRIPTIONS) as Property[]).map((property) => {
    const { witness } = verdicts[property];
    const isPromised = promisedProperties.has(property);
    const claim = { property, description: DESCRIPTIONS[property], isPromised };
    if (property === "total" && isPromised && witness === null && !hasConcurrency(record)) {
      return inconclusiveFinding(
        claim,
        "no two nodes' messages were in flight at the same time",
        "Raise --rate or --time, or add --link delay=40ms",
      );
    }
    return createFinding(
      claim,
      (property === "integrity" ? findUnknownMessage(record) : null) ??
        (witness && toViolation(record, witness)) ??
        (property === "validity" ? findUnanswered(record) : null),
    );
  });
}

/**
 * Returns the time from the request to the last delivery, for each message that all live nodes
 * delivered.
 */
export function lastDeliveryLatencies(record: RunRecord): number[] {
  const crashed = crashedNodes(record);
  const requests = requestsByMessage(record);
  const liveDeliveries = record.deliveries.filter(({ node }) => !crashed.has(node));
  return [...Map.groupBy(liveDeliveries, ({ message }) => requests.get(message))].flatMap((
    [request, deliveries],
  ) =>
    request && deliveries.length >= record.nodes - crashed.size
      ? deliveries.at(-1)!.at - request.requestedAt
      : []
  );
}

/** Whether a node was asked to multicast before the previous message could have reached it. */
function hasConcurrency({ nodes, requests, delayMs = Infinity }: RunRecord): boolean {
  return nodes === 1 ||
    requests.slice(1).some(({ node, requestedAt }, i) =>
      node !== requests[i]!.node && requestedAt - requests[i]!.requestedAt < delayMs
    );
}

function requestsByMessage({ requests }: RunRecord): ReadonlyMap<unknown, Request> {
  return new Map(requests.map((request) => [request.body.message, request]));
}

function parseSeq({ body }: Request): number {
  return Number(String(body.message).split(":")[1]);
}

/**
 * Builds a journal for each node.
 *
 * @param exemptNodes The nodes whose deliveries don't prove that a message was multicast.
 * @param omittedNodes The nodes whose deliveries are omitted from the journals.
 */
function buildJournals(
  record: RunRecord,
  exemptNodes: ReadonlySet<number>,
  omittedNodes: ReadonlySet<number>,
): Run {
  const journals = new Map(allNodes(record).map((node) => [node, new Journal(node)]));
  const requests = requestsByMessage(record);
  const deliveredMessages = new Set(
    record.deliveries.filter(({ node }) => !exemptNodes.has(node)).map(({ message }) => message),
  );
  const crashed = crashedNodes(record);
  let nextDeliveryIndex = 0;
  const deliverUpTo = (end: number) => {
    for (; nextDeliveryIndex < end; nextDeliveryIndex++) {
      const { node, message, at } = record.deliveries[nextDeliveryIndex]!;
      const request = requests.get(message);
      if (request === undefined || omittedNodes.has(node)) continue;
      journals.get(node)!.deliver(request.node, parseSeq(request), NaN, at);
    }
  };
  for (const request of record.requests) {
    const { node, body, outcome, answer, requestedAt, deliveriesBefore } = request;
    deliverUpTo(deliveriesBefore);
    // After an error reply, the message may not have been multicast. The same is true if there was
    // no reply, but only a crashed node is excused from replying.
    const isRequired = outcome === "ok" || answer === null && !crashed.has(node);
    if (isRequired || outcome === "unknown" && deliveredMessages.has(body.message)) {
      journals.get(node)!.multicast(parseSeq(request), NaN, requestedAt, -1);
    }
  }
  deliverUpTo(record.deliveries.length);
  return { processes: record.nodes, journals, incomplete: new Set() };
}

/** Finds a delivery whose message doesn't match any multicast request. */
function findUnknownMessage(record: RunRecord): Violation | null {
  const requests = requestsByMessage(record);
  const index = record.deliveries.findIndex(({ message }) => !requests.has(message));
  const delivery = record.deliveries[index];
  if (delivery === undefined) return null;
  const { node, message } = delivery;
  return {
    sentence: `n${node} delivered ${briefJson(message)} ${
      formatAt(delivery.at)
    }, which no node multicast`,
    advice: 'The "message" of a delivery must be the request\'s "message", unchanged',
    requests: [],
    nodes: [node],
    at: delivery.at,
    deliveries: [index],
  };
}

/**
 * Finds a request that got no reply. A node that doesn't reply gets no more requests, so without
 * this check it would pass trivially.
 */
function findUnanswered(record: RunRecord): Violation | null {
  const crashed = crashedNodes(record);
  const request = record.requests.find(({ node, answer }) => answer === null && !crashed.has(node));
  if (request === undefined) return null;
  const { node, body, requestedAt } = request;
  return {
    sentence: `n${node} was asked to multicast ${body.message} ${
      formatAt(requestedAt)
    }, and never answered`,
    advice: "Each multicast needs a multicast_ok: the node gets its next request only after that",
    requests: [request],
    mayResolve: true,
  };
}

function toViolation(record: RunRecord, witness: Witness): Violation {
  const { property, processes, positions } = witness;
  const messages = witness.messages.map((name) => `n${name}`);
  const requestsByName = requestsByMessage(record);
  const requests = [...new Set(messages)].flatMap((message) => requestsByName.get(message) ?? []);
  const isInvolved = ({ node, message }: Delivery) =>
    processes.some((process, i) => process === node && messages[i] === message);
  const deliveries = record.deliveries.flatMap((delivery, index) =>
    isInvolved(delivery) ? [index] : []
  );
  const missingIndex = positions.indexOf(-1);
  const originRequest = requestsByName.get(messages[missingIndex]);
  const isDuplicate = property === "integrity" && positions.length === 2;
  const mayResolve = property === "validity" || property === "agreement";
  return {
    sentence: witness.sentence.replaceAll("process n", "n"),
    advice: originRequest !== undefined
      ? explainUndelivered(record, originRequest, processes[missingIndex]!)
      : isDuplicate
      ? explainDuplicate(record)
      : ADVICE[property as Property] ?? null,
    requests,
    deliveries,
    mayResolve,
    nodes: processes,
    at: record.deliveries[deliveries.at(-1) ?? -1]?.at ?? requests[0]?.requestedAt ??
      record.endedAt,
  };
}

function explainUndelivered(record: RunRecord, originRequest: Request, node: number): string {
  if (record.deliveries.length === 0) {
    return 'A node must report each delivery, including its own messages: {"src": "n0", "dest": ' +
      '"app", "body": {"type": "deliver", "message": "n0:1"}}';
  }
  if (originRequest.node !== node) {
    return explainMissing(record, originRequest.node, node, originRequest.requestedAt);
  }
  const { traffic: { lost, cut }, plan: { crashes } } = record;
  return lost + cut + crashes.length === 0
    ? "Does a node also deliver its own messages, and the final messages, after which no more " +
      "arrive?"
    : "Is the node still waiting for a message that was lost, or for a node that has crashed?";
}
