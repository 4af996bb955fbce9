/**
 * Checks `kafka`: append-only logs in which each message has a unique offset. Offsets may have
 * gaps, and a poll may be arbitrarily short and stale, but it must not skip messages.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import { formatSeconds } from "../../base/format_seconds.ts";
import { briefJson, canonicalJson } from "../../base/json_text.ts";
import type { Finding, Request, Rules, RunRecord } from "../history/run_history.ts";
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

/** Maelstrom's properties. It never uses a committed offset, so `resumption` isn't required. */
const MAELSTROM_PROPERTIES = {
  ...PROPERTIES,
  completeness: "A poll skips no message, within itself or after the client's previous poll",
  validity: "Eventually, some poll returns every acknowledged message",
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

export function checkLogs(record: RunRecord, isUniform: boolean, rules: Rules): Finding[] {
  const { requests } = record;
  const observations = requests.flatMap(extractObservations);
  const isRequired = requiredWritePredicate(record, isUniform);
  const requiredObservations = observations.filter(({ request }) => isRequired(request));
  const logs = buildLogs(requiredObservations);
  const violations: Record<keyof typeof PROPERTIES, Violation | null> = {
    integrity: firstViolation(findUnsent(record, observations)) ??
      firstViolation(findDuplicates(record, requiredObservations)),
    uniqueness: firstViolation(findOffsetConflicts(requiredObservations)),
    order: firstViolation(findPollsOutOfOrder(requests)) ??
      firstViolation(findSendsOutOfOrder(requests, requiredObservations)),
    completeness: firstViolation(findGaps(requests.filter(isRequired), logs, rules)),
    resumption: firstViolation(findSkippedOnResume(requests, logs)),
    validity: collectFinalAnswers(record, "poll", rules).unanswered ??
      firstViolation(findMissingMessages(record, logs, rules)),
  };
  const properties = rules === "mpcomm" ? PROPERTIES : MAELSTROM_PROPERTIES;
  return Object.entries(properties).map(([property, description]) => {
    const isPromised = rules === "mpcomm" || property !== "resumption";
    const violation = violations[property as keyof typeof PROPERTIES];
    return createFinding({ property, description, isPromised }, violation);
  });
}

/** Identifies a message. Different logs may have equal messages. */
function messageId(key: unknown, message: unknown): string {
  return `${canonicalJson(message)} ${key}`;
}

/** Iterates over the part of a log from offset `start` up to, but not including, offset `end`. */
function* logRange(
  log: readonly Observation[] = [],
  start: number,
  end: number,
): Generator<Observation> {
  const first = findFirstTrue(log.length, (i) => log[i]!.offset >= start);
  for (let i = first; i < log.length && log[i]!.offset < end; i++) yield log[i]!;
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
    requestsOfType(record.requests, "send").map((
      send,
    ) => [messageId(send.body.key, send.body.msg), send]),
  );
  for (const observation of observations) {
    const { key, message, request } = observation;
    const send = sends.get(messageId(key, message));
    if (send === undefined) {
      yield {
        sentence: `${describeObservation(observation)}, but no client sent it there`,
        requests: [request],
      };
    } else if (send.requestedAt > request.answeredAt) {
      yield {
        sentence: `${describeObservation(observation)}, but it wasn't sent until ${
          formatSeconds(send.requestedAt)
        }`,
        requests: [request, send],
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
  const firstObservations = new Map<string, Observation>();
  for (const observation of observations) {
    const id = messageId(observation.key, observation.message);
    const earlier = firstObservations.getOrInsert(id, observation);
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

function* findPollsOutOfOrder(requests: readonly Request[]): Generator<Violation> {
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
}

function* findSendsOutOfOrder(
  requests: readonly Request[],
  requiredObservations: readonly Observation[],
): Generator<Violation> {
  const offsets = new Map(
    requiredObservations.map(({ key, message, offset }) => [messageId(key, message), offset]),
  );
  const latestSends = new Map<string, Observation>();
  for (const request of requestsOfType(requests, "send")) {
    const { client, body } = request;
    const [acknowledged] = extractObservations(request);
    const earlier = latestSends.get(`${client} ${body.key}`);
    if (acknowledged !== undefined) latestSends.set(`${client} ${body.key}`, acknowledged);
    if (earlier === undefined || earlier.request.answeredAt > request.requestedAt) continue;
    // A poll may show where an unacknowledged message ended up. It may have taken the place of an
    // earlier one that was allowed to be lost.
    if (acknowledged === undefined && !offsets.has(messageId(earlier.key, earlier.message))) {
      continue;
    }
    const offset = acknowledged?.offset ?? offsets.get(messageId(body.key, body.msg));
    if (offset === undefined || earlier.offset <= offset) continue;
    yield {
      sentence: `${describeObservation(earlier)}, but the same client's next message at ${offset}`,
      requests: [earlier.request, request],
    };
  }
}

function* findGaps(requests: readonly Request[], logs: Logs, rules: Rules): Generator<Violation> {
  /** The offset after each client's last poll of each log. */
  const positions = new Map<string, number>();
  for (const poll of successfulRequests(requests, "poll")) {
    for (const [key, entries] of polledEntries(poll)) {
      if (entries.length === 0) continue;
      const lastOffset = entries.at(-1)![0];
      const requestedOffset = readOffsets(poll.body)[key];
      const isContinuation = positions.get(`${poll.client} ${key}`) === requestedOffset;
      positions.set(`${poll.client} ${key}`, lastOffset + 1);
      // Maelstrom compares a poll with the client's previous one, not with the request.
      const startOffset = requestedOffset !== undefined && (rules === "mpcomm" || isContinuation)
        ? requestedOffset
        : entries[0]![0];
      const polledOffsets = new Set(entries.map(([offset]) => offset));
      const skipped = logRange(logs.get(key), startOffset, lastOffset)
        .find(({ offset }) => !polledOffsets.has(offset));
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
      const [skipped] = logRange(logs.get(key), committedUpTo + 1, listedOffset);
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

/** Each node's final polls must return every message. For Maelstrom, any poll will do. */
function* findMissingMessages(record: RunRecord, logs: Logs, rules: Rules): Generator<Violation> {
  const allPolls = successfulRequests(record.requests, "poll");
  const finalPolls = allPolls.filter(({ isFinal }) => isFinal);
  const messages = [...logs.values()].flat();
  const groups = rules === "mpcomm"
    ? Map.groupBy(finalPolls, ({ node }) => node).values()
    : finalPolls.length > 0
    ? [allPolls]
    : [];
  for (const polls of groups) {
    const { node } = polls.at(-1)!;
    const polledMessages = new Set(
      polls.flatMap(extractObservations).map(({ key, message }) => messageId(key, message)),
    );
    const missing = messages.find(({ key, message }) =>
      !polledMessages.has(messageId(key, message))
    );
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
