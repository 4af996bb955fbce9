/**
 * Scenarios with coordinators whose stream or bucket an operator purges, trims, deletes or restores.
 */

import assert from "node:assert/strict";
import type { Entry } from "../../../../src/persistent/protocol/replication/entries.ts";
import type { StoredCheckpoint } from "../../../../src/persistent/protocol/replication/tasks.ts";
import type { StoreHistory } from "../../../../src/persistent/protocol/store_history.ts";
import { entryAt } from "../../../../src/persistent/simulator/replication/stream_states.ts";
import { stepUntil } from "../../../bounded_loops.ts";
import { type Actor, NO_ANSWER, Stage } from "./stage.ts";

/** A leader of Ada, who has sent three messages, and of Ben, who has got none. */
function group(options: ConstructorParameters<typeof Stage>[0] = {}): [Stage, Actor] {
  const stage = new Stage({ tdMs: 1e6, ...options });
  const one = stage.start("one");
  one.ask("register", "ben", "ben's");
  one.ask("register", "ada");
  for (const request of ["a", "b", "c"]) one.ask("msend", "ada", request);
  return [stage, one];
}

/** Repeats a request, as a client does, until some leader answers. */
function insist(stage: Stage, request: string): number | undefined {
  let asked: Actor["term"] = null;
  for (let i = 0; i < 300; i++) {
    const leader = leaderOf(stage);
    const count = leader?.replies.length;
    if (leader !== undefined && leader.term !== asked) leader.give("msend", "ada", request);
    asked = leader?.term ?? null;
    stage.pass(100);
    if (leader?.replies.length !== count) return leader!.seq;
  }
  assert.fail(`no answer to ${request}`);
}

function leaderOf(stage: Stage): Actor | undefined {
  return [...stage.actors.values()].find(({ term }) => term !== null);
}

/** Kills all coordinators, and starts one. */
function restart(stage: Stage): Actor {
  for (const actor of [...stage.actors.values()]) actor.kill();
  const actor = stage.start(`new${Math.floor(stage.time.nowMs)}`);
  stage.pass(3000);
  assert.notEqual(actor.term, null, actor.storeFailure ?? "it doesn't lead");
  return actor;
}

/** Ben connects with an empty log. Returns the messages that he gets. */
function deliverToBen(stage: Stage, session = "ben's"): number[] {
  const leader = leaderOf(stage)!;
  const { term } = leader;
  for (let link = 1; link <= 4; link++) {
    term!.linkOpened(link, "ben", session, leader.delivered.at(-1) ?? 0, leader.now);
    leader.watchDeadline();
    stage.pass(200);
    term!.acknowledged(link, leader.delivered.at(-1) ?? 0);
    leader.watchDeadline();
    stage.pass(200);
  }
  assert.equal(leader.term, term, "the term goes on");
  return leader.delivered;
}

function entriesOf({ states }: Stage): Entry[] {
  const stream = states.latest.stream!;
  return Array.from({ length: stream.last }, (_, i) => entryAt(stream, i + 1))
    .filter((entry) => typeof entry === "object" && entry !== null);
}

function historyOf(stage: Stage): StoreHistory {
  return entriesOf(stage).findLast(({ history }) => history !== undefined)!.history!;
}

function lossesOf(stage: Stage): number[][] {
  return historyOf(stage).restores.map(({ after, upTo }) => [after, upTo]);
}

function indexOf(stage: Stage, seq: number): number {
  return entriesOf(stage).find(({ lastSeq }) => lastSeq === seq)!.index;
}

type Act = (stage: Stage, now: number) => void;

const purge: Act = ({ states }, now) => states.purge(Infinity, now);
const deleteStream: Act = ({ states }, now) => states.change({ stream: null }, now);
const deleteBucket: Act = ({ states }, now) => states.change({ bucket: null }, now);

const HARMLESS: Record<string, Act[]> = {
  "a purge": [purge],
  "the deletion of the stream": [deleteStream],
  "the deletion of the bucket": [deleteBucket],
  "the deletion of both": [deleteStream, deleteBucket],
  "a purge of both": [purge, ({ states }, now) => states.change({ bucket: {} }, now)],
  "the deletion of the last entry": [({ states }, now) => {
    states.delete(states.latest.stream!.last, now);
  }],
  "another program's message": [({ states }, now) => states.publish("foreign", now)],
};

