/**
 * Judges `kafka`: logs to which clients append, each message at an offset of its own. Offsets may have
 * gaps, and a poll may be as short and as stale as a node likes, but it leaves nothing out.
 *
 * @module
 */

import { briefText } from "../../core/protocol/json_text.ts";
import type { Finding, Request, TrialRecord } from "../history/trial_history.ts";
import { whyMissing, whyTwice } from "./circumstances.ts";
import { finalAnswers, inTheEnd, owedIn } from "./eventual.ts";
import { at, type Breach, finding, first, ofType, succeeded } from "./finding.ts";

const PROPERTIES = {
  integrity: "A log has only what was sent to it, and nothing twice",
  uniqueness: "An offset of a log has the same message for everybody",
  order: "Offsets grow: within a poll, and from one send of a client to its next",
  completeness: "A poll leaves out no message between where it was asked to begin and its last one",
  resumption: "A consumer that begins at the committed offset skips nothing that isn't committed",
  validity: "What was acknowledged can be polled at every node in the end",
} as const;

type Entry = readonly [offset: number, message: unknown];

/** A message at an offset, as the answer to a send or a poll has it. */
interface Sighting {
  readonly key: string;
  readonly offset: number;
  readonly message: unknown;
  readonly request: Request;
}

/** The first sighting of each offset that must stay, by key, and in the order of offsets. */
type Logs = ReadonlyMap<string, readonly Sighting[]>;

/** Judges the logs. */
export function checkLogs(record: TrialRecord, isUniform: boolean): Finding[] {
  const { requests } = record;
  const sightings = requests.flatMap(sightingsIn);
  const isOwed = owedIn(record, isUniform);
  const owed = sightings.filter(({ request }) => isOwed(request));
  const logs = logsOf(owed);
  const breaches: Record<keyof typeof PROPERTIES, Breach | null> = {
    integrity: first(findForeign(record, sightings)) ?? first(findTwins(record, owed)),
    uniqueness: first(findClashes(owed)),
    order: first(findDisorder(requests)),
    completeness: first(findGaps(requests.filter(isOwed), logs)),
    resumption: first(findSkipped(requests, logs)),
    validity: finalAnswers(record, "poll").silence ?? first(findUnseen(record, logs)),
  };
  return Object.entries(PROPERTIES).map(([property, meaning]) =>
    finding({ property, meaning }, breaches[property as keyof typeof PROPERTIES])
  );
}

function entriesIn({ answer }: Request): [key: string, entries: readonly Entry[]][] {
  const logs = (answer!.msgs ?? {}) as Readonly<Record<string, readonly Entry[] | null>>;
  return Object.entries(logs).map(([key, entries]) => [key, entries ?? []]);
}

function offsetsOf(body: Request["answer"]): Readonly<Record<string, number>> {
  return (body!.offsets ?? {}) as Readonly<Record<string, number>>;
}

function sightingsIn(request: Request): Sighting[] {
  const { body, answer, outcome } = request;
  if (outcome !== "ok") return [];
  if (body.type === "send") {
    return [{ key: String(body.key), offset: Number(answer!.offset), message: body.msg, request }];
  }
  if (body.type !== "poll") return [];
  return entriesIn(request).flatMap(([key, entries]) =>
    entries.map(([offset, message]) => ({ key, offset, message, request }))
  );
}

function logsOf(sightings: readonly Sighting[]): Logs {
  return new Map([...Map.groupBy(sightings, ({ key }) => key)].map(([key, own]) => {
    const byOffset = Map.groupBy(own, ({ offset }) => offset);
    return [key, [...byOffset.values()].map(([one]) => one!).sort((a, b) => a.offset - b.offset)];
  }));
}

/** `n0 put 17 at offset 3 of log "2" at 1.203 s`. */
function told({ key, offset, message, request: { node, body, answeredAt } }: Sighting): string {
  return `n${node} ${body.type === "send" ? "put" : "showed"} ${briefText(message)} at offset ` +
    `${offset} of log ${briefText(key)} ${at(answeredAt)}`;
}

function* findForeign(record: TrialRecord, sightings: readonly Sighting[]): Generator<Breach> {
  const sends = new Map(ofType(record.requests, "send").map((send) => [send.body.msg, send]));
  for (const sighting of sightings) {
    const { key, message, request } = sighting;
    const send = sends.get(message);
    if (send?.body.key !== key) {
      yield { sentence: `${told(sighting)}, but nobody sent that there`, requests: [request] };
    } else if (send.outcome === "failed") {
      yield {
        sentence: `${told(sighting)}, although n${send.node} had refused it with error ${
          send.answer!.code
        }`,
        requests: [send, request],
      };
    }
  }
}

function* findTwins(record: TrialRecord, sightings: readonly Sighting[]): Generator<Breach> {
  const places = new Map<unknown, Sighting>();
  for (const sighting of sightings) {
    const earlier = places.getOrInsert(sighting.message, sighting);
    if (earlier.offset === sighting.offset) continue;
    yield {
      sentence: `one message has two offsets: ${told(earlier)}, and ${told(sighting)}`,
      advice: whyTwice(record),
      requests: [earlier.request, sighting.request],
    };
  }
}

