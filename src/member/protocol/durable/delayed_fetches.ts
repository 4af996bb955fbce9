/**
 * Delays a member's reply to a learner until the forwarded messages are committed. This is long
 * polling, as with Kafka's `fetch.max.wait.ms`. After an immediate reply, the learner would need
 * another round trip to hear of the commit.
 */

import type { Millis } from "../../../base/process.ts";
import { DURABLE_COVERAGE_POINTS } from "./coverage.ts";
import { readSeq } from "./log_entry.ts";
import type { FetchReply, FetchRequest } from "./messages.ts";

/** With this much added to any round trip, a fetch stays within the timeout of `FetchTimer`. */
export const MAX_FETCH_WAIT_MS: Millis = 400;

export interface DelayedFetchesContext {
  makeReply(request: FetchRequest, now: Millis): FetchReply;
  /** Whether the view runs here, and has yet to commit a forwarded entry that it has accepted. */
  isCommitPending(entry: Uint8Array, view: number): boolean;
}

interface DelayedFetch {
  /** Without its messages, which have been accepted. */
  readonly request: FetchRequest;
  readonly view: number;
  readonly lastEntry: Uint8Array;
  readonly until: Millis;
  respond(reply: FetchReply): void;
}

export class DelayedFetches {
  readonly #context: DelayedFetchesContext;
  readonly #delayed = new Set<DelayedFetch>();

  constructor(context: DelayedFetchesContext) {
    this.#context = context;
  }

  /** When to call `release` at the latest. */
  get deadline(): Millis {
    let deadline = Infinity;
    for (const { until } of this.#delayed) deadline = Math.min(deadline, until);
    return deadline;
  }

  /** `respond` is called once: now, or by `release`. */
  serve(request: FetchRequest, respond: (reply: FetchReply) => void, now: Millis): void {
    const reply = this.#context.makeReply(request, now);
    if (request.type !== "fetch-log" || reply.type !== "log") return respond(reply);
    const { after, forward } = request;
    const lastEntry = forward?.entries.at(-1);
    if (!forward?.maxWaitMs || lastEntry === undefined) return respond(reply);
    // A learner whose messages were refused, or that has more to copy, needs another request anyway.
    const isAccepted = reply.forwardedSeq === readSeq(lastEntry);
    if (!isAccepted || after + reply.entries.length < reply.lastIndex) return respond(reply);
    DURABLE_COVERAGE_POINTS.replyDelayed.hit();
    const { view, maxWaitMs } = forward;
    this.#delayed.add({
      request: { ...request, forward: { view, entries: [] } },
      view,
      lastEntry,
      until: now + Math.min(maxWaitMs, MAX_FETCH_WAIT_MS),
      respond,
    });
  }

  /** Sends the replies that are due. If the store throws, the request stays for the next call. */
  release(now: Millis): void {
    const { makeReply, isCommitPending } = this.#context;
    for (const delayed of this.#delayed) {
      if (now < delayed.until && isCommitPending(delayed.lastEntry, delayed.view)) continue;
      delayed.respond(makeReply(delayed.request, now));
      this.#delayed.delete(delayed);
    }
  }
}