for (const [name, acts] of Object.entries(HARMLESS)) {
  for (const hasFollower of [false, true]) {
    Deno.test(`a leader ${hasFollower ? "with a follower " : ""}loses nothing by ${name}`, () => {
      const [stage] = group();
      if (hasFollower) stage.start("two");
      for (const act of acts) act(stage, stage.time.nowMs);
      assert.equal(insist(stage, "d"), 4);
      const next = restart(stage);
      assert.equal(next.ask("msend", "ada", "c"), 3, "a repeated request is known");
      assert.deepEqual(deliverToBen(stage), [1, 2, 3, 4]);
      assert.deepEqual([lossesOf(stage), historyOf(stage).deletions], [[], []]);
    });
  }
}

Deno.test("an idle leader repairs a purged stream and a deleted bucket, and reports it", () => {
  const [stage, one] = group();
  purge(stage, stage.time.nowMs);
  deleteBucket(stage, stage.time.nowMs);
  stage.pass(30_000);
  assert.match(one.warnings.join(), /purged: the store has been repaired.*bucket has been deleted/);
  assert.deepEqual(Object.keys(stage.states.latest.bucket!).sort(), ["checkpoint", "latest"]);
});

Deno.test("a message survives if the stream was trimmed past every member's registration", () => {
  const [stage, one] = group();
  stage.states.purge(indexOf(stage, 3), stage.time.nowMs);
  assert.equal(one.ask("msend", "ada"), 4);
  restart(stage);
  assert.deepEqual(deliverToBen(stage), [3, 4]);
  assert.deepEqual([lossesOf(stage), historyOf(stage).deletions], [[], [{ first: 1, last: 2 }]]);
});

for (const damage of ["deleted", "damaged"] as const) {
  Deno.test(`a member skips only the message of an entry that is ${damage}`, () => {
    const [stage] = group();
    const index = indexOf(stage, 2);
    if (damage === "deleted") stage.states.delete(index, stage.time.nowMs);
    else stage.states.latest.stream!.slots[index - 1] = damage;
    restart(stage);
    assert.deepEqual(deliverToBen(stage), [1, 3]);
    assert.deepEqual([lossesOf(stage), historyOf(stage).deletions], [[], [{ first: 2, last: 2 }]]);
  });

  Deno.test(`a member that returns after td is told of a recent entry that is ${damage}`, () => {
    const stage = new Stage({ tdMs: 1000 });
    const one = stage.start("one");
    one.ask("register", "ben");
    one.ask("disconnect", "ben");
    one.ask("register", "ada");
    one.ask("msend", "ada");
    stage.pass(1100);
    one.ask("msend", "ada");
    one.ask("msend", "ada");
    const index = indexOf(stage, 2);
    if (damage === "deleted") stage.states.delete(index, stage.time.nowMs);
    else stage.states.latest.stream!.slots[index - 1] = damage;
    stage.pass(10);
    one.ask("reconnect", "ben");
    assert.deepEqual(historyOf(stage).deletions, [{ first: 2, last: 2 }]);
  });
}

Deno.test("after a trim, the bucket's checkpoint counts even if its own entry was deleted padding", () => {
  const [stage, one] = group();
  // A large message grows the reserve. Its own entry waits, so the bucket's copy is of the padding.
  one.payloadBytes = 500_000;
  one.delayOf = (call) => call.type === "append" && call.entry.messages.length > 0 ? 6000 : 1;
  one.give("msend", "ada", "large");
  stepUntil(() => one.seq === 4, () => stage.pass(1));
  one.kill();
  const padding = entriesOf(stage).findLast((entry) => entry.padding !== undefined)!;
  const { checkpoint } = stage.perform({
    type: "getCheckpoint",
    key: "latest",
  }) as StoredCheckpoint;
  assert.equal(checkpoint.index, padding.index);

  stage.states.delete(padding.index, stage.time.nowMs);
  stage.states.purge(indexOf(stage, 1), stage.time.nowMs);
  restart(stage);
  assert.deepEqual(lossesOf(stage), []);
  assert.deepEqual(deliverToBen(stage), [1, 2, 3, 4]);
});

