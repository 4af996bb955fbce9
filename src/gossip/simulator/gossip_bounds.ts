/**
 * The bounds on time and traffic that a healed gossip network must meet. A healed network may still
 * lose one datagram in ten.
 *
 * The probabilistic bounds fail only once in e^25, or 70 billion, cases.
 */

import type { Millis } from "../../base/process.ts";
import { SLOW_LINK_DELAY_MS } from "../../simulation/simulator/planned_events.ts";
import type { Regions } from "../../simulation/simulator/regions.ts";
import type { ExchangeLimits } from "../history/exchange_steps.ts";
import { REPEATS_ON_LEAVING } from "../protocol/graceful_leave.ts";
import { REQUEST_TIMEOUT_MS } from "../protocol/rumor_packer.ts";
import { MAX_CONNECTION_OUTAGE_MS } from "./gossip_network.ts";
import type { GossipSimulationOptions } from "./gossip_simulation_options.ts";

/**
 * The protocol's defaults: the longest time for which a rumor stays hot, the longest interval
 * between two state syncs (exchanges of the membership list), and the interval between retries of a
 * dead node.
 */
const DEFAULT_MAX_HOT_MS: Millis = 60_000;
const DEFAULT_MAX_SYNC_MS: Millis = 30_000;
export const DEFAULT_DEAD_RETRY_MS: Millis = 3000;

/** The longest interval between two join requests to a contact. */
const MAX_JOIN_RETRY_MS: Millis = 5000;

/** A bound may fail with probability e^-FAILURE_EXPONENT. */
const FAILURE_EXPONENT = 25;

/**
 * How many retries it takes to reunite separated nodes, and how many state syncs it takes to spread
 * any node's record.
 */
const RETRIES_TO_REUNITE = 8;
const SYNCS_TO_SPREAD = 12;

/** An upper bound on the ratio between a clock's rate and true time. */
const MAX_CLOCK_RATE = 1.02;

/** How long a connection takes to carry the largest rumor. */
const MAX_TRANSMISSION_MS: Millis = 100;

type RunOptions = GossipSimulationOptions;

/** Returns a copy of a run whose recovery and liveness deadlines follow from its other options. */
export function withDerivedDeadlines(run: RunOptions): RunOptions {
  return { ...run, recoveryMs: recoveryBoundMs(run), livenessMs: spreadBoundMs(run) };
}

/**
 * Returns the longest one-way delay of a datagram. An exponential delay exceeds twenty times its
 * mean once in half a billion draws.
 */
function maxDelayMs({ faults, regions, slowLinkPlan }: RunOptions): Millis {
  const { delayMinMs, delayMeanMs, timerDelayMaxMs } = faults;
  const linkDelayMs = maxRegionDelayMs(regions) +
    (slowLinkPlan === undefined ? 0 : SLOW_LINK_DELAY_MS);
  return delayMinMs + 20 * (delayMeanMs - delayMinMs) + timerDelayMaxMs + linkDelayMs;
}

/** Returns how long a rumor may be in transit in all. Over TCP, a hop takes three trips. */
export function maxTransitMs(run: RunOptions): Millis {
  // A message that a clog has delayed may arrive long after healing.
  const cloggedMs = run.faults.clogs > 0 ? 3 * run.faults.clogMaxMs : 0;
  return cloggedMs + run.nodes * (3 * maxDelayMs(run) + MAX_TRANSMISSION_MS);
}

/** Returns the longest one-way delay between two of these regions; 0 without regions. */
function maxRegionDelayMs(regions: Regions | undefined): Millis {
  const links = regions?.links.flat() ?? [];
  return links.reduce((maxMs, { delayMs, jitterMs }) => Math.max(maxMs, delayMs + jitterMs), 0);
}

/**
 * Returns a bound on the time from healing until every node's live members are exactly the nodes
 * that are up.
 *
 * A departed node is suspected when any node probes it. Each probe round visits every node once, so
 * n nodes together can't miss the departed node for many periods. It is declared dead when the
 * suspicion expires. All nodes retry the nodes that were wrongly declared dead. Nodes that left
 * gracefully rejoin through their contacts, regardless of the retry interval. Probes and state
 * syncs make up for lost membership updates.
 */
