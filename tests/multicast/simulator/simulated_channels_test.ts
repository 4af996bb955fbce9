import assert from "node:assert/strict";
import type {
  ViewMessage,
  ViewMessageBody,
} from "../../../src/multicast/protocol/views/view_messages.ts";
import {
  createMember,
  SharedDatagramBuffers,
} from "../../../src/multicast/simulator/simulated_channels.ts";

const SENDER = createMember(0, 0);

function messageWith(body: ViewMessageBody): ViewMessage {
  return { group: 1, view: 1, from: SENDER, body };
}

Deno.test("a view message that is repeated is encoded once", () => {
  const cache = new SharedDatagramBuffers().viewMessageCache;
  const report = () => messageWith({ type: "missed", silent: [1, 2], ended: [2] });
  const bytes = cache.encode(report());
  cache.encode(messageWith({ type: "alive" }));
  assert.equal(cache.encode(report()), bytes);
});

Deno.test("a view message that differs from the previous one in any field arrives as sent", () => {
  const cache = new SharedDatagramBuffers().viewMessageCache;
  const heartbeat = messageWith({ type: "alive" });
  for (
    const message of [
      heartbeat,
      { ...heartbeat, view: 2 },
      { ...heartbeat, view: 2, group: 2 },
      { ...heartbeat, view: 2, group: 2, from: { ...SENDER, incarnation: 1 } },
      messageWith({ type: "freeze", ballot: 256 }),
      messageWith({ type: "freeze", ballot: 512 }),
      messageWith({ type: "missed", silent: [1], ended: [] }),
      messageWith({ type: "missed", silent: [2], ended: [] }),
      messageWith({ type: "missed", silent: [2], ended: [2] }),
    ]
  ) assert.deepEqual(cache.decode(cache.encode(message)), message);
});