Deno.test("a new leader names the needed messages that the stream has lost", () => {
  const [stage, one] = group();
  for (const request of ["d", "e"]) one.ask("msend", "ada", request);
  stage.states.delete(indexOf(stage, 4), stage.time.nowMs);
  stage.states.purge(indexOf(stage, 3), stage.time.nowMs);
  assert.match(restart(stage).warnings[0]!, /damaged: messages 1 to 2 and message 4 are lost, /);
});

Deno.test("a leader names the needed messages that it can't store again after a purge", () => {
  const [stage, one] = group();
  one.payloadBytes = 600_000;
  for (const request of ["d", "e", "f"]) one.ask("msend", "ada", request);
  purge(stage, stage.time.nowMs);
  assert.equal(insist(stage, "g"), 7);
  assert.match(one.warnings[0]!, /^the stream has been purged: messages 1 to 5 are lost, /);
  assert.deepEqual(deliverToBen(stage), [6, 7]);
});

Deno.test("a store is repaired if no member needs the messages that it has lost", () => {
  const [stage, one] = group();
  stage.pass(3100);
  for (const id of ["ada", "ben"]) one.ask("deregister", id);
  one.ask("register", "ada");
  stage.states.purge(stage.states.latest.stream!.last, stage.time.nowMs);
  assert.match(restart(stage).warnings.join(), /damaged: the store has been repaired$/);
});

Deno.test("after a purge while no coordinator ran, members stay and the loss is recorded", () => {
  const [stage, one] = group();
  one.kill();
  purge(stage, stage.time.nowMs);
  assert.equal(restart(stage).ask("msend", "ada"), 2);
  assert.deepEqual(deliverToBen(stage), [2]);
  assert.deepEqual([lossesOf(stage), historyOf(stage).deletions], [[[1, 1]], [{
    first: 1,
    last: 1,
  }]]);
});

Deno.test("the stream alone is enough, also after its beginning was cleaned up", () => {
  const [stage, one] = group({ limits: { replyRetentionMs: 2000 } });
  stage.pass(3100);
  for (const id of ["ada", "ben"]) one.ask("deregister", id);
  one.ask("register", "ben", "second");
  one.ask("register", "ada");
  stage.pass(20_000);
  assert.ok(stage.states.latest.stream!.first > 4);
  const { store } = one.term!.log;
  deleteBucket(stage, stage.time.nowMs);
  const next = restart(stage);
  assert.deepEqual([next.ask("msend", "ada"), next.term!.log.store], [4, store]);
  assert.deepEqual(deliverToBen(stage, "second"), [4]);
});

for (const isRunning of [false, true]) {
  for (const bucketAge of ["older", "later", "missing"] as const) {
    const where = isRunning ? "under a running leader" : "while no coordinator runs";
    Deno.test(`a stream is restored ${where}, and the bucket is ${bucketAge}`, () => {
      const [stage, one] = group({ limits: { replyRetentionMs: 2000 } });
      const older = stage.states.latest.bucket;
      one.ask("msend", "ada");
      const { stream } = stage.states.latest;
      for (const request of ["lost", "lost too"]) one.ask("msend", "ada", request);
      stage.pass(20_000);
      const bucket = { older, later: stage.states.latest.bucket, missing: null }[bucketAge];
      if (!isRunning) one.kill();
      stage.states.change({ stream, bucket }, stage.time.nowMs);
      if (!isRunning) restart(stage);
      assert.equal(insist(stage, "lost"), 5);
      // Without a witness, it is the members' logs that show the restore.
      const losses = isRunning || bucketAge === "later" ? [[4, 6]] : [];
      assert.deepEqual(lossesOf(stage), losses);
      restart(stage);
      assert.deepEqual(deliverToBen(stage), [1, 2, 3, 4, 5]);
      assert.deepEqual(lossesOf(stage), losses, "it is recorded once");
    });
  }
}

