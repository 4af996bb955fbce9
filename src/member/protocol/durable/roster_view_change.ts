/**
 * The change that ends one view of a durable group. It is the Paxos of `ViewChange`, with three
 * differences:
 *
 * - The acceptors are the roster's voters, in the view or not, and a quorum is at least a majority of
 *   them. The dead don't reduce it, since they return with their votes.
 * - A promise or an acceptance is on disk, with the log that it refers to, before it is sent.
 * - The cut is the longest log among the promises. The view was a majority too, so one promise is
 *   from a member of it, whose log has everything that was delivered.
 */

import { assert } from "../../../base/assert.ts";
import { indicesWhere } from "../../../base/indices.ts";
import type { Millis, ProcessId } from "../../../base/process.ts";
import {
  CoordinatorTimer,
  TAKEOVER_TIMEOUT_MS,
} from "../../../multicast/protocol/views/coordinator_timer.ts";
import type { Member } from "../../../multicast/protocol/views/view.ts";
import {
  coordinatorOf,
  type FailureDetectorQueries,
  ViewChange,
  type ViewChangeContext,
} from "../../../multicast/protocol/views/view_change.ts";
import type { FrozenPromise } from "../../../multicast/protocol/views/view_messages.ts";
import type { DurableLog } from "./durable_log.ts";
import type { PaxosBody, PaxosMessage } from "./messages.ts";
import {
  type DurableSuccessor,
  type DurableView,
  isMajority,
  isRosterQuorum,
  type Roster,
  type RosterEntry,
  votersOf,
} from "./roster.ts";
import type { Vote } from "./store.ts";
import { type Candidate, isInStep, type ViewPlan } from "./view_plan.ts";

export interface RosterViewChangeContext {
  readonly log: DurableLog;
  readonly processId: number;
  /** Stops ordering and acknowledging in the view, for good. */
  freeze(): void;
  send(to: Member, body: PaxosBody): void;
  /** Called for a proposal that no quorum of intact disks can produce. */
  onLostCommits(): void;
}

/** What this process currently knows about the group. */
export interface Surroundings {
  readonly reachable: readonly Candidate[];
  /** The view that this process would propose; null if it can't reach a majority. */
  readonly plan: ViewPlan | null;
  readonly roundTripMs: Millis;
}

/** A copy's ballot skips up to this many rounds; see `#startBallot`. */
const MAX_SKIPPED_ROUNDS = 2 ** 24;

/** Single-decree Paxos with the quorums of `isRosterQuorum`. */
class RosterPaxos extends ViewChange {
  readonly #roster: Roster;

  /** The voters that are unconfirmed copies. A copy stays one for the whole view change. */
  readonly copies = new Set<ProcessId>();

  constructor(
    roster: Roster,
    self: ProcessId,
    context: ViewChangeContext,
    detector: FailureDetectorQueries,
  ) {
    // The acceptors are disks rather than processes, so they have no process IDs.
    const members = votersOf(roster).map((voter) => ({ ...voter, id: 0, incarnation: 0 }));
    super({ members }, self, context, detector);
    this.#roster = roster;
  }

