/**
 * The knobs of a simulated run of persistent multicast.
 *
 * @module
 */

import { byteSize, duration, interval } from "../../core/cli/values/quantities.ts";
import { wholeNumber } from "../../core/cli/values/numbers.ts";
import { KnobSet, type KnobsOf } from "../../simulation/cli/knobs.ts";
import {
  count,
  deadline,
  HOUR_MS,
  MIB_BYTES,
  pauseMax,
  period,
  share,
  spell,
  times,
} from "../../simulation/cli/shared_knobs.ts";
import {
  NO_PERSISTENT_FAULTS,
  type PersistentSimulationOptions,
} from "../simulator/persistent_simulation_options.ts";
import { PERSISTENT_LIVENESS_MS } from "../simulator/persistent_swarm.ts";
import { REPLICATION_KNOBS } from "./replication_knobs.ts";

/** A little less than the protocol takes. */
const LARGEST_PAYLOAD_BYTES = 1_000_000;

/** A run in which no knob was turned. */
export function plainPersistentRun(seed: number): PersistentSimulationOptions {
  return {
    seed,
    participants: 3,
    tdMs: 500,
    messages: 50,
    intervalMinMs: 5,
    intervalMaxMs: 50,
    gridMs: 0,
    payloadBytes: 100,
    disconnectRate: 0.1,
    deregisterRate: 0.01,
    syncMaxMs: 1,
    windowMessages: 256,
    pushPauseMs: 0,
    faults: NO_PERSISTENT_FAULTS,
    faultPeriodMs: 5000,
    livenessMs: PERSISTENT_LIVENESS_MS,
  };
}

/** Who takes part, and what they do. */
export const PERSISTENT_LOAD_KNOBS = {
  "--participants": ["participants", count(1, 100), "Number of participants"],
  "--td": [
    "tdMs",
    spell,
    "The persistence threshold; disconnected participants often come back after about this time",
  ],
  "--messages": [
    "messages",
    wholeNumber("M", { min: 0, max: 100_000 }),
    "Number of messages that each participant tries to send",
  ],
  "--interval": [
    ["intervalMinMs", "intervalMaxMs"],
    interval(HOUR_MS),
    "Time between two commands of a participant: a range such as 5-20ms to draw from, or a " +
    "fixed time",
  ],
  "--grid": [
    "gridMs",
    spell,
    "Round the times of commands to multiples of this, so that many are equal; 0ms for none",
  ],
  "--payload": [
    "payloadBytes",
    byteSize({ min: 0, max: LARGEST_PAYLOAD_BYTES }),
    "Largest size of a message, in bytes or as in 64KiB; sizes are random",
  ],
  "--disconnects": [
    "disconnectRate",
    share,
    "Share of commands that disconnect instead of sending",
  ],
  "--deregisters": ["deregisterRate", share, "Share of commands that deregister"],
  "--sync-max": [
    "syncMaxMs",
    spell,
    "Longest time that a participant needs to get its log on disk",
  ],
  "--window": [
    "windowMessages",
    count(1, 100_000),
    "Largest number of messages in flight to one participant",
  ],
  "--push-pause": [
    "pushPauseMs",
    spell,
    "After each push, the coordinator pauses for this time per participant that it pushed to",
  ],
  "--sign-of-life": [
    "signOfLifeMs",
    duration({ minMs: 10, maxMs: HOUR_MS }),
    "How often participants say that they are alive; other times follow from it (default: 1s)",
  ],
  "--remember": [
    "rememberMs",
    spell,
    "How long the coordinator remembers its answers, for requests that come again (default: 5m)",
  ],
  "--give-up": [
    "giveUpMs",
    spell,
    "The coordinator gives up an online member that is silent for td and at least this time " +
    "(default: 60m)",
  ],
  "--window-bytes": [
    "windowBytes",
    byteSize({ min: 1, max: 1024 * MIB_BYTES }),
    "Most payload in flight to one participant (default: 1MiB)",
  ],
  "--page": [
    "pageMessages",
    count(1, 100_000),
    "Most messages that participants are sent at once (default: 64)",
  ],
  "--kept": [
    "keptMessages",
    count(1, 1_000_000),
    "How many messages the coordinator keeps in memory (default: 8192)",
  ],
} satisfies KnobsOf<PersistentSimulationOptions>;