Deno.test("an older bucket alone is no restore", () => {
  const [stage, one] = group({ limits: { replyRetentionMs: 2000 } });
  const { bucket } = stage.states.latest;
  one.ask("register", "cy");
  stage.pass(20_000);
  stage.states.change({ bucket }, stage.time.nowMs);
  assert.equal(restart(stage).ask("msend", "cy"), 4);
  assert.deepEqual(lossesOf(stage), []);
});

Deno.test("a stream that is younger than its last entry has been restored", () => {
  const [stage] = group();
  const stream = { ...stage.states.latest.stream!, isRestored: true };
  stage.states.change({ stream }, stage.time.nowMs);
  restart(stage);
  assert.deepEqual(lossesOf(stage), [[3, 3]]);
});

Deno.test("a deleted stream is left for a restore before it is created again", () => {
  const [stage, one] = group();
  const { stream } = stage.states.latest;
  deleteStream(stage, stage.time.nowMs);
  stage.pass(9000);
  assert.match(
    one.storeFailure!,
    /has been deleted: it is created again unless restored within 5 s/,
  );
  assert.equal(stage.states.latest.stream, null);
  stage.states.change({ stream: { ...stream!, isRestored: true } }, stage.time.nowMs);
  assert.equal(insist(stage, "d"), 4);
  assert.deepEqual(lossesOf(stage), [], "nothing was lost");
});

for (const hasFollower of [false, true]) {
  const leader = hasFollower ? "a leader with a follower" : "a leader";
  Deno.test(`${leader} repairs a deleted stream as soon as the time for a restore is over`, () => {
    const [stage, one] = group();
    if (hasFollower) stage.start("two");
    const now = stage.time.nowMs;
    // The servers announce the deletion.
    stage.states.fencedTerms.add(entriesOf(stage).at(-1)!.term);
    deleteStream(stage, now);
    assert.equal(insist(stage, "d"), 4);
    assert.ok(leaderOf(stage) === one, "the leader stays");
    assert.ok(stage.time.nowMs - now < 6500, `${stage.time.nowMs - now} ms`);
  });
}

Deno.test("each deletion of the stream leaves time for a restore", () => {
  const [stage, one] = group();
  for (const request of ["d", "e"]) {
    const { stream } = stage.states.latest;
    deleteStream(stage, stage.time.nowMs);
    for (let i = 0; i < 100 && one.term !== null; i++) stage.pass(100);
    stage.pass(4000);
    assert.equal(stage.states.latest.stream, null);
    stage.states.change({ stream }, stage.time.nowMs);
    assert.notEqual(insist(stage, request), undefined);
  }
});

Deno.test("the leader repairs a second deletion too, if a follower couldn't read in between", () => {
  // With one of these pauses, the follower gives up reading just when the stream is empty again.
  for (let pauseMs = 5000; pauseMs <= 8000; pauseMs += 500) {
    const [stage, one] = group();
    const two = stage.start("two");
    one.delayOf = ({ type }) => type === "getCheckpoint" ? 300 : 1;
    two.outcomeOf = (call) => call.type === "get" ? NO_ANSWER : stage.perform(call);
    for (const [request, seq] of [["d", 4], ["e", 5]] as const) {
      stage.states.fencedTerms.add(entriesOf(stage).at(-1)!.term);
      deleteStream(stage, stage.time.nowMs);
      assert.equal(insist(stage, request), seq, `after ${pauseMs} ms`);
      stage.pass(pauseMs);
    }
    assert.deepEqual(lossesOf(stage), []);
  }
});

Deno.test("an earlier stream's checkpoint is ignored even if a hole has its index", () => {
  const [stage, one] = group();
  stage.pass(400_000);
  const { bucket } = stage.states.latest;
  const stored = stage.perform({ type: "getCheckpoint", key: "checkpoint" }) as StoredCheckpoint;
  const { index } = stored.checkpoint;
  deleteStream(stage, stage.time.nowMs);
  assert.equal(insist(stage, "d"), 4);
  one.ask("register", "cy");
  assert.ok(stage.states.latest.stream!.last < index);
  stepUntil(() => stage.states.latest.stream!.last >= index + 2, () => one.ask("msend", "ada"));
  stage.states.delete(index, stage.time.nowMs);
  stage.states.change({ bucket }, stage.time.nowMs);
  const next = restart(stage);
  assert.deepEqual(next.term!.members(next.now).map(({ id }) => id), ["ada", "ben", "cy"]);
  assert.equal(next.ask("msend", "ada", "d"), 4, "a repeated request is known");
  assert.deepEqual(lossesOf(stage), []);
});

