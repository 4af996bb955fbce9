/**
 * Computes the latency of an ideal `lamport` in the default lab, to compare with the measured one.
 *
 * `deno run bench/lamport_model.ts`
 *
 * The model shares only the topology with mpcomm. It has no processing time, jitter or loss. Each
 * process acknowledges a message to all others at once. A message is delivered when all have
 * acknowledged it, and all messages with lower timestamps have been delivered.
 */

import type { Millis, ProcessId } from "../src/base/process.ts";
import { Random } from "../src/base/random.ts";
import { AWS_2020 } from "../src/net/emulation/topologies.ts";
import { regionOf } from "../src/net/emulation/topology.ts";
import { median } from "./peers/measurement.ts";
import { medianAndRange, table } from "./peers/output.ts";

/** The defaults of `mpcomm lab`. */
const PROCESSES: readonly ProcessId[] = [0, 1, 2, 3, 4, 5];
const MESSAGES = 50;
const MIN_INTERVAL_MS: Millis = 5;
const MAX_INTERVAL_MS: Millis = 20;

const SEEDS = 101;

interface Message {
  readonly sender: ProcessId;
  readonly sentAt: Millis;
  timestamp: number;
}

function delayMs(from: ProcessId, to: ProcessId): Millis {
  return from === to ? 0 : AWS_2020.link(regionOf(AWS_2020, from), regionOf(AWS_2020, to)).delayMs;
}

/** The time until every process has every acknowledgement of a message: the longest two hops. */
function acknowledgedMs(sender: ProcessId): Millis {
  const ways = PROCESSES.flatMap((q) => PROCESSES.map((r) => delayMs(sender, q) + delayMs(q, r)));
  return Math.max(...ways);
}

function drawMessages(random: Random): Message[] {
  return PROCESSES.flatMap((sender) => {
    let sentAt = 0;
    return Array.from({ length: MESSAGES }, () => {
      sentAt += random.between(MIN_INTERVAL_MS, MAX_INTERVAL_MS);
      return { sender, sentAt, timestamp: 0 };
    });
  });
}

/** Runs the Lamport clocks through all multicasts and arrivals, in the order of real time. */
function assignTimestamps(messages: readonly Message[]): void {
  const clocks = PROCESSES.map(() => 0);
  const events = messages.flatMap((message) =>
    PROCESSES.map((p) => ({ message, p, at: message.sentAt + delayMs(message.sender, p) }))
  );
  for (const { message, p } of events.toSorted((a, b) => a.at - b.at)) {
    clocks[p] = Math.max(clocks[p]!, message.timestamp) + 1;
    if (p === message.sender) message.timestamp = clocks[p]!;
  }
}

/** Returns the median time until the last process has delivered a message. */
function medianLatencyMs(seed: number): Millis {
  const messages = drawMessages(new Random([seed]));
  assignTimestamps(messages);
  const ordered = messages.toSorted((a, b) => a.timestamp - b.timestamp || a.sender - b.sender);
  let deliveredAt = 0;
  return median(ordered.map(({ sender, sentAt }) => {
    deliveredAt = Math.max(deliveredAt, sentAt + acknowledgedMs(sender));
    return deliveredAt - sentAt;
  }));
}

const latencies = Array.from({ length: SEEDS }, (_, seed) => medianLatencyMs(seed));
table(["last delivery", "ms"], [
  ["a lone message, by sender", medianAndRange(PROCESSES.map(acknowledgedMs))],
  [`p50 of the lab's workload, in ${SEEDS} seeds`, medianAndRange(latencies)],
]);