/** What goes wrong, when, and until when. */
export const PERSISTENT_FAULT_KNOBS = {
  "--delay-min": ["delayMinMs", spell, "Shortest one-way delay"],
  "--delay-mean": [
    "delayMeanMs",
    spell,
    "Mean one-way delay; the part above the shortest delay is exponentially distributed",
  ],
  "--breaks": ["breakRate", share, "Probability that a message breaks its connection"],
  "--silent-breaks": [
    "silentBreakRate",
    share,
    "Share of broken connections where neither side is told",
  ],
  "--cuts": [
    "cuts",
    times,
    "How often nothing gets through between the coordinator and a participant, in one direction or " +
    "both",
  ],
  "--cut-max": ["cutMaxMs", spell, "Longest time that nothing gets through"],
  "--firewalls": [
    "firewalls",
    times,
    "How often a firewall in front of a participant or a coordinator blocks connections, in one " +
    "direction or both",
  ],
  "--firewall-max": ["firewallMaxMs", spell, "Longest time that a firewall blocks"],
  "--address-changes": [
    "addressChanges",
    times,
    "How often the machine of a participant or a coordinator gets a new address",
  ],
  "--rejects": [
    "rejectRate",
    share,
    "Share of firewalls and old addresses that reject connections instead of dropping them",
  ],
  "--repeats": [
    "repeatRate",
    share,
    "Share of granted requests that arrive a second time",
  ],
  "--late-requests": [
    "lateRate",
    share,
    "Share of requests that are held up on their way, and arrive after they were given up",
  ],
  "--late-max": ["lateMaxMs", spell, "Longest time that such a request is held up"],
  "--restores": [
    "restores",
    times,
    "How often the coordinator's file is restored from a backup of any earlier moment",
  ],
  "--recorded-restores": [
    "recordedRestoreRate",
    share,
    "Share of restores that the coordinator knows of when it starts; only logs show the others",
  ],
  "--deletions": [
    "deletions",
    times,
    "How often messages are deleted from the coordinator's file: the oldest, some, or all",
  ],
  "--coordinator-crashes": [
    "coordinatorCrashes",
    times,
    "How often the coordinator crashes, between any two of its steps; skipped if it is down",
  ],
  "--participant-crashes": ["participantCrashes", times, "How often a participant crashes"],
  "--relapses": [
    "relapseRate",
    share,
    "Probability of another crash soon after a restart",
  ],
  "--down-max": [
    "downMaxMs",
    spell,
    "Longest time until a crashed process is started again; all are once the faults are over",
  ],
  "--clock-step-max": [
    "clockStepMaxMs",
    spell,
    "While the coordinator is down, its machine's clock is set back or forward by up to this",
  ],
  "--coordinator-sleeps": [
    "coordinatorSleeps",
    times,
    "How often the coordinator's machine sleeps; its clock goes on",
  ],
  "--sleep-max": ["sleepMaxMs", spell, "Longest sleep"],
  "--pauses": ["pauses", times, "How often a participant is paused, as by SIGSTOP"],
  "--pause-max": pauseMax,
  "--store-failures": [
    "storeFailures",
    times,
    "How often the coordinator's store fails, as when the disk is full",
  ],
  "--store-failure-max": ["storeFailureMaxMs", spell, "Longest time that the store fails"],
  "--disk-failures": ["diskFailures", times, "How often a participant can't write its log"],
  "--disk-failure-max": ["diskFailureMaxMs", spell, "Longest time that it can't"],
  "--twins": [
    "twins",
    times,
    "How often a second process is started with the ID of a participant, on another machine",
  ],
  "--fault-period": [
    "faultPeriodMs",
    period,
    "How long faults occur; after that, everything heals (default: as long as there are " +
    "messages to send, but at least 5s)",
  ],
  "--liveness": [
    "livenessMs",
    deadline,
    "After everything has healed, all members must have all their messages within this time",
  ],
} satisfies KnobsOf<PersistentSimulationOptions>;

/** All knobs. */
export const PERSISTENT_KNOBS = new KnobSet<PersistentSimulationOptions>(
  PERSISTENT_LOAD_KNOBS,
  PERSISTENT_FAULT_KNOBS,
  REPLICATION_KNOBS,
);

/** What makes a run smaller the lower it is, and the least that makes sense. */
export const PERSISTENT_SIZES = { "--participants": 1, "--messages": 1, "--payload": 0 };
