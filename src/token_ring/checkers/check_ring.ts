/** Checks the history of a token ring, with one checker per property. */

import type { ProcessId } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import type {
  LockGranted,
  LockRequested,
  RingEvent,
  RingHistory,
  RingNodeState,
  RingProperty,
  TokenArrived,
} from "../history/ring_history.ts";
import { type Finding, findingAt } from "./finding.ts";
import { findLatencyViolation } from "./latency.ts";
import { findDisruption } from "./majority.ts";

export interface RingViolation extends Finding {
  readonly property: RingProperty;
}

const CHECKS = [
  checkExclusion,
  checkFencing,
  checkOneToken,
  checkRenewal,
  checkMajority,
  checkLiveness,
  checkServed,
  checkRotation,
  checkLatencyBound,
];

/** Returns at most one violation per property, in the order of the properties. */
export function checkRing(history: RingHistory): RingViolation[] {
  return CHECKS.flatMap((check) => check(history) ?? []);
}

/** An interval in which the lock was held: from the grant up to, but excluding, `endAt`. */
interface LockUse {
  readonly grant: LockGranted;
  endAt: number;
}

/**
 * Checks that no two uses of the lock overlap. Grants are in chronological order, so each grant
 * only needs to be compared with the earlier use that ended last.
 */
export function checkExclusion({ events }: RingHistory): RingViolation | null {
  const uses = new Map<number, LockUse>();
  for (const event of events) {
    if (event.event === "granted") uses.set(event.request, { grant: event, endAt: Infinity });
    if (event.event === "ended") uses.get(event.request)!.endAt = event.at;
  }
  let lastEndingUse: LockUse | null = null;
  for (const use of uses.values()) {
    if (lastEndingUse !== null && use.grant.at < lastEndingUse.endAt) {
      return overlapViolation(lastEndingUse, use);
    }
    if (lastEndingUse === null || use.endAt > lastEndingUse.endAt) lastEndingUse = use;
  }
  return null;
}

function overlapViolation(first: LockUse, second: LockUse): RingViolation {
  const until = first.endAt === Infinity ? "the end" : formatTime(first.endAt);
  const fence = formatFence(second.grant.fence);
  const firstFence = formatFence(first.grant.fence);
  const witness =
    `node ${second.grant.node} got the lock at ${formatTime(second.grant.at)} with fencing ` +
    `number ${fence}, while node ${first.grant.node} used it until ${until} with ${firstFence}`;
  return { property: "exclusion", ...findingAt(second.grant, witness) };
}

/** Checks that each grant has a higher fencing number than the previous one. */
export function checkFencing({ events }: RingHistory): RingViolation | null {
  let previousGrant: LockGranted | null = null;
  for (const event of events) {
    if (event.event !== "granted") continue;
    if (previousGrant !== null && event.fence <= previousGrant.fence) {
      const witness =
        `node ${event.node} got the lock with fencing number ${formatFence(event.fence)} at ` +
        `${formatTime(event.at)}, after node ${previousGrant.node} got it with ${
          formatFence(previousGrant.fence)
        }`;
      return { property: "fencing", ...findingAt(event, witness) };
    }
    previousGrant = event;
  }
  return null;
}

/**
 * Checks that sequence numbers are consecutive within each epoch. A second token would break the
 * sequence.
 */
export function checkOneToken({ events, stateLosses = [] }: RingHistory): RingViolation | null {
  const firstArrivalByEpoch = new Map<number, TokenArrived>();
  const lastArrivalByEpoch = new Map<number, TokenArrived>();
  for (const event of events) {
    if (event.event !== "arrived") continue;
    const previous = lastArrivalByEpoch.get(event.epoch);
    const isConsecutive = previous === undefined || event.sequence === previous.sequence + 1;
    const isReusedEpoch = !isConsecutive &&
      stateLosses.some((at) => firstArrivalByEpoch.get(event.epoch)!.at <= at && at <= event.at);
    if (!isConsecutive && !isReusedEpoch) {
      const witness =
        `in epoch ${event.epoch} token ${event.sequence} arrived at node ${event.node} at ` +
        `${formatTime(event.at)}, after token ${previous.sequence} had arrived at node ` +
        `${previous.node}: ` +
        describeDuplicateToken(event, firstArrivalByEpoch.get(event.epoch)!);
      return { property: "one-token", ...findingAt(event, witness) };
    }
    if (previous === undefined || isReusedEpoch) firstArrivalByEpoch.set(event.epoch, event);
    lastArrivalByEpoch.set(event.epoch, event);
  }
  return null;
}

