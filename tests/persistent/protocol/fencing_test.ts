/** An abandoned request takes effect before its client's next one, or not at all. */

import assert from "node:assert/strict";
import { ConnectionFence } from "../../../src/persistent/protocol/fencing.ts";
import type { Request } from "../../../src/persistent/protocol/messages.ts";
import { Group } from "./group.ts";

const address = { host: "ben", port: 1 };

function msend(text: string): Request {
  return { type: "msend", request: text, id: "ben", payload: new TextEncoder().encode(text) };
}

/** Gets a token for a request, which is then delayed. Returns the request in flight. */
function delay(group: Group, request: Request): Request {
  const fence = new ConnectionFence();
  assert.ok(fence.mustRetry(group.handle(fence.stamp(request))));
  return fence.stamp(request);
}

for (const isRestarted of [false, true]) {
  const when = isRestarted ? ", also after a restart" : "";

  Deno.test(`a late register doesn't revive a deregistered member${when}`, () => {
    const group = new Group();
    const late = delay(group, {
      type: "register",
      request: "late",
      id: "ben",
      address,
      takeOver: false,
    });
    if (isRestarted) group.restart();
    group.member("ben").join().leave("deregister");
    assert.equal(group.handle(late).type, "error");
    assert.deepEqual([...group.log.members()], []);
  });

  Deno.test(`a late deregister doesn't drop the backlog that disconnect has kept${when}`, () => {
    const group = new Group();
    const ben = group.member("ben").join();
    const late = delay(group, { type: "deregister", request: "late", id: "ben" });
    if (isRestarted) group.restart();
    ben.leave();
    group.member("ada").join().send("kept");
    group.handle(late);
    assert.deepEqual(ben.join().lines, ["kept"]);
  });

  Deno.test(`a late msend doesn't overtake the next one${when}`, () => {
    const group = new Group();
    const ben = group.member("ben").join();
    const late = delay(group, msend("first"));
    if (isRestarted) group.restart();
    ben.send("second");
    group.handle(late);
    group.wait(100);
    assert.deepEqual(ben.lines, ["second"]);
  });
}

Deno.test("two senders for one member don't keep fencing each other off", () => {
  const group = new Group();
  group.member("ben").join();
  const fences = [new ConnectionFence(), new ConnectionFence()];
  let repeated = 0;
  for (let i = 0; i < 20; i++) {
    const fence = fences[i % 2]!;
    while (fence.mustRetry(group.handle(fence.stamp(msend(`${i}`))))) repeated++;
  }
  assert.deepEqual([group.log.lastSeq, repeated], [20, 3]);
});

Deno.test("a client without tokens is served, and so is one whose coordinator has none", () => {
  const group = new Group();
  group.member("ben").join();
  const reply = group.handle(msend("plain"));
  assert.equal(reply.type, "ok");
  const fence = new ConnectionFence();
  assert.equal(fence.mustRetry(reply), false);
  assert.deepEqual([fence.isEstablished, fence.stamp(msend("next"))], [true, msend("next")]);
});
