/**
 * How the members of a view agree on what follows it: one decision per view, by a majority (Lamport,
 * "The Part-Time Parliament", 1998; its phases are called `freeze` and `propose` here).
 *
 * ```text
 * coordinator:  freeze b ──► all           with b above every ballot that it has seen
 * member:       promises to ignore lower ballots, stops in the view, and says what it has and
 *               which proposal it has accepted, if any
 * coordinator:  propose b, successor ──► all        once a quorum has answered; if one of them has
 *               accepted a proposal, that of the highest ballot, unchanged
 * member:       accepts it, unless it has promised a higher ballot
 * coordinator:  decided ──► all            once a quorum has accepted
 * ```
 *
 * Stopping and promising are one step. So the cut in a proposal covers all that anybody who goes on
 * has delivered, and nobody adds to it afterwards.
 *
 * @module
 */

import { sum } from "../../../core/protocol/sum.ts";
import { RetryTimer } from "../../../core/protocol/backoff.ts";
import { assert } from "../../../core/protocol/assert.ts";
import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { MAX_GROUP_SIZE } from "../frame.ts";
import { hasGap } from "./successor_plan.ts";
import { isQuorum, positionOf, type Successor, type View } from "./view.ts";
import type { Accepted, Frozen, ViewNews } from "./view_messages.ts";

/** What a member has when it stops. */
export type Holdings = Pick<Frozen, "held" | "time" | "unheard" | "hasState">;

/** What a succession needs from its member. Nothing here calls it back. */
export interface SuccessionContext {
  /** Stops in the view for good, if it hasn't yet, and returns what is there. */
  freeze(): Holdings;
  /** Tells another member of the view. */
  tell(to: ProcessId, news: ViewNews): void;
  /** Says who follows, given the answers of those who can go on; null if that can't be. */
  plan(answers: ReadonlyMap<ProcessId, Frozen>): Successor | null;
  /** Whether everything is here that the ended view needs. If not, asks these for it. */
  obtain(successor: Successor, sources: readonly ProcessId[], now: Millis): boolean;
  /** Whether these may go on when all others have died at once, and were more. */
  mayGoOn(survivors: readonly ProcessId[]): boolean;
}

/** What a coordinator knows of members that haven't answered. */
export interface Absences {
  /** Whether p seems to have crashed, or is proven dead. */
  hasEnded(p: ProcessId): boolean;
  /** Whether p is proven dead. */
  isDead(p: ProcessId): boolean;
  /** Whether it has ended, or been silent for too long. */
  isUnheard(p: ProcessId): boolean;
  /** The time between two signs of life. */
  readonly signMs: Millis;
}

/** The first request is repeated after this time, then less and less often. */
const FIRST_REPEAT_MS: Millis = 20;

/** The longest pause between requests. Those who have answered hear them too, and so know that their
 * coordinator is still there. */
const MAX_REPEAT_MS: Millis = 250;

/** One member's part in deciding what follows a view. */
export class Succession {
  readonly #view: View;
  readonly #self: ProcessId;
  readonly #context: SuccessionContext;
  readonly #absences: Absences;
  /** The highest ballot seen; lower ones are ignored. */
  #promised = 0;
  #accepted: Accepted | null = null;
  /** What it will accept once it has all that this needs, and who proposes it. */
  #pending: (Accepted & { readonly from: ProcessId }) | null = null;
  /** This member's own ballot, while it coordinates; 0 otherwise. */
  #ballot = 0;
  readonly #answers = new Map<ProcessId, Frozen>();
  /** How many had answered at the last look, and since when. */
  #answered = 0;
  #answeredAt: Millis = -Infinity;
  #proposal: Successor | null = null;
  /** The ballot of its latest proposal of its own, rather than one that it had to repeat. */
  #planned = 0;
  readonly #acceptors = new Set<ProcessId>();
  readonly #requests = new RetryTimer(FIRST_REPEAT_MS, MAX_REPEAT_MS);

  /** What follows the view; null until this member knows. */
  decided: Successor | null = null;
  /** Whether it has decided that itself, and has to tell the others. */
  isDecider = false;

  constructor(view: View, self: ProcessId, context: SuccessionContext, absences: Absences) {
    this.#view = view;
    this.#self = self;
    this.#context = context;
    this.#absences = absences;
  }

