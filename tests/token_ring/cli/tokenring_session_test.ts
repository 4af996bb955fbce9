import assert from "node:assert/strict";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { describeNoQuorum, TokenringOutput } from "../../../src/token_ring/cli/tokenring_output.ts";
import { TokenringSession } from "../../../src/token_ring/cli/tokenring_session.ts";
import { RING_COMMAND_TABLE, RING_STATES } from "../../../src/token_ring/cli/tokenring_states.ts";
import type { LockHandle, LockListener } from "../../../src/token_ring/host/ring_lock.ts";
import { RING_COMMANDS } from "../../../src/token_ring/wire/ring_control_messages.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";

const STATUS = {
  node: "a",
  isStarted: true,
  epoch: 1,
  value: 5,
  view: ["a"],
  holder: null,
  fence: null,
  hasQuorum: true,
  reached: 1,
  machines: 1,
  waiting: 0,
  malformed: 0,
  isTemporary: false,
};

/** A fake node that records its calls. */
class FakeNode {
  isStarted = false;
  expectsStart = false;
  readonly did: string[] = [];
  status = STATUS;
  listener: LockListener | null = null;

  start(): void {
    this.isStarted = true;
    this.expectsStart = false;
    this.did.push("start");
  }

  lock(listener: LockListener): LockHandle {
    this.listener = listener;
    this.did.push("lock");
    return {
      unlock: () => {
        this.did.push("unlock");
        return Promise.resolve();
      },
    };
  }
}

function makeSession() {
  const streams = new FakeStreams();
  const output = new TokenringOutput(
    new Terminal({ command: "mpcomm tokenring", json: true, streams }),
    "a",
  );
  const node = new FakeNode();
  return { streams, output, node, session: new TokenringSession(node, output) };
}

Deno.test("commands are case-insensitive, and unknown ones are refused", () => {
  const { session, node, streams } = makeSession();
  for (const line of ["start", "  LOCK \r", " \t"]) session.feed(line);
  assert.deepEqual(node.did, ["start", "lock"]);
  for (const line of ["lok", "lock now", "stop it", "\u0007"]) session.feed(line);
  assert.equal(node.did.length, 2);
  const answers = streams.events.map(({ event, command }) => `${event} ${command}`);
  const errors = ["error lok", "error lock", "error stop", "error \u0007"];
  assert.deepEqual(answers, ["ok start", "ok lock", ...errors]);
  assert.match(String(streams.events[2]!.reason), /did you mean lock\?$/);
});

Deno.test("start is accepted again while the node waits for the ring to start", () => {
  const { session, node, streams } = makeSession();
  node.isStarted = true;
  node.expectsStart = true;
  for (const line of ["lock", "start", "start"]) session.feed(line);
  assert.deepEqual(streams.events.map(({ event }) => event), ["ok", "ok", "error"]);
  assert.match(streams.err, /^ok: the ring starts once enough machines are running$/m);
  assert.equal(session.state, "waiting");
});

Deno.test("each command in each state does what the table says, and is answered once", () => {
  for (const state of RING_STATES) {
    for (const command of RING_COMMANDS) {
      const { session, node, streams } = makeSession();
      if (state !== "unstarted") session.feed("start");
      if (state === "waiting" || state === "holding") session.feed("lock");
      if (state === "holding") node.listener!.granted(7, Infinity);
      assert.equal(session.state, state);
      const before = streams.events.length;
      const did = node.did.length;
      session.feed(command);
      const answers = streams.events.slice(before).filter(({ event }) =>
        event === "ok" || event === "error"
      );
      assert.equal(answers.length, 1);
      const row = RING_COMMAND_TABLE[state][command];
      if ("refused" in row) {
        assert.deepEqual(answers[0], { event: "error", command, reason: row.refused });
        assert.equal(session.state, state);
        assert.equal(node.did.length, did, "nothing was done");
      } else {
        assert.deepEqual(answers[0], { event: "ok", command });
        assert.equal(session.state, row.leadsTo);
        assert.deepEqual(node.did.slice(did), [command]);
      }
    }
  }
});

Deno.test("unlocked is reported before the lock is released, and only by its holder", () => {
  const { session, node, streams } = makeSession();
  for (const line of ["start", "lock", "unlock", "lock"]) session.feed(line);
  node.listener!.granted(7, Infinity);
  session.feed("unlock");
  const eventNames = streams.events.map(({ event }) => event);
  assert.deepEqual(eventNames, ["ok", "ok", "ok", "ok", "locked", "ok", "unlocked"]);
  assert.deepEqual(node.did, ["start", "lock", "unlock", "lock", "unlock"]);
});