export function recoveryBoundMs(run: RunOptions): Millis {
  const { nodes, probeIntervalMs, suspicionMs, deadRetryMs = DEFAULT_DEAD_RETRY_MS, maxPeers } =
    run;
  const probeCount = Math.min(2 * nodes, FAILURE_EXPONENT) + 5;
  const retriesMs = Math.max(
    RETRIES_TO_REUNITE * 1.25 * Math.max(deadRetryMs, DEFAULT_DEAD_RETRY_MS),
    joinBoundMs(run),
  );
  // A node that didn't fit into a full table is rediscovered at the next state sync.
  const syncIntervalMs = maxPeers === undefined ? 0 : 1.25 * (run.maxSyncMs ?? DEFAULT_MAX_SYNC_MS);
  const rediscoveryMs = retriesMs + SYNCS_TO_SPREAD * syncIntervalMs;
  return MAX_CLOCK_RATE * (suspicionMs + probeCount * probeIntervalMs + rediscoveryMs) +
    6 * maxDelayMs(run);
}

/**
 * Returns a bound on the time from the creation of the last rumor until all nodes have all rumors.
 *
 * The bound relies on anti-entropy alone: each node starts an exchange within one and a half
 * intervals. In that exchange, a node gets any rumor that all others have, and passes on any rumor
 * that no other node has. Between these extremes, the number of nodes with the rumor grows by half
 * in most intervals. If rumor stores evict old entries, a rumor may survive at a single node, which
 * must then contact every other node itself. Among neighbors, a rumor crosses a link within one
 * rotation of either end, and the rotations along a path add up to at most three turns per node.
 */
export function spreadBoundMs(run: RunOptions): Millis {
  const { nodes, shape, antiEntropyMs } = run;
  const pathIntervals = shape === "all" ? 2 * Math.ceil(Math.log2(nodes)) : 3 * nodes;
  const spreadIntervals = 10 + pathIntervals + FAILURE_EXPONENT / 2;
  const intervals = mayDropRumors(run) ? FAILURE_EXPONENT * nodes : spreadIntervals;
  const exchangesMs = MAX_CLOCK_RATE * 1.5 * intervals * (antiEntropyMs ?? 10_000);
  const outageMs = maxConsecutiveFailures(run.faults.brokenConnectionRate) *
    MAX_CONNECTION_OUTAGE_MS;
  return exchangesMs + outageMs + 12 * maxDelayMs(run) + 1000;
}

/**
 * Returns how long a healed network may take until all nodes know of a rumor, of a departed node,
 * and of a new node.
 *
 * A departed node is detected in the same way as in `recoveryBoundMs`; if its machine refuses
 * connections, the suspicion ends early. A new node sends a join request to its contact, resends
 * the request if it is lost, and has been probed by all nodes after one round.
 */
export function propagationBoundsMs(
  run: RunOptions,
): Readonly<Record<"rumor" | "down" | "up", Millis>> {
  const { nodes, probeIntervalMs, suspicionMs, faults, hasFounder, shape } = run;
  const roundMs = (Math.min(2 * nodes, FAILURE_EXPONENT) + 3) * probeIntervalMs;
  const suspectedMs = faults.silentRate === 0 ? 0 : suspicionMs;
  const down = MAX_CLOCK_RATE * (roundMs + suspectedMs) + 6 * maxDelayMs(run);
  const up = MAX_CLOCK_RATE * (roundMs + joinBoundMs(run)) + 6 * maxDelayMs(run);
  // Among neighbors, a rumor waits for each node on its path that is down.
  const blockedMs = shape === "all" ? 0 : faults.detectionTests * (down + up);
  return {
    // A store may evict a rumor before all nodes have it. A founder (the node through which the
    // others join) may start a rumor before it knows any other node.
    rumor: mayDropRumors(run) || run.antiEntropyMs === null
      ? Infinity
      : spreadBoundMs(run) + (hasFounder ? joinBoundMs(run) : 0) + blockedMs,
    down,
    up,
  };
}

/**
 * Returns the limits that anti-entropy must respect. The numbers aren't imported from the protocol,
 * so that the checkers notice if they change.
 */
export function exchangeLimits(
  { antiEntropyMs, maxSupplyRumors, faults }: RunOptions,
): ExchangeLimits {
  return {
    intervalMs: antiEntropyMs,
    maxSupplyRumors: maxSupplyRumors ?? 500,
    maxSupplyTextLength: 128 * 1024,
    earlyExchangeMs: 1000,
    replyTimeoutMs: 1000,
    maxRetries: 3,
    maxTimerDelayMs: (1 + faults.driftRate) * faults.timerDelayMaxMs,
  };
}

/**
 * Returns how long a node may have to resend its join request until it gets a reply. A restarted
 * founder, or the root of a shape, knows no other node, and waits for the other nodes'
 * periodic join requests.
 */
function joinBoundMs({ hasFounder, shape, faults }: RunOptions): Millis {
  const unansweredJoins = maxConsecutiveFailures(1 - (1 - faults.residualLossRate) ** 2);
  if (hasFounder || shape !== "all") return (1 + unansweredJoins) * MAX_JOIN_RETRY_MS;
  let retryingMs = 0;
  for (let i = 0; i < unansweredJoins; i++) retryingMs += Math.min(200 * 2 ** i, MAX_JOIN_RETRY_MS);
  return retryingMs;
}

