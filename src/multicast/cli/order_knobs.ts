/**
 * The knobs of a simulated run of ordered multicast.
 *
 * @module
 */

import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import {
  checkPlan,
  plannedCuts,
  plannedMoments,
  plannedSpells,
} from "../../core/cli/values/fault_plan.ts";
import { bitRate } from "../../core/cli/values/bit_rate.ts";
import { byteSize, durationOrOff, interval } from "../../core/cli/values/quantities.ts";
import { powerOfTwo, wholeNumber } from "../../core/cli/values/numbers.ts";
import type { Order } from "../../core/protocol/process.ts";
import { KnobSet, type KnobsOf, type Turned } from "../../simulation/cli/knobs.ts";
import {
  count,
  deadline,
  DELIVERY_KNOBS,
  DISORDER_KNOBS,
  faultPeriodOf,
  HOUR_MS,
  memorySize,
  packetSize,
  partitionMode,
  pauseMax,
  payload,
  period,
  share,
  spell,
  times,
} from "../../simulation/cli/shared_knobs.ts";
import { wordList } from "../../core/cli/values/words.ts";
import { NO_FAULTS } from "../../simulation/simulator/faults.ts";
import { MAX_GAPS, MAX_POSITIONS } from "../protocol/frame.ts";
import { AIMS } from "../simulator/aims.ts";
import { planEnd } from "../simulator/order_faults.ts";
import {
  LASTING,
  NO_PLANS,
  type SimulationOptions,
} from "../simulator/order_simulation_options.ts";
import { LIVENESS_MS } from "../simulator/order_swarm.ts";

/** A run with the default value of every knob. */
export function plainRun(seed: number, order: Order): SimulationOptions {
  const load = { messages: 50, intervalMinMs: 5, intervalMaxMs: 20 };
  return {
    seed,
    order,
    processes: 3,
    ...load,
    payloadBytes: 100,
    maxDatagramBytes: 1400,
    faults: NO_FAULTS,
    ...LASTING,
    links: null,
    faultPeriodMs: faultPeriodOf(load),
    livenessMs: LIVENESS_MS,
  };
}

/** How many messages each process multicasts by itself: enough that there is something to deliver
 * whenever something happens that is planned. */
export function messagesFor(run: SimulationOptions): number {
  const { messages, intervalMinMs, intervalMaxMs, patienceMs } = run;
  const endMs = planEnd(run);
  if (endMs === 0 || intervalMaxMs === 0) return messages;
  const lastsMs = endMs + (patienceMs ?? 0);
  return Math.max(messages, Math.ceil(lastsMs / ((intervalMinMs + intervalMaxMs) / 2)));
}

/** The knobs for who multicasts, and how much. */
export const ORDER_LOAD_KNOBS = {
  "--peers": ["processes", count(1, 100), "Processes"],
  "--messages": [
    "messages",
    wholeNumber("M", { min: 0, max: 1_000_000 }),
    "Messages from each process (default: 50, or enough to last until all planned faults are over)",
  ],
  "--interval": [
    ["intervalMinMs", "intervalMaxMs"],
    interval(HOUR_MS),
    "Time between a process's multicasts: a range to draw from, such as 5-20ms, or a fixed " +
    "time; 0ms means as fast as flow control allows",
  ],
  "--payload": payload,
  "--datagram": [
    "maxDatagramBytes",
    byteSize({ min: 200, max: 65_507 }),
    "Largest datagram; longer messages are split into fragments",
  ],
  "--held-back": [
    "holdbackLimit",
    powerOfTwo("N", { min: 4, max: 32_768 }),
    "How many fragments of a process can wait to be delivered, a power of two (default: the " +
    "protocol's own limit)",
  ],
  "--ahead": [
    "aheadLimit",
    powerOfTwo("N", { min: 4, max: 32_768 }),
    "How many fragments of a process can arrive early, a power of two (default: the " +
    "protocol's own limit)",
  ],
  "--shared-buffer": [
    "sharedBufferBytes",
    memorySize,
    "The receive buffer that senders expect and share; it limits how much each has on its way " +
    "(default: the protocol's own)",
  ],
  "--gaps": [
    "gapLimit",
    count(1, MAX_GAPS),
    "How many gaps a process reports at once (default: the protocol's own limit)",
  ],
  "--positions": [
    "positionLimit",
    count(1, MAX_POSITIONS),
    "How much a process says about the order at once (default: the protocol's own limit)",
  ],
  "--remembered": [
    "rememberedLimit",
    powerOfTwo("N", { min: 8, max: 65_536 }),
    "How many of a process's messages are remembered to recognize duplicates, without an order; a " +
    "power of two (default: the protocol's own limit)",
  ],
} satisfies KnobsOf<SimulationOptions>;

