/**
 * Simulates the manager: the real registry, on a machine that can be cut off, in a process that can
 * be restarted.
 */

import type { Millis } from "../../base/process.ts";
import type { Registrant, Registry, RegistryOptions } from "../../manager/protocol/registry.ts";
import type { Machine } from "./machine_network.ts";
import type { ManagerProcess, MemberWorld } from "./member_world.ts";

/** More than any run needs. */
const MAX_MEMBERS = 1000;

export class SimulatedManager implements ManagerProcess {
  readonly #world: MemberWorld;
  #registry: Registry<Registrant>;
  /** When the running process started; null while the manager is down. */
  #upSince: Millis | null = -Infinity;

  readonly machine: Machine;

  /** Creates a manager that has been up for a long time. */
  constructor(world: MemberWorld) {
    this.#world = world;
    this.machine = world.network.addMachine();
    this.#registry = this.#makeRegistry([]);
  }

  get upMs(): Millis {
    return this.#world.time.nowMs - (this.#upSince ?? Infinity);
  }

  /** Returns the registry if a request from this machine can reach it now, or else null. */
  reach(from: Machine): Registry<Registrant> | null {
    const isReached = this.#upSince !== null && this.#world.network.canConnect(from, this.machine);
    return isReached ? this.#registry : null;
  }

  /**
   * Stops the manager, and restarts it after `downMs`.
   *
   * @param isReset Whether its stored state is lost.
   */
  restart(downMs: Millis, isReset: boolean): void {
    const world = this.#world;
    if (this.#upSince === null) return;
    this.#upSince = null;
    world.counts.managerRestarts++;
    world.note("the manager stops");
    world.time.after(downMs, () => {
      this.#registry = this.#makeRegistry(isReset ? [] : this.#registry.stored);
      this.#upSince = world.time.nowMs;
      if (isReset) world.record({ event: "manager-reset" });
      else world.note("the manager restarts with its stored state");
    });
  }

  #makeRegistry(stored: RegistryOptions["stored"]): Registry<Registrant> {
    const { parts, options: { leaseMs } } = this.#world;
    return parts.makeRegistry({ leaseMs, maxMembers: MAX_MEMBERS, stored });
  }
}