/** Returns an upper bound on the number of consecutive failures at this failure rate. */
function maxConsecutiveFailures(rate: number): number {
  return rate === 0 ? 0 : Math.ceil(FAILURE_EXPONENT / -Math.log(rate));
}

/** Returns whether the rumor stores are so small that nodes may have to drop rumors. */
export function mayDropRumors(
  { keepRumors, keepBytes, maxRanges = Infinity }: RunOptions,
): boolean {
  return keepRumors < 10_000 || keepBytes < 32 * 1024 * 1024 || maxRanges < Infinity;
}

/**
 * Returns a bound on the time from when all nodes have all rumors until all nodes stop sending
 * them.
 *
 * Once all nodes have a rumor, every contact is unnecessary. With a counter, a node stops after `k`
 * such contacts; with a coin, each contact is the last with a probability of 1 in `k`.
 */
export function quiescenceBoundMs(run: RunOptions): Millis {
  const { k, fanout, intervalMs, mixedRate, maxBatchRumors, maxHotMs = DEFAULT_MAX_HOT_MS } = run;
  // In a mixed network, blind nodes send no feedback until they learn that other nodes use
  // feedback. With a limit on the rumors per message, excess rumors are queued. In both cases, the
  // number of rounds is unbounded.
  // A leaf that never pushes waits for its turn in its neighbor's rotation.
  const roundsPerContact = run.shape !== "all" && run.mode === "pull" ? run.nodes : 1;
  const rounds = mixedRate > 0 || maxBatchRumors !== undefined
    ? Infinity
    : 40 + (FAILURE_EXPONENT * k * roundsPerContact) / (run.shape === "all" ? fanout : 1);
  const hotMs = Math.min(maxHotMs + 2 * intervalMs, rounds * intervalMs);
  return MAX_CLOCK_RATE * hotMs + 4 * maxDelayMs(run) + 1000;
}

/**
 * Returns how many times one process may send one rumor: to all partners in each round while the
 * rumor is hot, in reply to each pull, and while the process is leaving.
 */
export function maxSendsPerNode(run: RunOptions): number {
  const { nodes, mode, mixedRate, fanout, intervalMs, faults, maxHotMs = DEFAULT_MAX_HOT_MS } = run;
  const { pauseMaxMs, clogMaxMs, timerDelayMaxMs } = faults;
  const maxSpreadingMs = maxHotMs + pauseMaxMs + clogMaxMs + timerDelayMaxMs;
  const rounds = 2 + (MAX_CLOCK_RATE * maxSpreadingMs) / intervalMs;
  const pulls = mode === "push" && mixedRate === 0 ? 0 : 2 * (nodes - 1); // Pull requests may be duplicated.
  return Math.ceil(fanout * (rounds * (1 + pulls) + REPEATS_ON_LEAVING));
}

/**
 * Returns how many times all processes together may send a rumor that is started after healing.
 *
 * With a counter, each of `n` nodes stops after `k` unnecessary contacts, and each of the `n`
 * useful contacts may reset a count of up to `k`. With a coin, a node stops after `k` contacts on
 * average, and the sum over `n` nodes is almost surely less than `(2n + 30) * k`. When a message is
 * lost, its feedback is lost too, which raises the total by at most half, plus a constant. The
 * bound also includes the messages that are in flight when a node stops.
 */
export function maxSendsPerRumor(run: RunOptions): number {
  const { nodes: n, mode, mixedRate, reaction, stop, k, fanout, intervalMs, faults } = run;
  if (mixedRate > 0) return n * maxSendsPerNode(run);
  const unnecessarySends = stop === "counter" ? n * k : (2 * n + 30) * k;
  const usefulSends = reaction === "blind" ? 0 : stop === "counter" ? n * k : n;
  const sendsPerRound = mode === "push" ? fanout : fanout * n;
  const inFlight = n * sendsPerRound * (1 + Math.ceil((2 * maxDelayMs(run)) / intervalMs));
  // While a large rumor is in flight, further offers of that rumor get no reply.
  const offeredMs = maxConsecutiveFailures(faults.brokenConnectionRate) * REQUEST_TIMEOUT_MS;
  const offerSends = Math.ceil(n * sendsPerRound * (offeredMs / intervalMs));
  const totalSends = unnecessarySends + usefulSends + offerSends;
  return inFlight +
    (faults.residualLossRate === 0 ? totalSends : Math.ceil(1.5 * totalSends) + FAILURE_EXPONENT);
}
