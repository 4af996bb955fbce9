/** Runs the token ring protocol on a real socket, clock and disk. */

import { type Address, formatAddress } from "../../base/address.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { listedListenAddress, requireVerifiableAddress } from "../../net/bind.ts";
import { type DatagramCounts, DatagramSocket } from "../../net/datagram_socket.ts";
import type { SocketOptions } from "../../net/udp/udp_driver.ts";
import { UdpMonitor } from "../../net/udp_monitor.ts";
import { CallbackQueue } from "../../os/callback_queue.ts";
import { WakeUpTimer } from "../../os/wake_up_timer.ts";
import type { RingMessage, RingPhase, RingView, Token, Vote } from "../protocol/messages.ts";
import type { LockRequestId, TokenRingOutbox } from "../protocol/outbox.ts";
import type { ListState } from "../protocol/state_file.ts";
import { TokenRing } from "../protocol/token_ring.ts";
import type { RingConfig, RingMachine } from "../wire/list_datagrams.ts";
import { ListExchange } from "../wire/list_exchange.ts";
import type {
  QuorumReport,
  RingNodeStatus,
  RingReply,
  StartQuorum,
} from "../wire/ring_control_messages.ts";
import type { RingDatagram } from "../wire/ring_templates.ts";
import { DelayedAcks } from "./delayed_acks.ts";
import { LockRequests } from "./lock_requests.ts";
import { type BlockReason, explainSilence, RingDiagnosis } from "./ring_diagnosis.ts";
import { describeDifferences } from "./ring_differences.ts";
import type { LockHandle, LockListener, LockProvider } from "./ring_lock.ts";
import {
  canonicalize,
  identifyRing,
  newIncarnation,
  nodeNames,
  RingDestinations,
  toMachineLines,
} from "./ring_machines.ts";
import { RingTokenLink } from "./ring_token_link.ts";
import { defaultVotePath, RingVoteFile } from "./ring_vote_file.ts";
import { SleepDetector } from "./sleep_detector.ts";
import { VoteFileLock } from "./vote_file_lock.ts";

export interface TokenRingHostOptions {
  /** The entries of the machines file, which lists the same machines on all nodes. */
  readonly machines: readonly RingMachine[];
  /** This node's index in `machines`. */
  readonly self: ProcessId;
  /** The node to pass the token to; null for the next node in the file. */
  readonly next: ProcessId | null;
  /** The lease duration, which must be the same on all nodes. */
  readonly leaseMs: Millis;
  /** @default {"all"} */
  readonly startQuorum?: StartQuorum | undefined;
  /** How long each node keeps the token while no other node is waiting. */
  readonly idleHoldMs: Millis;
  /** The path of the state file; undefined for the default. */
  readonly stateFile: string | undefined;
  /** The address to bind; by default the node's address in the file. */
  readonly listen?: Address | undefined;
  /**
   * Names of machines that are permanently gone, and that the file no longer lists at the same
   * address.
   */
  readonly deadNames?: readonly string[] | undefined;
  /** The options with which a command in another terminal reaches this node. */
  readonly clientArgs?: readonly string[];
  /** Whether this node hands its address over to a permanent node on request. */
  readonly isTemporary?: boolean;
  /** Authenticates peers; by default all are admitted. */
  readonly authenticator?: Authenticator | undefined;
  readonly socketOptions?: SocketOptions | undefined;
  /** Called once the node has started. */
  readonly onListening?: (address: Address) => void;
  /**
   * Called repeatedly while this node has no quorum, and a machine has the same list but another
   * lease. `hasQuorum` is whether that machine is known to have one.
   */
  readonly onOtherLease?: (leaseMs: Millis, hasQuorum: boolean) => void;
  /** Called for each event, after the node has handled it. */
  readonly onEvent: (event: RingHostEvent) => void;
}

export type RingHostEvent =
  /** The token has arrived. `value` is its sequence number, as in the JSON output. */
  | { readonly type: "token"; readonly value: number; readonly epoch: number }
  | { readonly type: "view"; readonly number: number; readonly members: readonly string[] }
  | ({ readonly type: "quorum" } & QuorumReport)
  /** The lock's holder as last seen by this node; null if the lock is free, or if `isUnknown`. */
  | {
    readonly type: "holder";
    readonly name: string | null;
    readonly fence: number | null;
    readonly isUnknown?: boolean;
  }
  /** A problem that doesn't stop the node. */
  | {
    readonly type: "warning";
    readonly reason: string;
    /** Whether the node is only waiting for the others to be started. */
    readonly isStartWait?: boolean;
  };

