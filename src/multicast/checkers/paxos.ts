/**
 * Checks the invariants of Paxos (Lamport 2001, "Paxos Made Simple", section 2) on the messages of
 * view changes. A broken invariant splits a group only after several more faults, so this finds
 * bugs far earlier than the checker of views.
 *
 * - A process neither promises nor accepts below a ballot that it has promised (P1a).
 * - A promise reports the latest proposal that its sender has accepted.
 * - A ballot has one value, and only that value is accepted.
 * - A proposal has a quorum of promises for its own ballot, and repeats the highest proposal that
 *   this quorum has accepted (P2c). A coordinator may withdraw a value that it chose freely,
 *   because no other process can decide its ballot.
 * - A decision has a quorum of accepts for one ballot, and a view has one decision.
 *
 * A quorum is a majority of the view, or includes every member that is really alive.
 */

import type { ProcessId } from "../../base/process.ts";
import type {
  Accepted,
  BallotBody,
  BallotEvent,
  Member,
  Successor,
} from "../history/ballot_log.ts";

/** Describes the first broken invariant, or returns null. */
export function findPaxosViolation(log: readonly BallotEvent[]): string | null {
  const views = new Map<number, PaxosInstance>();
  const ended = new Set<string>();
  const startView = (number: number, members: readonly Member[]) =>
    views.getOrInsertComputed(number, () => new PaxosInstance(members, ended));
  for (const event of log) {
    if (event.kind === "founded") startView(1, event.members);
    else if (event.kind === "ended") ended.add(incarnationKey(event.member));
    else {
      const { view, from, body } = event.message;
      // A view has ballots only after the decision that names its members.
      const instance = views.get(view);
      if (instance === undefined) {
        return `process ${from.id} voted in view ${view}, which never began`;
      }
      if (event.kind === "received") {
        instance.receive(event.process, from.id, body);
        continue;
      }
      const violation = instance.send(from.id, body);
      if (violation !== null) return `process ${from.id}, ending view ${view}, ${violation}`;
      if (body.type === "decided") startView(view + 1, body.successor.members);
    }
  }
  return null;
}

/** One process's state in one view, as its messages show it. */
class Voter {
  promised = 0;
  accepted = 0;
  knowsDecision = false;
}

/** One ballot's state, as the messages show it. */
class Ballot {
  coordinator: ProcessId | null = null;
  value: Successor | null = null;
  /** Whether its value was chosen freely, rather than forced by an earlier proposal. */
  isFree = false;
  /** The promises that reached the coordinator, each with the ballot that its sender had accepted. */
  readonly promises = new Map<ProcessId, number>();
  /** The accepts that reached the coordinator. */
  readonly accepts = new Set<ProcessId>();
}

/** The checking methods return a description of the sender's violation, or null. */
class PaxosInstance {
  readonly #members: readonly Member[];
  readonly #ended: ReadonlySet<string>;
  readonly #voters = new Map<ProcessId, Voter>();
  readonly #ballots = new Map<number, Ballot>();
  #decision: Successor | null = null;

  constructor(members: readonly Member[], ended: ReadonlySet<string>) {
    this.#members = members;
    this.#ended = ended;
  }

  receive(process: ProcessId, from: ProcessId, body: BallotBody): void {
    if (body.type === "decided") this.#voter(process).knowsDecision = true;
    else if (body.type === "accept") this.#ballot(body.ballot).accepts.add(from);
    else if (body.type === "frozen") {
      this.#ballot(body.ballot).promises.set(from, body.accepted?.ballot ?? 0);
    }
  }

  send(from: ProcessId, body: BallotBody): string | null {
    if (body.type === "outbid") return null; // A rejection is only a hint.
    if (body.type === "decided") return this.#decide(from, body.successor);
    const voter = this.#voter(from);
    if (body.ballot < voter.promised) {
      return `sent ${body.type} for ballot ${body.ballot} after promising ballot ${voter.promised}`;
    }
    voter.promised = body.ballot;
    switch (body.type) {
      case "freeze":
        return this.#coordinate(from, body.ballot);
      case "frozen":
        return this.#report(voter, body.accepted);
      case "propose":
        return this.#coordinate(from, body.ballot) ??
          this.#propose(from, body.ballot, body.successor);
      case "accept":
        voter.accepted = body.ballot;
        if (this.#ballot(body.ballot).value !== null) return null;
        return `accepted ballot ${body.ballot}, which has no proposal`;
    }
  }

  #coordinate(from: ProcessId, number: number): string | null {
    const coordinator = this.#ballot(number).coordinator ??= from;
    return coordinator === from ? null : `used ballot ${number} of process ${coordinator}`;
  }

  #report(voter: Voter, accepted: Accepted | null): string | null {
    const number = accepted?.ballot ?? 0;
    if (number !== voter.accepted) {
      return `reported ${describeProposal(number)} as accepted, but had accepted ${
        describeProposal(voter.accepted)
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
      return `proposed in ballot ${number} with only the promises of ${
        formatProcesses(promises.keys())
      }`;
    }
    // The coordinator may ignore some promises, so each quorum's highest proposal is allowed.
    const allowed = [...promises.values()].filter((highest) =>
      this.#isQuorum(new Map([...promises].filter(([, accepted]) => accepted <= highest)))
    );
    ballot.value = value;
    ballot.isFree = allowed.some((highest) => this.#allowsFreeChoice(highest, from));
    voter.accepted = number;
    if (ballot.isFree || allowed.some((highest) => this.#hasValue(highest, value))) return null;
    return `ignored ${describeProposal(Math.max(...allowed))} when it proposed in ballot ${number}`;
  }

  /** Whether a coordinator may propose any value if this is the highest accepted ballot. */
  #allowsFreeChoice(highest: number, from: ProcessId): boolean {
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
      absent.every((member) => this.#ended.has(incarnationKey(member)));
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

function incarnationKey({ id, incarnation }: Member): string {
  return `${id}.${incarnation}`;
}

function isSameValue(a: Successor, b: Successor): boolean {
  return a === b || serializeValue(a) === serializeValue(b);
}

function serializeValue({ members, joiners, left, cut, time }: Successor): string {
  return [members.map(incarnationKey), joiners, left, cut, time].join(" ");
}

function describeProposal(ballot: number): string {
  return ballot === 0 ? "no proposal" : `the proposal of ballot ${ballot}`;
}

function formatProcesses(processes: Iterable<ProcessId>): string {
  return `process ${[...processes].sort((a, b) => a - b).join(", ")}`;
}
