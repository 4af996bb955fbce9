/** Scenarios of leader changes. */

import assert from "node:assert/strict";
import type { Entry } from "../../../../src/persistent/protocol/replication/entries.ts";
import {
  entryAt,
  readFromState,
} from "../../../../src/persistent/simulator/replication/stream_states.ts";
import { type Actor, NO_ANSWER, Stage } from "./stage.ts";

/** The times of all messages in the stream. */
function timesIn({ states }: Stage): number[] {
  const stream = states.latest.stream!;
  return Array.from({ length: stream.last }, (_, i) => (entryAt(stream, i + 1) as Entry).messages)
    .flat().map(({ at }) => at);
}

/** Ada sends so many messages, one every 20 ms, and each is an entry. */
function send(leader: Actor, count: number): void {
  for (let i = 0; i < count; i++) leader.ask("msend", "ada");
}

/** A leader of Ada, who is online, and of Ben, who isn't. */
function withBenAway(stage: Stage): Actor {
  const leader = stage.start("one");
  leader.ask("register", "ada");
  leader.ask("register", "ben");
  stage.pass(3100); // After this long without a heartbeat, any client may disconnect him.
  leader.ask("disconnect", "ben");
  return leader;
}

Deno.test("a follower takes over from a leader that has exited, and knows its answers", () => {
  const stage = new Stage();
  const one = stage.start("one");
  const two = stage.start("two");
  assert.equal(two.leader?.name, "one");
  one.ask("register", "ada");
  assert.equal(one.ask("msend", "ada", "first"), 1);
  one.kill();
  stage.pass(400);
  assert.equal(two.ask("msend", "ada", "first"), 1);
  assert.equal(two.ask("msend", "ada"), 2);
});

Deno.test("the next leader continues the time, whatever its machine's clock shows", () => {
  for (const aheadMs of [-60_000, 60_000]) {
    const stage = new Stage();
    const one = stage.start("one");
    const two = stage.start("two", aheadMs);
    one.ask("register", "ada");
    one.ask("msend", "ada");
    one.kill();
    stage.pass(980);
    two.ask("msend", "ada");
    const [first, second] = timesIn(stage);
    assert.ok(Math.abs(second! - first! - 1000) <= 2, `${second! - first!} ms between them`);
  }
});

Deno.test("an entry whose answer is lost is stored once", () => {
  const stage = new Stage();
  const one = stage.start("one");
  one.ask("register", "ada");
  one.outcomeOf = (call) => {
    one.outcomeOf = (call) => stage.perform(call);
    stage.perform(call);
    return NO_ANSWER;
  };
  one.give("msend", "ada");
  stage.pass(200);
  assert.equal(one.seq, 1);
  assert.equal(timesIn(stage).length, 1);
});

Deno.test("a deposed leader doesn't even send refusals", () => {
  const stage = new Stage();
  const one = stage.start("one");
  const two = stage.start("two");
  two.outcomeOf = (call) => call.type === "ping" ? null : stage.perform(call);
  stage.pass(400);
  two.ask("register", "ada");
  one.ask("msend", "ada");
  assert.deepEqual(one.replies, []);
  assert.equal(one.leader?.name, "two");
});

Deno.test("reading the members during a reconnection's lookup doesn't change its time", () => {
  const stage = new Stage();
  const one = withBenAway(stage);
  send(one, 10);
  stage.pass(700);
  // He is back within td, but the servers take until long after it.
  one.delayOf = (call) => call.type === "get" ? 500 : 1;
  one.give("reconnect", "ben");
  stage.pass(400);
  one.term!.members(one.now);
  stage.pass(2000);
  assert.equal(one.replies.length, 14);
  assert.equal(one.seq, 0);
});

Deno.test("requests that keep coming don't keep a turn from ending", () => {
  const stage = new Stage({ tdMs: 10_000 });
  const one = withBenAway(stage);
  send(one, 600);
  one.delayOf = () => 30;
  const before = one.replies.length;
  for (let i = 0; i < 50; i++) one.ask("reconnect", "ben");
  assert.ok(one.replies.length - before >= 40, `${one.replies.length - before} were answered`);
});