/** A node's status and counters. */
export interface RingStats extends RingNodeStatus, DatagramCounts {
  /** How many local requests were granted, and their total waiting time. */
  readonly grants: number;
  readonly waitedMs: Millis;
  readonly blockReason: BlockReason | null;
}

/** How often to check whether the machine has slept. */
const SLEEP_CHECK_INTERVAL_MS: Millis = 100;

/** Bounds the memory for warnings that are printed only once. */
const MAX_WARNINGS = 256;

/** The list IDs of the node's file, which local clients send, and of its canonical form. */
interface ListIds {
  readonly file: number;
  readonly canonical: number;
}

export class TokenRingHost implements TokenRingOutbox, LockProvider {
  readonly #options: TokenRingHostOptions;
  readonly #socket: DatagramSocket;
  readonly #listIds: ListIds;
  readonly #listExchange: ListExchange;
  readonly #destinations: RingDestinations;
  readonly #tokenLink: RingTokenLink;
  readonly #voteFile: RingVoteFile;
  readonly #fileLock: DisposableStack;
  readonly #diagnosis: RingDiagnosis;
  readonly #ring: TokenRing;
  readonly #udpMonitor: UdpMonitor;
  readonly #leaveFinished = Promise.withResolvers<void>();
  readonly #failure = Promise.withResolvers<never>();
  readonly #callbacks = new CallbackQueue();
  readonly #requests = new LockRequests(this.#callbacks);
  readonly #acks = new DelayedAcks((to, ack) => this.#transmit(to, ack));
  #holder: { readonly node: ProcessId; readonly fence: number } | null = null;
  #startQuorum: StartQuorum;
  readonly #warnings = new Set<string>();
  /** When the last message arrived. */
  #lastMessageAt: Millis = -Infinity;
  readonly #sleepDetector = new SleepDetector();
  #sleepCheckAt: Millis = -Infinity;
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  #isClosed = false;
  #hasFailedToRecordExit = false;

  /** The number of malformed datagrams. */
  malformed = 0;

  /**
   * Binds the node's address and starts the node, after waiting for an earlier process's promises
   * to expire.
   *
   * @throws {Error} with a one-line message that names the address or the file, if either is
   * unavailable. The cause is a `Deno.errors.AddrInUse` if another process is using the address.
   */
  static async open(options: TokenRingHostOptions): Promise<TokenRingHost> {
    const { machines, self, leaseMs, stateFile } = options;
    const { name, address } = machines[self]!;
    const { ring, list, group: file } = await identifyRing(machines, leaseMs);
    const { group: canonical } = await identifyRing(canonicalize(machines), leaseMs);
    let host: TokenRingHost | null = null;
    const socket = await DatagramSocket.open(
      listedListenAddress(address, options.listen),
      {
        receive: (bytes, from) => host?.receive(bytes, from),
        endTurn: () => host?.endTurn(),
        needsTurn: () => host?.needsTurn() ?? false,
      },
      options.authenticator,
      options.socketOptions,
    );
    const fileLock = new DisposableStack();
    try {
      requireVerifiableAddress(name, socket.foreignAddress, machines);
      const boundAddress = formatAddress(socket.address);
      const path = stateFile ?? defaultVotePath(list, name);
      const lock = fileLock.use(new VoteFileLock(path, name));
      const lines = toMachineLines(machines);
      const owner = { list, ring, lines, boundAddress, node: name, self, leaseMs, lock };
      const voteFile = stateFile === undefined
        ? await RingVoteFile.openDefault(owner, path)
        : await RingVoteFile.open(path, owner);
      const warn = (reason: string) => options.onEvent({ type: "warning", reason });
      if (voteFile.warning !== null) warn(voteFile.warning);
      await voteFile.waitForLongerLease(warn);
      host = new this(options, { file, canonical }, socket, voteFile, fileLock);
      const deadNamesWarning = host.#diagnosis.describeIgnoredDeadNames(options.deadNames ?? []);
      if (deadNamesWarning !== null) warn(deadNamesWarning);
      options.onListening?.(socket.address);
      socket.scheduleTurn();
      return host;
    } catch (error) {
      fileLock.dispose();
      await socket.close();
      throw error;
    }
  }

