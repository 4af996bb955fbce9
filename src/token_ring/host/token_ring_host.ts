/**
 * A node of a token ring: the protocol, on a real socket, a real clock and a real disk.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { Random } from "../../core/protocol/random.ts";
import type { RingMessage, RingView, Token, Vote } from "../protocol/messages.ts";
import type { LockRequest, TokenRingOutbox } from "../protocol/outbox.ts";
import { TokenRing } from "../protocol/token_ring.ts";
import type { RingNodeStatus } from "../wire/ring_control_messages.ts";
import type { RingTerms } from "../wire/ring_lists.ts";
import type { RingDatagram } from "../wire/ring_templates.ts";
import { type Address, formatAddress } from "../../core/protocol/address.ts";
import { type DatagramCounts, DatagramSocket } from "../../core/host/datagram_socket.ts";
import { NewsQueue } from "../../core/host/news_queue.ts";
import { LockWishes } from "./lock_wishes.ts";
import { RingAcks } from "./ring_acks.ts";
import type { Door } from "../../core/host/door.ts";
import type { Lockable, LockHandle, LockListener } from "./ring_lock.ts";
import { differencesOf } from "./ring_differences.ts";
import { ListNames } from "./list_names.ts";
import { RingLists } from "./ring_lists.ts";
import { RingTokenLink } from "./ring_token_link.ts";
import { SleepWatch } from "./sleep_watch.ts";
import { RingVoteFile, usualVotePath } from "./ring_vote_file.ts";
import { VoteFileLock } from "./vote_file_lock.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";
import {
  identifyRing,
  namesOf,
  newIncarnation,
  RingDestinations,
  type RingMachine,
} from "./ring_machines.ts";

/** How a node takes part. */
export interface TokenRingHostOptions {
  /** The lines of the machines file, which lists the same machines on all nodes. */
  readonly machines: readonly RingMachine[];
  /** Its own line, from 0. */
  readonly self: ProcessId;
  /** The node to pass the token to; null for the next in the file. */
  readonly next: ProcessId | null;
  /** How long a lease lasts, the same on all nodes. */
  readonly leaseMs: Millis;
  /** How long the token rests at each node while nobody waits. */
  readonly paceMs: Millis;
  /** The file of its vote; undefined for the default. */
  readonly stateFile: string | undefined;
  /** The address to bind; by default its own in the file. */
  readonly listen?: Address | undefined;
  /** Names of machines that are gone for good, and are no longer listed with the same address. */
  readonly dead?: readonly string[] | undefined;
  /** Whether it gives its place to a node that is to stay. */
  readonly isTemporary?: boolean;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  /** Called for each event, after the node has handled it. */
  readonly onEvent: (event: RingEvent) => void;
}

/** What happens at a node. */
export type RingEvent =
  /** The token has come. */
  | { readonly type: "token"; readonly value: number; readonly epoch: number }
  /** The members changed. */
  | { readonly type: "view"; readonly number: number; readonly members: readonly string[] }
  /** Whether a majority answers. */
  | {
    readonly type: "quorum";
    readonly hasQuorum: boolean;
    readonly reached: number;
    readonly machines: number;
    /** Why the node takes no part in the ring yet, if that is the cause. */
    readonly waitsFor?: string | undefined;
  }
  /** Who has the lock, if anybody, as far as this node knows. */
  | { readonly type: "holder"; readonly name: string | null; readonly fence: number | null }
  /** Something is wrong, but the node can go on. */
  | { readonly type: "warning"; readonly reason: string };

/** A node's status, and what it has done so far. */
export interface RingFigures extends RingNodeStatus, DatagramCounts {
  /** How many requests here have got the lock, and how long they had waited in all. */
  readonly grants: number;
  readonly waitedMs: Millis;
}

/** How often to look whether the machine has slept. */
const SLEEP_LOOK_MS: Millis = 100;

/** A wait for a change of the list is reported once it has been the same for this long. */
const WAIT_TOLD_MS: Millis = 1000;

/** A new ring waits this long for machines that are silent. */
const SILENT_START_MS: Millis = 1000;

/** How often a node that waits for its previous list looks for the state files of stopped machines. */
const SWITCH_AGAIN_MS: Millis = 500;

/** If the ages of two rings differ by less than this, both stop: the delay of a datagram must not make
 * each take itself for the older one. */
const SAME_AGE_MS: Millis = 250;

