import assert from "node:assert/strict";
import { encodeProgramMessage, MessageKind } from "../../../src/member/protocol/program_message.ts";
import { ReplicaLog } from "../../../src/member/protocol/replica_log.ts";

const ADA = { id: 1, name: "ada" };
const BEN = { id: 2, name: "ben" };

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Appends messages of the form `ada 3`: Ada's third message. */
function say(log: ReplicaLog, ...texts: readonly string[]): void {
  for (const text of texts) {
    const [name, seq] = text.split(" ") as [string, string];
    const message = encodeProgramMessage(
      MessageKind.text,
      Number(seq),
      Number(seq),
      encoder.encode(text),
    );
    log.add(name === "ada" ? ADA : BEN, message);
  }
}

function snapshot(text: string) {
  return { isJson: true, content: encoder.encode(text) };
}

function textsOf(messages: readonly Uint8Array[]): string[] {
  return messages.map((message) => decoder.decode(message.subarray(13)));
}

/** Returns the steps that bring one log up to another's state. */
function catchUp(own: ReplicaLog, other: ReplicaLog, self = ADA.id) {
  const { needsReset, snapshot, missedMessages, ...rest } = own.restore(other.state, self);
  return {
    ...rest,
    isReset: needsReset,
    snapshot: snapshot && decoder.decode(snapshot.content),
    missed: textsOf(missedMessages.map(({ message }) => message)),
    toResend: textsOf(rest.toResend),
  };
}

Deno.test("a duplicate message counts once", () => {
  const log = new ReplicaLog(true, true);
  const message = encodeProgramMessage(MessageKind.text, 1, 1, encoder.encode("one"));
  assert.ok(log.add(ADA, message));
  assert.ok(!log.add(ADA, message));
  assert.ok(log.add(BEN, message));
});

Deno.test("a joiner gets the snapshot and all later messages", () => {
  const log = new ReplicaLog(true, true);
  say(log, "ada 1", "ben 1");
  const mark = log.mark();
  say(log, "ada 2");
  log.compact(snapshot("[1,1]"), mark);
  say(log, "ben 2");
  const joiner = new ReplicaLog(true, true);
  const { isReset, snapshot: state, missed, ownCount } = catchUp(joiner, log);
  assert.deepEqual([isReset, state, missed, ownCount], [true, "[1,1]", ["ada 2", "ben 2"], 1]);
  assert.deepEqual(joiner.state, log.state, "it can give the same to others");
});

Deno.test(
  "a rejoining member gets only the messages that it missed, if it has all that the snapshot " +
    "covers",
  () => {
    const log = new ReplicaLog(true, true);
    const away = new ReplicaLog(true, true);
    for (const each of [log, away]) say(each, "ada 1", "ben 1", "ada 2");
    say(log, "ben 2", "ada 3");
    const { isReset, missed } = catchUp(away, log);
    assert.deepEqual([isReset, missed], [false, ["ben 2", "ada 3"]]);
  },
);

Deno.test("a member that was away for too long is reset to the snapshot", () => {
  const log = new ReplicaLog(true, true);
  const away = new ReplicaLog(true, true);
  for (const each of [log, away]) say(each, "ada 1");
  say(log, "ben 1", "ben 2");
  log.compact(snapshot("[1,2]"), log.mark());
  const { isReset, missed, snapshot: state } = catchUp(away, log);
  assert.deepEqual([isReset, state, missed], [true, "[1,2]", []]);
});

Deno.test("a member with a different history is reset, and resends its missing messages", () => {
  const log = new ReplicaLog(true, true);
  const other = new ReplicaLog(true, true);
  say(log, "ada 1", "ben 1");
  say(other, "ada 1", "ada 2", "ada 3");
  const { isReset, snapshot: state, missed, toResend } = catchUp(other, log);
  assert.deepEqual([isReset, state, missed], [true, null, ["ada 1", "ben 1"]]);
  assert.deepEqual(toResend, ["ada 2", "ada 3"]);
});

Deno.test("the same messages in another order are a divergence", () => {
  const log = new ReplicaLog(true, true);
  const other = new ReplicaLog(true, true);
  say(log, "ada 1", "ben 1", "ada 2");
  say(other, "ben 1", "ada 1");
  assert.ok(catchUp(other, log).isReset);
});

Deno.test("without a total order, each message is delivered once, in its sender's order", () => {
  const log = new ReplicaLog(false, true);
  const away = new ReplicaLog(false, true);
  say(log, "ben 1", "ada 1", "ben 2");
  say(away, "ada 1", "ada 2", "ben 1");
  const { isReset, missed } = catchUp(away, log);
  assert.deepEqual([isReset, missed], [false, ["ben 2"]]);
  assert.ok(!away.add(ADA, encodeProgramMessage(MessageKind.text, 2, 2, encoder.encode("ada 2"))));
});

Deno.test("if the group keeps no log, a joiner keeps none either", () => {
  const log = new ReplicaLog(true, false);
  say(log, "ada 1", "ben 1");
  const joiner = new ReplicaLog(true, true);
  const { isReset, missed } = catchUp(joiner, log);
  assert.deepEqual([isReset, missed, joiner.lengthBytes], [false, [], 0]);
  say(joiner, "ada 1", "ada 2");
  assert.equal(joiner.state.log, null);
});
