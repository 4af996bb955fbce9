/**
 * What the TCP connections between members tell them, as `Lifelines` does: suspicions and proofs.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type { MemberWorld } from "./member_world.ts";
import type { SimulatedMember } from "./simulated_member.ts";

/** The longest pause between two attempts to connect. */
const RECONNECT_MS: Millis = 1000;

/** Closes the connections that `watchers` have to a process, and refuses new ones: it has ended, or a
 * firewall or proxy does so. Only a watcher on its machine can tell which. */
export function closeConnections(
  { network, counts }: MemberWorld,
  process: SimulatedMember,
  watchers: readonly SimulatedMember[],
): void {
  for (const watcher of watchers) {
    const member = watchedBy(watcher, process);
    if (member === undefined) continue;
    if (!process.isRunning && !network.canConnect(watcher.machine, process.machine)) continue;
    const isLocal = watcher.machine === process.machine;
    const isProof = isLocal && !process.isRunning;
    watcher.after(isLocal ? 1 : 1.5 * network.roundTripMs, () => {
      counts[isProof ? "proofs" : "suspicions"]++;
      watcher.act((group) => isProof ? group.end(member) : group.suspect(member));
    });
  }
}

/** The watchers of the earlier process at a new one's port connect to the new one, which asks its kernel
 * and tells them that the earlier one has exited. */
export function attestPredecessor(
  { processes, network, processRandom, counts }: MemberWorld,
  process: SimulatedMember,
): void {
  const { machine, contact: { port } } = process;
  const earlier = processes.findLast((other) =>
    other !== process && other.machine === machine && other.contact.port === port
  );
  if (earlier === undefined || earlier.hasVanished) return;
  const connect = (watcher: SimulatedMember) => {
    const member = watchedBy(watcher, earlier);
    if (member === undefined || !process.isRunning || !process.isAddressable) return;
    if (process.isPaused || !network.canConnect(watcher.machine, machine)) {
      return watcher.after(RECONNECT_MS, () => connect(watcher));
    }
    counts.proofs++;
    watcher.act((group) => group.end(member));
  };
  for (const watcher of processes) {
    if (watchedBy(watcher, earlier) === undefined) continue;
    watcher.after(processRandom.between(0, RECONNECT_MS), () => connect(watcher));
  }
}

/** The process as a member of the watcher's view; undefined if it isn't watched. */
function watchedBy(watcher: SimulatedMember, process: SimulatedMember): Member | undefined {
  if (watcher === process || !watcher.isRunning) return undefined;
  return watcher.group?.members.find(({ id }) => id === process.id);
}
