/**
 * The knobs of a simulated run of persistent multicast whose store is on servers.
 *
 * @module
 */

import { byteSize, duration } from "../../core/cli/values/quantities.ts";
import type { KnobsOf } from "../../simulation/cli/knobs.ts";
import {
  count,
  HOUR_MS,
  MIB_BYTES,
  onOrOff,
  share,
  spell,
  times,
} from "../../simulation/cli/shared_knobs.ts";
import type { PersistentSimulationOptions } from "../simulator/persistent_simulation_options.ts";

/** A pause that is repeated: without one, time would stand still. */
const pause = duration({ minMs: 1, maxMs: HOUR_MS });

/** The coordinators, their servers, and what befalls them. */
export const REPLICATION_KNOBS = {
  "--coordinators": [
    "coordinators",
    count(1, 9),
    "Number of coordinators; several share a store on servers (default: 1)",
  ],
  "--servers": [
    "servers",
    count(1, 9),
    "Number of servers that keep the store (default: 3 for several coordinators; a single one has " +
    "a file, and the options below do nothing)",
  ],
  "--inquiries": [
    "inquiries",
    times,
    "How often an operator asks a coordinator for the status, or for something that is refused (default: 0)",
  ],
  "--server-delay": [
    "serverDelayMs",
    duration({ minMs: 0.01, maxMs: HOUR_MS }),
    "Mean one-way delay among coordinators and servers",
  ],
  "--clock-skew-max": [
    "clockSkewMaxMs",
    spell,
    "The clocks of the coordinators' machines differ by up to this",
  ],
  "--isolations": [
    "isolations",
    times,
    "How often a coordinator is cut off from the servers, from all participants, or from both",
  ],
  "--server-crashes": ["serverCrashes", times, "How often a server crashes"],
  "--server-cuts": [
    "serverCuts",
    times,
    "How often a server is stopped, or cut off from the other servers",
  ],
  "--power-cuts": ["powerCuts", times, "How often all servers lose their power at once"],
  "--outage-max": ["outageMaxMs", spell, "Longest time that any of these four lasts"],
  "--server-sync": [
    "isSynced",
    onOrOff,
    "Whether servers acknowledge only what is on disk; if not, a power cut loses messages",
  ],
  "--election-max": [
    "electionMaxMs",
    spell,
    "Longest time that the servers need to elect a leader of their own",
  ],
  "--call-loss": [
    "callLossRate",
    share,
    "Probability that a call to the servers is lost or held up, or that its answer is lost",
  ],
  "--lags": ["lagRate", share, "Share of reads that are answered by a server that lags"],
  "--lag-max": ["lagMaxMs", spell, "The most that a server lags by, or that a call is held up"],
  "--purges": ["purges", times, "How often an operator purges or deletes the stream"],
  "--trims": [
    "trims",
    times,
    "How often old entries are deleted, a single one is deleted or damaged, or a foreign message is added",
  ],
  "--bucket-losses": [
    "bucketLosses",
    times,
    "How often the bucket is deleted, emptied, or replaced by an older one",
  ],
  "--snapshot-restores": [
    "snapshotRestores",
    times,
    "How often the stream, and mostly the bucket, are restored from snapshots of any earlier moments",
  ],
  "--size-limits": ["sizeLimits", times, "How often the stream gets a size limit"],
  "--ping": [
    "pingMs",
    pause,
    "How often coordinators ask their leader whether it is there (default: 200ms)",
  ],
  "--leader-silence": [
    "silenceMs",
    pause,
    "A leader that is silent for this long is replaced (default: 2.5s)",
  ],
  "--call-retry": [
    "retryMs",
    pause,
    "Pause before a call that has failed is made again (default: 100ms)",
  ],
  "--leader-patience": [
    "patienceMs",
    pause,
    "A leader that can't reach the servers for this long gives up (default: 12s)",
  ],
  "--upkeep": [
    "upkeepMs",
    pause,
    "How often the leader looks for entries to delete (default: 5s)",
  ],
  "--entry-bytes": [
    "entryBytes",
    byteSize({ min: 1, max: MIB_BYTES / 2 }),
    "A batch is cut into entries of about this size (default: 256KiB)",
  ],
  "--marks": [
    "marksKept",
    count(2, 1_000_000),
    "Of how many entries a coordinator remembers what they end with (default: 16384)",
  ],
} satisfies KnobsOf<PersistentSimulationOptions>;