/** A node that takes part until it leaves. */
export class TokenRingHost implements TokenRingOutbox, Lockable {
  readonly #options: TokenRingHostOptions;
  readonly #socket: DatagramSocket;
  readonly #lists: RingLists;
  readonly #destinations: RingDestinations;
  readonly #tokenLink: RingTokenLink;
  readonly #voteFile: RingVoteFile;
  readonly #fileLock: DisposableStack;
  readonly #names: ListNames;
  /** What it waits for after a change of the list, since when, and whether the user knows. */
  #wait: { readonly text: string; readonly since: Millis; isTold: boolean } | null = null;
  /** When to look for stopped machines next; Infinity while it does. */
  #switchAt: Millis = 0;
  /** When it first had a quorum. */
  #quorumSince: Millis | null = null;
  /** Whether this is its first use of the list, and nobody has told it to start. */
  #isNewList: boolean;
  readonly #ring: TokenRing;
  readonly #left = Promise.withResolvers<void>();
  readonly #failed = Promise.withResolvers<never>();
  readonly #news = new NewsQueue();
  readonly #wishes = new LockWishes(this.#news);
  readonly #acks = new RingAcks((to, ack) => this.#transmit(to, ack));
  #holder: { readonly node: ProcessId; readonly fence: number } | null = null;
  #reached = 1;
  /** When the last message came. */
  #receivedAt: Millis = -Infinity;
  readonly #sleep = new SleepWatch();
  #sleepLookAt: Millis = -Infinity;
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  #isClosed = false;
  #isEndUnsaved = false;

  /** Malformed datagrams. */
  malformed = 0;

