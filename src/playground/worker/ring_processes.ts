/** Describes the nodes of a token ring, from the state of their protocol objects. */

import { formatInteger } from "../../base/plural.ts";
import type { Millis } from "../../base/process.ts";
import { safeLeaseMs, type TokenRingDetails } from "../../token_ring/protocol/ring_options.ts";
import type { LockRequestRecord } from "../../token_ring/report/ring_report.ts";
import type { SimulatedRingNode } from "../../token_ring/simulator/simulated_ring_node.ts";
import type { ProcessState } from "../model/run_state.ts";
import { processName } from "./process_names.ts";

type Activity = Pick<ProcessState, "badge" | "countdown" | "note">;

interface RequestSummary extends Pick<ProcessState, "queue"> {
  readonly grants: readonly LockRequestRecord[];
  /** The fencing number of the grant that is in use, if any. */
  readonly fence: number | null;
}

/**
 * @param allRequests The requests so far, at all nodes.
 * @param latestEpoch The epoch of the newest token.
 */
export function describeNode(
  node: SimulatedRingNode,
  allRequests: readonly LockRequestRecord[],
  latestEpoch: number,
  leaseMs: Millis,
  nowMs: Millis,
): ProcessState {
  const { self, details, isPaused } = node;
  const { grants, queue, fence } = summarizeRequests(self, allRequests);
  return {
    name: processName(self),
    process: self,
    status: details === null ? "crashed" : isPaused ? "paused" : "running",
    facts: details === null ? [] : [
      ["epoch", details.epoch === 0 ? "–" : String(details.epoch)],
      ["ring", details.view.members.map(({ node }) => processName(node)).join(" ") || "–"],
      ["fencing number", fence === null ? "–" : formatInteger(fence)],
    ],
    ...(fence === null
      ? describeNonHolder(node, latestEpoch, leaseMs, nowMs)
      : describeHolder(node, leaseMs, nowMs)),
    queue,
    log: grants.map(({ fence, isViolation }) => ({
      text: `number ${formatInteger(fence!)}`,
      process: self,
      isFlagged: isViolation,
    })),
  };
}

/** Describes a node of a ring without faults, where epochs and leases needn't be mentioned. */
export function describeTextbookNode(
  { self, details }: SimulatedRingNode,
  allRequests: readonly LockRequestRecord[],
): ProcessState {
  const { grants, queue, fence } = summarizeRequests(self, allRequests);
  const allGrants = allRequests.filter(({ grantedAt }) => grantedAt !== null)
    .sort((a, b) => a.grantedAt! - b.grantedAt!);
  return {
    name: processName(self),
    process: self,
    status: "running",
    facts: [],
    countdown: null,
    ...describeTextbookActivity(fence !== null, details?.hasToken ?? false, queue.length > 0),
    queue,
    log: grants.map((grant) => ({
      text: `grant ${allGrants.indexOf(grant) + 1}`,
      process: self,
      isFlagged: grant.isViolation,
    })),
  };
}

function describeTextbookActivity(
  hasLock: boolean,
  hasToken: boolean,
  isWaiting: boolean,
): Pick<Activity, "badge" | "note"> {
  if (hasLock) return { badge: "lock", note: "using the lock, and keeping the token" };
  if (!hasToken) return { badge: null, note: isWaiting ? "waiting for the token" : null };
  return {
    badge: "token",
    note: isWaiting ? "about to use the lock" : "about to pass the token on",
  };
}

function summarizeRequests(
  self: number,
  allRequests: readonly LockRequestRecord[],
): RequestSummary {
  const requests = allRequests.filter(({ node }) => node === self);
  const grants = requests.filter(({ grantedAt }) => grantedAt !== null);
  const waiting = requests.filter(({ grantedAt, endedAt }) =>
    grantedAt === null && endedAt === null
  );
  return {
    grants,
    queue: waiting.map(() => ({ text: "request", process: self })),
    fence: grants.findLast(({ endedAt }) => endedAt === null)?.fence ?? null,
  };
}

/** The lock's user is a separate process, which outlives a pause or a crash of its node. */
function describeHolder(
  { details, clock, isPaused }: SimulatedRingNode,
  leaseMs: Millis,
  nowMs: Millis,
): Activity {
  const badge = "lock";
  if (details === null) return { badge, countdown: null, note: "its user is still using the lock" };
  const leftMs = Math.max(0, clock.toVirtualTime(details.leaseUntil ?? -Infinity) - nowMs);
  const countdown = { name: "lease", leftMs, totalMs: safeLeaseMs(leaseMs) };
  if (leftMs === 0) {
    return { badge, countdown, note: "still using the lock, although its lease has expired" };
  }
  const note = isPaused || details.hasQuorum === false
    ? "using the lock, but can't renew its lease"
    : "using the lock, and asking a majority to renew its lease";
  return { badge, countdown, note };
}

function describeNonHolder(
  { details, clock, isPaused, takesPart }: SimulatedRingNode,
  latestEpoch: number,
  leaseMs: Millis,
  nowMs: Millis,
): Activity {
  if (details === null) return { badge: null, countdown: null, note: null };
  const leftMs = clock.toVirtualTime(details.supportsUntil) - nowMs;
  const isPromising = leftMs > 0 && !details.hasToken;
  const countdown = isPromising ? { name: "promise", leftMs, totalMs: leaseMs } : null;
  const badge = chooseBadge(details, latestEpoch);
  if (isPaused) {
    return { badge, countdown, note: details.hasToken ? "can't pass the token on" : null };
  }
  const note = takesPart
    ? describeWait(details, isPromising)
    : "waiting for all nodes, to start the ring";
  return { badge, countdown, note };
}

function chooseBadge(
  { hasToken, epoch, hasQuorum, isCandidate }: TokenRingDetails,
  latestEpoch: number,
): string | null {
  if (hasToken) return epoch < latestEpoch ? "old token" : "token";
  if (hasQuorum === false) return "no quorum";
  return isCandidate ? "candidate" : null;
}

function describeWait(details: TokenRingDetails, isPromising: boolean): string | null {
  const { hasQuorum, hasToken, handoverTo, isCandidate, isMember, waiting } = details;
  if (hasQuorum === false) return "blocked: it can't reach a majority";
  if (hasToken) {
    return waiting > 0 ? "waiting for a lease from a majority" : "about to pass the token on";
  }
  if (handoverTo !== null) return `waiting for ${processName(handoverTo)} to acknowledge the token`;
  if (isCandidate) return "waiting for a majority's votes to create a new token";
  if (!isMember) return "outside the ring, and asking to join";
  if (waiting > 0) return "waiting for the token";
  return isPromising ? "won't vote for a new token until its promise expires" : null;
}
