import assert from "node:assert/strict";
import type { ErrorReply } from "../../../src/persistent/protocol/messages.ts";
import {
  isNoLeaderReply,
  NO_LEADER_TEXTS,
  noLeaderReply,
} from "../../../src/persistent/wire/no_leader.ts";
import { decodeCoordinatorReply } from "../../../src/persistent/wire/persistent_messages.ts";

function decodeError(fields: object): ErrorReply {
  return decodeCoordinatorReply({ type: "error", request: "", ...fields }) as ErrorReply;
}

Deno.test("the code marks a missing leader, whatever the reason says", () => {
  assert.ok(isNoLeaderReply(decodeError(noLeaderReply("Try again later"))));
  assert.equal(decodeError(noLeaderReply("x".repeat(5000))).reason.length, 1000);
});

Deno.test("an unknown code is accepted, and overrides the reason", () => {
  assert.ok(!isNoLeaderReply(decodeError({ reason: "The leader is busy", code: "busy" })));
});

Deno.test("without a code, the reason decides", () => {
  assert.ok(isNoLeaderReply(decodeError({ reason: "No coordinator leads at the moment: x" })));
  assert.ok(!isNoLeaderReply(decodeError({ reason: "Field type must be one of register" })));
});

Deno.test("released participants recognize every reason", () => {
  const releasedPattern = /\blead(?:s|er|ing)?\b/i;
  for (const text of Object.values(NO_LEADER_TEXTS)) assert.match(text, releasedPattern);
});
