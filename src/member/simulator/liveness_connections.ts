/**
 * Simulates the liveness connections between members. A closed connection makes a member suspect
 * its peer, or proves that the peer has exited. `LivenessMonitor` manages the real connections.
 */

import type { Millis } from "../../base/process.ts";
import { ExitDetector } from "../../multicast/protocol/views/exit_detector.ts";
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
  world: MemberWorld,
  process: MemberProcess,
  watchers: readonly MemberProcess[],
): void {
  const { network } = world;
  for (const watcher of watchers) {
    const member = findWatchedMember(watcher, process);
    if (member === undefined) continue;
    if (!process.isRunning && !network.canConnect(watcher.machine, process.machine)) continue;
    const isLocal = watcher.machine === process.machine;
    const roundTripMs = network.roundTripBetween(watcher.machine, process.machine);
    watcher.after(isLocal ? 1 : 1.5 * roundTripMs, () => {
      const detector = confirmedDetector(world, watcher, process, member);
      detector.handleDisconnect("closed");
      if (!detector.checkKernel()) detector.handleRefusal();
    });
  }
}

/**
 * Simulates exit attestation. The watchers of the previous process on this port connect to the new
 * process, which asks its kernel and attests that the previous process has exited.
 */
export function attestPredecessor(
  world: MemberWorld,
  process: MemberProcess,
): void {
  const { processes, network, processRandom } = world;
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
    confirmedDetector(world, watcher, predecessor, member).handleAttestation();
  };
  for (const watcher of processes) {
    if (findWatchedMember(watcher, predecessor) === undefined) continue;
    watcher.after(processRandom.between(0, MAX_RECONNECT_DELAY_MS), () => connect(watcher));
  }
}

/** Returns the watcher's detector, to which the process confirmed its identity while it ran. */
function confirmedDetector(
  { counts }: MemberWorld,
  watcher: MemberProcess,
  process: MemberProcess,
  member: Member,
): ExitDetector<MemberProcess> {
  let state: "running" | "exited" = "running";
  const detector = new ExitDetector<MemberProcess>({
    stateOf: ({ machine }) => machine === watcher.machine ? state : "unknown",
    isSameIdentity: Object.is,
    onSuspect: () => {
      counts.suspicions++;
      watcher.act((group) => group.suspect(member));
    },
    onExit: () => {
      counts.proofs++;
      watcher.act((group) => group.markDead(member));
    },
  });
  detector.handleConfirmation(process);
  if (!process.isRunning) state = "exited";
  return detector;
}

/** Returns the process's entry in the watcher's view; undefined if the watcher doesn't watch it. */
function findWatchedMember(watcher: MemberProcess, process: MemberProcess): Member | undefined {
  if (watcher === process || !watcher.isRunning) return undefined;
  return watcher.group?.members.find(({ id }) => id === process.id);
}
