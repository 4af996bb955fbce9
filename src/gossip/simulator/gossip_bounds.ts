/**
 * What a gossip network can promise once all is well: how long it takes at most, and how much is
 * sent. All is well when nothing is worse than the loss of one datagram in ten.
 *
 * Where chance is involved, these bounds fail only once in e^25, or 70 billion, times.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { ExchangeLimits } from "../history/exchange_steps.ts";
import { REPEATS_ON_LEAVING } from "../protocol/farewell.ts";
import { REQUESTED_AGAIN_MS } from "../protocol/rumor_packer.ts";
import { BROKEN_MAX_MS } from "./gossip_network.ts";
import type { GossipSimulationOptions } from "./gossip_simulation_options.ts";

/** The longest time to tell a rumor, the longest pause between two exchanges of all known nodes, and
 * how often a node that seems dead is retried, if a run doesn't say. */
const LONGEST_HOT_MS: Millis = 60_000;
const EXCHANGE_MS: Millis = 30_000;
export const RETRY_MS: Millis = 3000;

/** The longest pause between two questions to a contact. */
const SEEKING_MS: Millis = 5000;

/** See the module: e^-25. */
const SURELY = 25;

/** This many retries reunite separated nodes, and this many exchanges tell of any node. */
const RETRIES = 8;
const EXCHANGES = 12;

/** Clock rates differ from true time by less. */
const CLOCKS = 1.02;

type Run = GossipSimulationOptions;

/** A datagram's longest one-way trip: one in half a billion exceeds a tail of twenty means. */
function wayMsOf({ faults }: Run): Millis {
  const { delayMinMs, delayMeanMs, lateMaxMs } = faults;
  return delayMinMs + 20 * (delayMeanMs - delayMinMs) + lateMaxMs;
}

/**
 * The time from healing until all nodes see exactly those that are up.
 *
 * A node that has gone is found silent when its turn comes in any node's round of probes: each
 * round visits every node once, so n nodes together don't miss one for many periods. It is dead
 * when the suspicion ends. Nodes wrongly taken for dead are retried by all. Those that said goodbye
 * ask their contacts, however often the dead are retried. Probes and exchanges make up for missed
 * news.
 */
export function recoveryMsOf(run: Run): Millis {
  const { nodes, probeIntervalMs, suspicionMs, retryMs = RETRY_MS, maxOthers } = run;
  const probes = Math.min(2 * nodes, SURELY) + 5;
  const retries = Math.max(RETRIES * 1.25 * Math.max(retryMs, RETRY_MS), seekingMsOf(run));
  // Whoever found no room in a table is next told of when all known nodes are exchanged.
  const exchangeMs = maxOthers === undefined ? 0 : 1.25 * (run.exchangeMaxMs ?? EXCHANGE_MS);
  const findingMs = retries + EXCHANGES * exchangeMs;
  return CLOCKS * (suspicionMs + probes * probeIntervalMs + findingMs) + 6 * wayMsOf(run);
}

/**
 * The time from the last rumor until all nodes have everything.
 *
 * By anti-entropy alone: each node asks another within one and a half intervals. One that lacks
 * what all others have gets it then; one that alone has something passes it on. In between, the
 * number of those that have it grows by half in most intervals. Where lists drop old rumors, one
 * may stay with a single node, which must meet each other one itself.
 */
export function spreadMsOf(run: Run): Millis {
  const { nodes, antiEntropyMs } = run;
  const spreading = 10 + 2 * Math.ceil(Math.log2(nodes)) + SURELY / 2;
  const intervals = mayDrop(run) ? SURELY * nodes : spreading;
  const exchangesMs = CLOCKS * 1.5 * intervals * (antiEntropyMs ?? 10_000);
  const brokenMs = failuresOf(run.faults.brokenRate) * BROKEN_MAX_MS;
  return exchangesMs + brokenMs + 12 * wayMsOf(run) + 1000;
}

/**
 * While all is well: how long it may take until all nodes know of a rumor, of a node that went, and
 * of one that came.
 *
 * A node that went is found silent as after the faults. If its machine refuses connections, its
 * suspicion ends early. A node that comes asks its contact, again if that was lost, and has been probed
 * by all after a round.
 */
export function paceMsOf(run: Run): Readonly<Record<"rumor" | "down" | "up", Millis>> {
  const { nodes, probeIntervalMs, suspicionMs, faults, hasFounder } = run;
  const roundMs = (Math.min(2 * nodes, SURELY) + 3) * probeIntervalMs;
  const suspectedMs = faults.silentRate === 0 ? 0 : suspicionMs;
  return {
    // A list may drop a rumor before all have it. A founder may say one while it knows nobody.
    rumor: mayDrop(run) || run.antiEntropyMs === null
      ? Infinity
      : spreadMsOf(run) + (hasFounder ? seekingMsOf(run) : 0),
    down: CLOCKS * (roundMs + suspectedMs) + 6 * wayMsOf(run),
    up: CLOCKS * (roundMs + seekingMsOf(run)) + 6 * wayMsOf(run),
  };
}

