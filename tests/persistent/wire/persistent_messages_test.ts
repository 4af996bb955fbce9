import assert from "node:assert/strict";
import fc from "fast-check";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import type { MemberSummary } from "../../../src/persistent/protocol/coordinator.ts";
import { MAX_MEMBERS, MAX_PAYLOAD_BYTES } from "../../../src/persistent/protocol/messages.ts";
import {
  decodeCoordinatorReply,
  decodeCoordinatorRequest,
  decodeDeliveryMessage,
  decodeDeliveryReply,
} from "../../../src/persistent/wire/persistent_messages.ts";
import {
  deliveries,
  deliveryReplies,
  member,
  payload,
  replies,
  requests,
  status,
} from "./persistent_fixture.ts";

const SAID: readonly (readonly [decode: (value: unknown) => unknown, messages: object[]])[] = [
  [decodeCoordinatorRequest, requests],
  [decodeCoordinatorReply, replies],
  [decodeDeliveryMessage, deliveries],
  [decodeDeliveryReply, deliveryReplies],
];

function travel(message: unknown): unknown {
  return decodeValue(encodeFrame(message).subarray(4));
}

Deno.test("every persistent multicast message survives a round trip", () => {
  for (const [decode, messages] of SAID) {
    for (const message of messages) assert.deepEqual(decode(travel(message)), message);
  }
});

Deno.test("takeOver and session may be left out, and be nil", () => {
  const { takeOver: _, ...rest } = requests[0] as { takeOver: boolean };
  assert.deepEqual(decodeCoordinatorRequest(rest), requests[0]);
  assert.deepEqual(decodeCoordinatorRequest({ ...rest, takeOver: null }), requests[0]);
  const disconnect = decodeCoordinatorRequest({ ...requests[2], session: null });
  assert.deepEqual(disconnect, requests[2]);
  assert.ok(!("session" in disconnect));
});

Deno.test("a status of the largest group fits a frame", () => {
  const longest: MemberSummary = {
    ...member,
    id: "\u6f22".repeat(64),
    address: { host: "h".repeat(253), port: 65_535 },
    backlog: Number.MAX_SAFE_INTEGER,
    inFlight: Number.MAX_SAFE_INTEGER,
    lastAckAgeMs: 1e12 + 0.5,
  };
  const members = Array.from({ length: MAX_MEMBERS }, () => longest);
  assert.ok(encodeFrame({ ...status, members }).length > 0);
});

Deno.test("each wrong field of a persistent multicast is named", () => {
  const [register, , , , msend] = requests;
  const cases: [object, string][] = [
    [{ ...register, id: "a b" }, "Field id must be 1 to 64 characters without spaces"],
    [{ ...register, id: "" }, "Field id"],
    [{ ...register, id: "a\u0007" }, "Field id"],
    [{ ...register, id: "x".repeat(65) }, "Field id"],
    [{ ...register, request: "" }, "Field request"],
    [{ ...register, request: "x".repeat(65) }, "Field request"],
    [{ ...register, address: { host: "127.0.0.1", port: 0 } }, "Field address.port"],
    [{ ...register, takeOver: 1 }, "Field takeOver"],
    [{ ...msend, payload: "hello" }, "Field payload must be binary data"],
    [{ ...msend, payload: new Uint8Array(MAX_PAYLOAD_BYTES + 1) }, "Field payload"],
    [{ ...msend, session: 7 }, "Field session"],
    [{ type: "shout" }, "Field type must be one of register, reconnect"],
  ];
  for (const [request, reason] of cases) {
    assert.throws(() => decodeCoordinatorRequest(request), (error: Error) => {
      assert.ok(error instanceof TypeError);
      assert.ok(error.message.includes(reason), error.message);
      return true;
    });
  }
});

Deno.test("a deliver with an invalid message is refused entirely", () => {
  const good = { type: "deliver", first: 1, messages: [1000, "ada", payload] };
  assert.equal(decodeDeliveryMessage(good).type, "deliver");
  const bad: [object, RegExp][] = [
    [{ ...good, messages: [] }, /messages must be an array of three/],
    [{ ...good, messages: [1000, "ada"] }, /messages must be an array of three/],
    [{ ...good, messages: [1000, "ada", "hello"] }, /messages\[2\]/],
    [{ ...good, messages: [1000, "a b", payload] }, /messages\[1\]/],
    [{ ...good, messages: [...good.messages, -1, "ada", payload] }, /messages\[3\]/],
    [{ ...good, first: 0 }, /first/],
    [{ type: "deliver", messages: good.messages }, /first/],
  ];
  for (const [message, reason] of bad) {
    assert.throws(() => decodeDeliveryMessage(message), reason);
  }
});

/** Messages with arbitrary field values. */
const nearlyRight = fc.oneof(
  fc.anything(),
  fc.tuple(
    fc.constantFrom<object>(
      ...SAID.flatMap(([, messages]) => messages),
      { type: "deliver", first: 1, messages: [1000, "ada", payload] },
    ),
    fc.nat(5),
    fc.anything(),
  ).map(([message, which, value]) => {
    const key = Object.keys(message)[which];
    return key === undefined ? message : { ...message, [key]: value };
  }),
);

Deno.test("any decoded value is a message of a persistent multicast or a TypeError", () => {
  fc.assert(
    fc.property(nearlyRight, (value) => {
      for (const [decode] of SAID) {
        try {
          decode(value);
        } catch (error) {
          assert.ok(error instanceof TypeError, String(error));
        }
      }
    }),
  );
});
