/**
 * What goes wrong in a simulated token ring: one named knob per fault, all off by default.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import {
  type MachineFaults,
  NO_MACHINE_FAULTS,
  noFaultCounts,
} from "../../simulation/simulator/faults.ts";

/** The knobs. All randomness comes from the seed. A process may crash or pause in mid-turn, after
 * one of the next things it sends or stores. */
export interface RingFaults extends MachineFaults {
  /** How often the process that has the token crashes. */
  readonly holderCrashes: number;
  /** How often the process that has the token pauses. */
  readonly holderPauses: number;
  /** How often that process is cut off from all others, for up to `partitionMaxMs`: both ways, or
   * one. */
  readonly holderCuts: number;
  /** How often a node is struck at one of the moments in `ring_ambushes.ts`. */
  readonly ambushes: number;
  /** How often the lock's user is left with its last supporters, one of which restarts. */
  readonly sieges: number;
  /** How often a machine sleeps, for up to `pauseMaxMs`. */
  readonly sleeps: number;
  /** The share of datagrams that arrive once more, up to two leases later. */
  readonly echoRate: number;
  /** How long nobody hears anybody, late in the fault period. In most runs the first node that is
   * elected then crashes. */
  readonly outageMs: Millis;
  /** For how long before the healing a minority can't send, can't receive, or has lost some links. */
  readonly oneWayMs: Millis;
  /** The share of machines whose firewalls reject what a cut keeps from them, as a closed port does. */
  readonly rejectRate: number;
  /** How often a node is restarted at a new address, which each of the others has to look up. */
  readonly moves: number;
  /** How often machines are added to the file or removed, by a rolling restart. */
  readonly listChanges: number;
}

/** A good network, good machines, good clocks. */
export const NO_RING_FAULTS: RingFaults = Object.freeze({
  ...NO_MACHINE_FAULTS,
  holderCrashes: 0,
  holderPauses: 0,
  holderCuts: 0,
  ambushes: 0,
  sieges: 0,
  sleeps: 0,
  echoRate: 0,
  outageMs: 0,
  oneWayMs: 0,
  rejectRate: 0,
  moves: 0,
  listChanges: 0,
});

/** Counts of all that can happen in a run, good and bad, initially zero. */
export function noRingFaultCounts() {
  return {
    ...noFaultCounts(),
    /** Crashes and pauses that struck in mid-turn, not between two turns. */
    struckInTurn: 0,
    /** How many struck a node using the lock. */
    crashedHolding: 0,
    /** How many pauses struck a node using the lock and outlasted the lease. */
    pausedHolding: 0,
    /** Nodes that were struck at a chosen moment. */
    ambushed: 0,
    /** Faults of a minority that lasted until the healing. */
    lastingFaults: 0,
    /** Datagrams whose senders were told that nobody listens. */
    rejected: 0,
    /** Nodes that came back at a new address. */
    moved: 0,
    /** Changes of the machines file. */
    listChanges: 0,
    /** Machines that slept. */
    slept: 0,
    /** Datagrams that arrived again much later. */
    echoed: 0,
    /** Processes that left properly. */
    left: 0,
    /** Processes that began while an earlier one's support might still last. */
    quarantined: 0,
    /** Leases that could not be extended, which ended the use of the lock. */
    leasesLost: 0,
    /** Grants that reached their user after the lease. */
    late: 0,
    /** Requests that were given up. */
    withdrawn: 0,
    /** Epochs that had a token. */
    epochs: 0,
    /** Grants. */
    grants: 0,
    /** Hops of the token. */
    hops: 0,
  };
}

/** What really happened in a run. */
export type RingFaultCounts = ReturnType<typeof noRingFaultCounts>;
