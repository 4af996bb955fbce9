/** The participant: commands and their outcomes by its table, and which messages it writes. */

import assert from "node:assert/strict";
import { type LogState, NO_UPDATE } from "../../../src/persistent/protocol/log_state.ts";
import type { LinkCloseReason, Message, Reply } from "../../../src/persistent/protocol/messages.ts";
import {
  type OpenResult,
  Participant,
  type ParticipantCommand,
} from "../../../src/persistent/protocol/participant.ts";
import {
  COMMAND_TABLE,
  type CommandName,
  LISTENING_STATES,
  PARTICIPANT_COMMANDS,
  PARTICIPANT_STATES,
  type ParticipantState,
  STATE_AFTER_OK,
} from "../../../src/persistent/protocol/participant_states.ts";

const EMPTY: LogState = { store: null, logged: 0, isMember: false };
const FORMER: LogState = { store: "s", logged: 0, isMember: false };
const MEMBER: LogState = { store: "s", logged: 7, isMember: true };

let requests = 0;

/** Gives a command; returns its request's ID. */
function give(participant: Participant, type: CommandName): string {
  const command: ParticipantCommand = type === "msend"
    ? { type, payload: new Uint8Array() }
    : type === "join" || type === "register" || type === "reconnect"
    ? { type, address: { host: "h", port: 1 }, takeOver: false }
    : { type };
  return participant.startCommand(command, `r${++requests}`).request;
}

function ok(participant: Participant, request: string): void {
  participant.handleReply({ type: "ok", request, seq: 0, store: "s" });
}

function refuse(participant: Participant, request: string, standing?: "unknown" | "offline") {
  const reply: Reply = { type: "error", request, reason: "No" };
  participant.handleReply(standing === undefined ? reply : { ...reply, standing });
}

/** A participant in a state, and the session that it is in. */
function inState(state: ParticipantState): Participant {
  const participant = new Participant("A", FORMER);
  const ways: Readonly<Record<ParticipantState, readonly CommandName[]>> = {
    unregistered: [],
    registering: ["register"],
    online: ["register"],
    disconnecting: ["register", "disconnect"],
    offline: ["register", "disconnect"],
    reconnecting: ["register", "disconnect", "reconnect"],
    deregistering: ["register", "deregister"],
    deregistered: ["register", "deregister"],
  };
  const isWaiting = state.endsWith("ing");
  for (const [i, command] of ways[state].entries()) {
    const request = give(participant, command);
    if (!isWaiting || i < ways[state].length - 1) ok(participant, request);
  }
  assert.equal(participant.state, state);
  return participant;
}

function online(log: LogState = EMPTY): { participant: Participant; session: string } {
  const participant = new Participant("A", log);
  const session = give(participant, log.isMember ? "reconnect" : "register");
  ok(participant, session);
  return { participant, session };
}

function open(participant: Participant, session: string, after: number, link = 1, store = "s") {
  return participant.open(link, { store, id: "A", session, after }, 0);
}

function messages(first: number, last: number): Message[] {
  return Array.from({ length: last - first + 1 }, (_, i) => ({
    seq: first + i,
    at: 0,
    sender: "B",
    payload: new Uint8Array(),
  }));
}

function deliver(participant: Participant, first: number, last: number, link = 1) {
  return participant.deliver(link, messages(first, last))?.map(({ seq }) => seq);
}

// --- the table

Deno.test("the table has an entry for each command in each state", () => {
  for (const state of PARTICIPANT_STATES) {
    assert.deepEqual(Object.keys(COMMAND_TABLE[state]).sort(), [...PARTICIPANT_COMMANDS].sort());
    const isWaiting = state.endsWith("ing");
    assert.equal(STATE_AFTER_OK[state] !== undefined, isWaiting);
  }
});