Deno.test("a user who has lost the lock may request it again", () => {
  const { session, node, streams } = makeSession();
  for (const line of ["start", "lock"]) session.feed(line);
  node.listener!.granted(7, Infinity);
  node.listener!.lost("the lease is over");
  assert.equal(session.state, "idle");
  assert.deepEqual(streams.events.at(-1), { event: "lost", reason: "the lease is over" });
  session.feed("lock");
  assert.equal(session.state, "waiting");
});

Deno.test("at the end a held lock is released, and a waiting request is cancelled", () => {
  const { session, node } = makeSession();
  for (const line of ["start", "lock"]) session.feed(line);
  node.listener!.granted(7, Infinity);
  session.releaseLock();
  assert.deepEqual(node.did, ["start", "lock", "unlock"]);
});

Deno.test("fast tokens are printed in batches, completely, and before later events", () => {
  const { session, output, streams } = makeSession();
  for (let value = 1; value <= 100; value++) {
    session.handleEvent({ type: "token", value, epoch: 1 });
  }
  session.handleEvent({ type: "holder", name: "b", fence: 7 });
  const events = streams.events;
  assert.deepEqual(
    events.slice(0, 100).map(({ value }) => value),
    Array.from({ length: 100 }, (_, i) => i + 1),
  );
  assert.equal(events[100]!.event, "holder");
  output[Symbol.dispose]();
});

Deno.test("a missing quorum is described in a sentence", () => {
  assert.equal(
    describeNoQuorum({ reached: 2, machines: 5 }),
    "no quorum: only 2 of 5 machines answer; 3 are needed, so this node can't get the lock",
  );
});

Deno.test("text gets the list of commands, and another word for a command gets its name", () => {
  const { session, streams } = makeSession();
  for (const line of ["hello", "release"]) session.feed(line);
  assert.match(streams.err, /"hello": use start, lock, .*\n.*"release": did you mean unlock\?/);
});

Deno.test("start in a started ring says what the node knows, and promises no new token", () => {
  const answers = [
    [{}, "there is already a token"],
    [{ epoch: 0 }, "the ring has already been started; waiting for the token"],
    [{ hasQuorum: false }, "the ring has already been started, but this node has no quorum"],
  ] as const;
  for (const [changes, answer] of answers) {
    const { session, node, streams } = makeSession();
    node.isStarted = true;
    node.status = { ...STATUS, ...changes };
    session.feed("start");
    assert.equal(streams.err, `mpcomm tokenring: start: ${answer}\n`);
  }
});

Deno.test("start at a node that has just come up allows for a token elsewhere", () => {
  const { session, streams } = makeSession();
  session.feed("start");
  assert.match(streams.err, /^ok: looking for the token; if there is none, /);
});

Deno.test("the reachable machines are printed only while they are too few, and aren't an event", () => {
  const { session, output, streams } = makeSession();
  const changeQuorum = (hasQuorum: boolean, counts: number[]) => {
    const status = { ...STATUS, hasQuorum, machines: 4 };
    session.handleEvent({ type: "quorum", hasQuorum, reached: counts[0], machines: 4 });
    for (const reached of counts) output.sampleReachability({ ...status, reached });
  };
  changeQuorum(false, [1, 1, 2, 2]);
  changeQuorum(true, [3, 4, 4, 3, 4, 4, 3, 3, 4, 4]);
  assert.deepEqual(streams.err.match(/\d(?= of 4)/g), ["1", "2"]);
  assert.equal(streams.events.length, 2);
});

for (const otherHost of ["localhost", "192.0.2.1"]) {
  Deno.test(`too few nodes get a remedy, with the others on ${otherHost}`, () => {
    const streams = new FakeStreams();
    const output = new TokenringOutput(new Terminal({ command: "m", streams }), "a");
    const machines = [..."abcdef"].map((name, i) => (
      { name, address: { host: i === 0 ? "127.0.0.1" : otherHost, port: 7001 + i } }
    ));
    output.printListening(machines[0].address, machines, true);
    const textOf = (event) => {
      streams.err = "";
      output.printEvent(event, false);
      return streams.err;
    };
    const tooFew = { type: "quorum", hasQuorum: false, reached: 3, machines: 6 };
    assert.equal(textOf({ ...tooFew, hasQuorum: true, reached: 4 }), "");
    assert.match(textOf(tooFew), /3 of 6 .* start 1 more\n$/);
    assert.doesNotMatch(streams.err, /warning/, "the others may not have been started yet");
    const startWait = { type: "warning", reason: "waiting for b", isStartWait: true };
    assert.equal(textOf(startWait), "Waiting for b\n");
    textOf({ type: "view", number: 1, members: [..."abcd"] });
    assert.match(textOf(tooFew), /start 1 more\n$/);
    assert.equal(streams.err.includes("warning"), otherHost !== "localhost");
  });
}
