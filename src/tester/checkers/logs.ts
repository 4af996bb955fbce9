/**
 * Checks `kafka`: append-only logs in which each message has a unique offset. Offsets may have
 * gaps, and a poll may be arbitrarily short and stale, but it must not skip messages.
 */

import { briefJson } from "../../base/json_text.ts";
import type { Finding, Request, RunRecord } from "../history/run_history.ts";
import { explainDuplicate, explainMissing } from "./advice.ts";
import { collectFinalAnswers, formatRunEnd, requiredWritePredicate } from "./eventual.ts";
import {
  createFinding,
  firstViolation,
  formatAt,
  requestsOfType,
  successfulRequests,
  type Violation,
} from "./finding.ts";

const PROPERTIES = {
  integrity: "A log contains only messages that were sent to it, and no duplicates",
  uniqueness: "Every client sees the same message at an offset",
  order: "Offsets grow: within a poll, and from one send of a client to its next",
  completeness: "A poll skips no message between its start offset and its last message",
  resumption: "A consumer that starts at the committed offset skips no uncommitted message",
  validity: "Eventually, every acknowledged message can be polled at every node",
} as const;

type Entry = readonly [offset: number, message: unknown];

/** A message at an offset, as observed in the reply to a send or a poll. */
interface Observation {
  readonly key: string;
  readonly offset: number;
  readonly message: unknown;
  readonly request: Request;
}

/**
 * For each key, the first observation of each offset whose message must not be lost, in offset
 * order.
 */
type Logs = ReadonlyMap<string, readonly Observation[]>;

export function checkLogs(record: RunRecord, isUniform: boolean): Finding[] {
  const { requests } = record;
  const observations = requests.flatMap(extractObservations);
  const isRequired = requiredWritePredicate(record, isUniform);
  const requiredObservations = observations.filter(({ request }) => isRequired(request));
  const logs = buildLogs(requiredObservations);
  const violations: Record<keyof typeof PROPERTIES, Violation | null> = {
    integrity: firstViolation(findUnsent(record, observations)) ??
      firstViolation(findDuplicates(record, requiredObservations)),
    uniqueness: firstViolation(findOffsetConflicts(requiredObservations)),
    order: firstViolation(findOutOfOrder(requests)),
    completeness: firstViolation(findGaps(requests.filter(isRequired), logs)),
    resumption: firstViolation(findSkippedOnResume(requests, logs)),
    validity: collectFinalAnswers(record, "poll").unanswered ??
      firstViolation(findMissingMessages(record, logs)),
  };
  return Object.entries(PROPERTIES).map(([property, description]) =>
    createFinding({ property, description }, violations[property as keyof typeof PROPERTIES])
  );
}

function polledEntries({ answer }: Request): [key: string, entries: readonly Entry[]][] {
  const logs = (answer!.msgs ?? {}) as Readonly<Record<string, readonly Entry[] | null>>;
  return Object.entries(logs).map(([key, entries]) => [key, entries ?? []]);
}

function readOffsets(body: Request["answer"]): Readonly<Record<string, number>> {
  return (body!.offsets ?? {}) as Readonly<Record<string, number>>;
}

function extractObservations(request: Request): Observation[] {
  const { body, answer, outcome } = request;
  if (outcome !== "ok") return [];
  if (body.type === "send") {
    return [{ key: String(body.key), offset: Number(answer!.offset), message: body.msg, request }];
  }
  if (body.type !== "poll") return [];
  return polledEntries(request).flatMap(([key, entries]) =>
    entries.map(([offset, message]) => ({ key, offset, message, request }))
  );
}

function buildLogs(observations: readonly Observation[]): Logs {
  return new Map([...Map.groupBy(observations, ({ key }) => key)].map(([key, keyObservations]) => {
    const byOffset = Map.groupBy(keyObservations, ({ offset }) => offset);
    return [
      key,
      [...byOffset.values()].map(([earliest]) => earliest!).sort((a, b) => a.offset - b.offset),
    ];
  }));
}

/** Formats an observation: `n0 put 17 at offset 3 of log "2" at 1.203 s`. */
function describeObservation(
  { key, offset, message, request: { node, body, answeredAt } }: Observation,
): string {
  return `n${node} ${body.type === "send" ? "put" : "showed"} ${briefJson(message)} at offset ` +
    `${offset} of log ${briefJson(key)} ${formatAt(answeredAt)}`;
}

function* findUnsent(
  record: RunRecord,
  observations: readonly Observation[],
): Generator<Violation> {
  const sends = new Map(
    requestsOfType(record.requests, "send").map((send) => [send.body.msg, send]),
  );
  for (const observation of observations) {
    const { key, message, request } = observation;
    const send = sends.get(message);
    if (send?.body.key !== key) {
      yield {
        sentence: `${describeObservation(observation)}, but no client sent it there`,
        requests: [request],
      };
    } else if (send.outcome === "failed") {
      yield {
        sentence: `${
          describeObservation(observation)
        }, although n${send.node} had refused it with error ${send.answer!.code}`,
        requests: [send, request],
      };
    }
  }
}

function* findDuplicates(
  record: RunRecord,
  observations: readonly Observation[],
): Generator<Violation> {
  const firstObservations = new Map<unknown, Observation>();
  for (const observation of observations) {
    const earlier = firstObservations.getOrInsert(observation.message, observation);
    if (earlier.offset === observation.offset) continue;
    yield {
      sentence: `one message has two offsets: ${describeObservation(earlier)}, and ${
        describeObservation(observation)
      }`,
      advice: explainDuplicate(record),
      requests: [earlier.request, observation.request],
    };
  }
}

