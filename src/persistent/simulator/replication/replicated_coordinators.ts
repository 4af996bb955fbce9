/** Several coordinators on a replicated store, and the scheduling of their faults. */

import { type Address, formatAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import type { Random } from "../../../base/random.ts";
import type { TermRecord } from "../../history/persistent_history.ts";
import type { MemberSummary } from "../../protocol/coordinator.ts";
import type { Request } from "../../protocol/messages.ts";
import { type CoordinatorGroup, MAX_STEPS_BEFORE_CRASH } from "../coordinator_group.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { ConnectionEnd, OutboundOffer, RequestConnection } from "../simulated_connection.ts";
import type { Cluster } from "./server_connection.ts";
import { SimulatedReplica } from "./simulated_replica.ts";
import { type Outage, SimulatedServers } from "./simulated_servers.ts";
import { StreamOperator } from "./stream_operator.ts";
import { TermTracker } from "./term_tracker.ts";

/** The initial clock reading, large enough that no clock step makes it negative. */
const INITIAL_CLOCK_MS: Millis = 1e10;

/** The share of faults that target the leader. */
const LEADER_FAULT_SHARE = 0.6;

export class ReplicatedCoordinators implements CoordinatorGroup {
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #cluster: Cluster;
  readonly #termTracker: TermTracker;
  /** For each machine: its clock offset, and its process (undefined while the process is down). */
  readonly #clockOffsetsMs: Millis[];
  readonly #processes: (SimulatedReplica | undefined)[] = [];
  /** For each machine: the number of address changes. */
  readonly #addressChangeCounts: number[] = [];
  #startCount = 0;

  /**
   * @param faultRandom Draws the faults.
   * @param machineRandom Draws the behaviour of machines and servers.
   */
  constructor(world: PersistentWorld, faultRandom: Random, machineRandom: Random) {
    const { coordinators = 1, faults: { clockSkewMaxMs } } = world.options;
    this.#world = world;
    this.#random = faultRandom;
    this.#termTracker = new TermTracker(world);
    const servers = new SimulatedServers(world, machineRandom, this.#termTracker);
    this.#cluster = { world, random: machineRandom, servers, clients: new Map() };
    const drawOffset = () => INITIAL_CLOCK_MS + machineRandom.between(0, clockSkewMaxMs);
    this.#clockOffsetsMs = Array.from({ length: coordinators }, drawOffset);
    // Disable the latency bounds: they assume a file, and don't account for servers and elections.
    world.waitTracker.faultStarted(null);
  }

  get members(): MemberSummary[] | null {
    return this.#leader?.term?.members ?? null;
  }

  get openLinkCount(): number {
    return this.#leader?.term?.openLinkCount ?? 0;
  }

  get unsettledReason(): string | null {
    const leader = this.#leader;
    if (leader === undefined) return "no coordinator is the leader";
    if (leader.term!.isInTurn) return "the leader is waiting for the servers";
    for (const [i, process] of this.#processes.entries()) {
      const name = `coordinator ${i + 1}`;
      if (process === undefined) return `${name} is down`;
      if (process === leader) continue;
      if (process.leader?.address.port !== leader.coordinator + 1) {
        return `${name} doesn't follow the leader`;
      }
      if (this.#processAt(process.leader.address) !== leader) {
        return `${name} relays to ${
          formatAddress(process.leader.address)
        }, the leader's old address`;
      }
    }
    const failingProcess = this.#processes.find((process) => process!.storeError !== null);
    return failingProcess === undefined
      ? null
      : `coordinator ${
        failingProcess.coordinator + 1
      } still reports that ${failingProcess.storeError}`;
  }

  get terms(): readonly TermRecord[] {
    return this.#termTracker.records;
  }

  /** The leader of the latest term, unless that term has ended. */
  get #leader(): SimulatedReplica | undefined {
    const { current } = this.#termTracker;
    const process = this.#processes[current?.leader ?? 0];
    return current?.isActingLeader && process?.term?.record === current ? process : undefined;
  }

  start(): void {
    for (const coordinator of this.#clockOffsetsMs.keys()) this.#startProcess(coordinator);
    const world = this.#world;
    const { faults, adminRequests = 0 } = world.options;
    world.scheduleFaults(adminRequests, () => this.#sendOperatorRequest());
    world.scheduleFaults(faults.isolations, () => this.#isolate(this.#pickProcess(), false));
    world.scheduleFaults(faults.serverCrashes, () => this.#failServer("crashed"));
    world.scheduleFaults(faults.serverCuts, () => {
      this.#failServer(this.#random.chance(0.5) ? "cut" : "stopped");
    });
    world.scheduleFaults(faults.powerCuts, () => this.#cutPower());
    const { purges, trims, bucketLosses, snapshotRestores, sizeLimits } = faults;
    if (purges + trims + bucketLosses + snapshotRestores + sizeLimits === 0) return;
    const operator = new StreamOperator(world, this.#random, this.#cluster.servers.states, {
      isIdle: () => this.#leader?.term?.isInTurn === false,
      terms: () => this.#termTracker.names,
      killAll: () => this.#processes.forEach((process) => process?.crashAfter(0)),
      isolateLeader: () => this.#isolate(this.#leader, true),
    });
    this.#termTracker.operator = operator;
    operator.scheduleActions();
  }

  accept(coordinator: number, connection: RequestConnection): ConnectionEnd<Request> | null {
    return this.#processes[coordinator]?.accept(connection) ?? null;
  }

  acceptOutbound(coordinator: number, offer: OutboundOffer): void {
    const process = this.#processes[coordinator];
    const close = () => offer.connection.break();
    if (process === undefined) close();
    else process.whenRunning(() => process.handleRequest({ request: null, offer, reply: close }));
  }

  status(coordinator: number, onReply: (members: readonly MemberSummary[]) => void): void {
    const process = this.#processes[coordinator];
    const sendReply = (members: unknown) => {
      if (members !== null) onReply(members as readonly MemberSummary[]);
    };
    process?.whenRunning(() => process.handleRequest({ request: null, reply: sendReply }));
  }

  /**
   * Sends an operator's request: for the status, or to remove a non-member. The checkers only look
   * at which coordinator replies.
   */
  #sendOperatorRequest(): void {
    const process = this.#processes[this.#random.below(this.#processes.length)];
    const removal = { type: "deregister", id: "nobody", request: "removal" } as const;
    const request = this.#random.chance(0.5) ? removal : null;
    process?.whenRunning(() => process.handleRequest({ request, reply: () => {} }));
  }

  #startProcess(coordinator: number): void {
    const name = `c${coordinator + 1}.${++this.#startCount}`;
    const process = new SimulatedReplica(this.#cluster, this.#termTracker, {
      coordinator,
      name,
      clockOffsetMs: this.#clockOffsetsMs[coordinator]!,
      address: () => this.#coordinatorAddress(coordinator),
      processAt: (address) => this.#processAt(address),
      onCrash: (isClean) => this.#onCrash(coordinator, name, isClean),
    });
    this.#processes[coordinator] = process;
    this.#cluster.clients.set(name, process.connection);
  }

  #coordinatorAddress(coordinator: number): Address {
    const addressChanges = this.#addressChangeCounts[coordinator];
    const host = addressChanges === undefined ? "coordinators" : `coordinators.${addressChanges}`;
    return { host, port: coordinator + 1 };
  }

  #processAt({ host, port }: Address): SimulatedReplica | undefined {
    const coordinator = port - 1;
    const isReachable = host === this.#coordinatorAddress(coordinator).host &&
      this.#world.net.firewalls.isOpen(coordinator);
    return isReachable ? this.#processes[coordinator] : undefined;
  }

  // --- faults

  pickCoordinator(): number {
    return this.#pickProcess()?.coordinator ?? 0;
  }

  onRejected(coordinator: number, until: Millis): void {
    if (this.#random.chance(0.5)) this.#processes[coordinator]?.connection.reject(until);
  }

  onAddressChanged(coordinator: number): void {
    this.#addressChangeCounts[coordinator] = (this.#addressChangeCounts[coordinator] ?? 0) + 1;
    this.#processes[coordinator]?.onAddressChanged();
  }

  crash(): void {
    this.#pickProcess()?.crashAfter(this.#random.below(MAX_STEPS_BEFORE_CRASH));
  }

  sleep(): void {
    const process = this.#pickProcess();
    if (!process?.sleep()) return;
    const { counts, spans, time, options } = this.#world;
    const isLeader = process === this.#leader;
    counts.coordinatorSleeps++;
    if (isLeader) spans.start("pause", null);
    time.at(this.#world.drawFaultEnd(options.faults.sleepMaxMs), () => {
      if (isLeader) spans.end("pause", null);
      process.wake();
    });
  }

  failStore(): void {
    const world = this.#world;
    this.#cluster.servers.fillDisks(world.drawFaultEnd(world.options.faults.storeFailureMaxMs));
  }

  heal(): void {
    this.#cluster.servers.heal();
    for (const process of this.#processes) process?.heal();
  }

  #pickProcess(): SimulatedReplica | undefined {
    const leader = this.#random.chance(LEADER_FAULT_SHARE) ? this.#leader : undefined;
    return leader ?? this.#processes[this.#random.below(this.#processes.length)];
  }

  /** The servers notice a process exit immediately, but not a machine crash. */
  #onCrash(coordinator: number, name: string, isClean: boolean): void {
    const { counts, spans } = this.#world;
    const wasLeader = this.#termTracker.current?.name.startsWith(`${name}-`);
    counts.coordinatorCrashes++;
    this.#processes[coordinator] = undefined;
    if (isClean) this.#cluster.clients.delete(name);
    if (wasLeader) spans.start("crash", null);
    this.#world.restartCoordinator((stepMs) => {
      if (wasLeader) spans.end("crash", null);
      if (stepMs !== 0) counts.clockSteps++;
      this.#clockOffsetsMs[coordinator]! += stepMs;
      this.#startProcess(coordinator);
    });
  }

  #isolate(process: SimulatedReplica | undefined, isTotal: boolean): void {
    if (process === undefined) return;
    const { counts, net, options: { faults } } = this.#world;
    counts.isolations++;
    const until = this.#world.drawFaultEnd(faults.outageMaxMs);
    const isCutFromServers = isTotal || this.#random.chance(0.7);
    if (isCutFromServers) process.connection.cutUntil = until;
    if (isTotal || !isCutFromServers || this.#random.chance(0.3)) {
      net.isolateCoordinator(process.coordinator, until);
    }
  }

  #failServer(outage: Outage): void {
    const { counts, options } = this.#world;
    if (!this.#cluster.servers.fail(outage, this.#world.drawFaultEnd(options.faults.outageMaxMs))) {
      return;
    }
    counts[outage === "crashed" ? "serverCrashes" : "serverCuts"]++;
    this.#reconnectBrokenConnections();
  }

  #cutPower(): void {
    const { counts, options } = this.#world;
    counts.powerCuts++;
    this.#cluster.servers.cutPower(this.#world.drawFaultEnd(options.faults.outageMaxMs));
    this.#reconnectBrokenConnections();
  }

  #reconnectBrokenConnections(): void {
    for (const process of this.#processes) process?.connection.reconnectIfDown();
  }
}
