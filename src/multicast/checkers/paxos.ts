/**
 * Checks the invariants of Paxos (Lamport 2001, "Paxos Made Simple", section 2) on the messages of
 * view changes. A violated invariant splits a group only after several more faults, so this checker
 * finds bugs far earlier than the view checker.
 *
 * - A process neither promises nor accepts a ballot lower than one that it has promised (P1a).
 * - A promise reports the latest proposal that its sender has accepted.
 * - A ballot has one value, and only that value is accepted.
 * - A proposal has a quorum of promises for its ballot, and repeats the highest proposal that this
 *   quorum has accepted (P2c). A coordinator may withdraw a value that it chose freely, because no
 *   other process can decide that coordinator's ballot.
 * - A decision has a quorum of accepts for one ballot, and a view has one decision.
 *
 * A quorum either is a majority of the view, or includes every member that is actually alive.
 */

import type { ProcessId } from "../../base/process.ts";
import type {
  AcceptedProposal,
  BallotBody,
  BallotEvent,
  Member,
  Successor,
} from "../history/ballot_log.ts";

/** Describes the first violated invariant, or returns null. */
export function findPaxosViolation(log: readonly BallotEvent[]): string | null {
  const instancesByView = new Map<number, PaxosInstance>();
  const endedIncarnations = new Set<string>();
  const startView = (number: number, members: readonly Member[]) =>
    instancesByView.getOrInsertComputed(
      number,
      () => new PaxosInstance(members, endedIncarnations),
    );
  for (const event of log) {
    if (event.kind === "founded") startView(1, event.members);
    else if (event.kind === "ended") endedIncarnations.add(incarnationKey(event.member));
    else {
      const { view, from, body } = event.message;
      // A view has ballots only after the decision that names its members.
      const instance = instancesByView.get(view);
      if (instance === undefined) {
        return `process ${from.id} voted in view ${view}, which was never decided`;
      }
      if (event.kind === "received") {
        instance.recordReceived(event.process, from.id, body);
        continue;
      }
      const violation = instance.checkSent(from.id, body);
      if (violation !== null) return `process ${from.id}, ending view ${view}, ${violation}`;
      if (body.type === "decided") startView(view + 1, body.successor.members);
    }
  }
  return null;
}

/** One process's state in one view, as its messages show it. */
class AcceptorState {
  promisedBallot = 0;
  acceptedBallot = 0;
  knowsDecision = false;
}

/** One ballot's state, as the messages show it. */
class Ballot {
  coordinator: ProcessId | null = null;
  value: Successor | null = null;
  /** Whether the ballot's value was chosen freely, rather than forced by an earlier proposal. */
  isFreelyChosen = false;
  /** The promises that reached the coordinator, each with the ballot that its sender had accepted. */
  readonly promises = new Map<ProcessId, number>();
  /** The accepts that reached the coordinator. */
  readonly accepts = new Set<ProcessId>();
}

/**
 * The Paxos instance of one view. Each check returns a description of the sender's violation, or
 * null.
 */
class PaxosInstance {
  readonly #members: readonly Member[];
  readonly #endedIncarnations: ReadonlySet<string>;
  readonly #acceptors = new Map<ProcessId, AcceptorState>();
  readonly #ballots = new Map<number, Ballot>();
  #decision: Successor | null = null;

  constructor(
    members: readonly Member[],
    endedIncarnations: ReadonlySet<string>,
  ) {
    this.#members = members;
    this.#endedIncarnations = endedIncarnations;
  }

  recordReceived(process: ProcessId, from: ProcessId, body: BallotBody): void {
    if (body.type === "decided") this.#acceptor(process).knowsDecision = true;
    else if (body.type === "accept") this.#ballot(body.ballot).accepts.add(from);
    else if (body.type === "frozen") {
      this.#ballot(body.ballot).promises.set(from, body.accepted?.ballot ?? 0);
    }
  }

  checkSent(from: ProcessId, body: BallotBody): string | null {
    if (body.type === "outbid") return null; // A rejection is only a hint.
    if (body.type === "decided") return this.#checkDecision(from, body.successor);
    const acceptor = this.#acceptor(from);
    if (body.ballot < acceptor.promisedBallot) {
      return `sent ${body.type} for ballot ${body.ballot} after promising ballot ${acceptor.promisedBallot}`;
    }
    acceptor.promisedBallot = body.ballot;
    switch (body.type) {
      case "freeze":
        return this.#checkCoordinator(from, body.ballot);
      case "frozen":
        return this.#checkPromise(acceptor, body.accepted);
      case "propose":
        return this.#checkCoordinator(from, body.ballot) ??
          this.#checkProposal(from, body.ballot, body.successor);
      case "accept":
        acceptor.acceptedBallot = body.ballot;
        if (this.#ballot(body.ballot).value !== null) return null;
        return `accepted ballot ${body.ballot}, which has no proposal`;
    }
  }

  #checkCoordinator(from: ProcessId, ballotNumber: number): string | null {
    const coordinator = this.#ballot(ballotNumber).coordinator ??= from;
    return coordinator === from ? null : `used ballot ${ballotNumber} of process ${coordinator}`;
  }

