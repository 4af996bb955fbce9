/**
 * What a node knows of all machines: which process runs on each, what it wants, and which are in the
 * ring. The owner of the token decides that.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { RING_LANDMARKS } from "./landmarks.ts";
import type { RingMember, RingView, Token } from "./messages.ts";
import type { TokenRingOutbox } from "./outbox.ts";
import type { Reachability } from "./reachability.ts";
import type { RingTimes, TokenRingOptions } from "./ring_options.ts";
import { includes, inRingOrder, NO_VIEW, successor, withFirst } from "./ring_view.ts";

/** What is known about one machine in the file. */
interface Machine {
  /** 0 if it was never heard from. */
  incarnation: number;
  next: ProcessId | null;
  /** It was unreachable when its turn last came here, and was moved back in the view. */
  wasPassedOver: boolean;
  /** It has said that it is in no view. */
  isNew: boolean;
  /** The incarnation that has left; 0 if none has. */
  gone: number;
  /** It waits for the token, and must repeat that by then. */
  waitsUntil: Millis;
}

/** The next member, and the view it gets with the token. */
export interface NextHop {
  readonly view: RingView;
  /** Null if there is no other. */
  readonly to: RingMember | null;
}

/** The machines in the file, and the view of the ring. */
export class Membership {
  readonly #self: ProcessId;
  readonly #incarnation: number;
  readonly #outbox: TokenRingOutbox;
  readonly #times: RingTimes;
  readonly #reachability: Reachability;
  readonly #machines: Machine[];
  #view: RingView = NO_VIEW;
  /** Of the token that brought the view: partitions may number views alike. */
  #epoch = 0;
  /** Whether anyone has joined, left or restarted since the view was last revised. */
  #isChanged = false;