/** Describes where each of two tokens originated, since they may have the same sequence number. */
function describeDuplicateToken({ node }: TokenArrived, firstArrival: TokenArrived): string {
  return `this one first appeared at node ${node}, and the other was created at node ${firstArrival.node} at ` +
    formatTime(firstArrival.at);
}

function checkRenewal({ killedJobs }: RingHistory): RingViolation | null {
  const job = killedJobs.find(({ wasHolderHealthy }) => wasHolderHealthy);
  if (job === undefined) return null;
  const witness =
    `the command at node ${job.node} was killed at ${formatTime(job.at)}, although the node had ` +
    "been in contact with a majority, apart from a short outage at most";
  return { property: "renewal", ...findingAt(job, witness) };
}

function checkMajority(history: RingHistory): RingViolation | null {
  const finding = findDisruption(history);
  return finding === null ? null : { property: "majority", ...finding };
}

/** Checks the token's arrivals after the faults have ended, and the nodes' final states. */
function checkLiveness(history: RingHistory): RingViolation | null {
  const finding = findNeedlessReplacement(history) ?? findUnstableToken(history) ??
    findDisagreement(history);
  return finding === null ? null : { property: "alive", ...finding };
}

/** Finds a token that was replaced during a period without faults. */
function findNeedlessReplacement({ events, faultFreePeriods }: RingHistory): Finding | null {
  let newestToken: TokenArrived | null = null;
  for (const event of events) {
    if (event.event !== "arrived") continue;
    const { epoch, node, at } = event;
    const period = newestToken === null || epoch <= newestToken.epoch
      ? undefined
      : faultFreePeriods.find(({ since, until }) => at > since && at <= until);
    if (period !== undefined) {
      const witness =
        `at ${formatTime(at)} a new token of epoch ${epoch} arrived at node ${node}, although ` +
        `there had been no faults since ${formatTime(period.since)}`;
      return { witness };
    }
    if (newestToken === null || epoch > newestToken.epoch) newestToken = event;
  }
  return null;
}

/** Finds a token that is missing, created late or replaced after the ring has settled. */
function findUnstableToken({ events, settledAt, quietAt }: RingHistory): Finding | null {
  let lastBeforeSettled: TokenArrived | null = null;
  let firstAfterSettled: TokenArrived | null = null;
  for (const event of events) {
    if (event.event !== "arrived") continue;
    if (event.at < settledAt) {
      if (lastBeforeSettled === null || event.epoch >= lastBeforeSettled.epoch) {
        lastBeforeSettled = event;
      }
      continue;
    }
    firstAfterSettled ??= event;
    if (lastBeforeSettled !== null && firstAfterSettled.epoch > lastBeforeSettled.epoch) {
      const witness =
        `the last token was seen at ${
          formatTime(lastBeforeSettled.at)
        }, and a new one was created only at ` +
        `${formatTime(firstAfterSettled.at)}, long after the last fault`;
      return { witness };
    }
    if (event.epoch !== firstAfterSettled.epoch) {
      const witness =
        `although there were no more faults, a token of epoch ${event.epoch} arrived at node ` +
        `${event.node} at ${
          formatTime(event.at)
        }, after one of epoch ${firstAfterSettled.epoch} had arrived ` +
        `at node ${firstAfterSettled.node}`;
      return findingAt(event, witness);
    }
  }
  return firstAfterSettled === null && quietAt < Infinity
    ? { witness: "there was no token, although there were no more faults" }
    : null;
}

function findDisagreement({ nodes, finalStates, quietAt }: RingHistory): Finding | null {
  if (quietAt === Infinity) return null;
  const [firstState] = finalStates;
  for (const [node, state] of finalStates.entries()) {
    if (state === null) return { witness: `node ${node} wasn't up at the end` };
    if (state.members.length < nodes) {
      const witness =
        `at the end, node ${node} had a view of ${state.members.length} of ${nodes} nodes`;
      return { witness };
    }
    if (state.hasNoQuorum) {
      return { witness: `at the end, node ${node} reported no quorum` };
    }
    if (!isSameState(state, firstState!)) {
      const witness = `at the end, node 0 had ${describeState(firstState!)}, and node ${node} ${
        describeState(state)
      }`;
      return { witness };
    }
  }
  return null;
}

