/**
 * The invariants of Paxos (Lamport, "Paxos Made Simple", 2001, section 2), checked on the messages of
 * view changes. A broken invariant only splits a group after several more faults, so this finds bugs
 * far earlier than the checker of views.
 *
 * - A process neither promises nor accepts below a ballot that it has promised (P1a).
 * - A promise reports the latest proposal that its sender has accepted.
 * - A ballot has one value, and only that is accepted.
 * - A proposal has a quorum of promises for its own ballot, and repeats the highest proposal that
 *   this quorum has accepted (P2c). A coordinator may withdraw a value that it chose freely itself,
 *   because nobody else can decide its ballot.
 * - A decision has a quorum of accepts for one ballot, and a view has one decision.
 *
 * A quorum is a majority of the view, or includes every member that hasn't really ended.
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import type {
  Accepted,
  BallotEvent,
  BallotNews,
  Member,
  Successor,
} from "../history/ballot_log.ts";

/** Describes the first broken invariant; null if there is none. */
export function findPaxosViolation(log: readonly BallotEvent[]): string | null {
  const views = new Map<number, ViewChange>();
  const ended = new Set<string>();
  const begin = (number: number, members: readonly Member[]) =>
    views.getOrInsertComputed(number, () => new ViewChange(members, ended));
  for (const event of log) {
    if (event.kind === "founded") begin(1, event.members);
    else if (event.kind === "ended") ended.add(incarnationOf(event.member));
    else {
      const { view, from, news } = event.message;
      // A view has ballots only after the decision that names its members.
      const change = views.get(view);
      if (change === undefined) {
        return `process ${from.id} voted in view ${view}, which never began`;
      }
      if (event.kind === "received") {
        change.receive(event.process, from.id, news);
        continue;
      }
      const violation = change.send(from.id, news);
      if (violation !== null) return `process ${from.id}, ending view ${view}, ${violation}`;
      if (news.type === "decided") begin(view + 1, news.successor.members);
    }
  }
  return null;
}

/** What the messages show of one process in one view. */
class Voter {
  promised = 0;
  accepted = 0;
  knowsDecision = false;
}

/** What the messages show of one ballot. */
class Ballot {
  coordinator: ProcessId | null = null;
  value: Successor | null = null;
  /** Whether no earlier proposal forced its value. */
  isFree = false;
  /** The promises that reached the coordinator, each with the ballot that its sender had accepted. */
  readonly promises = new Map<ProcessId, number>();
  /** The accepts that reached the coordinator. */
  readonly accepts = new Set<ProcessId>();
}

/** One instance of Paxos. The methods that check return what the sender did wrong, or null. */
class ViewChange {
  readonly #members: readonly Member[];
  readonly #ended: ReadonlySet<string>;
  readonly #voters = new Map<ProcessId, Voter>();
  readonly #ballots = new Map<number, Ballot>();
  #decision: Successor | null = null;

  constructor(members: readonly Member[], ended: ReadonlySet<string>) {
    this.#members = members;
    this.#ended = ended;
  }

  receive(process: ProcessId, from: ProcessId, news: BallotNews): void {
    if (news.type === "decided") this.#voter(process).knowsDecision = true;
    else if (news.type === "accept") this.#ballot(news.ballot).accepts.add(from);
    else if (news.type === "frozen") {
      this.#ballot(news.ballot).promises.set(from, news.accepted?.ballot ?? 0);
    }
  }

  send(from: ProcessId, news: BallotNews): string | null {
    if (news.type === "outbid") return null; // It is only a hint.
    if (news.type === "decided") return this.#decide(from, news.successor);
    const voter = this.#voter(from);
    if (news.ballot < voter.promised) {
      return `sent ${news.type} for ballot ${news.ballot} after promising ballot ${voter.promised}`;
    }
    voter.promised = news.ballot;
    switch (news.type) {
      case "freeze":
        return this.#coordinate(from, news.ballot);
      case "frozen":
        return this.#report(voter, news.accepted);
      case "propose":
        return this.#coordinate(from, news.ballot) ??
          this.#propose(from, news.ballot, news.successor);
      case "accept":
        voter.accepted = news.ballot;
        if (this.#ballot(news.ballot).value !== null) return null;
        return `accepted ballot ${news.ballot}, which has no proposal`;
    }
  }

  #coordinate(from: ProcessId, number: number): string | null {
    const coordinator = this.#ballot(number).coordinator ??= from;
    return coordinator === from ? null : `used ballot ${number} of process ${coordinator}`;
  }

