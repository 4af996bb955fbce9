/** A retry that outlives the cached replies isn't executed again. */

import assert from "node:assert/strict";
import { ConnectionFence, FirstAttempt } from "../../../src/persistent/protocol/fencing.ts";
import { isOutcomeUnknown, type Request } from "../../../src/persistent/protocol/messages.ts";
import { Group } from "./group.ts";

const BEN = { request: "it", id: "ben", session: "first", address: { host: "ben", port: 1 } };
const REGISTER = { ...BEN, type: "register", takeOver: true } as const;
const MSEND = { ...BEN, type: "msend", payload: new Uint8Array() } as const;
const QUEUED = { ...MSEND, queued: true };

function groupWithBen(): Group {
  const group = new Group();
  group.ask({ ...REGISTER, request: "first" });
  return group;
}

/** Gets a token on a new connection, and returns the request as it is then sent. */
function attempt(group: Group, request: Request, first: FirstAttempt): Request {
  const fence = new ConnectionFence();
  assert.ok(fence.mustRetry(group.handle(fence.stamp(request, first))));
  return fence.stamp(request, first);
}

function expireReplies({ log }: Group): void {
  log.prune(0, Infinity);
  log.commit();
}

for (const type of ["register", "reconnect", "move", "disconnect", "deregister", "msend"]) {
  const request = { ...REGISTER, ...MSEND, type } as Request;

  Deno.test(`the outcome of a retried ${type} is unknown once its reply has expired`, () => {
    const [group, first] = [groupWithBen(), new FirstAttempt()];
    const reply = group.handle(attempt(group, request, first));
    assert.deepEqual(group.handle(attempt(group, request, first)), { ...reply, type: "ok" });
    expireReplies(group);
    assert.ok(isOutcomeUnknown(group.handle(attempt(group, request, first))));
    assert.equal(group.log.replyRange.upTo, 2);
  });

  Deno.test(`a ${type} that never arrived is executed if only earlier replies have expired`, () => {
    const [group, first] = [groupWithBen(), new FirstAttempt()];
    attempt(group, request, first);
    expireReplies(group);
    group.restart();
    assert.equal(group.handle(attempt(group, request, first)).type, "ok");
  });
}

Deno.test("attempts without a valid token leave no doubt, however old they are", () => {
  const [group, first, fence] = [groupWithBen(), new FirstAttempt(), new ConnectionFence()];
  group.handle(new ConnectionFence().stamp(MSEND, first));
  assert.ok(fence.mustRetry(group.handle(fence.stamp(MSEND, first))));
  group.ask({ ...MSEND, request: "from another process" });
  expireReplies(group);
  assert.ok(fence.mustRetry(group.handle(fence.stamp(MSEND, first))));
  assert.equal(group.handle(fence.stamp(MSEND, first)).type, "ok");
});

Deno.test("within its membership, a queued message is stored once after any time", () => {
  for (const hasArrived of [false, true]) {
    const [group, first] = [groupWithBen(), new FirstAttempt()];
    const sent = attempt(group, QUEUED, first);
    if (hasArrived) group.handle(sent);
    group.member("ada").join();
    expireReplies(group);
    assert.equal(group.handle(attempt(group, QUEUED, first)).type, "ok");
    assert.equal(group.log.lastSeq, 1);
  }
});

Deno.test("the next membership keeps what is known about a queued message", () => {
  for (const hasExpired of [false, true]) {
    const group = groupWithBen();
    group.ask(QUEUED);
    group.ask({ ...BEN, type: "deregister", request: "leave" });
    if (hasExpired) expireReplies(group);
    group.ask({ ...REGISTER, request: "second", inDoubt: QUEUED.request });
    expireReplies(group);
    group.restart();
    const reply = group.ask({ ...QUEUED, session: "second" });
    assert.ok(hasExpired ? isOutcomeUnknown(reply) : reply.type === "ok");
    assert.equal(group.log.lastSeq, 1);
    assert.equal(group.ask({ ...QUEUED, session: "second", request: "next" }).type, "ok");
  }
});

for (const endsMembership of [false, true]) {
  const what = endsMembership ? "registered again" : "sent its own queue";

  Deno.test(`a queued message isn't stored again after another log has ${what}`, () => {
    for (const hasExpired of [false, true]) {
      const group = new Group();
      const reconnect = { ...REGISTER, type: "reconnect", queue: "q:" } as const;
      group.ask({ ...REGISTER, request: "q:1" });
      group.ask({ ...QUEUED, session: "q:1" });
      if (endsMembership) {
        group.ask({ type: "deregister", id: "ben", request: "x", session: "q:1" });
      }
      group.ask({ ...REGISTER, request: "other" });
      group.ask({ ...QUEUED, session: "other", request: "theirs", queued: !endsMembership });
      if (hasExpired) expireReplies(group);
      group.ask({ ...reconnect, request: "q:2", inDoubt: QUEUED.request });
      expireReplies(group);
      const reply = group.ask({ ...QUEUED, session: "q:2" });
      assert.ok(hasExpired ? isOutcomeUnknown(reply) : reply.type === "ok");
      assert.equal(group.log.lastSeq, 2);
    }
  });
}

Deno.test("a queued message that never arrived is stored if only its own queue had sessions", () => {
  const group = groupWithBen();
  const reconnect = { ...REGISTER, type: "reconnect", queue: "q:" } as const;
  group.ask({ ...QUEUED, request: "from an earlier queue" });
  group.ask({ ...reconnect, request: "q:1" });
  expireReplies(group);
  group.ask({ ...reconnect, request: "q:2", inDoubt: QUEUED.request });
  assert.equal(group.ask({ ...QUEUED, session: "q:2" }).type, "ok");
});