  /**
   * Takes the node's address and begins. Waits out what an earlier process of it has promised.
   *
   * @throws {Error} in one line that names the address or the file, if it is unavailable. The cause
   * is a `Deno.errors.AddrInUse` if another process has the address.
   */
  static async open(options: TokenRingHostOptions): Promise<TokenRingHost> {
    const { machines, self, leaseMs, stateFile } = options;
    const { name, address } = machines[self]!;
    const { ring, list, group } = await identifyRing(machines, leaseMs);
    let host: TokenRingHost | null = null;
    const socket = await DatagramSocket.open(options.listen ?? address, {
      receive: (bytes, from) => host?.receive(bytes, from),
      endTurn: () => host?.endTurn(),
      needsTurn: () => host?.needsTurn() ?? false,
    }, options.door);
    const fileLock = new DisposableStack();
    try {
      const bound = formatAddress(socket.address);
      const path = stateFile ?? usualVotePath(list, name);
      const lock = fileLock.use(new VoteFileLock(path, name));
      const owner = { list, ring, machines, bound, node: name, self, leaseMs, lock };
      const voteFile = stateFile === undefined
        ? await RingVoteFile.openUsual(owner, path)
        : await RingVoteFile.open(path, owner);
      const warn = (reason: string) => options.onEvent({ type: "warning", reason });
      if (voteFile.warning !== null) warn(voteFile.warning);
      await voteFile.untilWithinLease(warn);
      host = new this(options, group, socket, voteFile, fileLock);
      const ignored = host.#names.ignoredDead(options.dead ?? []);
      if (ignored !== null) warn(ignored);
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
    group: number,
    socket: DatagramSocket,
    voteFile: RingVoteFile,
    fileLock: DisposableStack,
  ) {
    const incarnation = newIncarnation();
    const { machines, self, next, leaseMs, paceMs } = options;
    const { vote, quarantineMs } = voteFile;
    this.#options = options;
    this.#socket = socket;
    this.#voteFile = voteFile;
    this.#fileLock = fileLock;
    this.#names = new ListNames(machines, voteFile.lists);
    this.#isNewList = !voteFile.lists.isUsed || voteFile.lists.previous.length > 0;
    this.#destinations = new RingDestinations(machines, socket);
    this.#lists = new RingLists({
      self,
      machines,
      leaseMs,
      group,
      isSealed: (options.door?.seal ?? null) !== null,
      destinations: this.#destinations,
      send: (bytes, { host: hostname, port }) => {
        if (!this.#isClosed) socket.send(bytes, { transport: "udp", hostname, port });
      },
      receive: (bytes, { host: hostname, port }) => {
        this.receive(bytes, { transport: "udp", hostname, port });
        if (this.needsTurn()) socket.scheduleTurn();
      },
      warn: (reason) => {
        if (!this.#isClosed) this.#tell({ type: "warning", reason });
      },
      ageMs: () => this.#ring.status.hasQuorum && this.#ring.listWait === null ? this.#ageMs : null,
      sawOtherList: (sender, list, ageMs) => {
        const other = this.#names.learn(sender, list);
        if (other === null) return;
        const isOlder = ageMs !== undefined && ageMs + SAME_AGE_MS > this.#ageMs;
        this.#do(() => {
          if (isOlder) this.#ring.sawOlderRing(other.sender, other.list, this.#now());
          else this.#ring.sawOtherList(other.sender, other.list, this.#now());
        });
      },
    });
    this.#tokenLink = new RingTokenLink(this.name, machines, this.#lists, options.door);
    this.#failed.promise.catch(() => {}); // Those who await it are told.
    this.#ring = new TokenRing(
      {
        self,
        size: machines.length,
        incarnation,
        next,
        leaseMs,
        paceMs,
        vote,
        isQuarantined: quarantineMs > 0,
        silentStartMs: SILENT_START_MS,
        otherFloor: voteFile.otherFloor,
        history: this.#names.history(options.dead ?? []),
      },
      this,
      new Random([incarnation, self]),
      performance.now(),
    );
  }

  /** Where it is. */
  get address(): Address {
    return this.#socket.address;
  }

  /** The node's name. */
  get name(): string {
    return this.#nameOf(this.#options.self);
  }

  /** What went through its socket. */
  get counts(): Readonly<DatagramCounts> {
    return this.#socket.counts;
  }

  /** Whether a machine in the file has this address. */
  isMachine(host: string): boolean {
    return this.#destinations.isHost(host);
  }

  /** Says how its ring differs from that of a client, which names its list and may say what is
   * in it; null if it is the same. */
  differsFrom(group: number, theirs?: RingTerms): string | null {
    if (this.#lists.knows(group)) return null;
    return theirs === undefined
      ? "it has another machines file, or another --lease"
      : differencesOf(this.#options, theirs);
  }

  /** Whether somebody here has the lock. */
  get isHolding(): boolean {
    return this.#wishes.isGranted;
  }

  /** Whether a token is known to exist, or is to be made. */
  get isStarted(): boolean {
    return this.#ring.status.isStarted;
  }

  /** Whether `start` is in order although the ring continues by itself: the machines have changed. */
  get expectsStart(): boolean {
    return this.#isNewList && this.#voteFile.lists.floor > 0;
  }

  /** Rejects when the node can't go on, as it can't store its vote; it is then silent. */
  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  /** Its status. */
  get status(): RingNodeStatus {
    const { isStarted, epoch, sequence, view, hasQuorum } = this.#ring.status;
    const waitsFor = this.#waitsFor;
    return {
      node: this.name,
      isStarted,
      epoch,
      value: sequence,
      view: this.#membersOf(view),
      holder: this.#holder === null ? null : this.#nameOf(this.#holder.node),
      fence: this.#holder?.fence ?? null,
      hasQuorum,
      reached: this.#reached,
      machines: this.#options.machines.length,
      waiting: this.#wishes.waiting,
      malformed: this.malformed,
      isTemporary: this.#options.isTemporary ?? false,
      ...(waitsFor && { waitsFor }),
      refused: this.#options.door?.refused,
    };
  }

  /** The same, and what it has done so far. */
  get figures(): RingFigures {
    return { ...this.status, ...this.counts, ...this.#wishes.counts };
  }

  /** Asks for a token. If there is one already, nothing happens. */
  start(): void {
    this.#isNewList = false;
    this.#do(() => this.#ring.start(this.#now()));
  }

  /** Requests it. */
  lock(listener: LockListener): LockHandle {
    const request = this.#wishes.add(listener);
    this.#do(() => this.#ring.lock(request, this.#now()));
    this.#tellWaiter(listener, request);
    return this.#handleOf(request);
  }

  /** Leaves the ring: passes the token on at once, and ends all requests. Resolves when nobody
   * relies on the node any more, or after a short while. */
  async leave(): Promise<void> {
    if (!this.#isClosed) {
      this.#wishes.endAll();
      this.#do(() => this.#ring.leave(this.#now()));
      await Promise.race([this.#left.promise, this.failed.catch(() => {})]);
      this.#noteEnd();
    }
    await this.close();
  }

  /** Whether the vote file couldn't be written on leaving, so that the next start waits a lease. */
  get isEndUnsaved(): boolean {
    return this.#isEndUnsaved;
  }

  /** Ends at once, as if killed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.stop();
    this.#acks.close();
    this.#tokenLink.close();
    // Before the port is free: the next process needs both.
    this.#fileLock.dispose();
    await this.#socket.close();
  }

  /** Handles a datagram. */
  receive(bytes: Uint8Array, from: Deno.NetAddr): void {
    if (this.#isClosed) return;
    const reading = this.#lists.decode(bytes, from);
    if (reading === "malformed") this.malformed++;
    else if (reading !== null) this.#take(reading);
  }

  /** Handles a message that came over a connection. Returns whether it made sense. */
  receiveFrame(bytes: Uint8Array): boolean {
    if (this.#isClosed) return false;
    const reading = this.#lists.decode(bytes);
    if (reading === null || reading === "malformed") {
      this.malformed++;
      return false;
    }
    this.#take(reading);
    if (this.needsTurn()) this.#socket.scheduleTurn();
    return true;
  }

  /** Whether the timer would be too late. */
  needsTurn(): boolean {
    return this.#ring.deadline < this.#timer.at;
  }

  /** Does what is due, and sets the timer for the rest. */
  endTurn(): void {
    if (this.#isClosed) return;
    const now = this.#now();
    if (this.#ring.deadline <= now) {
      this.#ring.tick(now);
      this.#news.tellAll();
    }
    this.#followWait(now);
    if (now >= this.#switchAt && this.#needsStopped) void this.#switchStopped();
    this.#schedule(now);
  }

  // --- TokenRingOutbox

  send(to: ProcessId, message: RingMessage): void {
    if (this.#isClosed) return;
    if (message.type === "ack") this.#acks.add(to, message, this.#receivedAt);
    else this.#transmit(to, message);
  }

  store(vote: Vote): void {
    this.#write(() => this.#voteFile.store(vote));
  }

  storeList(floor: number, isComplete: boolean): void {
    this.#write(() => this.#voteFile.storeList(floor, isComplete));
  }

  arrived({ epoch, sequence }: Token): void {
    this.#hold(null);
    this.#tellLater({ type: "token", value: sequence, epoch });
  }

  viewed(view: RingView): void {
    this.#tellLater({ type: "view", number: view.number, members: this.#membersOf(view) });
  }

  quorum(hasQuorum: boolean, reached: number): void {
    const machines = this.#options.machines.length;
    const needed = Math.floor(machines / 2) + 1;
    // A node heard a moment ago may be about to leave.
    reached = hasQuorum ? Math.max(reached, needed) : Math.min(reached, needed - 1);
    this.#reached = reached;
    if (hasQuorum) this.#quorumSince ??= performance.now();
    const waitsFor = this.#waitsFor;
    this.#tellLater({ type: "quorum", hasQuorum, reached, machines, waitsFor });
    this.#wishes.quorum(hasQuorum, reached, machines, waitsFor);
  }

  granted(request: LockRequest, fence: number, leaseUntil: Millis): void {
    this.#hold({ node: this.#options.self, fence });
    this.#wishes.granted(request, fence, leaseUntil, this.name);
  }

  extended(request: LockRequest, leaseUntil: Millis): void {
    this.#wishes.extended(request, leaseUntil);
  }

  lost(request: LockRequest): void {
    this.#hold(null);
    this.#wishes.lost(request, "the lease has expired: no majority extended it");
  }

  busy(holder: ProcessId, fence: number): void {
    this.#wishes.busy(this.#nameOf(holder), fence);
  }

  left(): void {
    this.#left.resolve();
  }

  // --- locks

  #handleOf(request: LockRequest): LockHandle {
    return {
      unlock: () => {
        this.#unlock(request);
        return Promise.resolve();
      },
    };
  }

  #unlock(request: LockRequest): void {
    const hadIt = this.#wishes.end(request);
    if (hadIt === null) return;
    if (hadIt) this.#hold(null);
    this.#do(() => this.#ring.unlock(request, this.#now()));
  }

  /** What a waiting user should know first. */
  #tellWaiter(listener: LockListener, request: LockRequest): void {
    const { hasQuorum } = this.#ring.status;
    const { machines, self } = this.#options;
    if (!this.#wishes.isWaiting(request)) return;
    if (hasQuorum === false) listener.quorum(false, this.#reached, machines.length, this.#waitsFor);
    else if (this.#holder?.node === self) listener.busy(this.name, this.#holder.fence);
  }

  /** Notices who has the lock elsewhere, from what its node just said. */
  #lookForHolder(): void {
    const { owner, fence } = this.#ring.status;
    if (owner === this.#options.self) return;
    this.#hold(owner === null || fence === null ? null : { node: owner, fence });
  }

  #hold(holder: { readonly node: ProcessId; readonly fence: number } | null): void {
    if (holder?.fence === this.#holder?.fence) return;
    this.#holder = holder;
    const name = holder === null ? null : this.#nameOf(holder.node);
    this.#tellLater({ type: "holder", name, fence: holder?.fence ?? null });
  }

  // --- changes of the list

  get #waitsFor(): string | undefined {
    const { listWait } = this.#ring;
    return listWait === null ? undefined : this.#names.describe(listWait);
  }

  get #ageMs(): Millis {
    return this.#quorumSince === null ? 0 : performance.now() - this.#quorumSince;
  }

  /** Other machines are only switched to a list that a majority runs with, not to a typing error. A
   * folder that `--state` names may have any files. */
  get #needsStopped(): boolean {
    return this.#ring.listWait !== null && this.#voteFile.lists.previous.length > 0 &&
      this.#ring.isListViable && this.#options.stateFile === undefined;
  }

  async #switchStopped(): Promise<void> {
    this.#switchAt = Infinity;
    try {
      for (const file of await this.#voteFile.switchStopped()) {
        this.#do(() => this.#ring.switched(this.#names.stopped(file), this.#now()));
      }
      this.#switchAt = performance.now() + SWITCH_AGAIN_MS;
    } catch (error) {
      // It doesn't try again. Its wait names the other ways out.
      if (!this.#isClosed) this.#tell({ type: "warning", reason: (error as Error).message });
    }
  }

  /** Tells the user what the node waits for, unless that is over soon. */
  #followWait(now: Millis): void {
    const text = this.#waitsFor;
    if (text !== this.#wait?.text) {
      this.#wait = text === undefined ? null : { text, since: now, isTold: false };
    }
    const wait = this.#wait;
    if (wait === null || wait.isTold || now < wait.since + WAIT_TOLD_MS) return;
    wait.isTold = true;
    this.#tell({ type: "warning", reason: wait.text });
  }

  // --- turns

  /** Gives the protocol an input other than a datagram. */
  #do(input: () => void): void {
    if (this.#isClosed) return;
    input();
    this.#news.tellAll();
    this.#socket.scheduleTurn();
  }

  #tell(event: RingEvent): void {
    this.#options.onEvent(event);
  }

  #tellLater(event: RingEvent): void {
    this.#news.add(() => this.#tell(event));
  }

  /** Reads the clock, and tells the protocol first if that stood still. */
  #now(): Millis {
    const now = performance.now();
    // While nobody needs a lease, now and then is enough for a token that flies.
    if (this.#wishes.isEmpty && now < this.#sleepLookAt) return now;
    this.#sleepLookAt = now + SLEEP_LOOK_MS;
    const sleptMs = this.#sleep.sleptMs();
    if (sleptMs > 0) this.#ring.slept(sleptMs, now);
    return now;
  }

  /** One timer for all. Firing too early does no harm: it checks again. */
  #schedule(now: Millis): void {
    const at = this.#ring.deadline;
    if (at <= now) this.#socket.scheduleTurn();
    else this.#timer.set(at, now);
  }

  // --- the network and the disk

  #take({ from, message }: RingDatagram): void {
    const now = this.#now();
    this.#receivedAt = now;
    this.#ring.receive(from, message, now);
    if (message.type === "renew") this.#lookForHolder();
    this.#news.tellAll();
  }

  #transmit(to: ProcessId, message: RingMessage): void {
    if (message.type === "token" && this.#tokenLink.send(to, message)) return;
    for (const destination of this.#destinations.of(to)) {
      this.#socket.send(this.#lists.of(to).encode(message), destination);
    }
  }

  #write(store: () => void): void {
    if (this.#isClosed) return;
    try {
      store();
    } catch (error) {
      // Anything it says from now on could be forgotten: so be silent.
      this.#isClosed = true;
      this.#news.add(() => this.#failed.reject(error));
    }
  }

  #noteEnd(): void {
    if (this.#isClosed) return;
    this.#acks.flush();
    const { supportsUntil } = this.#ring.status;
    try {
      this.#voteFile.end(supportsUntil - performance.now());
    } catch (error) {
      this.#isEndUnsaved = true;
      this.#tell({ type: "warning", reason: (error as Error).message });
    }
  }

  #membersOf({ members }: RingView): string[] {
    return namesOf(this.#options.machines, members.map(({ node }) => node));
  }

  #nameOf(node: ProcessId): string {
    return this.#options.machines[node]!.name;
  }
}
