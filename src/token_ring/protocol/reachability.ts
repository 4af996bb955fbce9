/**
 * The ring's failure detector: tracks which machines reply to this node. Only a reply shows that
 * both directions work; any other message from a machine doesn't show that the machine can receive.
 *
 * The detector counts unanswered requests instead of measuring silence, so a pause of this node
 * doesn't make it suspect the others.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { PreVoteRequest, Propose } from "./messages.ts";
import type { RingContext } from "./ring_options.ts";
import { RoundTrips } from "./round_trips.ts";
import type { TokenLocation } from "./token_location.ts";

/** A machine is unreachable after this many unanswered requests in a row. */
const MAX_UNANSWERED_REQUESTS = 5;

interface PeerState {
  repliedAt: Millis;
  /**
   * The number of requests since the last reply, not counting any sent within `retryMs` of the last
   * counted request.
   */
  unansweredCount: number;
  /** When the last counted request was sent. */
  requestedAt: Millis;
  /** When the first unanswered request becomes overdue. */
  overdueAt: Millis;
  /** The send time of the latest heartbeat that the machine has acknowledged. */
  ackedHeartbeatAt: Millis;
}

export class Reachability {
  readonly #context: RingContext;
  readonly #location: TokenLocation;
  readonly roundTrips: RoundTrips;
  readonly #peers: PeerState[];

  constructor(context: RingContext, location: TokenLocation) {
    this.#context = context;
    this.#location = location;
    this.roundTrips = new RoundTrips(context.size, context.timing.roundTripMaxMs);
    this.#peers = Array.from({ length: context.size }, () => ({
      repliedAt: -Infinity,
      unansweredCount: 0,
      requestedAt: -Infinity,
      overdueAt: -Infinity,
      ackedHeartbeatAt: -Infinity,
    }));
  }

  /** Probes a machine with a pre-vote, unless it was probed very recently. */
  probe(node: ProcessId, now: Millis): void {
    if (now < this.retryAt(node)) return;
    this.recordRequest(node, now);
    this.propose(node, { type: "prevote", lastToken: this.#location.latestVersion }, now);
  }

  /** Sends a request for a vote or pre-vote, and times its round trip. */
  propose(node: ProcessId, message: Propose | PreVoteRequest, now: Millis): void {
    this.roundTrips.recordProbe(node, now);
    this.#context.outbox.send(node, message);
  }

  recordRequest(node: ProcessId, now: Millis): void {
    if (now < this.retryAt(node)) return;
    const peer = this.#peers[node]!;
    if (peer.unansweredCount === 0) {
      peer.overdueAt = now + this.roundTrips.to(node) + this.#context.timing.retryMs;
    }
    peer.unansweredCount++;
    peer.requestedAt = now;
  }

  recordReply(node: ProcessId, now: Millis): void {
    const peer = this.#peers[node]!;
    peer.repliedAt = now;
    peer.unansweredCount = 0;
  }

  /**
   * Records which heartbeat a machine has acknowledged, and returns whether it is a new one. A
   * retransmitted reply doesn't show that the machine can still receive.
   */
  recordAckedHeartbeat(node: ProcessId, sentAt: Millis, now: Millis): boolean {
    const peer = this.#peers[node]!;
    if (sentAt <= peer.ackedHeartbeatAt) return false;
    peer.ackedHeartbeatAt = sentAt;
    this.roundTrips.addSample(node, now - sentAt);
    return true;
  }

  /** Forgets unanswered requests, because the machine has accepted the token or has restarted. */
  reset(node: ProcessId): void {
    this.#peers[node]!.unansweredCount = 0;
  }

  /** Marks a machine that didn't acknowledge the token as unreachable. */
  markUnreachable(node: ProcessId): void {
    this.#peers[node]!.unansweredCount = MAX_UNANSWERED_REQUESTS;
  }

  repliedAt(node: ProcessId): Millis {
    return this.#peers[node]!.repliedAt;
  }

  /** Returns when the next request may be sent to the machine. */
  retryAt(node: ProcessId): Millis {
    const { unansweredCount, requestedAt } = this.#peers[node]!;
    return unansweredCount === 0 ? -Infinity : requestedAt + this.#context.timing.retryMs;
  }

  /** Returns whether a reply is overdue. */
  isSuspected(node: ProcessId, now: Millis): boolean {
    const { unansweredCount, overdueAt } = this.#peers[node]!;
    return this.isUnreachable(node) || (unansweredCount > 0 && now >= overdueAt);
  }

  /** Returns whether several requests in a row went unanswered. */
  isUnreachable(node: ProcessId): boolean {
    return this.#peers[node]!.unansweredCount >= MAX_UNANSWERED_REQUESTS;
  }

  /** Returns how many machines have replied since the given time. */
  countRepliedSince(since: Millis): number {
    let count = 0;
    for (const { repliedAt } of this.#peers) if (repliedAt >= since) count++;
    return count;
  }
}