Deno.test("a deposed leader ends its term if its successor has deleted the entry it needs", () => {
  const stage = new Stage({ replication: { maxCachedPositions: 2, maintenanceIntervalMs: 1e6 } });
  const one = stage.start("one");
  const two = stage.start("two");
  one.ask("register", "ada", "session");
  send(one, 20);
  two.outcomeOf = (call) => call.type === "ping" ? null : stage.perform(call);
  stage.pass(400);
  send(two, 5);
  stage.states.purge(stage.states.latest.stream!.last, stage.time.nowMs);
  one.term!.linkOpened(1, "ada", "session", 10, one.now, 0);
  one.watchDeadline();
  stage.pass(100);
  assert.equal(one.term, null);
});

Deno.test("an idle leader reports when the servers answer again", () => {
  const stage = new Stage();
  const one = withBenAway(stage);
  send(one, 3);
  stage.pass(1100);
  one.outcomeOf = (call) => call.type === "get" ? NO_ANSWER : stage.perform(call);
  stage.pass(5000);
  assert.equal(one.storeFailure, "no answer");
  one.outcomeOf = (call) => stage.perform(call);
  stage.pass(5100);
  assert.equal(one.storeFailure, null);
});

Deno.test("a paused follower reports no leader until its buffered connections are closed", () => {
  const stage = new Stage();
  stage.start("one");
  const two = stage.start("two");
  two.stop(3000);
  stage.pass(3001);
  assert.equal(two.leader, null);
  stage.pass(2100);
  assert.equal(two.leader, null);
  stage.pass(1000);
  assert.deepEqual(stage.actors.get("two")!.leader?.name, "one");
});

Deno.test("a paused follower doesn't take over during its quarantine", () => {
  const stage = new Stage();
  const one = stage.start("one");
  const two = stage.start("two");
  two.stop(3000);
  one.kill();
  stage.pass(5100);
  assert.equal(two.term, null);
  stage.pass(1000);
  assert.equal(two.ask("register", "ada"), 0);
});

Deno.test("a paused leader that wasn't replaced continues immediately", () => {
  const stage = new Stage();
  const one = stage.start("one");
  one.stop(3000);
  stage.pass(3001);
  assert.equal(one.ask("register", "ada"), 0);
});

Deno.test("a lagging server doesn't make a follower reread the store", () => {
  const stage = new Stage();
  const one = stage.start("one");
  const two = stage.start("two");
  const before = stage.states.latest;
  one.ask("register", "ada");
  stage.pass(400);
  let lags = 3;
  two.outcomeOf = (call) =>
    call.type === "bounds" && lags-- > 0 ? readFromState(before, call) : stage.perform(call);
  one.kill();
  stage.pass(1500);
  assert.equal(two.ask("msend", "ada"), 1);
  assert.equal(two.calls.filter((call) => "key" in call && call.key === "checkpoint").length, 1);
});

Deno.test("servers that have lost entries make a follower reread the store", () => {
  const stage = new Stage();
  const one = stage.start("one");
  const two = stage.start("two");
  one.ask("register", "ada");
  const syncedAt = stage.time.nowMs;
  send(one, 3);
  stage.pass(400);
  one.kill();
  stage.states.rollBackTo(syncedAt);
  stage.pass(6500);
  assert.equal(two.ask("msend", "ada"), 1);
});

Deno.test("a second coordinator at a new store waits for a server that has its checkpoint", () => {
  const stage = new Stage();
  const empty = stage.states.latest;
  stage.start("one");
  const two = stage.add("two");
  two.outcomeOf = (call) =>
    call.type === "getCheckpoint"
      ? null
      : call.type === "bounds"
      ? readFromState(empty, call)
      : stage.perform(call);
  stage.pass(1000);
  assert.ok(two.calls.length < 50, `${two.calls.length} calls`);
  two.outcomeOf = (call) => stage.perform(call);
  stage.pass(400);
  assert.equal(two.leader?.name, "one");
});

Deno.test("a leader proves that it leads before it repeats an offer that a log has doubted", () => {
  const stage = new Stage();
  const one = stage.start("one");
  one.ask("register", "ada", "session");
  const term = one.term!;
  const position = { store: "another", logged: 0, epochs: [], isMember: true };
  const appends = one.count("append");
  term.linkOpened(1, "ada", "session", 0, one.now, undefined, position);
  one.watchDeadline();
  stage.pass(20);
  assert.equal(one.count("append"), appends + 1);
});