/** The knobs for what goes wrong, and when. */
export const ORDER_FAULT_KNOBS = {
  ...DELIVERY_KNOBS,
  ...DISORDER_KNOBS,
  "--rate": [
    "bytesPerSecond",
    bitRate(),
    "What each link carries in a second, in each direction (default: anything)",
  ],
  "--queue": [
    "queueBytes",
    memorySize,
    "What can wait in front of a link with a rate; the rest is lost (default: 64KiB)",
  ],
  "--mtu": [
    "mtuBytes",
    packetSize,
    "The largest packet that links carry, with its headers; larger ones are lost in silence " +
    "(default: any)",
  ],
  "--mtu-from": ["mtuFromMs", spell, "When that begins (default: at once)"],
  "--partitions": [
    "partitions",
    count(0, 250),
    "How often the group is partitioned; datagrams between the parts are lost",
  ],
  "--partition-max": ["partitionMaxMs", spell, "Longest partition"],
  "--partition-mode": partitionMode("process"),
  "--link-cuts": [
    "linkCuts",
    times,
    "How often two processes can't reach each other, in one or both directions, while others " +
    "reach both",
  ],
  "--firewalls": [
    "firewalls",
    count(0, 250),
    "How often a firewall or a dying proxy refuses the connections between two parts of the group, " +
    "as long as a partition may last; a firewall drops their datagrams too",
  ],
  "--one-way-faults": [
    "oneWayFaults",
    count(0, 99),
    "How many processes can, from some moment on and for good, only send, only receive, or not " +
    "reach one other; the rest must finish if they are a majority",
  ],
  "--pauses": ["pauses", times, "How often a process is suspended, as by SIGSTOP"],
  "--pause-max": pauseMax,
  "--crashes": [
    "crashes",
    count(0, 99),
    "How many processes crash, at most all but one. As long as most members of the group live, the " +
    "others go on",
  ],
  "--restarts": [
    "restarts",
    count(0, 99),
    "How many of them are started again, as new processes",
  ],
  "--restart-max": ["restartMaxMs", spell, "Longest time until then"],
  "--moves": ["moveRate", share, "Share of them that come back at a new address"],
  "--hosts": [
    "hosts",
    count(1, 100),
    "Hosts that the processes are spread over; a crash is proven on the same host, and only " +
    "suspected on the others",
  ],
  "--silent-crashes": [
    "silentRate",
    share,
    "Share of crashes that take the whole machine down, so that only silence tells",
  ],
  "--joins": ["joins", count(0, 50), "How many processes join that weren't there at first"],
  "--leaves": ["leaves", count(0, 99), "How many processes leave early, with a goodbye"],
  "--patience": [
    "patienceMs",
    durationOrOff({ minMs: 50, maxMs: HOUR_MS }, "none"),
    "How long a process may be silent before the others go on without it; with none, the members " +
    "never change: nobody joins, and after a crash the others wait for ever",
  ],
  "--interrupt-ballots": [
    "interruptRate",
    share,
    "Share of the phases of view changes in which the coordinator, or another process, is cut " +
    "off, suspended or killed",
  ],
  "--stale-ballots": [
    "staleRate",
    share,
    "Share of the messages of view changes that arrive, or arrive again, during a later ballot",
  ],
  "--slow": ["slow", count(0, 100), "How many processes are slow to receive"],
  "--slow-delay": ["slowMs", spell, "How long a slow process takes for each datagram"],
  "--buffer": [
    "bufferBytes",
    memorySize,
    "Receive buffer of a slow or suspended process; datagrams that don't fit are lost",
  ],
  "--aim": [
    "aims",
    wordList({ metavar: "AIM", noun: "aim", known: AIMS }),
    "What faults aim at: datagrams of one kind, most of which are then lost (hellos, stops, " +
    "orders, repairs, requests, acknowledgements, ends, decisions), the process that most others " +
    "wait for (awaited), what has just recovered (relapses), or the beginning of the run (starts) (default: " +
    "nothing)",
  ],
  "--crash": [
    "crashPlan",
    plannedMoments(),
    "Crashes at a certain time, such as 2@3s for process 2 (default: none)",
  ],
  "--restart": [
    "restartPlan",
    plannedMoments(),
    "When a crashed process is started again, such as 2@6s (default: never)",
  ],
  "--stop": [
    "stopPlan",
    plannedSpells(),
    "Pauses at a certain time, such as 2@3s-5s (default: none)",
  ],
  "--cut": [
    "cutPlan",
    plannedCuts(),
    "Partitions at a certain time: with 0,1/2,3,4@2s-8s, 0 and 1 reach none of the others " +
    "(default: none)",
  ],
  "--fault-period": [
    "faultPeriodMs",
    period,
    "How long faults occur; then the network heals (default: as long as there are messages to " +
    "multicast, at least 100ms)",
  ],
  "--liveness": [
    "livenessMs",
    deadline,
    "Everything must be delivered within this time after the network has healed and the last " +
    "message was multicast",
  ],
} satisfies KnobsOf<SimulationOptions>;

/** Refuses what can't be planned for this many processes.
 *
 * @throws {UsageError} naming the option. */
export function checkPlans(turned: Turned): void {
  const run = ORDER_KNOBS.turn(plainRun(0, "lamport"), turned);
  const { crashPlan, restartPlan, stopPlan, cutPlan } = { ...NO_PLANS, ...run };
  const plan = { crashes: crashPlan, restarts: restartPlan, stops: stopPlan, cuts: cutPlan };
  try {
    checkPlan(plan, run.processes);
  } catch (error) {
    throw inputError(error);
  }
  const isFixed = run.patienceMs === null || turned.order === "none";
  if (isFixed && restartPlan.length > 0) {
    const why = run.patienceMs === null ? "--patience none" : "the order none";
    throw new UsageError(`--restart: with ${why}, members never change, so nobody comes back`);
  }
}

/** All knobs. */
export const ORDER_KNOBS = new KnobSet<SimulationOptions>(ORDER_LOAD_KNOBS, ORDER_FAULT_KNOBS);

/** What makes a run smaller the lower it is, and the least that makes sense. */
export const ORDER_SIZES = { "--peers": 1, "--messages": 1, "--payload": 0 };