  protected override hasQuorum(responders: { has(p: ProcessId): boolean }): boolean {
    const voters = indicesWhere(votersOf(this.#roster), (_, p) => responders.has(p));
    const copyCount = voters.filter((p) => this.copies.has(p)).length;
    return isRosterQuorum(voters.length, copyCount, this.#roster);
  }

  protected override isDecided(): boolean {
    return this.hasQuorum(this.acceptors);
  }
}

/** One voter's part in the change. Its process number is its position among the voters. */
export class RosterViewChange {
  readonly #view: DurableView;
  readonly #voters: readonly RosterEntry[];
  readonly #self: ProcessId;
  readonly #context: RosterViewChangeContext;
  readonly #paxos: RosterPaxos;
  readonly #coordinatorTimer: CoordinatorTimer;
  /** By position: the other voters that this one can reach, and that can vote in this view. */
  #peers: readonly (Candidate | undefined)[] = [];
  #plan: ViewPlan | null = null;
  #roundTripMs: Millis = 0;
  #sentPromise: PaxosBody & { readonly type: "frozen" } | null = null;

  constructor(view: DurableView, context: RosterViewChangeContext) {
    const { log } = context;
    this.#view = view;
    this.#voters = votersOf(view.roster);
    this.#self = this.#voters.findIndex(({ diskId }) => diskId === log.state.diskId);
    assert(this.#self !== -1, "disk identity: only a disk in the roster votes");
    this.#context = context;
    const isUnreachable = (p: ProcessId) => p !== this.#self && this.#peers[p] === undefined;
    // A voter that the view has left out may be slow. Each ballot costs it a sync, so it goes last.
    const isMember = ({ name }: RosterEntry) => view.members.some((each) => each.name === name);
    const isLeftOut = (p: ProcessId) => this.#voters.some(isMember) && !isMember(this.#voters[p]!);
    const detector = {
      isUnreachable,
      hasCrashed: isUnreachable,
      isDead: () => false,
      isSuspected: (p: ProcessId) =>
        isLeftOut(p) || (this.#peers[p]?.status.lastIndex ?? -1) < log.lastIndex,
      heartbeatMs: 0,
    };
    this.#coordinatorTimer = new CoordinatorTimer(
      this.#self,
      detector,
      isLeftOut(this.#self) ? TAKEOVER_TIMEOUT_MS : 0,
    );
    this.#paxos = new RosterPaxos(view.roster, this.#self, {
      freeze: () => {
        context.freeze();
        return { held: [log.lastIndex], time: 0, unheard: [], hasState: true };
      },
      sendViewMessage: (to, body) => this.#send(to, body as PaxosBody),
      planProposal: (promises) => this.#planProposal(promises),
      fetchUpToCut: ({ cut }) => this.#mayAccept(cut[0]!),
      mayContinue: () => false,
    }, detector);
    this.#paxos.restoreVote(log.state.vote);
    if (log.state.isUnconfirmedCopy) this.#paxos.copies.add(this.#self);
  }

  /** The decision; null until this voter makes it. The decisions of others bypass this class. */
  get decision(): DurableSuccessor | null {
    return this.#paxos.decision as DurableSuccessor | null;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    if (this.#plan === null) return Infinity;
    return Math.min(this.#paxos.deadline, this.#coordinatorTimer.startAt);
  }

  receive(diskId: string, { body, isUnconfirmedCopy }: PaxosMessage, now: Millis): void {
    const from = this.#voters.findIndex((voter) => voter.diskId === diskId);
    if (from === -1 || from === this.#self) return;
    if (isUnconfirmedCopy) this.#paxos.copies.add(from);
    const wasCoordinating = this.#paxos.isCoordinating;
    this.#paxos.receive(from, body);
    if (this.#paxos.isCoordinating) return;
    if (body.type === "freeze" || body.type === "propose") {
      if (!this.#peers[from] || this.#paxos.isStale(body.ballot)) return;
      this.#coordinatorTimer.deferTo(from, this.#roundTripMs, now);
    } else if (body.type === "outbid" && wasCoordinating) {
      this.#coordinatorTimer.deferToIndirect(coordinatorOf(body.ballot), this.#roundTripMs, now);
    }
  }

  /** Must be called before `receive` and `tick` whenever the surroundings may have changed. */
  observe({ reachable, plan, roundTripMs }: Surroundings): void {
    this.#peers = this.#voters.map(({ diskId }) =>
      reachable.find((peer) => peer.status.diskId === diskId && isInStep(peer, this.#view))
    );
    this.#plan = plan;
    this.#roundTripMs = roundTripMs;
  }

  tick(isChangeNeeded: boolean, now: Millis): void {
    // The voter with the longest log coordinates, since it has nothing to fetch first.
    const { lastIndex } = this.#context.log;
    const isBehind = this.#peers.some((peer) => (peer?.status.lastIndex ?? 0) > lastIndex);
    const mayStart = isChangeNeeded && this.#plan !== null && !isBehind &&
      !this.#paxos.isCoordinating;
    if (this.#coordinatorTimer.shouldStart(mayStart, this.#roundTripMs, now)) this.#startBallot();
    // A coordinator without a majority keeps silent, or the others would keep deferring to it.
    if (this.#plan !== null || !this.#paxos.isCoordinating) this.#paxos.tick(now);
  }

  /** Returns the index at which the view ends, given the length of each promiser's log. */
  protected chooseCut(lastIndices: readonly number[]): number {
    return Math.max(...lastIndices);
  }

  /** Syncs the vote and the log, before a message refers to them. */
  protected storeVote(vote: Vote): void {
    const { log } = this.#context;
    const stored = log.state.vote;
    assert(
      log.viewNumber === this.#view.number && !log.isCopying,
      "log matching: a vote refers to the log of the view that it ends",
    );
    assert(
      vote.promisedBallot >= stored.promisedBallot,
      "one successor: a stored promise is never taken back",
    );
    const isStored = vote.promisedBallot === stored.promisedBallot &&
      vote.accepted?.ballot === stored.accepted?.ballot;
    if (!isStored) log.update({ vote });
    log.sync();
  }

  /**
   * A backup may have forgotten its own ballots, and a ballot must never carry two proposals. So a
   * copy skips a number of rounds that depends on its process's random ID.
   */
  #startBallot(): void {
    const { log, processId } = this.#context;
    this.#paxos.start(log.state.isUnconfirmedCopy ? 1 + processId % MAX_SKIPPED_ROUNDS : 1);
  }

  #mayAccept(cut: number): boolean {
    const { log, onLostCommits } = this.#context;
    // A process outside a running view always copies from the most advanced one.
    if (cut >= log.finalIndex) return cut <= log.lastIndex;
    // A snapshot may have overtaken a proposal that its coordinator has since replaced.
    if (cut < Math.max(log.highestCommitIndex, log.baseIndex)) onLostCommits();
    return false;
  }

  #planProposal(promises: ReadonlyMap<ProcessId, FrozenPromise>): DurableSuccessor | null {
    assert(
      isMajority(promises.size, this.#view.roster),
      "completeness: the cut is chosen from the promises of a majority",
    );
    const copyCount = [...promises.keys()].filter((p) => this.#paxos.copies.has(p)).length;
    assert(
      isRosterQuorum(promises.size, copyCount, this.#view.roster),
      "disk identity: copies complete no majority",
    );
    if (this.#plan === null) return null;
    const cut = this.chooseCut([...promises.values()].map(({ held }) => held[0]!));
    return { ...this.#plan, cut: [cut], joiners: [], left: [], time: 0 };
  }

  #send(to: ProcessId, body: PaxosBody): void {
    const peer = this.#peers[to];
    if (peer === undefined) return; // The request is repeated once both can reach each other.
    // A promise is repeated as it was. One with the entries fetched since would cost another sync.
    const sent = this.#sentPromise;
    const isRepeated = body.type === "frozen" && body.ballot === sent?.ballot &&
      body.accepted?.ballot === sent.accepted?.ballot;
    if (isRepeated) return this.#context.send(peer.from, sent);
    this.storeVote(this.#paxos.vote as Vote);
    if (body.type === "frozen") this.#sentPromise = body;
    this.#context.send(peer.from, body);
  }
}
