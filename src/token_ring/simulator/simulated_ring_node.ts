/**
 * A machine of a simulated token ring: its clock, its disk, and the process that sometimes runs on
 * it: the real protocol behind the real codec.
 *
 * A crash or pause may strike between any two things that a process sends, stores or reports: the
 * rest is then never done, or done when the process resumes.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { SimulatedMachine } from "../../simulation/simulator/simulated_machine.ts";
import { afterListChange } from "../protocol/list_change.ts";
import {
  GRANTS_PER_EPOCH,
  type ListState,
  type RingMessage,
  type Vote,
} from "../protocol/messages.ts";
import type { LockRequest, TokenRingOutbox } from "../protocol/outbox.ts";
import { TokenRing } from "../protocol/token_ring.ts";
import type { RingNodeKnowledge } from "../history/ring_history.ts";
import { voteWithOtherNumbers } from "../protocol/acceptor.ts";
import { groupOf } from "../wire/ring_datagrams.ts";
import { RingLanguages } from "../wire/ring_languages.ts";
import type { RingDatagram } from "../wire/ring_templates.ts";
import type { RingMaker, SimulatedRing } from "./ring_simulation_options.ts";
import type { RingSimulation } from "./ring_simulation.ts";
import type { SimulatedLockUser } from "./simulated_lock_user.ts";

/** How many machines files there are that list all machines. */
export const FILES = 4;

/** One datagram in so many is written and read as over a socket, which takes longer than all the
 * rest. That is enough to see that nothing is sent that can't be read. */
const WRITTEN_EVERY = 16;

/** From a question to the sleep, less than any answer takes. */
const FALL_ASLEEP_MS: Millis = 0.01;

/** The others are taken to have this size. */
const USUAL_BYTES = 60;

/** A datagram on its way: its bytes, or what they would say in the numbers of a file. */
export type RingParcel = Uint8Array | (RingDatagram & { readonly file: number });

/** What a process keeps over restarts. */
interface Disk {
  vote: Vote;
  /** The machines file whose numbers it uses. */
  file: number;
  lists: ListState;
  /** On the machine's clock; Infinity while a process runs, and after one has crashed. */
  supportsUntil: Millis;
}