function isSameState(a: RingNodeState, b: RingNodeState): boolean {
  return a.epoch === b.epoch && a.view === b.view &&
    a.members.every((node: ProcessId, index) => node === b.members[index]);
}

function describeState({ epoch, view, members }: RingNodeState): string {
  return `epoch ${epoch} and view ${view} (${members.join(", ")})`;
}

/**
 * Checks that every request has been granted or withdrawn by the end. Skips a run that ended before
 * the ring settled.
 */
function checkServed({ events, settledAt, endAt }: RingHistory): RingViolation | null {
  if (endAt < settledAt) return null;
  const waiting = new Map<number, LockRequested>();
  for (const event of events) {
    if (event.event === "asked") waiting.set(event.request, event);
    else if (event.event === "granted" || event.event === "withdrawn") {
      waiting.delete(event.request);
    }
  }
  for (const { node, at } of waiting.values()) {
    const witness =
      `node ${node} asked for the lock at ${formatTime(at)}, and was still waiting at the ` +
      `end, at ${formatTime(endAt)}`;
    return { property: "served", ...findingAt({ node, at }, witness) };
  }
  return null;
}

/**
 * A waiting request, and how many times the token has arrived at each node since the request was
 * made.
 */
interface Waiter {
  readonly asked: LockRequested;
  readonly arrivalCounts: number[];
}

/**
 * Checks fairness. While a request waits, the token must not visit any node twice. Also, once a
 * node should know that other nodes are waiting, it must not grant a local request that was made
 * after the token arrived.
 */
function checkRotation(history: RingHistory): RingViolation | null {
  const rotation = new RotationChecker(history);
  for (const event of history.events) {
    const finding = rotation.check(event);
    if (finding !== null) return { property: "rotation", ...finding };
  }
  return null;
}

class RotationChecker {
  readonly #history: RingHistory;
  readonly #waiters = new Map<number, Waiter>();
  /** When the token last arrived at each node. */
  readonly #arrivedAt: number[];

  constructor(history: RingHistory) {
    this.#history = history;
    this.#arrivedAt = new Array<number>(history.nodes).fill(-Infinity);
  }

  check(event: RingEvent): Finding | null {
    switch (event.event) {
      case "asked":
        this.#waiters.set(event.request, {
          asked: event,
          arrivalCounts: this.#zeroArrivalCounts(),
        });
        return null;
      case "withdrawn":
        this.#waiters.delete(event.request);
        return null;
      case "granted":
        return this.#checkGrant(event);
      case "arrived":
        this.#arrivedAt[event.node] = event.at;
        return event.at < this.#history.settledAt ? null : this.#checkArrival(event.node, event.at);
      case "ended":
        return null;
    }
  }

  #checkArrival(node: ProcessId, at: number): Finding | null {
    const { skipsIdleMembers, wantDeliveryMs } = this.#history;
    for (const { asked, arrivalCounts } of this.#waiters.values()) {
      if (skipsIdleMembers && at < asked.at + wantDeliveryMs) continue;
      if (++arrivalCounts[node]! < 2) continue;
      const witness =
        `the token arrived at node ${node} a second time at ${formatTime(at)}, while node ` +
        `${asked.node} had been waiting for it since ${formatTime(asked.at)}`;
      return findingAt({ node, at }, witness);
    }
    return null;
  }

  #checkGrant({ request, node, at }: LockGranted): Finding | null {
    const { asked } = this.#waiters.get(request)!;
    this.#waiters.delete(request);
    if (asked.at <= this.#arrivedAt[node]!) return null;
    for (const { asked: earlier } of this.#waiters.values()) {
      const since = Math.max(earlier.at, this.#history.settledAt);
      if (earlier.node === node || since + this.#history.wantDeliveryMs >= asked.at) continue;
      const witness = `node ${node} got the lock at ${formatTime(at)} for a request made at ` +
        `${formatTime(asked.at)}, when the token was there and node ${earlier.node} had been ` +
        `waiting for it since ${formatTime(earlier.at)}`;
      return findingAt({ node, at }, witness);
    }
    return null;
  }

  #zeroArrivalCounts(): number[] {
    return new Array<number>(this.#history.nodes).fill(0);
  }
}

function checkLatencyBound(history: RingHistory): RingViolation | null {
  const finding = findLatencyViolation(history);
  return finding === null ? null : { property: "pace", ...finding };
}

function formatFence(fence: number): string {
  return fence.toLocaleString("en-US");
}
