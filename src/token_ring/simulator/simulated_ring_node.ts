/**
 * Simulates one machine of a token ring: its clock, its disk, and its process, which runs the real
 * protocol and codec.
 *
 * A crash or pause may occur between any two outputs of a process. The remaining outputs are then
 * dropped, or performed when the process resumes.
 */

import { formatAddress } from "../../base/address.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { SimulatedMachine } from "../../simulation/simulator/simulated_machine.ts";
import type { RingNodeState } from "../history/ring_history.ts";
import type { DurableState } from "../protocol/durable_state.ts";
import { FENCE_BLOCK } from "../protocol/fencing.ts";
import { LeaseAdoption } from "../protocol/lease_adoption.ts";
import { LOOPBACK_LEASE_MS, type RingMessage } from "../protocol/messages.ts";
import type { LockRequestId, TokenRingOutbox } from "../protocol/outbox.ts";
import type { TokenRingDetails } from "../protocol/ring_options.ts";
import { TokenRing } from "../protocol/token_ring.ts";
import type { RingConfig } from "../wire/list_datagrams.ts";
import type { ListExchange } from "../wire/list_exchange.ts";
import type { RingFactory, SimulatedRing } from "./ring_simulation_options.ts";
import type { RingPacket, RingWorld } from "./ring_world.ts";
import {
  createListExchange,
  RING_PORT,
  toLines,
  toRingMachine,
} from "./simulated_list_exchange.ts";
import {
  type ClientConnection,
  type RequestListener,
  SimulatedLockClient,
} from "./simulated_lock_client.ts";
import type { SimulatedLockUser } from "./simulated_lock_user.ts";
import { SimulatedStateFolder } from "./simulated_state_folder.ts";

/** The number of machines files that list all machines. */
export const FULL_FILE_COUNT = 4;

/**
 * Only one in this many datagrams is encoded and decoded, because the codec takes longer than all
 * the rest of the simulation. A sample is enough to detect messages that can't be decoded.
 */
const ENCODE_EVERY_NTH = 16;

/** The delay from a lease request until the machine sleeps. It is shorter than any round trip. */
const SLEEP_DELAY_MS: Millis = 0.01;

/** Allows for rounding in sums of times. */
const ROUNDING_MS: Millis = 1e-6;

/** The assumed size of a datagram that isn't encoded. */
const ASSUMED_DATAGRAM_BYTES = 60;

/** What a process reads before it starts the protocol. */
interface Setup extends RingConfig {
  /** The index of the machines file. */
  readonly file: number;
  readonly state: DurableState;
  /** When the protocol may start, on the machine's clock. */
  readonly startAt: Millis;
}

