import assert from "node:assert/strict";
import { findPaxosViolation } from "../../../src/multicast/checkers/paxos.ts";
import type {
  AcceptedProposal,
  BallotBody,
  BallotEvent,
  Successor,
} from "../../../src/multicast/history/ballot_log.ts";
import { createMember } from "../../../src/multicast/simulator/simulated_channels.ts";

const MEMBERS = [0, 1, 2].map((id) => createMember(id, id));

const X: Successor = { members: MEMBERS, joiners: [], left: [], cut: [0, 0, 0], time: 1 };
const Y: Successor = { ...X, cut: [1, 0, 0] };

/** A message that is sent, and received by `to` if that is given. */
function send(from: number, body: BallotBody, to?: number): BallotEvent[] {
  const message = { group: 1, view: 1, from: MEMBERS[from]!, body };
  const sent: BallotEvent = { kind: "sent", message };
  return to === undefined ? [sent] : [sent, { kind: "received", process: to, message }];
}

/** Phase 1 between a coordinator and one voter. */
function prepare(
  ballot: number,
  coordinator: number,
  voter: number,
  accepted: AcceptedProposal | null = null,
): BallotEvent[] {
  const frozenState = { held: [], time: 0, unheard: [], hasState: true };
  return [
    ...send(coordinator, { type: "freeze", ballot }, voter),
    ...send(voter, { type: "frozen", ballot, accepted, ...frozenState }, coordinator),
  ];
}

function propose(ballot: number, coordinator: number, successor: Successor): BallotEvent[] {
  return send(coordinator, { type: "propose", ballot, successor });
}

function decide(process: number, successor: Successor, to?: number): BallotEvent[] {
  return send(process, { type: "decided", successor }, to);
}

function check(...steps: readonly BallotEvent[][]): string {
  return findPaxosViolation([{ kind: "founded", members: MEMBERS }, ...steps.flat()]) ?? "holds";
}

/** Process 1 has accepted X in ballot 1 of process 0. */
const CHOSEN = [
  ...prepare(1, 0, 1),
  ...propose(1, 0, X),
  ...send(1, { type: "accept", ballot: 1 }, 0),
];
const ACCEPTED: AcceptedProposal = { ballot: 1, successor: X };

Deno.test("a decision needs a quorum of accepts for one ballot, and may be passed on", () => {
  assert.equal(check(CHOSEN, decide(0, X, 2), decide(2, X)), "holds");
  assert.match(check(CHOSEN, decide(2, X)), /^process 2, ending view 1, decided .* no quorum/);
  assert.match(check(prepare(1, 0, 1), propose(1, 0, X), decide(0, X)), /no quorum/);
  const retry = [...prepare(2, 0, 1, ACCEPTED), ...propose(2, 0, Y)];
  assert.match(check(CHOSEN, retry, decide(0, Y)), /no quorum/);
});

Deno.test("a view has one decision, and a ballot one coordinator and one value", () => {
  assert.match(check(CHOSEN, decide(0, X, 2), decide(2, Y)), /second, different decision/);
  assert.match(check(CHOSEN, propose(1, 0, Y)), /two values in ballot 1/);
  assert.match(check(CHOSEN, propose(1, 2, X)), /used ballot 1 of process 0/);
  assert.match(check(send(1, { type: "accept", ballot: 1 })), /has no proposal/);
});

Deno.test("a proposal needs a quorum of promises for its own ballot", () => {
  assert.match(check(prepare(1, 0, 1), propose(2, 0, X)), /only the promises of process 0$/);
});

Deno.test("a minority is a quorum only if all others have exited", () => {
  const ended = (id: number): BallotEvent[] => [{ kind: "ended", member: MEMBERS[id]! }];
  assert.equal(check(ended(1), ended(2), propose(1, 0, X), decide(0, X)), "holds");
  assert.match(check(ended(1), propose(1, 0, X)), /only the promises/);
});

Deno.test("a proposal repeats the highest accepted one, unless that is the coordinator's own", () => {
  const takeover = prepare(2, 2, 1, ACCEPTED);
  assert.equal(check(CHOSEN, takeover, propose(2, 2, X)), "holds");
  assert.match(check(CHOSEN, takeover, propose(2, 2, Y)), /ignored the proposal of ballot 1/);
  assert.equal(check(CHOSEN, prepare(2, 0, 1, ACCEPTED), propose(2, 0, Y)), "holds");
  // Process 2 only repeated X, which process 0 may have decided.
  assert.match(
    check(CHOSEN, takeover, propose(2, 2, X), prepare(3, 2, 1, ACCEPTED), propose(3, 2, Y)),
    /ignored the proposal of ballot 2/,
  );
});

Deno.test("a voter keeps its promises, and reports what it has accepted", () => {
  const late = send(1, { type: "accept", ballot: 1 });
  assert.match(
    check(prepare(1, 0, 1), propose(1, 0, X), prepare(2, 2, 1), late),
    /sent accept for ballot 1 after promising ballot 2/,
  );
  assert.match(check(CHOSEN, prepare(2, 2, 1)), /reported no proposal as accepted/);
  assert.match(check(CHOSEN, prepare(2, 2, 1, { ballot: 1, successor: Y })), /never had/);
});