for (const state of PARTICIPANT_STATES) {
  for (const command of PARTICIPANT_COMMANDS) {
    const row = COMMAND_TABLE[state][command];
    const outcome = "pendingState" in row ? `leads to ${row.pendingState}` : "is refused";
    Deno.test(`${state}: ${command} ${outcome}`, () => {
      const participant = inState(state);
      if ("refused" in row) {
        assert.equal(participant.refusalReason(command), `A is ${row.refused}`);
        assert.throws(() => give(participant, command), /is allowed in this state/);
        assert.equal(participant.state, state);
      } else if (row.queues) {
        assert.ok(participant.isQueueing);
        assert.throws(() => give(participant, command), /is allowed in this state/);
      } else {
        assert.equal(participant.refusalReason(command), null);
        give(participant, command);
        assert.equal(participant.state, row.pendingState);
        assert.equal(participant.isListening, LISTENING_STATES.has(row.pendingState));
      }
    });
  }
}

for (
  const [state, next] of Object.entries(STATE_AFTER_OK) as [ParticipantState, ParticipantState][]
) {
  const before = state === "registering"
    ? "unregistered"
    : state === "reconnecting"
    ? "offline"
    : "online";
  Deno.test(`${state}: ok leads to ${next}, and a refusal or timeout back to ${before}`, () => {
    const granted = inState(state);
    ok(granted, `r${requests}`);
    assert.equal(granted.state, next);
    const refused = inState(state);
    refuse(refused, `r${requests}`);
    assert.equal(refused.state, before);
    const unanswered = inState(state);
    unanswered.handleTimeout(`r${requests}`);
    assert.equal(unanswered.state, before);
    assert.equal(unanswered.isListening, LISTENING_STATES.has(before));
  });
}

Deno.test("a replaced participant queues nothing until it has been online again", () => {
  const { participant } = online();
  participant.applyStatus("replaced", participant.stateVersion);
  assert.deepEqual([participant.state, participant.isQueueing], ["offline", false]);
  for (const command of ["reconnect", "disconnect"] as const) {
    ok(participant, give(participant, command));
  }
  assert.ok(participant.isQueueing);
});

Deno.test("a process whose log shows a membership starts offline", () => {
  assert.equal(new Participant("A", MEMBER).state, "offline");
  assert.equal(new Participant("A", EMPTY).state, "unregistered");
});

Deno.test("a participant that the coordinator doesn't know must register", () => {
  const { participant } = online();
  refuse(participant, give(participant, "msend"), "unknown");
  assert.equal(participant.state, "unregistered");
  assert.equal(participant.isListening, false);
  assert.equal(participant.refusalReason("register"), null);
});

Deno.test("a participant that the coordinator has marked offline must reconnect", () => {
  const { participant } = online();
  refuse(participant, give(participant, "msend"), "offline");
  assert.equal(participant.state, "offline");
});

for (
  const [why, state] of [
    ["replaced", "offline"],
    ["left", "offline"],
    ["silent", "online"],
    ["invalid", "online"],
    [null, "online"],
  ] as readonly (readonly [LinkCloseReason | null, ParticipantState])[]
) {
  Deno.test(`a connection that closes with ${why ?? "no reason"} leaves the participant ${state}`, () => {
    const { participant, session } = online();
    open(participant, session, 0);
    participant.linkClosed(1, why);
    assert.equal(participant.state, state);
  });
}

Deno.test("requests in a session name it; a process that doesn't know it names none", () => {
  const { participant, session } = online();
  const msend = participant.startCommand({ type: "msend", payload: new Uint8Array() }, "x");
  assert.deepEqual(msend, {
    type: "msend",
    request: "x",
    id: "A",
    session,
    payload: new Uint8Array(),
  });
  const restarted = new Participant("A", MEMBER);
  assert.deepEqual(restarted.startCommand({ type: "deregister" }, "y"), {
    type: "deregister",
    request: "y",
    id: "A",
  });
});

Deno.test("any number of messages may wait for their answers, beside another command", () => {
  const { participant } = online();
  const sent = [give(participant, "msend"), give(participant, "msend")];
  const disconnect = give(participant, "disconnect");
  for (const request of sent) ok(participant, request);
  assert.equal(participant.state, "disconnecting");
  ok(participant, disconnect);
  assert.equal(participant.state, "offline");
});