export class SimulatedRingNode extends SimulatedMachine<SimulatedRing, RingWorld> {
  readonly #preferredSuccessor: ProcessId | null;
  /** The latest process's list exchange; null before the first process. */
  #listExchange: ListExchange | null = null;
  readonly folder: SimulatedStateFolder = new SimulatedStateFolder(() => this.#uptimeSeconds);
  /** The latest process's setup; null if the machine has no state. */
  #setup: Setup | null = null;
  /** Whether a process has opened the state, and waits for a longer lease to expire. */
  #isStarting = false;
  /** The exact uptime at which the last process's support expires, to check the quarantine. */
  #supportsUntilMs: Millis = -Infinity;
  /**
   * The index of the machines file that the next process will use. Its lines may be reordered at
   * start-up.
   */
  nextFile = 0;
  /** The `--lease` and `--dead` of the next process. */
  nextLeaseMs: Millis;
  deadNames: readonly string[] = [];
  /** Null unless `nextLeaseMs` is only a guess, like that of a temporary node. */
  #leaseAdoption: LeaseAdoption | null = null;
  /** Since when the process has reported a quorum, in virtual time; Infinity if it has none. */
  hasQuorumSince: Millis = Infinity;
  readonly users: SimulatedLockUser[] = [];
  readonly #clients = new Map<LockRequestId, SimulatedLockClient>();
  #incarnation = 0;
  /** The sender of the latest datagram. */
  #lastSender: ProcessId | null = null;
  /** The number of datagrams sent to nodes with the same file. */
  #sentCount = 0;
  /** The number of active pauses, not counting planned ones and the machine's sleep. */
  #activePauseCount = 0;
  /** The outputs that a pause has deferred. */
  #deferredOutputs: (() => void)[] = [];
  /** How long the machine will sleep after its next lease request; null if no sleep is pending. */
  #pendingSleepMs: Millis | null = null;
  /**
   * The total time that the clock has missed during sleeps, and the part not yet reported to the
   * process.
   */
  #totalSleptMs: Millis = 0;
  #unreportedSleepMs: Millis = 0;
  /** The fault that hits after `steps` more steps; null if none is pending. */
  #pendingFault: { steps: number; readonly inject: () => void } | null = null;

  constructor(
    world: RingWorld,
    random: Random,
    self: ProcessId,
    preferredSuccessor: ProcessId | null,
  ) {
    const { faults } = world.options;
    // Half of the clocks drift by the maximum.
    const hasMaxDrift = random.chance(0.5);
    const drift = (hasMaxDrift ? Math.sign(random.float() - 0.5) : random.between(-1, 1)) / 2;
    super(world, random, self, 1 + drift * faults.driftRate);
    this.#preferredSuccessor = preferredSuccessor;
    this.nextLeaseMs = world.options.leaseMs;
  }

  /** The process's view of the ring; null if no process is running. */
  get ringState(): RingNodeState | null {
    if (this.process === null) return null;
    const { epoch, view, hasQuorum } = this.process.node.status;
    const members = view.members.map(({ node }) => this.machines[node]!);
    return { epoch, view: view.number, members, hasNoQuorum: hasQuorum === false };
  }

  /** The protocol's state; null if no process is running. */
  get details(): TokenRingDetails | null {
    return this.process?.node.details ?? null;
  }

  /** Whether the node believes that it holds the token. */
  get holdsToken(): boolean {
    const owner = this.process?.node.status.owner ?? null;
    return owner !== null && this.machines[owner] === this.self;
  }

  /** Whether a process is running, even if it is leaving. */
  get isRunning(): boolean {
    return this.process !== null;
  }

  /** Whether the machine has never taken part in the ring. */
  get isNew(): boolean {
    return !this.#setup?.state.listState.hasTakenPart;
  }

  /** Whether a process is running, and isn't waiting for a start of the ring. */
  get takesPart(): boolean {
    return this.process?.node.listWait === null;
  }

  /** The machines in this node's file. The process numbers them by their index in this list. */
  get machines(): readonly ProcessId[] {
    return this.world.files[this.#setup?.file ?? 0]!;
  }

  /** The latest process's lease. */
  get leaseMs(): Millis {
    return this.#setup?.leaseMs ?? this.nextLeaseMs;
  }

  /** Returns whether this node takes part in the holder's ring, and hasn't left its epoch behind. */
  maySupport(holder: SimulatedRingNode): boolean {
    if (!this.takesPart || holder.#setup === null) return false;
    const { file, leaseMs, state: { vote, listState } } = this.#setup!;
    return haveSameMachines(file, holder.#setup.file) && leaseMs === holder.leaseMs &&
      Math.max(vote.epoch, listState.floor) <= (holder.ringState?.epoch ?? 0);
  }

  /** Starts a process, unless one is running. */
  start(): void {
    const { files, spans } = this.world;
    if (this.process !== null) return;
    const file = this.nextFile;
    if (!files[file]!.includes(this.self)) return spans.start("late", this.self);
    const setup = this.#isStarting ? this.#setup! : this.#readSetup(file);
    this.#setup = setup;
    this.#isStarting = this.clock.now < setup.startAt;
    if (!this.#isStarting) return this.#startProtocol(setup);
    this.clock.at(setup.startAt, 0, () => {
      if (this.#isStarting && this.#setup === setup) this.world.start(this.self);
    });
  }

  #startProtocol(setup: Setup): void {
    const { options, counts } = this.world;
    const { leaseMs, state, machines } = setup;
    const makeRing: RingFactory = options.makeRing ?? ((...args) => new TokenRing(...args));
    const isQuarantined = state.quarantineMs > 0;
    if (isQuarantined) counts.quarantined++;
    if (this.#uptimeMs + (isQuarantined ? leaseMs : 0) + ROUNDING_MS < this.#supportsUntilMs) {
      this.world.reportDefect(`node ${this.self} ends its quarantine while it supports a token`);
    }
    const incarnation = 1 + this.random.below(0xffff_fffe);
    this.#incarnation = incarnation;
    const self = this.machines.indexOf(this.self);
    const successorIndex = this.#preferredSuccessor === null
      ? -1
      : this.machines.indexOf(this.#preferredSuccessor);
    const node = makeRing(
      {
        self,
        size: this.machines.length,
        incarnation,
        next: successorIndex < 0 ? null : successorIndex,
        leaseMs,
        idleHoldMs: options.idleHoldMs,
        startQuorum: options.startQuorum,
        vote: state.vote,
        fenceLimit: state.fenceLimit,
        isQuarantined,
        history: {
          lines: machines.flatMap((machine) => toLines([machine])),
          state: state.listState,
          deadNames: this.deadNames,
          unixTimeMs: () => this.world.time.nowMs,
        },
        fenceBlock: () =>
          Math.min(FENCE_BLOCK, this.world.isHealed ? Infinity : options.fenceBlock),
      },
      this.#createOutbox(incarnation),
      this.random.fork(incarnation),
      this.clock.now,
    );
    this.#listExchange = this.#createListExchange(node, incarnation, setup);
    this.registerProcess({ node, isLeaving: false });
    for (const user of this.users) user.start();
    this.setTimer();
  }

  /** Reads the machines file, whose lines the user may have reordered, and opens the state. */
  #readSetup(file: number): Setup {
    const { options: { reorderedFileRate }, files, replacements } = this.world;
    const isReordered = file === 0 && reorderedFileRate > 0 &&
      this.random.chance(reorderedFileRate);
    const fileIndex = isReordered ? 1 + this.random.below(FULL_FILE_COUNT - 1) : file;
    const self = files[fileIndex]!.indexOf(this.self);
    const machines = files[fileIndex]!.map((machine) =>
      (file === 0 ? replacements.get(machine) : undefined) ?? toRingMachine(machine)
    );
    const lines = toLines(machines);
    const leaseMs = this.nextLeaseMs;
    const state = this.folder.open({
      ring: lines.join(),
      list: files[fileIndex]!.join(),
      lines,
      boundAddress: formatAddress(machines[self]!.address),
      node: machines[self]!.name,
      self,
      leaseMs,
    });
    if (state.vote.epoch < (this.#setup?.state.vote.epoch ?? 0)) {
      this.world.reportDefect(`node ${this.self} forgot its last vote in a restart`);
    }
    return {
      file: fileIndex,
      machines,
      leaseMs,
      state,
      startAt: this.clock.now + state.startDelayMs,
    };
  }

  #createListExchange(
    ring: SimulatedRing,
    incarnation: number,
    { machines, leaseMs }: Setup,
  ): ListExchange {
    const { self, world, clock } = this;
    return createListExchange({
      self,
      machines,
      leaseMs,
      now: () => clock.now,
      defer: (work) =>
        world.time.after(0, () => {
          if (incarnation === this.#incarnation) this.handleInput(work);
        }),
      send: (bytes, to) =>
        this.#performOutput(incarnation, () => world.transmit(self, to, bytes, null)),
      phase: () => ring.phase,
      onOtherList: (_, other, phase) => {
        const lines = toLines(other.machines);
        ring.onOtherList(lines, other.leaseMs, phase, clock.now);
        if (lines.join() !== toLines(machines).join()) return;
        if (this.#leaseAdoption?.tryAdopt(other.leaseMs, phase === "quorum", leaseMs)) {
          this.#leaseAdoption = null;
          this.nextLeaseMs = other.leaseMs;
          world.time.after(0, () => this.#restart());
        }
      },
    });
  }

  /** Restarts the node with a wrong lease, until it adopts that of another machine. */
  guessLease(leaseMs: Millis): void {
    this.nextLeaseMs = leaseMs;
    this.#leaseAdoption = new LeaseAdoption(LOOPBACK_LEASE_MS);
    this.#restart();
  }

  #restart(): void {
    this.crash(0);
    this.world.start(this.self);
  }

  /** Kills the process now, or after `afterSteps` more steps. */
  crash(afterSteps: number): void {
    if (this.#isStarting) {
      this.#isStarting = false;
      return this.world.onExit(this.self);
    }
    if (this.process === null || this.isAsleep) return;
    if (afterSteps > 0) this.#pendingFault = { steps: afterSteps, inject: () => this.#crashNow() };
    else this.#crashNow();
  }

  /** Recreates the machine: kills its process and its commands, and deletes its state files. */
  erase(): void {
    this.wake();
    this.crash(0);
    for (const user of this.users) user.leave();
    this.folder.erase();
    this.#setup = null;
    this.#supportsUntilMs = -Infinity;
  }

  /** Pauses the process now, or after `afterSteps` more steps. */
  override pause(afterSteps = 0): void {
    const inject = () => {
      this.#activePauseCount++;
      super.pause();
    };
    if (afterSteps > 0 && this.process !== null) {
      this.#pendingFault = { steps: afterSteps, inject };
    } else inject();
  }

  /** Ends one pause. Other pauses, and the machine's sleep, may continue. */
  override resume(): void {
    if (this.#activePauseCount > 0) {
      this.#activePauseCount--;
      super.resume();
    } else {
      this.#pendingFault = null; // Cancel the pause that hasn't started yet.
    }
  }

  /** Pauses the process until a planned time. The end of another pause doesn't resume it. */
  pauseUntil(untilMs: Millis): void {
    const { gate } = this;
    super.pause();
    this.world.time.at(untilMs, () => {
      // An exit has already ended the pause.
      if (!gate.isCrashed) super.resume();
    });
  }

  /** The time since boot, including sleep. */
  get #uptimeMs(): Millis {
    return this.clock.now + this.#totalSleptMs;
  }

  /** The uptime as a process sees it. */
  get #uptimeSeconds(): number {
    return Math.floor(this.#uptimeMs / 1000);
  }

  get isAsleep(): boolean {
    return this.clock.isStopped;
  }

  /**
   * Suspends the machine for `durationMs`, which stops its clock.
   *
   * @param afterLeaseRequest Whether to wait for a lease request first, so that the replies arrive
   * during the sleep.
   */
  sleep(durationMs: Millis, afterLeaseRequest: boolean): void {
    this.#pendingSleepMs = afterLeaseRequest ? durationMs : null;
    if (afterLeaseRequest) return;
    this.world.counts.slept++;
    this.clock.stop();
    super.pause();
    this.world.time.after(durationMs, () => this.wake());
  }

  /** Called when the process has requested a lease, to extend a grant or to start one. */
  #onLeaseRequested(isLockInUse: boolean): void {
    const durationMs = this.#pendingSleepMs;
    if (durationMs === null) return;
    // Skip most extensions: they are far more frequent, but only a request for a new grant can lead
    // to a stale grant.
    if (isLockInUse && this.random.chance(0.9)) return;
    this.#pendingSleepMs = null;
    // Let the process finish handling its input, and the clock advance a little.
    this.world.time.after(SLEEP_DELAY_MS, () => {
      if (this.isUp && !this.isAsleep && !this.world.isHealed) this.sleep(durationMs, false);
    });
  }

  /** Wakes the machine, if it is still asleep. */
  wake(): void {
    if (!this.isAsleep) return;
    const missedMs = this.clock.resume();
    this.#totalSleptMs += missedMs;
    this.#unreportedSleepMs += missedMs;
    for (const user of this.users) user.onWake(missedMs);
    super.resume();
  }

  /** Cancels pending faults, and wakes the machine. */
  override heal(): void {
    this.#pendingFault = null;
    this.wake();
    super.heal();
  }

  protected override catchUp(): void {
    const deferredOutputs = this.#deferredOutputs;
    this.#deferredOutputs = [];
    for (const [i, performOutput] of deferredOutputs.entries()) {
      if (this.isPaused) this.#deferredOutputs.push(...deferredOutputs.slice(i));
      if (this.isPaused) return;
      performOutput();
    }
    // The real host checks for a sleep before each input, by comparing its clocks.
    const sleptMs = this.#unreportedSleepMs;
    this.#unreportedSleepMs = 0;
    if (sleptMs > 0) this.handleInput((ring, now) => ring.slept(sleptMs, now));
    super.catchUp();
  }

  // --- input

  receive(packet: RingPacket, from: ProcessId): void {
    if (this.process === null) return;
    const isEncoded = packet instanceof Uint8Array;
    if (!this.reserveBuffer(isEncoded ? packet.length : ASSUMED_DATAGRAM_BYTES)) return;
    this.handleInput((ring) => this.#dispatch(ring, packet, from));
  }

  #dispatch(ring: SimulatedRing, packet: RingPacket, from: ProcessId): void {
    const decoded = this.#decode(packet, from);
    if (decoded === "malformed") this.world.reportDefect("a datagram is malformed");
    else if (decoded !== null) {
      this.#lastSender = from;
      ring.receive(decoded.from, decoded.message, this.clock.now);
    }
  }

  #decode(packet: RingPacket, from: ProcessId): ReturnType<ListExchange["decode"]> {
    const isEncoded = packet instanceof Uint8Array;
    const { group } = this.#listExchange!.codec;
    if (!isEncoded && packet.codec.group === group && packet.file === this.#setup!.file) {
      return packet;
    }
    const bytes = isEncoded ? packet : packet.codec.encode(packet.message);
    return this.#listExchange!.decode(bytes, { hostname: `${from}`, port: RING_PORT });
  }

  /** Simulates the user typing `start`. */
  startRing(): void {
    this.handleInput((ring, now) => ring.start(now));
  }

  /** Starts a client process, through which `user` gets the outputs for its request. */
  connect(request: LockRequestId, user: RequestListener): SimulatedLockClient {
    const connection: ClientConnection = {
      time: this.world.time,
      clock: this.clock,
      send: (handle) => this.handleInput((_, now) => handle(now)),
      unlock: () => this.unlock(request),
    };
    const client = new SimulatedLockClient(connection, user, this.leaseMs);
    this.#clients.set(request, client);
    return client;
  }

  lock(request: LockRequestId, isGuarded: boolean): void {
    this.handleInput((ring, now) => ring.lock(request, now, isGuarded));
  }

  unlock(request: LockRequestId): void {
    this.#clients.get(request)?.stop();
    this.#clients.delete(request);
    this.handleInput((ring, now) => ring.unlock(request, now));
  }

  /** Makes the process leave. Its users must have released the lock. */
  leave(): void {
    if (!this.isUp) return;
    this.process!.isLeaving = true;
    this.handleInput((ring, now) => ring.leave(now));
  }

  // --- output

  #createOutbox(incarnation: number): TokenRingOutbox {
    const step = (action: () => void) => {
      if (!this.isInProtocol && this.process !== null) {
        this.world.reportDefect("the protocol produced output outside a turn");
      }
      this.#performOutput(incarnation, action);
    };
    const { self, world } = this;
    const findUser = (request: LockRequestId) =>
      this.#clients.get(request) ?? this.users.find((user) => user.ownsRequest(request));
    return {
      send: (to, message) =>
        step(() => {
          world.transmit(self, this.machines[to]!, this.#toPacket(message), message);
          if (world.isRejected(self, this.machines[to]!)) this.#scheduleRejection(to, message);
          if (message.type === "promise") world.onTrigger("vote", self, this.machines[to]!);
          if (message.type === "report" && message.isBinding) world.onConfirmed(self);
          if (message.type === "renew" && message.isLease) {
            this.#onLeaseRequested(message.fence !== null);
          }
        }),
      storeVote: (vote) =>
        step(() => {
          this.#setup!.state.store(vote);
          const candidate = this.machines[vote.candidate]!;
          world.onTrigger(candidate === self ? "victory" : "vote", self, candidate);
        }),
      storeFenceLimit: (limit) => step(() => this.#setup!.state.storeFenceLimit(limit)),
      storeListState: (state) => step(() => this.#setup!.state.storeListState(state)),
      tokenArrived: ({ epoch, sequence }) =>
        step(() => {
          world.counts.hops++;
          world.record({ event: "arrived", node: self, epoch, sequence });
          for (const user of this.users) user.onTokenArrived();
          world.onTrigger("arrival", self, this.#lastSender);
        }),
      viewChanged: () => {}, // The checkers read the final views.
      quorumChanged: (hasQuorum) => {
        this.hasQuorumSince = hasQuorum && this.isRunning ? world.time.nowMs : Infinity;
      },
      busy: () => {}, // The simulator doesn't need this.
      granted: (request, fence, until) => {
        const sleptBeforeMs = this.#totalSleptMs;
        step(() =>
          findUser(request)?.onGranted(request, fence, until - (this.#totalSleptMs - sleptBeforeMs))
        );
      },
      extended: (request, until) => {
        const sleptBeforeMs = this.#totalSleptMs;
        step(() =>
          findUser(request)?.onExtended(request, until - (this.#totalSleptMs - sleptBeforeMs))
        );
      },
      lost: (request) => step(() => findUser(request)?.onLockLost(request)),
      left: () => step(() => this.#onLeft()),
    };
  }

  #scheduleRejection(to: ProcessId, message: RingMessage): void {
    const { process, world: { time, options } } = this;
    if (process?.node.rejected === undefined) return;
    time.after(2 * options.faults.delayMeanMs, () => {
      if (this.process === process) {
        this.handleInput((ring, now) => ring.rejected!(to, message, now));
      }
    });
  }

  /**
   * Encodes a message if necessary. If all files number the nodes in the same way, most datagrams
   * can skip the codec.
   */
  #toPacket(message: RingMessage): RingPacket {
    const { codec } = this.#listExchange!;
    const mayOrdersDiffer = this.world.options.reorderedFileRate > 0;
    if (mayOrdersDiffer || ++this.#sentCount % ENCODE_EVERY_NTH === 0) {
      return codec.encode(message);
    }
    return { from: this.machines.indexOf(this.self), message, codec, file: this.#setup!.file };
  }

  /** Performs one output of the process, unless a pending fault hits first. */
  #performOutput(incarnation: number, action: () => void): void {
    const isAlive = () => this.process !== null && incarnation === this.#incarnation;
    if (!isAlive()) return;
    if (this.#pendingFault !== null && this.#pendingFault.steps-- <= 0) {
      const { inject } = this.#pendingFault;
      this.#pendingFault = null;
      this.world.counts.struckInTurn++;
      inject();
    }
    if (this.isPaused) this.#deferredOutputs.push(() => this.#performOutput(incarnation, action));
    else if (isAlive()) action();
  }

  #crashNow(): void {
    if (this.process === null) return;
    if (this.holdsToken) this.world.onTokenLost(this.self, null);
    this.removeProcess("crash");
    for (const user of this.users) user.onCrash();
    this.world.onExit(this.self);
  }

  /**
   * Records when this process's promises expire, for the next process, and then removes the
   * process.
   */
  #onLeft(): void {
    const supportMs = this.process!.node.status.supportsUntil - this.clock.now;
    this.#setup!.state.recordExit(supportMs);
    this.removeProcess("leave");
    this.world.onExit(this.self);
  }

  protected override removeProcess(cause: "crash" | "leave"): void {
    this.#supportsUntilMs = this.process!.node.status.supportsUntil + this.#totalSleptMs;
    super.removeProcess(cause);
    this.hasQuorumSince = Infinity;
    for (const client of this.#clients.values()) client.stop();
    this.#clients.clear();
    this.#unreportedSleepMs = 0;
    this.#activePauseCount = 0;
    this.#pendingFault = null;
    this.#deferredOutputs = [];
  }
}

/** Returns whether two files list the same machines. */
function haveSameMachines(fileA: number, fileB: number): boolean {
  return fileA === fileB || (fileA < FULL_FILE_COUNT && fileB < FULL_FILE_COUNT);
}