  protected constructor(
    options: TokenRingHostOptions,
    listIds: ListIds,
    socket: DatagramSocket,
    voteFile: RingVoteFile,
    fileLock: DisposableStack,
  ) {
    const incarnation = newIncarnation();
    const { machines, self, next, leaseMs, idleHoldMs } = options;
    const { vote, quarantineMs } = voteFile;
    const warn = (reason: string) => {
      if (!this.#isClosed) this.#emit({ type: "warning", reason });
    };
    this.#options = options;
    this.#listIds = listIds;
    this.#socket = socket;
    this.#voteFile = voteFile;
    this.#fileLock = fileLock;
    this.#startQuorum = options.startQuorum ?? "all";
    this.#destinations = new RingDestinations(machines, socket);
    this.#listExchange = new ListExchange({
      self,
      names: machines.map(({ name }) => name),
      machines: canonicalize(machines),
      leaseMs,
      group: listIds.canonical,
      hasHost: (host) => this.isMachineHost(host),
      now: () => performance.now(),
      computeListId: (config, onId) => {
        void identifyRing(config.machines, config.leaseMs).then(({ group }) => onId(group));
      },
      describeDifferences: (config) => describeDifferences(config, { machines, leaseMs }),
      send: (bytes, { host: hostname, port }) => {
        if (!this.#isClosed) socket.send(bytes, { transport: "udp", hostname, port });
      },
      warn,
      phase: () => this.#ring.phase,
      onOtherList: (sender, config, phase) => this.#receiveOtherList(sender, config, phase),
      onOtherVersion: (from) => this.#reportOtherVersion(from),
    });
    this.#tokenLink = new RingTokenLink(
      this.name,
      machines,
      this.#listExchange.codec,
      options.authenticator,
    );
    this.#failure.promise.catch(() => {}); // Callers that await `failed` still get the error.
    this.#ring = new TokenRing(
      {
        self,
        size: machines.length,
        incarnation,
        next,
        leaseMs,
        idleHoldMs,
        vote,
        isQuarantined: quarantineMs > 0,
        fenceLimit: voteFile.fenceLimit,
        startQuorum: this.#startQuorum,
        history: {
          lines: machines.flatMap((machine) => toMachineLines([machine])),
          state: voteFile.listState,
          deadNames: options.deadNames ?? [],
          unixTimeMs: Date.now,
        },
      },
      this,
      new Random([incarnation, self]),
      performance.now(),
    );
    const peers = machines.map(({ name, address }) => ({ name, ...address }));
    this.#udpMonitor = new UdpMonitor(socket, {
      self: machines[self]!.address,
      listAwaited: () => peers.filter((_, node) => this.#ring.isAwaited(node)),
      onWarning: (reason) => this.#reportObstacle(explainSilence(reason)),
    });
    this.#diagnosis = new RingDiagnosis(
      { ...options, startQuorum: () => this.#startQuorum },
      this.#ring,
      this.#udpMonitor,
    );
  }

  get address(): Address {
    return this.#socket.address;
  }

  get name(): string {
    return this.#nodeName(this.#options.self);
  }

  /** Returns whether a machine in the file has this IP address. */
  isMachineHost(host: string): boolean {
    return this.#destinations.hasHost(host);
  }

  /**
   * Describes how this node's configuration differs from a client's. The client's configuration is
   * given by its list ID, and optionally also in full. Returns null if the two match.
   */
  describeMismatch(listId: number, clientConfig?: RingConfig): string | null {
    if (listId === this.#listIds.file || listId === this.#listIds.canonical) return null;
    return clientConfig === undefined
      ? "it has another machines file, or another --lease"
      : describeDifferences(this.#options, clientConfig);
  }

  /** Whether a local client holds the lock. */
  get isHolding(): boolean {
    return this.#requests.isGranted;
  }

  /** Whether another node holds or awaits the lock. */
  get isNeeded(): boolean {
    return this.#ring.isNeeded(performance.now());
  }

  /** Whether a token is known to exist or has been requested. */
  get isStarted(): boolean {
    return this.#ring.isStarted;
  }

  /** Whether the node still waits for a start, so that the command `start` may have an effect. */
  get expectsStart(): boolean {
    return this.#ring.listWait !== null;
  }

  /** Rejects if the node can't store its vote. The node then stops sending. */
  get failed(): Promise<never> {
    return this.#failure.promise;
  }

  get status(): RingNodeStatus {
    const { isStarted, epoch, sequence, view, hasQuorum } = this.#ring.status;
    const waitsFor = this.#diagnosis.obstacle;
    const reachable = this.#diagnosis.reachableNodes;
    const members = view.members.filter(({ node }) => reachable.includes(node));
    return {
      node: this.name,
      isStarted,
      epoch,
      value: sequence,
      view: this.#memberNames({ ...view, members }),
      holder: this.#holder === null ? null : this.#nodeName(this.#holder.node),
      fence: this.#holder?.fence ?? null,
      hasQuorum,
      reached: this.#diagnosis.reachableCount,
      machines: this.#options.machines.length,
      waiting: this.#requests.waitingCount,
      malformed: this.malformed,
      isTemporary: this.#options.isTemporary ?? false,
      leaseMs: this.#options.leaseMs,
      startQuorum: this.#startQuorum,
      ...(waitsFor && { waitsFor }),
      refused: this.#options.authenticator?.refusalCounts,
      udp: this.#socket.status,
    };
  }

  get stats(): RingStats {
    return {
      ...this.status,
      ...this.#socket.counts,
      ...this.#requests.counts,
      blockReason: this.#diagnosis.blockReason,
    };
  }

  /** Requests the creation of a token. Does nothing if one exists. */
  start(): void {
    this.#applyInput(() => this.#ring.start(this.#now()));
  }

  /** Declares machines of earlier lists dead, and starts the ring. Returns the client's reply. */
  declareDead(names: readonly string[]): RingReply {
    if (!this.expectsStart) {
      return { type: "done", story: "this node isn't waiting for any machine", fence: null };
    }
    const reason = this.#diagnosis.describeIgnoredDeadNames(names);
    if (reason !== null) return { type: "error", reason };
    this.#applyInput(() => this.#ring.declareDead(names, this.#now()));
    this.start();
    const summary = "those machines count as gone once their lease has expired";
    return { type: "done", story: summary, fence: null };
  }

  /** Chooses the machines that a start of the ring needs. Does nothing if it has been started. */
  setStartQuorum(startQuorum: StartQuorum): void {
    this.#startQuorum = startQuorum;
    this.#applyInput(() => this.#ring.setStartQuorum(startQuorum, this.#now()));
  }

  lock(listener: LockListener): LockHandle {
    const request = this.#requests.add(listener);
    this.#applyInput(() => this.#ring.lock(request, this.#now(), listener.isGuarded));
    this.#notifyWaiter(listener, request);
    return { unlock: () => Promise.resolve(this.#unlock(request)) };
  }

  /**
   * Leaves the ring: passes the token on immediately and cancels all requests. Resolves once no
   * other node depends on this node, or after a short timeout.
   */
  async leave(): Promise<void> {
    if (!this.#isClosed) {
      this.#requests.cancelAll();
      this.#applyInput(() => this.#ring.leave(this.#now()));
      await Promise.race([this.#leaveFinished.promise, this.failed.catch(() => {})]);
      this.#recordExit();
    }
    await this.close();
  }

  /**
   * Whether writing the state file failed when the node left. The next process then has to wait for
   * one lease duration.
   */
  get hasFailedToRecordExit(): boolean {
    return this.#hasFailedToRecordExit;
  }

  /** Stops immediately, as if killed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.stop();
    this.#udpMonitor.close();
    this.#acks.close();
    this.#tokenLink.close();
    // Release the file before the port: the next process needs both.
    this.#fileLock.dispose();
    await this.#socket.close();
  }

  receive(bytes: Uint8Array, from: Deno.NetAddr): void {
    if (this.#isClosed) return;
    const decoded = this.#listExchange.decode(bytes, from);
    if (decoded === "malformed") this.malformed++;
    else if (decoded !== null) this.#dispatch(decoded);
  }

  /** Handles a message received over TCP. Returns whether it was valid. */
  receiveFrame(bytes: Uint8Array): boolean {
    if (this.#isClosed) return false;
    const decoded = this.#listExchange.decode(bytes);
    if (decoded === null || decoded === "malformed") {
      this.malformed++;
      return false;
    }
    this.#dispatch(decoded);
    if (this.needsTurn()) this.#socket.scheduleTurn();
    return true;
  }

  /**
   * Returns whether the protocol's deadline is earlier than the timer. A turn is one batch of input
   * from the event loop.
   */
  needsTurn(): boolean {
    return this.#ring.deadline < this.#timer.at;
  }

  /** Runs the work that is due, and sets the timer for the next deadline. */
  endTurn(): void {
    if (this.#isClosed) return;
    const now = this.#now();
    if (this.#ring.deadline <= now) {
      this.#ring.tick(now);
      if (this.#holder !== null) this.#refreshHolder();
      this.#callbacks.runAll();
    }
    const wait = this.#diagnosis.takeLongWait(now);
    if (wait !== null) this.#reportObstacle(wait, !this.#ring.isChangingList);
    this.#scheduleNextTurn(now);
  }

  // --- TokenRingOutbox

  send(to: ProcessId, message: RingMessage): void {
    if (this.#isClosed) return;
    if (message.type === "ack") this.#acks.add(to, message, this.#lastMessageAt);
    else this.#transmit(to, message);
  }

  storeVote(vote: Vote): void {
    this.#persist(() => this.#voteFile.store(vote));
  }

  storeFenceLimit(fenceLimit: number): void {
    this.#persist(() => this.#voteFile.storeFenceLimit(fenceLimit));
  }

  storeListState(state: ListState): void {
    this.#persist(() => this.#voteFile.storeListState(state));
  }

  tokenArrived({ epoch, sequence }: Token): void {
    this.#setHolder(null);
    this.#emitLater({ type: "token", value: sequence, epoch });
  }

  viewChanged(view: RingView): void {
    this.#emitLater({ type: "view", number: view.number, members: this.#memberNames(view) });
    const contradiction = this.#diagnosis.describeOverruledSuccessors(view);
    if (contradiction !== null) this.#warnOnce(contradiction);
  }

  quorumChanged(hasQuorum: boolean, reached: number): void {
    const machines = this.#options.machines.length;
    reached = this.#diagnosis.countAtQuorumChange(reached, hasQuorum);
    const waitsFor = this.#diagnosis.waitDescription;
    this.#emitLater({ type: "quorum", hasQuorum, reached, machines, waitsFor });
    this.#requests.notifyQuorum({
      hasQuorum,
      reached,
      machines,
      waitsFor: this.#diagnosis.obstacle,
    });
  }

  granted(request: LockRequestId, fence: number, leaseUntil: Millis): void {
    this.#setHolder({ node: this.#options.self, fence });
    this.#requests.notifyGranted(request, fence, leaseUntil, this.name);
  }

  extended(request: LockRequestId, leaseUntil: Millis): void {
    this.#requests.notifyExtended(request, leaseUntil);
  }

  lost(request: LockRequestId): void {
    this.#setHolder(null, true);
    this.#requests.notifyLost(request, "the lease has expired: no majority extended it");
  }

  busy(holder: ProcessId, fence: number): void {
    this.#requests.notifyBusy(this.#nodeName(holder), fence);
  }

  left(): void {
    this.#leaveFinished.resolve();
  }

  // --- locks

  #unlock(request: LockRequestId): void {
    const wasHolder = this.#requests.remove(request);
    if (wasHolder === null) return;
    if (wasHolder) this.#setHolder(null);
    this.#applyInput(() => this.#ring.unlock(request, this.#now()));
  }

  /** Notifies the listener of a new request about what is blocking the request. */
  #notifyWaiter(listener: LockListener, request: LockRequestId): void {
    if (!this.#requests.isWaiting(request)) return;
    if (this.#ring.status.hasQuorum === false) listener.quorum(this.#diagnosis.noQuorumReport);
    else if (this.#holder?.node === this.#options.self) {
      listener.busy(this.name, this.#holder.fence);
    }
  }

  /** Warns the node's user, and the clients in other processes that wait for the lock. */
  #reportObstacle(reason: string, isStartWait = false): void {
    this.#emit({ type: "warning", reason, ...(isStartWait && { isStartWait }) });
    if (this.#ring.status.hasQuorum !== false) return;
    this.#applyInput(() => this.#requests.notifyQuorum(this.#diagnosis.noQuorumReport));
  }

  /** Updates the lock's holder after another node's heartbeat, or its absence. */
  #refreshHolder(): void {
    const { owner, fence } = this.#ring.status;
    if (owner === this.#options.self) return;
    this.#setHolder(
      owner === null || fence === null ? null : { node: owner, fence },
      owner === null,
    );
  }

  #setHolder(
    holder: { readonly node: ProcessId; readonly fence: number } | null,
    isUnknown = false,
  ): void {
    if (holder?.fence === this.#holder?.fence) return;
    this.#holder = holder;
    const name = holder === null ? null : this.#nodeName(holder.node);
    this.#emitLater({ type: "holder", name, fence: holder?.fence ?? null, isUnknown });
  }

  // --- turns

  /** Feeds the protocol an input other than a datagram. */
  #applyInput(input: () => void): void {
    if (this.#isClosed) return;
    input();
    this.#callbacks.runAll();
    if (this.needsTurn() || this.#ring.listWait !== null) this.#socket.scheduleTurn();
  }

  #emit(event: RingHostEvent): void {
    this.#options.onEvent(event);
  }

  #warnOnce(reason: string): void {
    if (this.#warnings.has(reason) || this.#warnings.size >= MAX_WARNINGS) return;
    this.#warnings.add(reason);
    this.#emitLater({ type: "warning", reason });
  }

  #emitLater(event: RingHostEvent): void {
    this.#callbacks.add(() => this.#emit(event));
  }

  /** Returns the current time, after notifying the protocol if the machine has slept. */
  #now(): Millis {
    const now = performance.now();
    // While no lease is needed, an occasional check is enough, which keeps token passing fast.
    if (this.#requests.isEmpty && now < this.#sleepCheckAt) return now;
    this.#sleepCheckAt = now + SLEEP_CHECK_INTERVAL_MS;
    const sleptMs = this.#sleepDetector.sleptMs();
    if (sleptMs > 0) this.#ring.slept(sleptMs, now);
    return now;
  }

  /**
   * Sets the node's only timer. Firing early is harmless, because the deadline is checked again.
   */
  #scheduleNextTurn(now: Millis): void {
    const at = this.#ring.deadline;
    if (at <= now) this.#socket.scheduleTurn();
    else this.#timer.set(at, now);
  }

  // --- network and disk

  #dispatch({ from, message }: RingDatagram): void {
    const now = this.#now();
    this.#lastMessageAt = now;
    this.#diagnosis.activity.recordMessage(from, now);
    this.#ring.receive(from, message, now);
    if (message.type === "renew") this.#refreshHolder();
    this.#callbacks.runAll();
  }

  #receiveOtherList(sender: RingMachine, config: RingConfig, phase: RingPhase): void {
    const { leaseMs, onOtherLease } = this.#options;
    this.#diagnosis.activity.recordMismatch(sender.name, config, performance.now());
    const lines = toMachineLines(config.machines);
    this.#applyInput(() => this.#ring.onOtherList(lines, config.leaseMs, phase, this.#now()));
    if (onOtherLease === undefined || this.#ring.status.hasQuorum) return;
    const hasSameMachines = describeDifferences({ ...config, leaseMs }, this.#options) === null;
    if (hasSameMachines) onOtherLease(config.leaseMs, phase === "quorum");
  }

  #reportOtherVersion(from: Address): void {
    const reason = `the node at ${formatAddress(from)} runs another version of mpcomm, which ` +
      "can't share a ring with this one: install the same version on all machines";
    this.#diagnosis.activity.recordOtherVersion(reason, performance.now());
    this.#applyInput(() => this.#warnOnce(reason));
  }

  #transmit(to: ProcessId, message: RingMessage): void {
    if (message.type === "token" && this.#tokenLink.send(to, message)) return;
    for (const destination of this.#destinations.resolve(to)) {
      this.#socket.send(this.#listExchange.codec.encode(message), destination);
    }
  }

  #persist(store: () => void): void {
    if (this.#isClosed) return;
    try {
      store();
    } catch (error) {
      // Further promises could be forgotten after a restart, so stop sending.
      this.#isClosed = true;
      this.#callbacks.add(() => this.#failure.reject(error));
    }
  }

  #recordExit(): void {
    if (this.#isClosed) return;
    this.#acks.flush();
    const { supportsUntil } = this.#ring.status;
    try {
      this.#voteFile.recordExit(supportsUntil - performance.now());
    } catch (error) {
      this.#hasFailedToRecordExit = true;
      this.#emit({ type: "warning", reason: (error as Error).message });
    }
  }

  #memberNames({ members }: RingView): string[] {
    return nodeNames(this.#options.machines, members.map(({ node }) => node));
  }

  #nodeName(node: ProcessId): string {
    return this.#options.machines[node]!.name;
  }
}
