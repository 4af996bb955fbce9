/**
 * Simulates the liveness connections between members. A closed connection makes a member suspect
 * its peer, or proves that the peer has exited. `LivenessMonitor` manages the real connections.
 */

import type { Millis } from "../../base/process.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type { MemberProcess, MemberWorld } from "./member_world.ts";

/** The longest delay between two connection attempts. */
const MAX_RECONNECT_DELAY_MS: Millis = 1000;

/**
 * Closes the connections from `watchers` to a process, and refuses new ones. The cause is the
 * process's exit, a firewall or a proxy; only a watcher on the same machine can distinguish these
 * causes.
 */
export function closeConnections(
  { network, counts }: MemberWorld,
  process: MemberProcess,
  watchers: readonly MemberProcess[],
): void {
  for (const watcher of watchers) {
    const member = findWatchedMember(watcher, process);
    if (member === undefined) continue;
    if (!process.isRunning && !network.canConnect(watcher.machine, process.machine)) continue;
    const isLocal = watcher.machine === process.machine;
    const isProof = isLocal && !process.isRunning;
    const roundTripMs = network.roundTripBetween(watcher.machine, process.machine);
    watcher.after(isLocal ? 1 : 1.5 * roundTripMs, () => {
      counts[isProof ? "proofs" : "suspicions"]++;
      watcher.act((group) => isProof ? group.markDead(member) : group.suspect(member));
    });
  }
}

/**
 * Simulates exit attestation. The watchers of the previous process on this port connect to the new
 * process, which asks its kernel and attests that the previous process has exited.
 */
export function attestPredecessor(
  { processes, network, processRandom, counts }: MemberWorld,
  process: MemberProcess,
): void {
  const { machine, contact: { port } } = process;
  const predecessor = processes.findLast((other) =>
    other !== process && other.machine === machine && other.contact.port === port
  );
  if (predecessor === undefined || predecessor.hasLostPower) return;
  const connect = (watcher: MemberProcess) => {
    const member = findWatchedMember(watcher, predecessor);
    if (member === undefined || !process.isRunning || !process.isAddressable) return;
    if (process.isPaused || !network.canConnect(watcher.machine, machine)) {
      return watcher.after(MAX_RECONNECT_DELAY_MS, () => connect(watcher));
    }
    counts.proofs++;
    watcher.act((group) => group.markDead(member));
  };
  for (const watcher of processes) {
    if (findWatchedMember(watcher, predecessor) === undefined) continue;
    watcher.after(processRandom.between(0, MAX_RECONNECT_DELAY_MS), () => connect(watcher));
  }
}

/** Returns the process's entry in the watcher's view; undefined if the watcher doesn't watch it. */
function findWatchedMember(watcher: MemberProcess, process: MemberProcess): Member | undefined {
  if (watcher === process || !watcher.isRunning) return undefined;
  return watcher.group?.members.find(({ id }) => id === process.id);
}
