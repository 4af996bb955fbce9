/**
 * Planned events in persistent multicast. A plan numbers the participants from 0, and the
 * coordinator comes after them.
 */

import type { IntervalFault } from "../../base/fault_plan.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Link } from "../../simulation/simulator/fault_schedule.ts";
import type { SkippedEvent } from "../../simulation/simulator/plan_outcomes.ts";
import { resolvePlan, schedulePlan } from "../../simulation/simulator/planned_events.ts";
import type { PersistentEvent } from "../history/persistent_history.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type { SimulatedUser } from "./simulated_user.ts";

/** A participant's machine, or null for the coordinator's, as in fault spans. */
export type Machine = number | null;

/** What a plan needs from the simulation. A fault does nothing to a process that is down. */
export interface ProcessControls {
  readonly users: readonly SimulatedUser[];
  /** Crashes a process, and passes its restart to `scheduleRestart`. */
  crash(machine: Machine): void;
  pause(machine: Machine): void;
  resume(machine: Machine): void;
}

interface PendingRestart {
  readonly machine: Machine;
  readonly start: () => void;
  /** The planned pauses that began while the process was down. */
  readonly pauses: IntervalFault[];
}

/** Carries out a plan, and keeps random faults from ending a planned one early. */
export class PersistentPlan {
  readonly #world: PersistentWorld;
  readonly #controls: ProcessControls;
  /** The machines that the plan has crashed, and hasn't restarted. */
  readonly #crashedMachines = new Set<Machine>();
  readonly #pendingRestarts = new Set<PendingRestart>();
  /** When each active fault ends, by kind. Overlapping faults are merged. */
  readonly #faultEnds = {
    pause: new Map<Machine, Millis>(),
    cut: new Map<Machine, Millis>(),
    clog: new Map<Machine, Millis>(),
  };

  constructor(world: PersistentWorld, controls: ProcessControls) {
    this.#world = world;
    this.#controls = controls;
  }

  schedule(): void {
    const { options, time, counts, net, planOutcomes } = this.#world;
    const { users } = this.#controls;
    const machineOf = (process: ProcessId) => process === options.participants ? null : process;
    const participantsOn = (links: readonly Link[]) =>
      links.filter(({ to }) => to === options.participants).map(({ from }) => from);
    for (const period of options.offlinePlan ?? []) {
      const { process, fromMs, untilMs } = period;
      time.at(fromMs, () => users[process]!.startOfflinePeriod(period));
      time.at(untilMs, () => users[process]!.endOfflinePeriod());
    }
    schedulePlan(resolvePlan(options), time, {
      send: (process, event) => users[process]!.send(event),
      crash: (process, event) => {
        this.#crash(machineOf(process));
        planOutcomes.confirm(event);
      },
      restart: (process, event) => {
        this.#restart(machineOf(process));
        planOutcomes.confirm(event);
      },
      pause: (process, _, event) => this.#pause(machineOf(process), event),
      cut: (links, untilMs) => {
        for (const machine of participantsOn(links)) {
          counts.cuts++;
          net.loseAllUntil(machine, untilMs);
          this.#recordLinkFault("cut", machine, untilMs);
        }
      },
      onSlowLinks: (links, untilMs) => {
        for (const machine of participantsOn(links)) {
          counts.slowLinks++;
          this.#recordLinkFault("clog", machine, untilMs);
        }
      },
    });
  }

  /** Lists the events without effect. A send takes effect when its message is stored. */
  listSkipped(history: readonly PersistentEvent[]): SkippedEvent[] {
    const { options, planOutcomes } = this.#world;
    const sends = new Map(this.#controls.users.flatMap((user) => [...user.plannedSendsByText]));
    for (const event of history) {
      const send = event.event === "stored" ? sends.get(event.text) : undefined;
      if (send !== undefined) planOutcomes.confirm(send);
    }
    return planOutcomes.listSkipped(options);
  }

  isPaused(machine: Machine): boolean {
    return this.#faultEnds.pause.has(machine);
  }

  /** Calls `start` after `delayMs`, or at the planned restart if the plan crashes this machine. */
  scheduleRestart(machine: Machine, delayMs: Millis, start: () => void): void {
    const restart: PendingRestart = { machine, start, pauses: [] };
    this.#pendingRestarts.add(restart);
    this.#world.time.after(delayMs, () => {
      if (!this.#crashedMachines.has(machine)) this.#start(restart);
    });
  }

  /** Ends the fault period, and restarts the processes that the plan has left down. */
  heal(): void {
    this.#faultEnds.pause.clear();
    for (const machine of this.#crashedMachines) this.#restart(machine);
  }

  #crash(machine: Machine): void {
    this.#crashedMachines.add(machine);
    this.#faultEnds.pause.delete(machine);
    this.#controls.crash(machine);
  }

  #restart(machine: Machine): void {
    this.#crashedMachines.delete(machine);
    this.#start(this.#findPendingRestart(machine)!);
    if (machine !== null) this.#controls.users[machine]!.reconnect();
  }

  #findPendingRestart(machine: Machine): PendingRestart | undefined {
    return this.#pendingRestarts.values().find((restart) => restart.machine === machine);
  }

  #start(restart: PendingRestart): void {
    if (!this.#pendingRestarts.delete(restart)) return; // The planned restart came first.
    restart.start();
    if (!this.isPaused(restart.machine)) return;
    this.#controls.pause(restart.machine);
    const { time, planOutcomes } = this.#world;
    for (const pause of restart.pauses) if (pause.untilMs > time.nowMs) planOutcomes.confirm(pause);
  }

  #pause(machine: Machine, pause: IntervalFault): void {
    const { planOutcomes } = this.#world;
    const { untilMs } = pause;
    const restart = this.#findPendingRestart(machine);
    if (restart === undefined) planOutcomes.confirm(pause);
    else {
      planOutcomes.explain(pause, "the process had crashed");
      restart.pauses.push(pause);
    }
    this.#controls.pause(machine);
    this.#extendFault("pause", machine, untilMs, () => this.#controls.resume(machine));
  }

  #recordLinkFault(kind: "cut" | "clog", machine: number, untilMs: Millis): void {
    const { spans } = this.#world;
    spans.start(kind, machine);
    this.#extendFault(kind, machine, untilMs, () => spans.end(kind, machine));
  }

  /** Makes a fault last at least until `untilMs`. */
  #extendFault(
    kind: "pause" | "cut" | "clog",
    machine: Machine,
    untilMs: Millis,
    onEnd: () => void,
  ): void {
    const ends = this.#faultEnds[kind];
    ends.set(machine, Math.max(untilMs, ends.get(machine) ?? 0));
    this.#world.time.at(untilMs, () => {
      if (ends.get(machine) !== untilMs) return;
      ends.delete(machine);
      onEnd();
    });
  }
}