  /** Nobody was heard yet. */
  constructor(
    options: TokenRingOptions,
    outbox: TokenRingOutbox,
    times: RingTimes,
    reachability: Reachability,
  ) {
    this.#reachability = reachability;
    this.#self = options.self;
    this.#incarnation = options.incarnation;
    this.#outbox = outbox;
    this.#times = times;
    this.#machines = Array.from({ length: options.size }, () => ({
      incarnation: 0,
      next: null,
      wasPassedOver: false,
      isNew: false,
      gone: 0,
      waitsUntil: -Infinity,
    }));
  }

  // --- what machines say

  /** It says which process it is. */
  met(node: ProcessId, incarnation: number, next: ProcessId | null): void {
    const machine = this.#machines[node]!;
    machine.next = next;
    if (machine.incarnation === incarnation) return;
    if (machine.incarnation !== 0) RING_LANDMARKS.replaced.pass();
    this.#reachability.reset(node);
    machine.incarnation = incarnation;
    machine.waitsUntil = -Infinity;
    this.#isChanged = true;
  }

  /** It has answered us. */
  answered(node: ProcessId): void {
    const machine = this.#machines[node]!;
    machine.wasPassedOver = false;
    if (machine.isNew) this.#isChanged = true;
  }

  /** It knows of no view that it is in. */
  greeted(node: ProcessId): void {
    this.#machines[node]!.isNew = true;
    this.#isChanged = true;
  }

  /** This incarnation leaves. */
  left(node: ProcessId, incarnation: number): void {
    const machine = this.#machines[node]!;
    machine.gone = incarnation;
    this.#isChanged = true;
    if (machine.incarnation === incarnation) machine.waitsUntil = -Infinity;
  }

  /** It waits for the token. */
  wants(node: ProcessId, now: Millis): void {
    this.#machines[node]!.waitsUntil = now + this.#times.waitingMs;
  }

  // --- who waits

  /** Whether a member waits for the token. */
  someWait(now: Millis): boolean {
    const { members } = this.#view;
    for (let i = 0; i < members.length; i++) {
      if (this.#machines[members[i]!.node]!.waitsUntil > now) return true;
    }
    return false;
  }

  /** Which of these members want the token. */
  waitingAmong(members: readonly RingMember[], isSelfWaiting: boolean, now: Millis): ProcessId[] {
    const waiting: ProcessId[] = [];
    for (const { node } of members) {
      const waits = node === this.#self ? isSelfWaiting : this.#machines[node]!.waitsUntil > now;
      if (waits) waiting.push(node);
    }
    return waiting;
  }

  /** The token goes to them: they will say if they wait again. */
  served(nodes: readonly ProcessId[]): void {
    for (const node of nodes) this.#machines[node]!.waitsUntil = -Infinity;
  }

  // --- the ring

  /** The latest view this node knows of. */
  get view(): RingView {
    return this.#view;
  }

  /** Whether this node is in it. */
  get isMember(): boolean {
    return this.includes(this.#self, this.#incarnation);
  }

  /** Whether this incarnation of a node is in it. */
  includes(node: ProcessId, incarnation: number): boolean {
    return includes(this.#view, node, incarnation);
  }

  /** Adopts a view that came with a token of this epoch, unless a later one is known. Returns
   * whether it is new. */
  adopt(view: RingView, epoch: number): boolean {
    if (epoch < this.#epoch) return false;
    if (epoch === this.#epoch && view.number <= this.#view.number) return false;
    this.#view = view;
    this.#epoch = epoch;
    for (const { node, incarnation, next } of view.members) {
      const machine = this.#machines[node]!;
      // A process that has said hello since may be newer than the one in the view.
      if (node !== this.#self && !machine.isNew) this.met(node, incarnation, next);
      if (machine.incarnation === incarnation) machine.isNew = false;
    }
    this.#outbox.viewed(view);
    return true;
  }

  /** Adds nodes that have joined and removes those that have gone. Returns the new view of the
   * token, which is here: the same one if nothing has changed. */
  revise(token: Token, isLeaving: boolean, now: Millis): RingView {
    if (!this.#isChanged) return token.view;
    this.#isChanged = false;
    const view = this.#nextView(token, isLeaving, now);
    if (view !== token.view) this.adopt(view, token.epoch);
    return view;
  }

  /** Where a token goes from here, if all members can be reached.
   *
   * @param isLeaving Whether this node removes itself from the view. */
  nextHop(token: Token, isLeaving: boolean, now: Millis): NextHop {
    const view = isLeaving ? this.#nextView(token, isLeaving, now) : token.view;
    return { view, to: successor(token.view, this.#self, view) };
  }

  /** The hop to the first member that isn't unreachable; to nobody if there is none. */
  detour(token: Token, view: RingView): NextHop {
    const isReachable = ({ node }: RingMember) => !this.#reachability.isUnreachable(node);
    const first = successor(token.view, this.#self, view);
    // A node that has left the view goes on from its place in the previous one.
    const place = view.members.findIndex(({ node }) => node === first?.node);
    const others = [...view.members.slice(place), ...view.members.slice(0, place)]
      .filter(({ node }) => node !== this.#self);
    return { view, to: others.find(isReachable) ?? null };
  }

  /**
   * The view in which the token gets past unreachable members to `to`.
   *
   * Others may reach a member that this node can't, so one that waits for the token is moved behind
   * `to`. If that didn't help last time, or if it doesn't wait, it is removed, and has to join again.
   */
  bypass(view: RingView, to: RingMember, now: Millis): RingView {
    const removed = new Set<ProcessId>();
    let member = successor(view, this.#self)!;
    for (; member.node !== to.node; member = successor(view, member.node)!) {
      const machine = this.#machines[member.node]!;
      machine.wasPassedOver = !machine.wasPassedOver && machine.waitsUntil > now;
      if (machine.wasPassedOver) RING_LANDMARKS.deafPassedOver.pass();
      else removed.add(member.node);
    }
    if (removed.size > 0) RING_LANDMARKS.unreachableRemoved.pass();
    const members = view.members.filter(({ node }) => !removed.has(node));
    const rest = { number: view.number, members };
    return withFirst(rest, this.#self, ({ node }) => node === to.node)!;
  }

  /** The next view of a token that is here: the same one if nothing has changed. */
  #nextView({ view: current }: Token, isLeaving: boolean, now: Millis): RingView {
    const isStaying = (member: RingMember) =>
      member.node === this.#self ? !isLeaving : !this.#isOver(member);
    const newcomers = this.#newcomers(now - this.#times.quorumMs)
      .filter(({ node, incarnation }) => !includes(current, node, incarnation));
    if (newcomers.length === 0 && current.members.every(isStaying)) return current;
    const staying = current.members.filter(isStaying);
    return { number: current.number + 1, members: inRingOrder([...staying, ...newcomers]) };
  }

  /** Whether this member has left or restarted. */
  #isOver({ node, incarnation }: RingMember): boolean {
    const machine = this.#machines[node]!;
    const isAnother = machine.incarnation !== 0 && machine.incarnation !== incarnation;
    return machine.gone === incarnation || isAnother;
  }

  /** Nodes that say they are in no view, have answered us since `since`, and haven't left. One that
   * can't hear us would lose the token. */
  #newcomers(since: Millis): RingMember[] {
    const members: RingMember[] = [];
    for (const [node, { incarnation, next, isNew, gone }] of this.#machines.entries()) {
      if (isNew && this.#reachability.answeredAt(node) >= since && incarnation !== gone) {
        members.push({ node, incarnation, next });
      }
    }
    return members;
  }
}