  #checkPromise(acceptor: AcceptorState, accepted: AcceptedProposal | null): string | null {
    const ballotNumber = accepted?.ballot ?? 0;
    if (ballotNumber !== acceptor.acceptedBallot) {
      return `reported ${describeProposal(ballotNumber)} as accepted, but had accepted ${
        describeProposal(acceptor.acceptedBallot)
      }`;
    }
    if (accepted === null || this.#hasValue(ballotNumber, accepted.successor)) return null;
    return `reported a value that ballot ${ballotNumber} never had`;
  }

  #checkProposal(from: ProcessId, ballotNumber: number, value: Successor): string | null {
    const ballot = this.#ballot(ballotNumber);
    if (ballot.value !== null) {
      return isSameValue(ballot.value, value)
        ? null
        : `proposed two values in ballot ${ballotNumber}`;
    }
    const acceptor = this.#acceptor(from);
    const promises = new Map(ballot.promises).set(from, acceptor.acceptedBallot);
    if (!this.#isQuorum(promises)) {
      return `proposed in ballot ${ballotNumber} with only the promises of ${
        formatProcesses(promises.keys())
      }`;
    }
    // The coordinator may ignore some promises, so it may repeat the highest proposal of any
    // quorum.
    const allowedBallots = [...promises.values()].filter((highestBallot) =>
      this.#isQuorum(new Map([...promises].filter(([, accepted]) => accepted <= highestBallot)))
    );
    ballot.value = value;
    ballot.isFreelyChosen = allowedBallots.some((highestBallot) =>
      this.#allowsFreeChoice(highestBallot, from)
    );
    acceptor.acceptedBallot = ballotNumber;
    if (
      ballot.isFreelyChosen ||
      allowedBallots.some((highestBallot) => this.#hasValue(highestBallot, value))
    ) return null;
    return `ignored ${
      describeProposal(Math.max(...allowedBallots))
    } when it proposed in ballot ${ballotNumber}`;
  }

  /**
   * Whether the coordinator `from` may propose any value, given the highest ballot that its quorum
   * has accepted.
   */
  #allowsFreeChoice(highestBallot: number, from: ProcessId): boolean {
    const { coordinator, isFreelyChosen } = this.#ballot(highestBallot);
    return highestBallot === 0 || (coordinator === from && isFreelyChosen);
  }

  #checkDecision(from: ProcessId, value: Successor): string | null {
    this.#decision ??= value;
    if (!isSameValue(this.#decision, value)) return "announced a second, different decision";
    const acceptor = this.#acceptor(from);
    if (acceptor.knowsDecision) return null;
    acceptor.knowsDecision = true;
    // The only survivor decides without sending a proposal.
    if (this.#isQuorum(new Set([from]))) return null;
    const isChosen = [...this.#ballots].some(([ballotNumber, { coordinator, accepts }]) =>
      coordinator === from && this.#hasValue(ballotNumber, value) &&
      this.#isQuorum(new Set(accepts).add(from))
    );
    return isChosen ? null : "decided a value that no quorum had accepted in one ballot";
  }

  #isQuorum(voters: { has(process: ProcessId): boolean }): boolean {
    const absent = this.#members.filter(({ id }) => !voters.has(id));
    return 2 * absent.length < this.#members.length ||
      absent.every((member) => this.#endedIncarnations.has(incarnationKey(member)));
  }

  #hasValue(ballotNumber: number, value: Successor): boolean {
    const proposed = this.#ballot(ballotNumber).value;
    return proposed !== null && isSameValue(proposed, value);
  }

  #acceptor(process: ProcessId): AcceptorState {
    return this.#acceptors.getOrInsertComputed(process, () => new AcceptorState());
  }

  #ballot(ballotNumber: number): Ballot {
    return this.#ballots.getOrInsertComputed(ballotNumber, () => new Ballot());
  }
}

function incarnationKey({ id, incarnation }: Member): string {
  return `${id}.${incarnation}`;
}

function isSameValue(a: Successor, b: Successor): boolean {
  return a.time === b.time && isSameList(a.cut, b.cut) && isSameList(a.joiners, b.joiners) &&
    isSameList(a.left, b.left) && isSameList(a.members, b.members, isSameIncarnation);
}

function isSameIncarnation(a: Member, b: Member): boolean {
  return a.id === b.id && a.incarnation === b.incarnation;
}

function isSameList<T>(
  a: readonly T[],
  b: readonly T[],
  isSame: (a: T, b: T) => boolean = Object.is,
): boolean {
  return a.length === b.length && a.every((item, i) => isSame(item, b[i]!));
}

function describeProposal(ballot: number): string {
  return ballot === 0 ? "no proposal" : `the proposal of ballot ${ballot}`;
}

function formatProcesses(processes: Iterable<ProcessId>): string {
  return `process ${[...processes].sort((a, b) => a - b).join(", ")}`;
}
