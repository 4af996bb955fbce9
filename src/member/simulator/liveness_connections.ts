/**
 * Simulates the liveness connections between members. A closed connection makes a member suspect
 * its peer, or proves that the peer has exited, but only if the peer had identified itself on it.
 * `LivenessMonitor` manages the real connections.
 */

import type { Millis } from "../../base/process.ts";
import { ExitDetector } from "../../multicast/protocol/views/exit_detector.ts";
import { isSameMember, type Member } from "../../multicast/protocol/views/view.ts";
import { type MemberProcess, type MemberWorld, toProcessNumber } from "./member_world.ts";

/** The longest delay between two connection attempts. */
const MAX_RECONNECT_DELAY_MS: Millis = 1000;

interface Watch {
  readonly member: Member;
  readonly process: MemberProcess;
  readonly detector: ExitDetector<MemberProcess>;
}

/** The outgoing connections of one process. */
export class SimulatedLiveness {
  readonly #world: MemberWorld;
  readonly #watcher: MemberProcess;
  #watches: readonly Watch[] = [];
  #view: unknown;
  #prospectiveMembers: unknown;

  constructor(world: MemberWorld, watcher: MemberProcess) {
    this.#world = world;
    this.#watcher = watcher;
  }

  isWatched(member: Member): boolean {
    return this.#find(member)?.detector.isConfirmed ?? false;
  }

  /** Opens and closes connections at the end of a turn. */
  update(): void {
    const { self, view, members, prospectiveMembers } = this.#watcher.group!;
    if (view === this.#view && prospectiveMembers === this.#prospectiveMembers) return;
    this.#view = view;
    this.#prospectiveMembers = prospectiveMembers;
    this.#watches = [...members, ...prospectiveMembers.map(({ member }) => member)]
      .filter(({ id }) => id !== self.id)
      .map((member) => this.#find(member) ?? this.#open(member));
    for (const member of members) this.#find(member)?.detector.startReporting();
  }

  /**
   * Closes the connections to a process, and refuses new ones. The cause is the process's exit, a
   * firewall or a proxy; only a watcher on the same machine can distinguish these causes.
   */
  closeConnectionsTo(process: MemberProcess): void {
    const { machine } = this.#watcher;
    if (!process.isRunning && !this.#world.network.canConnect(machine, process.machine)) return;
    for (const watch of this.#confirmedWatchesOf(process)) {
      this.#after(machine === process.machine ? 1 : 1.5 * this.#roundTripTo(process), watch, () => {
        watch.detector.handleDisconnect("closed");
        if (!watch.detector.checkKernel()) watch.detector.handleRefusal();
        this.#connect(watch);
      });
    }
  }

  /**
   * Simulates exit attestation. The watcher connects to the new process on its predecessor's port,
   * which asks its kernel and attests that the predecessor has exited.
   */
  requestAttestation(predecessor: MemberProcess, process: MemberProcess): void {
    for (const watch of this.#confirmedWatchesOf(predecessor)) {
      const delayMs = this.#world.processRandom.between(0, MAX_RECONNECT_DELAY_MS);
      this.#request(process, delayMs, watch, () => watch.detector.handleAttestation());
    }
  }

  #find(member: Member): Watch | undefined {
    return this.#watches.find((watch) => isSameMember(watch.member, member));
  }

  #confirmedWatchesOf(process: MemberProcess): Watch[] {
    return this.#watches.filter((watch) => watch.process === process && watch.detector.isConfirmed);
  }

  #open(member: Member): Watch {
    const { processes, counts } = this.#world;
    const watcher = this.#watcher;
    const detector = new ExitDetector<MemberProcess>({
      stateOf: ({ machine, isRunning }) => {
        if (machine !== watcher.machine) return "unknown";
        return isRunning ? "running" : "exited";
      },
      isSameIdentity: Object.is,
      onSuspect: () => {
        counts.suspicions++;
        watcher.after(0, () => watcher.act((group) => group.suspect(member)));
      },
      onExit: () => {
        counts.proofs++;
        watcher.after(0, () => watcher.act((group) => group.markDead(member)));
      },
    });
    const watch = { member, process: processes[toProcessNumber(member)]!, detector };
    this.#connect(watch);
    return watch;
  }

  /** The handshake takes one round trip, and the request another. */
  #connect(watch: Watch): void {
    const { process, detector } = watch;
    const delayMs = 2 * this.#roundTripTo(process);
    this.#request(process, delayMs, watch, () => detector.handleConfirmation(process));
  }

  /** Repeats a request until the process replies or has exited. */
  #request(process: MemberProcess, delayMs: Millis, watch: Watch, onReply: () => void): void {
    this.#after(delayMs, watch, () => {
      if (!process.isRunning) return;
      const canReply = process.isAddressable && !process.isPaused &&
        this.#world.network.canConnect(this.#watcher.machine, process.machine);
      if (canReply) onReply();
      else this.#request(process, MAX_RECONNECT_DELAY_MS, watch, onReply);
    });
  }

  #after(delayMs: Millis, watch: Watch, action: () => void): void {
    this.#watcher.after(delayMs, () => {
      if (this.#watches.includes(watch)) action();
    });
  }

  #roundTripTo({ machine }: MemberProcess): Millis {
    return this.#world.network.roundTripBetween(this.#watcher.machine, machine);
  }
}