/** A machine. */
export class SimulatedRingNode extends SimulatedMachine<SimulatedRing, RingSimulation> {
  readonly #next: ProcessId | null;
  #languages: RingLanguages;
  readonly #disk: Disk = {
    vote: { epoch: 0, candidate: 0 },
    file: 0,
    lists: { previous: [], floor: 0, isUsed: false },
    supportsUntil: -Infinity,
  };
  /** The machines file of its next process, but for the order. */
  nextFile = 0;
  /** The files whose nodes its process knows to be in another ring. */
  #otherFiles = new Set<number>();
  /** The users of the lock here. */
  readonly users: SimulatedLockUser[] = [];
  #incarnation = 0;
  /** Who sent the latest datagram. */
  #passedBy: ProcessId | null = null;
  /** How many datagrams it has sent to nodes with the same file. */
  #sent = 0;
  /** Pauses that aren't over, besides the machine's sleep. */
  #pausesBegun = 0;
  /** What it was about to do when it was paused. */
  #stalled: (() => void)[] = [];
  /** How long it will sleep once it has asked for a lease; null if it won't. */
  #sleepsForMs: Millis | null = null;
  /** How much its clock has missed while the machine slept, and how much of that the process doesn't
   * know yet. */
  #missedMs: Millis = 0;
  #sleptMs: Millis = 0;
  /** What strikes after this many more steps; null if nothing will. */
  #strike: { steps: number; readonly hit: () => void } | null = null;

  constructor(world: RingSimulation, random: Random, self: ProcessId, next: ProcessId | null) {
    const { faults } = world.options;
    // Half of the clocks are as wrong as allowed.
    const isExtreme = random.chance(0.5);
    const drift = (isExtreme ? Math.sign(random.float() - 0.5) : random.between(-1, 1)) / 2;
    super(world, random, self, 1 + drift * faults.driftRate);
    this.#next = next;
    this.#languages = this.#languagesOf(0, self);
  }

  /** What the process knows; null if none runs. */
  get knowledge(): RingNodeKnowledge | null {
    if (this.process === null) return null;
    const { epoch, view, hasQuorum } = this.process.node.status;
    const members = view.members.map(({ node }) => this.machines[node]!);
    return { epoch, view: view.number, members, isCutOff: hasQuorum === false };
  }

  /** Whether it has the token, as far as it knows. */
  get isOwner(): boolean {
    const owner = this.process?.node.status.owner ?? null;
    return owner !== null && this.machines[owner] === this.self;
  }

  /** Whether a process runs, leaving or not. */
  get isRunning(): boolean {
    return this.process !== null;
  }

  /** Whether it has never taken part in the ring. */
  get isNew(): boolean {
    const { isUsed, previous } = this.#disk.lists;
    return !isUsed && previous.length === 0;
  }

  /** The machines in its machines file. Their places there are their numbers for the process. */
  get machines(): readonly ProcessId[] {
    return this.world.files[this.#disk.file]!;
  }

  /** Starts a process, if none runs. */
  start(): void {
    const { options, counts, files, spans } = this.world;
    if (this.process !== null) return;
    if (!files[this.nextFile]!.includes(this.self)) return spans.begin("late", this.self);
    const { leaseMs, paceMs } = options;
    const makeRing: RingMaker = options.makeRing ?? ((...ring) => new TokenRing(...ring));
    const isQuarantined = this.clock.now < this.#disk.supportsUntil;
    if (isQuarantined) counts.quarantined++;
    this.#disk.supportsUntil = Infinity;
    const incarnation = 1 + this.random.below(0xffff_fffe);
    this.#incarnation = incarnation;
    this.#openFile();
    const self = this.machines.indexOf(this.self);
    const wished = this.#next === null ? -1 : this.machines.indexOf(this.#next);
    const { world } = this;
    const node = makeRing(
      {
        self,
        size: this.machines.length,
        incarnation,
        next: wished < 0 ? null : wished,
        leaseMs,
        paceMs,
        vote: this.#disk.vote,
        isQuarantined,
        history: { ...this.#disk.lists, ids: [this.self], dead: [] },
        get grantsPerEpoch() {
          return world.isHealed ? GRANTS_PER_EPOCH : options.grantsPerEpoch;
        },
      },
      this.#outbox(incarnation),
      this.random.fork(incarnation),
      this.clock.now,
    );
    this.began({ node, tickAt: Infinity, isLeaving: false });
    for (const user of this.users) user.begin();
    this.setTimer();
  }

  /** Opens the machines file, whose order or machines the user may have changed. */
  #openFile(): void {
    const { options: { otherFileRate }, files } = this.world;
    const isOther = this.nextFile === 0 && otherFileRate > 0 && this.random.chance(otherFileRate);
    const file = isOther ? 1 + this.random.below(FILES - 1) : this.nextFile;
    const self = files[file]!.indexOf(this.self);
    if (file !== this.#disk.file) this.#disk.vote = voteWithOtherNumbers(this.#disk.vote, self);
    if (!isSameList(file, this.#disk.file)) {
      const { lists, vote } = this.#disk;
      const isNewList = (list: readonly ProcessId[]) =>
        list.length === files[file]!.length && list.every((one) => files[file]!.includes(one));
      this.#disk.lists = afterListChange({ ...lists, vote }, this.machines, isNewList);
    }
    this.#disk.file = file;
    this.#otherFiles = new Set();
    this.#languages = this.#languagesOf(file, self);
  }

  #languagesOf(file: number, self: ProcessId): RingLanguages {
    const { options: { faults }, files } = this.world;
    const size = files[file]!.length;
    return new RingLanguages({ group: file, self, size, isSealed: faults.strangerRate > 0 });
  }

  /** Ends the process now, or after this many more steps. */
  crash(afterSteps: number): void {
    if (this.process === null || this.isAsleep) return;
    if (afterSteps > 0) this.#strike = { steps: afterSteps, hit: () => this.#die() };
    else this.#die();
  }

  /** Pauses the process now, or after this many more steps. */
  override pause(afterSteps = 0): void {
    const hit = () => {
      this.#pausesBegun++;
      super.pause();
    };
    if (afterSteps > 0 && this.process !== null) this.#strike = { steps: afterSteps, hit };
    else hit();
  }

  /** Ends this pause; others, and the machine's sleep, may still last. */
  override resume(): void {
    if (this.#pausesBegun > 0) {
      this.#pausesBegun--;
      super.resume();
    } else {
      this.#strike = null; // A pause still to come never will.
    }
  }

  /** Whether the machine sleeps. */
  get isAsleep(): boolean {
    return this.clock.standsStill;
  }

  /** The machine falls asleep for so long: its clock stands still, too.
   *
   * @param isToAsk Whether it first asks for a lease, so that the answers come while it sleeps. */
  sleep(spanMs: Millis, isToAsk: boolean): void {
    this.#sleepsForMs = isToAsk ? spanMs : null;
    if (isToAsk) return;
    this.world.counts.slept++;
    this.clock.stop();
    super.pause();
    this.world.time.after(spanMs, () => this.wake());
  }

  /** It has asked for a lease, to go on with a grant or to begin one. */
  #asked(isInUse: boolean): void {
    const spanMs = this.#sleepsForMs;
    if (spanMs === null) return;
    // The first is far more frequent. But only a new grant can begin when the answers are read.
    if (isInUse && this.random.chance(0.9)) return;
    this.#sleepsForMs = null;
    // The turn ends first, and the clock still moves on a little.
    this.world.time.after(FALL_ASLEEP_MS, () => {
      if (this.isUp && !this.isAsleep && !this.world.isHealed) this.sleep(spanMs, false);
    });
  }

  /** The machine wakes up, unless it has before. */
  wake(): void {
    if (!this.isAsleep) return;
    const missedMs = this.clock.goOn();
    this.#missedMs += missedMs;
    this.#sleptMs += missedMs;
    for (const user of this.users) user.slept(missedMs);
    super.resume();
  }

  /** Nothing strikes any more. */
  override heal(): void {
    this.#strike = null;
    this.wake();
    super.heal();
  }

  protected override goOn(): void {
    const stalled = this.#stalled;
    this.#stalled = [];
    for (const [i, step] of stalled.entries()) {
      if (this.isPaused) this.#stalled.push(...stalled.slice(i));
      if (this.isPaused) return;
      step();
    }
    // A host compares its clocks before each turn.
    const sleptMs = this.#sleptMs;
    this.#sleptMs = 0;
    if (sleptMs > 0) this.enter((ring, now) => ring.slept(sleptMs, now));
    super.goOn();
  }

  // --- input

  /** A datagram comes. */
  receive(parcel: RingParcel, from: SimulatedRingNode): void {
    if (this.process === null) return;
    const isWritten = parcel instanceof Uint8Array;
    if (!this.hasRoom(isWritten ? parcel.length : USUAL_BYTES)) return;
    this.enter((ring, now) => {
      const file = isWritten ? groupOf(parcel) : parcel.file;
      if (!isSameList(file, this.#disk.file)) return this.#meetOtherRing(from.self, file);
      const reading = isWritten ? this.#languages.decode(parcel) : parcel;
      if (reading === "malformed") this.world.defect("a datagram is malformed");
      else if (reading === "other ring") this.#askFor(from, parcel as Uint8Array);
      else {
        this.#passedBy = from.self;
        ring.receive(reading.from, reading.message, now);
      }
    });
  }

  /** Learns that a node runs with other machines. */
  #meetOtherRing(sender: ProcessId, file: number): void {
    const { time, files, listMaxMs } = this.world;
    const known = this.#otherFiles;
    if (known.has(file)) return;
    known.add(file);
    time.after(this.random.between(0, listMaxMs), () => {
      if (known !== this.#otherFiles) return; // It has ended.
      this.enter((ring, now) => ring.sawOtherList(sender, files[file]!, now));
    });
  }

  /** Learns what another node's file lists. A datagram can be read then if it used that. */
  #askFor(other: SimulatedRingNode, bytes: Uint8Array): void {
    const languages = this.#languages;
    this.world.time.after(this.random.between(0, this.world.listMaxMs), () => {
      if (languages !== this.#languages) return; // It has ended.
      const { file: group } = other.#disk;
      if (!isSameList(group, this.#disk.file)) return;
      if (!languages.knows(group)) {
        const numbers = this.machines.map((machine) => other.machines.indexOf(machine));
        languages.learn(group, numbers, this.machines.indexOf(other.self));
      }
      if (languages.knows(groupOf(bytes))) this.receive(bytes, other);
    });
  }

  /** A user asks for a token to be made. */
  startRing(): void {
    this.enter((ring, now) => ring.start(now));
  }

  /** A user wants the lock. */
  lock(request: LockRequest): void {
    this.enter((ring, now) => ring.lock(request, now));
  }

  /** A user is done with it. */
  unlock(request: LockRequest): void {
    this.enter((ring, now) => ring.unlock(request, now));
  }

  /** Tells the process to leave; what used the lock has ended. */
  leave(): void {
    if (!this.isUp) return;
    this.process!.isLeaving = true;
    this.enter((ring, now) => ring.leave(now));
  }

  // --- output

  #outbox(incarnation: number): TokenRingOutbox {
    const step = (action: () => void) => {
      if (!this.isInTurn && this.process !== null) this.world.defect("a call back");
      this.#step(incarnation, action);
    };
    const { self, world } = this;
    const whose = (request: LockRequest) => this.users.find((user) => user.has(request));
    return {
      send: (to, message) =>
        step(() => {
          world.transmit(self, this.machines[to]!, this.#write(to, message));
          if (world.isRejected(self, this.machines[to]!)) this.#reject(to, message);
          if (message.type === "promise") world.ambushes.reached("vote", this, this.machines[to]!);
          if (message.type === "renew" && message.isLease) this.#asked(message.fence !== null);
        }),
      store: (vote) =>
        step(() => {
          this.#disk.vote = vote;
          const candidate = this.machines[vote.candidate]!;
          world.ambushes.reached(candidate === self ? "victory" : "vote", this, candidate);
        }),
      storeList: (floor, isComplete) =>
        step(() => {
          const previous = isComplete ? [] : this.#disk.lists.previous;
          this.#disk.lists = { previous, floor, isUsed: true };
        }),
      arrived: ({ epoch, sequence }) =>
        step(() => {
          world.counts.hops++;
          world.observe({ event: "arrived", node: self, epoch, sequence });
          for (const user of this.users) user.tokenCame();
          world.ambushes.reached("arrival", this, this.#passedBy);
        }),
      viewed: () => {}, // Checked at the end.
      quorum: () => {}, // Nobody here is told.
      busy: () => {}, // Nobody here is told.
      granted: (request, fence, until) => {
        const before = this.#missedMs;
        step(() => whose(request)?.granted(request, fence, until - (this.#missedMs - before)));
      },
      extended: (request, until) => {
        const before = this.#missedMs;
        step(() => whose(request)?.extended(request, until - (this.#missedMs - before)));
      },
      lost: (request) => step(() => whose(request)?.lost(request)),
      left: () => step(() => this.#left()),
    };
  }

  #reject(to: ProcessId, message: RingMessage): void {
    const { process, world: { time, options } } = this;
    if (process?.node.rejected === undefined) return;
    time.after(2 * options.faults.delayMeanMs, () => {
      if (this.process === process) this.enter((ring, now) => ring.rejected!(to, message, now));
    });
  }

  /** Where all files have the same numbers, most datagrams needn't be written. */
  #write(to: ProcessId, message: RingMessage): RingParcel {
    const mayDiffer = this.world.options.otherFileRate > 0;
    if (mayDiffer || ++this.#sent % WRITTEN_EVERY === 0) {
      return this.#languages.of(to).encode(message);
    }
    return { from: this.machines.indexOf(this.self), message, file: this.#disk.file };
  }

  /** Does one thing the process wants done, unless something has struck before. */
  #step(incarnation: number, action: () => void): void {
    const isAlive = () => this.process !== null && incarnation === this.#incarnation;
    if (!isAlive()) return;
    if (this.#strike !== null && this.#strike.steps-- <= 0) {
      const { hit } = this.#strike;
      this.#strike = null;
      this.world.counts.struckInTurn++;
      hit();
    }
    if (this.isPaused) this.#stalled.push(() => this.#step(incarnation, action));
    else if (isAlive()) action();
  }

  #die(): void {
    if (this.process === null) return;
    if (this.isOwner) this.world.tokenLost(this.self, null);
    this.ended("crash");
    for (const user of this.users) user.crashed();
    this.world.ended(this.self);
  }

  /** Tells later processes how long its support may last. */
  #left(): void {
    this.#disk.supportsUntil = this.process!.node.status.supportsUntil;
    this.ended("leave");
    this.world.ended(this.self);
  }

  protected override ended(why: "crash" | "leave"): void {
    super.ended(why);
    this.#sleptMs = 0;
    this.#pausesBegun = 0;
    this.#strike = null;
    this.#stalled = [];
  }
}

/** Whether two files list the same machines. */
function isSameList(one: number, other: number): boolean {
  return one === other || (one < FILES && other < FILES);
}
