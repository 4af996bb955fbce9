/**
 * The one rule by which a ring starts with a list of machines. It applies to the first start, to
 * every change of the list, and to a machine that has lost its state file.
 *
 * 1. At one moment, every machine of the list runs with that list.
 * 2. These machines include a majority of each earlier list that any of them knows of. Machines
 *    that the operator has declared dead count too.
 * 3. A lease has passed since then, unless no machine knows of an earlier ring.
 *
 * A node only takes part in a start that has counted it, and it gives up its earlier lists for good
 * in order to be counted. So once a list has started, no earlier list has a majority left, and the
 * leases of those lists have expired. An earlier list can only return by a start of its own, which
 * then ends this one. As in Raft's joint consensus (Ongaro, Consensus: Bridging Theory and
 * Practice, 2014, section 4.3), half of an earlier list isn't enough, since the two halves could
 * move to different lists.
 *
 * A majority of the new list isn't enough either. New machines can't tell a new ring from a running
 * one that they are being added to; only the silent machines know the difference. Likewise, only
 * all machines together know every vote that a lost state file may have held.
 */

import { fnv1a } from "../../base/fnv.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import {
  type MachineId,
  type MachineList,
  MAX_EPOCH,
  type NodeReport,
  type RingStart,
} from "./messages.ts";
import { majoritySize } from "./ring_options.ts";
import { lineAddress } from "./state_file.ts";

/** The reports of the machines that run with the list, including this node's own. */
export type Reports = ReadonlyMap<ProcessId, NodeReport>;

/** Returns the ID of the machine in a `NAME HOST:PORT` line. Only one process can use an address. */
export function machineIdOf(line: string): MachineId {
  return fnv1a(new TextEncoder().encode(lineAddress(line)));
}

/**
 * Returns the machines that the start waits for (condition 1). The operator can do without a
 * minority, by the start quorum `majority` or by linking the other nodes into a circle.
 */
export function findMissingMachines(
  reports: Reports,
  self: ProcessId,
  size: number,
  isMajorityEnough: boolean,
): ProcessId[] {
  const chosenCount = isMajorityEnough ? reports.size : countCircle(reports, self);
  if (chosenCount >= majoritySize(size)) return [];
  return Array.from({ length: size }, (_, node) => node).filter((node) => !reports.has(node));
}

/** Returns how many nodes the chosen successors lead through, if they lead back to `self`; else 0. */
function countCircle(reports: Reports, self: ProcessId): number {
  let node: ProcessId | null = self;
  for (let count = 1; count <= reports.size && node !== null; count++) {
    node = reports.get(node)?.next ?? null;
    if (node === self) return count;
  }
  return 0;
}

/**
 * Returns the machines that may still grant the lock under an earlier list (condition 2).
 *
 * A machine with a new state file doesn't count towards the majority, because it has forgotten
 * which lists came after the earlier one. It only shows that no other process has its address.
 *
 * @param ids The IDs of the current list, by node.
 */
export function findRemainingMachines(
  earlier: MachineList,
  reports: Reports,
  ids: readonly MachineId[],
): MachineId[] {
  const gone = new Set<MachineId>();
  for (const [node, { hasTakenPart, previous }] of reports) {
    if (hasTakenPart) gone.add(ids[node]!);
    for (const list of previous) {
      if (list.machines.join() === earlier.join()) list.gone.forEach((id) => gone.add(id));
    }
  }
  const remaining = earlier.filter((id) => !gone.has(id));
  if (earlier.length - remaining.length >= majoritySize(earlier.length)) return [];
  return remaining.filter((id) => !reports.has(ids.indexOf(id)));
}

/** Returns how long the start waits for earlier leases to expire (condition 3). */
export function longestLeaseMs(reports: Reports): Millis {
  return Math.max(...reports.values().map(({ leaseMs }) => leaseMs));
}

/** Returns the start that counts the senders of these reports, and supersedes their tokens. */
export function createStart(reports: Reports, ids: readonly MachineId[]): RingStart {
  const counted = [...reports.values()];
  const highestEpoch = Math.max(...counted.map((report) => report.highestEpoch));
  return {
    stateIds: counted.map(({ stateId }) => stateId),
    absent: ids.filter((_, node) => !reports.has(node)),
    floor: highestEpoch === 0 ? 0 : Math.min(MAX_EPOCH, highestEpoch + 1),
    fenceLimit: Math.max(...counted.map(({ fenceLimit }) => fenceLimit)),
  };
}