Deno.test("a coordinator starts over if the stream is replaced while it reads it", () => {
  const [stage, one] = group();
  stepUntil(() => stage.states.latest.stream!.last >= 20, () => one.ask("msend", "ada"));
  const two = stage.add("two");
  two.delayOf = (call) => call.type === "get" && call.index > 15 ? 10_000 : 1;
  stage.pass(50);
  two.delayOf = () => 1;
  deleteStream(stage, stage.time.nowMs);
  const seq = insist(stage, "d");
  one.ask("register", "cy");
  stepUntil(() => stage.states.latest.stream!.last >= 20, () => one.ask("msend", "ada"));
  one.kill();
  stage.pass(15_000);
  assert.deepEqual(two.term!.members(two.now).map(({ id }) => id), ["ada", "ben", "cy"]);
  assert.equal(two.ask("msend", "ada", "d"), seq, "a repeated request is known");
  assert.deepEqual(lossesOf(stage), []);
});

Deno.test("terms that keep ending are started with a backoff", () => {
  const [stage, one] = group();
  one.outcomeOf = (call) =>
    call.type === "append" && call.entry.leader === null ? false : stage.perform(call);
  for (let i = 0; i < 1000; i++) {
    if (one.term !== null) one.give("msend", "ada");
    stage.pass(20);
  }
  const terms = entriesOf(stage).filter(({ leader }) => leader !== null).length;
  assert.ok(terms < 20, `${terms} terms`);
});

for (const isExact of [true, false]) {
  const limit = isExact ? "the stream's limit" : "a server's limit";

  /** Ada sends large messages until one is refused. Returns the number of the last one stored. */
  const fill = (stage: Stage, one: Actor): number => {
    stage.states.limit = { bytes: 1_000_000, isExact };
    one.payloadBytes = 100_000;
    let last = 0;
    for (let seq; (seq = insist(stage, `large ${last}`)) !== undefined;) last = seq;
    assert.deepEqual(one.replies.at(-1), {
      type: "error",
      request: `large ${last}`,
      reason: "Not stored: the servers are full",
    });
    assert.ok(last >= 3 + 7, `${last} messages`);
    return last;
  };

  Deno.test(`at ${limit}, only messages that don't fit are refused`, () => {
    const [stage, one] = group();
    const last = fill(stage, one);
    one.payloadBytes = 1;
    assert.equal(insist(stage, "small"), last + 1);
  });

  Deno.test(`at ${limit}, members can keep joining and leaving`, () => {
    const [stage, one] = group();
    const last = fill(stage, one);
    one.payloadBytes = 2000;
    let sent = last;
    for (let seq; (seq = insist(stage, `small ${sent}`)) !== undefined;) sent = seq;
    for (let round = 0; round < 4; round++) {
      const leader = restart(stage);
      leader.payloadBytes = 100_000;
      for (let i = 0; i < 100; i++) {
        assert.equal(insist(stage, "refused"), undefined);
        leader.give("register", "cy");
        stage.pass(500);
        assert.equal(leader.seq, sent);
      }
    }
    assert.deepEqual([lossesOf(stage), historyOf(stage).deletions], [[], []]);
    assert.equal(leaderOf(stage)!.term!.log.kept, sent);
  });

  Deno.test(`at ${limit}, the store recovers once the messages aren't needed`, () => {
    const [stage, one] = group();
    const last = fill(stage, one);
    stage.pass(3100);
    for (const id of ["ben", "ada"]) assert.equal(one.ask("deregister", id), last);
    one.ask("register", "ada");
    stage.pass(1100);
    for (let i = 1; i <= 4; i++) assert.equal(insist(stage, `again ${i}`), last + i);
    assert.equal(one.storeFailure, null);
    assert.equal(restart(stage).ask("msend", "ada", `large ${last - 3}`), last - 2);
    assert.deepEqual([lossesOf(stage), historyOf(stage).deletions], [[], []]);
  });
}