/** What anti-entropy must keep to. The numbers aren't imported from the protocol, so that the checkers
 * notice if it changes them. */
export function exchangeLimitsOf({ antiEntropyMs, maxSupplied, faults }: Run): ExchangeLimits {
  return {
    intervalMs: antiEntropyMs,
    supplyRumors: maxSupplied ?? 500,
    supplyUnits: 128 * 1024,
    soonMs: 1000,
    answerMs: 1000,
    retries: 3,
    lateMs: (1 + faults.driftRate) * faults.lateMaxMs,
  };
}

/** How long a node may have to ask its contact until it has an answer. A founder that returns knows
 * nobody, and waits until the others, which ask for it now and then, do so again. */
function seekingMsOf({ hasFounder, faults }: Run): Millis {
  const unanswered = failuresOf(1 - (1 - faults.calmLossRate) ** 2);
  if (hasFounder) return (1 + unanswered) * SEEKING_MS;
  let askingMs = 0;
  for (let i = 0; i < unanswered; i++) askingMs += Math.min(200 * 2 ** i, SEEKING_MS);
  return askingMs;
}

/** How often in a row something may fail that fails at this rate. */
function failuresOf(rate: number): number {
  return rate === 0 ? 0 : Math.ceil(SURELY / -Math.log(rate));
}

/** Whether lists are so short that they may have to drop rumors. */
export function mayDrop({ keepRumors, keepBytes, maxPieces = Infinity }: Run): boolean {
  return keepRumors < 10_000 || keepBytes < 32 * 1024 * 1024 || maxPieces < Infinity;
}

/**
 * The time from when all have everything until no node tells anything.
 *
 * Every contact is in vain from then on. With a counter a node stops after `k` of them; with a
 * coin, each contact is the last with a probability of 1 in `k`.
 */
export function silenceMsOf(run: Run): Millis {
  const { k, fanout, intervalMs, mixedRate, maxTold, hotMaxMs = LONGEST_HOT_MS } = run;
  // Blind nodes don't answer until they have heard that others do. Beyond a limit, rumors wait.
  const rounds = mixedRate > 0 || maxTold !== undefined ? Infinity : 40 + (SURELY * k) / fanout;
  const hotMs = Math.min(hotMaxMs + 2 * intervalMs, rounds * intervalMs);
  return CLOCKS * hotMs + 4 * wayMsOf(run) + 1000;
}

/** How often one process may tell one rumor: to all partners in each round while it is hot,
 * whenever it is asked, and while the process leaves. */
export function toldMaxOf(run: Run): number {
  const { nodes, mode, mixedRate, fanout, intervalMs, faults, hotMaxMs = LONGEST_HOT_MS } = run;
  const { pauseMaxMs, clogMaxMs, lateMaxMs } = faults;
  const longestMs = hotMaxMs + pauseMaxMs + clogMaxMs + lateMaxMs;
  const rounds = 2 + (CLOCKS * longestMs) / intervalMs;
  const asked = mode === "push" && mixedRate === 0 ? 0 : 2 * (nodes - 1); // Questions may be duplicated.
  return Math.ceil(fanout * (rounds * (1 + asked) + REPEATS_ON_LEAVING));
}

/**
 * How often all processes together may tell a rumor said after healing.
 *
 * A counter makes each of `n` nodes stop after `k` contacts in vain, and each of `n` useful ones
 * may undo `k` of them. A coin makes it stop after `k` on average; the sum of `n` such numbers is
 * surely less than 2n + 30 times `k`. Where messages are lost, so are answers: that adds at most
 * half, and a few. What is in transit when a node stops is added.
 */
export function toldByAllMaxOf(run: Run): number {
  const { nodes: n, mode, mixedRate, reaction, stop, k, fanout, intervalMs, faults } = run;
  if (mixedRate > 0) return n * toldMaxOf(run);
  const inVain = stop === "counter" ? n * k : (2 * n + 30) * k;
  const useful = reaction === "blind" ? 0 : stop === "counter" ? n * k : n;
  const atATime = mode === "push" ? fanout : fanout * n;
  const underWay = n * atATime * (1 + Math.ceil((2 * wayMsOf(run)) / intervalMs));
  // While a large rumor is on its way, offers of it aren't answered.
  const offeredMs = failuresOf(faults.brokenRate) * REQUESTED_AGAIN_MS;
  const offered = Math.ceil(n * atATime * (offeredMs / intervalMs));
  const counted = inVain + useful + offered;
  return underWay + (faults.calmLossRate === 0 ? counted : Math.ceil(1.5 * counted) + SURELY);
}