  #report(voter: Voter, accepted: Accepted | null): string | null {
    const number = accepted?.ballot ?? 0;
    if (number !== voter.accepted) {
      return `reported ${proposal(number)} as accepted, but had accepted ${
        proposal(voter.accepted)
      }`;
    }
    if (accepted === null || this.#hasValue(number, accepted.successor)) return null;
    return `reported a value that ballot ${number} never had`;
  }

  #propose(from: ProcessId, number: number, value: Successor): string | null {
    const ballot = this.#ballot(number);
    if (ballot.value !== null) {
      return isSameValue(ballot.value, value) ? null : `proposed two values in ballot ${number}`;
    }
    const voter = this.#voter(from);
    const promises = new Map(ballot.promises).set(from, voter.accepted);
    if (!this.#isQuorum(promises)) {
      return `proposed in ballot ${number} with only the promises of ${list(promises.keys())}`;
    }
    // The coordinator may ignore some promises, so each quorum's highest proposal is allowed.
    const allowed = [...promises.values()].filter((highest) =>
      this.#isQuorum(new Map([...promises].filter(([, accepted]) => accepted <= highest)))
    );
    ballot.value = value;
    ballot.isFree = allowed.some((highest) => this.#leavesFree(highest, from));
    voter.accepted = number;
    if (ballot.isFree || allowed.some((highest) => this.#hasValue(highest, value))) return null;
    return `ignored ${proposal(Math.max(...allowed))} when it proposed in ballot ${number}`;
  }

  /** Whether a coordinator may propose any value if this is the highest accepted ballot. */
  #leavesFree(highest: number, from: ProcessId): boolean {
    const { coordinator, isFree } = this.#ballot(highest);
    return highest === 0 || (coordinator === from && isFree);
  }

  #decide(from: ProcessId, value: Successor): string | null {
    this.#decision ??= value;
    if (!isSameValue(this.#decision, value)) return "announced a second, different decision";
    const voter = this.#voter(from);
    if (voter.knowsDecision) return null;
    voter.knowsDecision = true;
    // The only survivor decides without sending a proposal.
    if (this.#isQuorum(new Set([from]))) return null;
    const isChosen = [...this.#ballots].some(([number, { coordinator, accepts }]) =>
      coordinator === from && this.#hasValue(number, value) &&
      this.#isQuorum(new Set(accepts).add(from))
    );
    return isChosen ? null : "decided a value that no quorum had accepted in one ballot";
  }

  #isQuorum(present: { has(process: ProcessId): boolean }): boolean {
    const absent = this.#members.filter(({ id }) => !present.has(id));
    return 2 * absent.length < this.#members.length ||
      absent.every((member) => this.#ended.has(incarnationOf(member)));
  }

  #hasValue(number: number, value: Successor): boolean {
    const proposed = this.#ballot(number).value;
    return proposed !== null && isSameValue(proposed, value);
  }

  #voter(process: ProcessId): Voter {
    return this.#voters.getOrInsertComputed(process, () => new Voter());
  }

  #ballot(number: number): Ballot {
    return this.#ballots.getOrInsertComputed(number, () => new Ballot());
  }
}

function incarnationOf({ id, life }: Member): string {
  return `${id}.${life}`;
}

function isSameValue(a: Successor, b: Successor): boolean {
  return a === b || textOf(a) === textOf(b);
}

function textOf({ members, newcomers, left, cut, time }: Successor): string {
  return [members.map(incarnationOf), newcomers, left, cut, time].join(" ");
}

function proposal(ballot: number): string {
  return ballot === 0 ? "no proposal" : `the proposal of ballot ${ballot}`;
}

function list(processes: Iterable<ProcessId>): string {
  return `process ${[...processes].sort((a, b) => a - b).join(", ")}`;
}