// --- deliveries

const REFUSED = (answer: OpenResult) => answer.type === "refused";

Deno.test("a connection is accepted before the reply to the registration arrives", () => {
  const participant = new Participant("A", EMPTY);
  const session = give(participant, "register");
  assert.equal(open(participant, session, 3).type, "opened");
  assert.deepEqual(deliver(participant, 4, 5), [4, 5]);
});

Deno.test("a connection for another member, for another session, or while offline is refused", () => {
  const { participant, session } = online();
  assert.ok(
    REFUSED(participant.open(1, { store: "s", id: "B", session, after: 0 }, 0)),
  );
  assert.ok(REFUSED(open(participant, "other", 0)));
  ok(participant, give(participant, "disconnect"));
  assert.ok(REFUSED(open(participant, session, 0)));
});

Deno.test("an attempt for the previous process on the same port is refused", () => {
  const participant = new Participant("A", MEMBER);
  assert.ok(REFUSED(open(participant, "of the process before", 3)));
  give(participant, "reconnect");
  assert.ok(REFUSED(open(participant, "of the process before", 3)));
});

Deno.test("a restarted process reports its log's position, and writes no duplicates", () => {
  const { participant, session } = online(MEMBER);
  const answer = open(participant, session, 3);
  assert.deepEqual(answer, { type: "opened", logged: 7, update: NO_UPDATE, replaces: null });
  assert.deepEqual(deliver(participant, 4, 9), [8, 9]);
});

Deno.test("messages that the td rule skips aren't treated as a delivery gap", () => {
  const { participant, session } = online(MEMBER);
  const answer = open(participant, session, 20);
  assert.equal(answer.type === "opened" && answer.logged, 20);
  assert.deepEqual(deliver(participant, 21, 22), [21, 22]);
});

Deno.test("messages after a gap are refused", () => {
  const { participant, session } = online();
  open(participant, session, 0);
  assert.equal(deliver(participant, 2, 3), undefined);
  assert.deepEqual(deliver(participant, 1, 3), [1, 2, 3]);
});

Deno.test("another store restarts the sequence numbers, and this is reported", () => {
  const { participant, session } = online(MEMBER);
  const answer = open(participant, session, 2, 1, "other");
  assert.deepEqual(answer, {
    type: "opened",
    logged: 2,
    update: {
      markers: [{ type: "store", store: "other", after: 2, id: "A" }],
      gaps: [{ type: "other store" }],
    },
    replaces: null,
  });
  assert.deepEqual(deliver(participant, 3, 5), [3, 4, 5]);
});

Deno.test("a pending write for the previous store doesn't acknowledge messages of this one", () => {
  const { participant, session } = online(MEMBER);
  open(participant, session, 7);
  deliver(participant, 8, 100);
  open(participant, session, 0, 2, "other");
  participant.markSynced(100);
  deliver(participant, 1, 2, 2);
  assert.equal(participant.takeAcknowledgement(0), null);
  deliver(participant, 3, 100, 2);
  participant.markSynced(100, MEMBER.store);
  assert.equal(participant.takeAcknowledgement(0), null);
});

Deno.test("messages that aren't on disk yet are neither acknowledged nor written twice", () => {
  const { participant, session } = online();
  open(participant, session, 0);
  deliver(participant, 1, 3);
  participant.markSynced(1);
  const answer = open(participant, session, 0, 2);
  assert.deepEqual(answer, { type: "opened", logged: 1, update: NO_UPDATE, replaces: 1 });
  assert.deepEqual(deliver(participant, 2, 4, 2), [4]);
});

Deno.test("messages on a replaced connection are dropped", () => {
  const { participant, session } = online();
  open(participant, session, 0);
  open(participant, session, 0, 2);
  assert.deepEqual(deliver(participant, 1, 2, 1), []);
  assert.deepEqual(deliver(participant, 1, 2, 2), [1, 2]);
});

