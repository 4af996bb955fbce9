/** What the examples of the token ring in docs/wire/token-ring.md say they are. */

import type { RingMessage, RingView } from "../../src/token_ring/protocol/messages.ts";
import { machineIdOf } from "../../src/token_ring/protocol/start_rule.ts";
import type { RingMachine } from "../../src/token_ring/wire/list_datagrams.ts";
import type { RingReply, RingRequest } from "../../src/token_ring/wire/ring_control_messages.ts";

/** The machines file of the examples. */
export const RING_MACHINES: readonly RingMachine[] = ["a", "b", "c"].map((name, i) => ({
  name,
  address: { host: `10.0.0.${7 + i}`, port: 7001 },
}));

/** Its lease, in milliseconds. */
export const RING_LEASE_MS = 1500;

/** The number of its ring. */
export const RING_GROUP = 1_434_911_000_455_572;

const VIEW: RingView = {
  number: 2,
  members: [
    { node: 0, incarnation: 0x1234_5678, next: null },
    { node: 1, incarnation: 0x2345_6789, next: null },
  ],
};

const LAST = { epoch: 1, sequence: 300 };

/** The clock in microseconds when the ring started, and the end of the first block above it. */
const START_FENCE = 1_800_000_000_000_000;
const FENCE_LIMIT = START_FENCE + 10_000;

const QUERY = { incarnation: 0x3456_789a, sentAt: 2000.5, isBinding: true };
const [A_ID, B_ID] = [machineIdOf("a 10.0.0.7:7001"), machineIdOf("b 10.0.0.8:7001")];

/** Datagrams by the example's name, and who sends them. */
export const RING_DATAGRAMS: Readonly<Record<string, { from: number; message: RingMessage }>> = {
  ring_hello: { from: 1, message: { type: "hello", incarnation: 0x2345_6789, next: null } },
  ring_token: {
    from: 0,
    message: {
      type: "token",
      toIncarnation: 0x2345_6789,
      token: { epoch: 1, sequence: 300, fence: START_FENCE + 4, view: VIEW, waiting: [1] },
    },
  },
  ring_ack: { from: 1, message: { type: "ack", ...LAST } },
  ring_renew: {
    from: 1,
    message: {
      type: "renew",
      ...LAST,
      incarnation: 0x2345_6789,
      sentAt: 2000.5,
      isLease: true,
      fenceLimit: FENCE_LIMIT,
      fence: START_FENCE + 5,
      hasQuorum: true,
      view: VIEW,
    },
  },
  ring_support: {
    from: 0,
    message: {
      type: "support",
      epoch: 1,
      incarnation: 0x2345_6789,
      sentAt: 2000.5,
      isLease: true,
      fenceLimit: FENCE_LIMIT,
    },
  },
  ring_prevote: { from: 2, message: { type: "prevote", lastToken: LAST } },
  ring_prevote_reply: { from: 0, message: { type: "prevoteReply", highestEpoch: 1, waitMs: 0 } },
  ring_propose: {
    from: 2,
    message: { type: "propose", epoch: 2, incarnation: 0x3456_789a, lastToken: LAST },
  },
  ring_promise: {
    from: 0,
    message: {
      type: "promise",
      epoch: 2,
      incarnation: 0x1234_5678,
      next: null,
      lastToken: LAST,
      viewNumber: 2,
      toIncarnation: 0x3456_789a,
      fenceLimit: FENCE_LIMIT,
    },
  },
  ring_query: { from: 2, message: { type: "query", ...QUERY } },
  ring_report: {
    from: 0,
    message: {
      type: "report",
      ...QUERY,
      stateId: 0x1234_5678,
      hasTakenPart: true,
      next: null,
      highestEpoch: 4,
      fenceLimit: START_FENCE,
      leaseMs: 1500,
      previous: [{ machines: [A_ID, B_ID], gone: [A_ID] }],
    },
  },
  ring_started: {
    from: 2,
    message: {
      type: "started",
      stateIds: [0x3456_789a, 0x1234_5678, 0x2345_6789],
      absent: [],
      floor: 5,
      fenceLimit: START_FENCE,
    },
  },
};

/** What is said over TCP. */
export const RING_CONTROL: Readonly<Record<string, RingRequest | RingReply>> = {
  ring_tokens: { type: "tokens", group: RING_GROUP, node: "b", from: "a" },
  ring_lock: { type: "lock", group: RING_GROUP, node: "a", sentAt: 250.5 },
  ring_granted: { type: "granted", fence: START_FENCE + 6, until: 1720.25 },
};

/** The names of all. */
export const RING_EXAMPLES: readonly string[] = [
  ...Object.keys(RING_DATAGRAMS),
  ...Object.keys(RING_CONTROL),
];