function* findClashes(sightings: readonly Sighting[]): Generator<Breach> {
  const places = new Map<string, Sighting>();
  for (const sighting of sightings) {
    const earlier = places.getOrInsert(`${sighting.offset} ${sighting.key}`, sighting);
    if (earlier.message === sighting.message) continue;
    yield {
      sentence: `one offset has two messages: ${told(earlier)}, and ${told(sighting)}`,
      advice: "Can two sends take the same offset, at two nodes or at the same time?",
      requests: [earlier.request, sighting.request],
    };
  }
}

function* findDisorder(requests: readonly Request[]): Generator<Breach> {
  for (const poll of succeeded(requests, "poll")) {
    for (const [key, entries] of entriesIn(poll)) {
      const from = offsetsOf(poll.body)[key] ?? -Infinity;
      const place = entries.findIndex(([offset], i) =>
        i === 0 ? offset < from : offset <= entries[i - 1]![0]
      );
      if (place < 0) continue;
      const [offset, message] = entries[place]!;
      const wrong = place === 0
        ? `when it was asked to begin at ${from}`
        : `behind offset ${entries[place - 1]![0]}`;
      const sentence = `${told({ key, offset, message, request: poll })}, ${wrong}`;
      yield { sentence, requests: [poll] };
    }
  }
  const latest = new Map<string, Sighting>();
  for (const send of succeeded(requests, "send").flatMap(sightingsIn)) {
    const { request } = send;
    const earlier = latest.get(`${request.client} ${send.key}`);
    latest.set(`${request.client} ${send.key}`, send);
    if (earlier === undefined || earlier.request.answeredAt > request.askedAt) continue;
    if (earlier.offset <= send.offset) continue;
    yield {
      sentence: `${told(earlier)}, but the same client's next message at ${send.offset}`,
      requests: [earlier.request, request],
    };
  }
}

function* findGaps(requests: readonly Request[], logs: Logs): Generator<Breach> {
  for (const poll of succeeded(requests, "poll")) {
    for (const [key, entries] of entriesIn(poll)) {
const from = offsetsOf(poll.body)[key];
const last = entries.at(-1)?.[0];
      if (from === undefined || last === undefined) continue;
      const polled = new Set(entries.map(([offset]) => offset));
      const skipped = logs.get(key)?.find(({ offset }) =>
        offset >= from && offset < last && !polled.has(offset)
      );
      if (skipped === undefined) continue;
      yield {
        sentence: `${told(skipped)}, but n${poll.node} left it out of a poll from offset ${from} ` +
          `to ${last} ${at(poll.answeredAt)}`,
        advice: "A consumer moves on, and never gets it: does a poll stop at the first offset " +
          "whose message isn't there yet?",
        requests: [skipped.request, poll],
      };
    }
  }
}

function* findSkipped(requests: readonly Request[], logs: Logs): Generator<Breach> {
  const commits = ofType(requests, "commit_offsets").filter(({ outcome }) => outcome !== "failed");
  const lists = succeeded(requests, "list_committed_offsets")
    .sort((a, b) => a.answeredAt - b.answeredAt);
  const highest = new Map<string, number>();
  let next = 0;
  for (const list of lists) {
    for (; next < commits.length && commits[next]!.askedAt <= list.answeredAt; next++) {
      for (const [key, offset] of Object.entries(offsetsOf(commits[next]!.body))) {
        highest.set(key, Math.max(offset, highest.get(key) ?? offset));
      }
    }
    for (const [key, listed] of Object.entries(offsetsOf(list.answer))) {
      const done = highest.get(key) ?? -Infinity;
      const skipped = logs.get(key)?.find(({ offset }) => offset > done && offset < listed);
      if (skipped === undefined) continue;
      yield {
        sentence: `n${list.node} said ${at(list.answeredAt)} that log ${briefText(key)} is ` +
          `committed up to ${listed}, but nobody had committed offset ${skipped.offset}`,
        requests: [skipped.request, list],
      };
    }
  }
}

function* findUnseen(record: TrialRecord, logs: Logs): Generator<Breach> {
  const finalPolls = succeeded(record.requests, "poll").filter(({ isFinal }) => isFinal);
  for (const [node, polls] of Map.groupBy(finalPolls, ({ node }) => node)) {
    const seen = new Set(polls.flatMap(sightingsIn).map(({ message }) => message));
    const unseen = [...logs.values()].flat().find(({ message }) => !seen.has(message));
    if (unseen === undefined) continue;
    const { request } = unseen;
    yield {
      sentence: `${told(unseen)}, but no poll of n${node} has it ${inTheEnd(record)}`,
      advice: whyMissing(record, request.node, node, request.askedAt),
      requests: [request, polls.at(-1)!],
      at: request.answeredAt,
      mayMend: true,
    };
  }
}