Deno.test("synced messages are acknowledged immediately, with a heartbeat each second", () => {
  const { participant, session } = online();
  assert.equal(participant.takeAcknowledgement(0), null);
  assert.equal(participant.deadline, Infinity);
  open(participant, session, 0);
  assert.equal(participant.takeAcknowledgement(999), null);
  deliver(participant, 1, 3);
  participant.markSynced(3);
  assert.deepEqual(participant.takeAcknowledgement(999), { link: 1, seq: 3 });
  assert.equal(participant.takeAcknowledgement(999), null);
  assert.equal(participant.deadline, 1999);
  assert.deepEqual(participant.takeAcknowledgement(1999), { link: 1, seq: 3 });
  participant.linkClosed(1, null);
  assert.equal(participant.takeAcknowledgement(9999), null);
});

for (
  const [state, standing, becomes] of [
    ["online", "unknown", "unregistered"],
    ["online", "offline", "offline"],
    ["online", "online", "online"],
    ["offline", "unknown", "unregistered"],
    ["offline", "online", "offline"],
    ["deregistered", "unknown", "deregistered"],
    ["registering", "unknown", "registering"],
  ] as const
) {
  Deno.test(`status says ${standing} of a participant that is ${state}: ${becomes}`, () => {
    const participant = inState(state);
    participant.applyStatus(standing, participant.stateVersion);
    assert.equal(participant.state, becomes);
  });
}

Deno.test("a coordinator that only knows an earlier session has lost this one", () => {
  const { participant, session } = online();
  open(participant, "earlier", 0);
  open(participant, session, 0);
  participant.linkClosed(1, null);
  participant.applyStatus("online", participant.stateVersion);
  assert.equal(participant.state, "online");
  open(participant, "earlier", 0);
  participant.applyStatus("online", participant.stateVersion);
  assert.equal(participant.state, "offline");
});

Deno.test("a status from before the last command is ignored", () => {
  const participant = new Participant("A", EMPTY);
  const { stateVersion } = participant;
  const request = give(participant, "register");
  const later = participant.stateVersion;
  ok(participant, request);
  participant.applyStatus("unknown", stateVersion);
  participant.applyStatus("unknown", later);
  assert.equal(participant.state, "online");
});

Deno.test("with a new log, the error doesn't claim that the coordinator has no such member", () => {
  const reason = "Not registered: type `register PORT` or `join`";
  for (const command of ["reconnect", "deregister", "disconnect", "msend"] as const) {
    assert.equal(new Participant("A", EMPTY).refusalReason(command), reason);
  }
  const forgotten = new Participant("A", MEMBER);
  forgotten.applyStatus("unknown", forgotten.stateVersion);
  assert.equal(
    forgotten.refusalReason("reconnect"),
    "A is not registered: type `register PORT` or `join`",
  );
});

Deno.test("after a move, the coordinator may have either address, but no third one", () => {
  const participant = new Participant("A", MEMBER);
  const old = { host: "h", port: 1 };
  const moved = { host: "moved", port: 1 };
  assert.equal(participant.move(moved, old, "m"), null, "it is offline");
  const session = give(participant, "reconnect");
  ok(participant, session);
  assert.equal(participant.move(old, old, "m"), null, "the coordinator knows the address");
  assert.deepEqual(
    participant.move(moved, old, "m"),
    { type: "move", request: "m", id: "A", session, address: moved },
  );
  const standings = [old, moved, { host: "third", port: 1 }]
    .map((address) => participant.statusFrom({ state: "online", address }));
  assert.deepEqual(standings, ["online", "online", "replaced"]);
});

Deno.test("a stale connection attempt doesn't end the next session, whose port is blocked", () => {
  const { participant } = online();
  open(participant, "earlier", 0);
  ok(participant, give(participant, "disconnect"));
  ok(participant, give(participant, "join"));
  participant.applyStatus("online", participant.stateVersion);
  assert.equal(participant.state, "online");
});