function* findOffsetConflicts(observations: readonly Observation[]): Generator<Violation> {
  const firstObservations = new Map<string, Observation>();
  for (const observation of observations) {
    const earlier = firstObservations.getOrInsert(
      `${observation.offset} ${observation.key}`,
      observation,
    );
    if (earlier.message === observation.message) continue;
    yield {
      sentence: `one offset has two messages: ${describeObservation(earlier)}, and ${
        describeObservation(observation)
      }`,
      advice: "Can two sends take the same offset, at two nodes or at the same time?",
      requests: [earlier.request, observation.request],
    };
  }
}

function* findOutOfOrder(requests: readonly Request[]): Generator<Violation> {
  for (const poll of successfulRequests(requests, "poll")) {
    for (const [key, entries] of polledEntries(poll)) {
      const startOffset = readOffsets(poll.body)[key] ?? -Infinity;
      const index = entries.findIndex(([offset], i) =>
        i === 0 ? offset < startOffset : offset <= entries[i - 1]![0]
      );
      if (index < 0) continue;
      const [offset, message] = entries[index]!;
      const detail = index === 0
        ? `when it was asked to start at ${startOffset}`
        : `after offset ${entries[index - 1]![0]}`;
      const sentence = `${describeObservation({ key, offset, message, request: poll })}, ${detail}`;
      yield { sentence, requests: [poll] };
    }
  }
  const latestSends = new Map<string, Observation>();
  for (const send of successfulRequests(requests, "send").flatMap(extractObservations)) {
    const { request } = send;
    const earlier = latestSends.get(`${request.client} ${send.key}`);
    latestSends.set(`${request.client} ${send.key}`, send);
    if (earlier === undefined || earlier.request.answeredAt > request.requestedAt) continue;
    if (earlier.offset <= send.offset) continue;
    yield {
      sentence: `${
        describeObservation(earlier)
      }, but the same client's next message at ${send.offset}`,
      requests: [earlier.request, request],
    };
  }
}

function* findGaps(requests: readonly Request[], logs: Logs): Generator<Violation> {
  for (const poll of successfulRequests(requests, "poll")) {
    for (const [key, entries] of polledEntries(poll)) {
      const startOffset = readOffsets(poll.body)[key];
      const lastOffset = entries.at(-1)?.[0];
      if (startOffset === undefined || lastOffset === undefined) continue;
      const polledOffsets = new Set(entries.map(([offset]) => offset));
      const skipped = logs.get(key)?.find(({ offset }) =>
        offset >= startOffset && offset < lastOffset && !polledOffsets.has(offset)
      );
      if (skipped === undefined) continue;
      yield {
        sentence:
          `${describeObservation(skipped)}, but n${poll.node} omitted it from a poll from offset ` +
          `${startOffset} to ${lastOffset} ${formatAt(poll.answeredAt)}`,
        advice:
          "A consumer would move past it and never receive it: does a poll stop at the first " +
          "offset whose message isn't there yet?",
        requests: [skipped.request, poll],
      };
    }
  }
}

function* findSkippedOnResume(requests: readonly Request[], logs: Logs): Generator<Violation> {
  const commits = requestsOfType(requests, "commit_offsets").filter(({ outcome }) =>
    outcome !== "failed"
  );
  const listRequests = successfulRequests(requests, "list_committed_offsets")
    .sort((a, b) => a.answeredAt - b.answeredAt);
  const highestCommits = new Map<string, number>();
  let nextCommitIndex = 0;
  for (const listRequest of listRequests) {
    for (
      ;
      nextCommitIndex < commits.length &&
      commits[nextCommitIndex]!.requestedAt <= listRequest.answeredAt;
      nextCommitIndex++
    ) {
      for (const [key, offset] of Object.entries(readOffsets(commits[nextCommitIndex]!.body))) {
        highestCommits.set(key, Math.max(offset, highestCommits.get(key) ?? offset));
      }
    }
    for (const [key, listedOffset] of Object.entries(readOffsets(listRequest.answer))) {
      const committedUpTo = highestCommits.get(key) ?? -Infinity;
      const skipped = logs.get(key)?.find(({ offset }) =>
        offset > committedUpTo && offset < listedOffset
      );
      if (skipped === undefined) continue;
      yield {
        sentence:
          `n${listRequest.node} reported ${formatAt(listRequest.answeredAt)} that log ${
            briefJson(key)
          } is committed ` +
          `up to ${listedOffset}, but no client had committed offset ${skipped.offset}`,
        requests: [skipped.request, listRequest],
      };
    }
  }
}

function* findMissingMessages(record: RunRecord, logs: Logs): Generator<Violation> {
  const finalPolls = successfulRequests(record.requests, "poll").filter(({ isFinal }) => isFinal);
  for (const [node, polls] of Map.groupBy(finalPolls, ({ node }) => node)) {
    const polledMessages = new Set(
      polls.flatMap(extractObservations).map(({ message }) => message),
    );
    const missing = [...logs.values()].flat().find(({ message }) => !polledMessages.has(message));
    if (missing === undefined) continue;
    const { request } = missing;
    yield {
      sentence: `${describeObservation(missing)}, but no poll of n${node} returns it ` +
        formatRunEnd(record),
      advice: explainMissing(record, request.node, node, request.requestedAt),
      requests: [request, polls.at(-1)!],
      at: request.answeredAt,
      mayResolve: true,
    };
  }
}