  /** Whether this member has stopped in the view. */
  get isFrozen(): boolean {
    return this.#promised > 0;
  }

  /** Whether this member's ballot is the highest that it knows of. */
  get isCoordinating(): boolean {
    return this.#ballot > 0 && this.#ballot === this.#promised && this.decided === null;
  }

  /** Whom this member waits for while it coordinates. */
  get awaited(): ProcessId[] {
    if (!this.isCoordinating) return [];
    const present = this.#proposal === null ? this.#answers : this.#acceptors;
    return this.#members().filter((p) => !present.has(p));
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.isCoordinating ? this.#requests.at : Infinity;
  }

  /** Tries to end the view, with a ballot above all others known here. */
  begin(): void {
    if (this.decided !== null) return;
    const round = Math.floor(this.#promised / ROUND) + 1;
    this.#ballot = round * ROUND + this.#self;
    this.#answers.clear();
    this.#acceptors.clear();
    this.#proposal = null;
    this.#requests.restart();
    this.#answers.set(this.#self, this.#freeze(this.#ballot));
  }

  /** Takes in what another member says about this view. */
  receive(from: ProcessId, news: ViewNews): void {
    if (this.decided !== null) {
      const isAsked = news.type === "freeze" || news.type === "propose";
      if (isAsked) this.#context.tell(from, { type: "decided", successor: this.decided });
      return;
    }
    switch (news.type) {
      case "freeze":
        if (this.#refuses(from, news.ballot)) return;
        return this.#context.tell(from, this.#freeze(news.ballot));
      case "propose":
        return this.#consider({ ...news, from });
      case "frozen":
        if (news.ballot === this.#ballot) this.#answers.set(from, news);
        return;
      case "accept":
        if (news.ballot === this.#ballot) this.#acceptors.add(from);
        return;
      case "outbid":
        if (this.#ballot > 0) this.#promised = Math.max(this.#promised, news.ballot);
        return;
    }
  }

  /** Somebody who knows it says what follows the view. */
  follow(successor: Successor): void {
    this.decided ??= successor;
  }

  /** Goes on as a coordinator: proposes, decides, and repeats what isn't answered. */
  tick(now: Millis): void {
    this.#acceptPending(now);
    if (!this.isCoordinating) return;
    if (this.#proposal === null) this.#propose(now);
    if (this.#proposal !== null && this.isDecided(this.#proposal)) {
      this.decided = this.#proposal;
      this.isDecider = true;
      return;
    }
    if (this.#isOutdated) this.begin();
    if (!this.#requests.due(now)) return;
    const news = this.#request();
    for (const p of this.#members()) if (p !== this.#self) this.#context.tell(p, news);
  }

  /** Whether this member proposes somebody who has gone since, and may still propose something else. */
  get #isOutdated(): boolean {
    return this.#proposal !== null && this.#planned === this.#ballot &&
      this.#staying(this.#proposal).some((p) => this.#absences.isUnheard(p));
  }

  #request(): ViewNews {
    const ballot = this.#ballot;
    if (this.#proposal === null) return { type: "freeze", ballot };
    return { type: "propose", ballot, successor: this.#proposal };
  }

  /** Whether there is a higher ballot. If so, it tells the coordinator of this one. */
  #refuses(from: ProcessId, ballot: number): boolean {
    if (ballot >= this.#promised) return false;
    this.#context.tell(from, { type: "outbid", ballot: this.#promised });
    return true;
  }

  #freeze(ballot: number): Frozen {
    const holdings = this.#context.freeze();
    this.#promised = ballot;
    return { type: "frozen", ballot, ...holdings, accepted: this.#accepted };
  }

  #consider(proposal: Accepted & { readonly from: ProcessId }): void {
    if (this.#refuses(proposal.from, proposal.ballot)) return;
    this.#context.freeze();
    this.#promised = proposal.ballot;
    this.#pending = proposal;
  }

  /** Accepts a proposal once it could carry it out: whoever comes later gets the rest from those who
   * have accepted. */
  #acceptPending(now: Millis): void {
    if (this.#pending === null || this.decided !== null) return;
    const { from, ballot, successor } = this.#pending;
    if (ballot < this.#promised) this.#pending = null;
    else if (this.#context.obtain(successor, [from], now)) {
      this.#accepted = { ballot, successor };
      this.#pending = null;
      this.#context.tell(from, { type: "accept", ballot });
    }
  }

  /** Proposes once nobody is worth waiting for who hasn't answered. */
  #propose(now: Millis): void {
    // This member may hear others by now that it had missed.
    this.#answers.set(this.#self, this.#freeze(this.#ballot));
    // Whoever has gone since it answered can't give anybody what only it has.
    for (const p of this.#answers.keys()) if (this.#absences.isUnheard(p)) this.#answers.delete(p);
    if (this.#answers.size !== this.#answered) {
      this.#answered = this.#answers.size;
      this.#answeredAt = now;
      if (hasGap(this.#answers)) this.#requests.restart();
    }
    if (!this.hasQuorum(this.#answers)) return;
    if (this.awaited.some((p) => !this.#absences.isUnheard(p))) return;
    // Where a network has just healed, some haven't heard each other yet, and will answer anew.
    if (now < this.#answeredAt + 3 * this.#absences.signMs && hasGap(this.#answers)) return;
    const successor = this.choose(this.#answers);
    if (successor === null) return;
    // First those who have accepted it, then those who have the most.
    const sources = [...this.#answers].sort(([, a], [, b]) =>
      (b.accepted?.ballot ?? 0) - (a.accepted?.ballot ?? 0) || sum(b.held) - sum(a.held)
    ).map(([p]) => p);
    if (!this.#context.obtain(successor, sources, now)) return;
    if (this.#acceptedIn(this.#answers) === null) this.#planned = this.#ballot;
    this.#proposal = successor;
    this.#accepted = { ballot: this.#ballot, successor };
    this.#acceptors.add(this.#self);
    this.#requests.restart();
  }

  /** What to propose: what may have been decided already, or else a new plan. */
  protected choose(answers: ReadonlyMap<ProcessId, Frozen>): Successor | null {
    return this.#acceptedIn(answers)?.successor ?? this.#context.plan(answers);
  }

  /** The proposal that may have been decided; null if none can have been. */
  #acceptedIn(answers: ReadonlyMap<ProcessId, Frozen>): Accepted | null {
    const accepted = [...answers.values()].reduce<Accepted | null>(
      (best, { accepted: each }) => (each?.ballot ?? 0) > (best?.ballot ?? 0) ? each : best,
      null,
    );
    // Only this member could have decided its own plan, and it didn't. Nor had anything been decided
    // before: it would have had to propose that.
    return accepted?.ballot === this.#planned ? null : accepted;
  }

  /** Whether enough have accepted a proposal: of those who may decide, and of those who go on, since
   * they have what the others may lack. */
  protected isDecided(successor: Successor): boolean {
    const staying = this.#staying(successor);
    const accepted = staying.filter((p) => this.#acceptors.has(p));
    const areHere = staying.every((p) => this.#acceptors.has(p) || this.#absences.isUnheard(p));
    // If all who should go on have ended, nobody will.
    return this.hasQuorum(this.#acceptors) && (2 * accepted.length > staying.length ||
      (accepted.length > 0 && areHere) || staying.every((p) => this.#absences.hasEnded(p)));
  }

  /** The members of the view that are in the next one too. */
  #staying({ members }: Successor): ProcessId[] {
    return this.#members().filter((p) => positionOf(this.#view.members[p]!, members) !== -1);
  }

  /** Whether those of them who still live may decide. Otherwise a few could go on without the others
   * who live, and nobody would have what only the dead had. */
  protected hasQuorum(present: { has(p: ProcessId): boolean }): boolean {
    const dead = this.#members().filter((p) => this.#absences.isDead(p));
    const living = this.#members().filter((p) => present.has(p) && !this.#absences.hasEnded(p));
    const size = this.#view.members.length;
    return isQuorum(size, living.length, dead.length, () => this.#context.mayGoOn(living));
  }

  #members(): ProcessId[] {
    return this.#view.members.map((_, p) => p);
  }
}

/** Ballots are ordered by round, then by the coordinator's position. */
const ROUND = 256;
assert(ROUND > MAX_GROUP_SIZE, "no two members have the same ballot");

/** Whose ballot it is. */
export function coordinatorOf(ballot: number): ProcessId {
  return ballot % ROUND;
}
