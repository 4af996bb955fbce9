/** Several coordinators on real NATS servers, and their participants, for a test. */

import { type Address, formatAddress } from "../../../src/base/address.ts";
import type { RunningProcess } from "../../cli/processes.ts";
import { freePorts } from "../../free_ports.ts";
import { PersistentGroup } from "../../persistent/cli/persistent_group.ts";
import type { NatsCluster } from "../../persistent/nats_cluster.ts";

/** A persistent multicast with a replicated store. Its coordinators are processes. */
export class ReplicatedGroup extends PersistentGroup {
  override readonly addresses: readonly Address[];
  readonly coordinators: RunningProcess[] = [];
  readonly #words: readonly string[];

  /** Starts coordinators with a new store, and waits until each leads or follows. */
  static async startOn(
    cluster: NatsCluster,
    count = 3,
    tdSeconds = 3600,
  ): Promise<ReplicatedGroup> {
    const group = new ReplicatedGroup(cluster.words(crypto.randomUUID()), count, tdSeconds);
    await Promise.all(group.addresses.map((_, i) => group.startCoordinator(i)));
    await Promise.all(group.coordinators.map((coordinator) => coordinator.event("role")));
    return group;
  }

  /**
   * Starts none yet.
   *
   * @param store The options that name the store.
   */
  constructor(store: readonly string[], count: number, tdSeconds = 3600) {
    super(tdSeconds);
    this.addresses = freePorts(count).map((port) => ({ host: "127.0.0.1", port }));
    this.#words = ["--td", String(tdSeconds), ...store];
  }

  /** Starts a coordinator that doesn't run, with the group's store or another. Resolves when it listens. */
  async startCoordinator(i: number, store = this.#words.slice(2)): Promise<RunningProcess> {
    const coordinator = this.coordinators[i] = this.runProcess([
      "coordinator",
      "--listen",
      formatAddress(this.addresses[i]!),
      "--json",
      ...this.key,
      ...this.#words.slice(0, 2),
      ...store,
    ]);
    await coordinator.event("listening");
    return coordinator;
  }

  /** The number of the coordinator that leads. */
  async leader(): Promise<number> {
    const { leader } = await this.status();
    return this.addresses.findIndex((address) => formatAddress(address) === leader);
  }

  /** Kills a coordinator. */
  async kill(i: number): Promise<void> {
    await this.coordinators[i]![Symbol.asyncDispose]();
  }
}
