/** Test fixtures: a token ring message of each kind. */

import type {
  RingMember,
  RingMessage,
  RingView,
  Token,
} from "../../../src/token_ring/protocol/messages.ts";

/** The ring of the examples. */
export const GROUP = 1_234_567_890_123;

/** How many machines its file has. */
export const SIZE = 3;

const MEMBERS: readonly RingMember[] = [
  { node: 0, incarnation: 11, next: 2 },
  { node: 2, incarnation: 300, next: null },
  { node: 1, incarnation: 70_000, next: null },
];

/** A view of all three. */
export const VIEW: RingView = { number: 4, members: MEMBERS };

/** A token that a node is waiting for. */
export const TOKEN: Token = { epoch: 2, sequence: 1000, fence: 5, view: VIEW, waiting: [1] };

/** One of each kind. */
export const RING_MESSAGES = {
  token: { type: "token", toIncarnation: 300, token: TOKEN },
  ack: { type: "ack", epoch: 2, sequence: 1000 },
  hello: { type: "hello", incarnation: 11, next: null },
  want: { type: "want", incarnation: 11, next: 2 },
  leave: { type: "leave", incarnation: 11 },
  renew: {
    type: "renew",
    epoch: 2,
    sequence: 1000,
    view: VIEW,
    incarnation: 11,
    sentAt: 1500.25,
    isLease: true,
    fenceLimit: 2_000_010_000,
    fence: 2_000_000_006,
    hasQuorum: true,
  },
  support: {
    type: "support",
    epoch: 2,
    incarnation: 11,
    sentAt: 1500.25,
    isLease: true,
    fenceLimit: 2_000_010_000,
  },
  propose: { type: "propose", epoch: 3, incarnation: 11, lastToken: { epoch: 2, sequence: 1000 } },
  promise: {
    type: "promise",
    epoch: 3,
    incarnation: 300,
    next: 0,
    lastToken: { epoch: 2, sequence: 1001 },
    viewNumber: 4,
    toIncarnation: 11,
    fenceLimit: 2_000_010_000,
  },
  refuse: { type: "refuse", epoch: 3, highestEpoch: 4, waitMs: 812.5 },
  query: { type: "query", incarnation: 11, sentAt: 250.5, isBinding: true },
  report: {
    type: "report",
    incarnation: 11,
    sentAt: 250.5,
    isBinding: true,
    stateId: 4_000_000_000,
    hasTakenPart: true,
    next: 1,
    highestEpoch: 4,
    fenceLimit: 1_800_000_000_000_000,
    leaseMs: 1500,
    previous: [{ machines: [7, 8, 0xffff_ffff], gone: [7] }, { machines: [7], gone: [] }],
  },
  started: {
    type: "started",
    stateIds: [11, 4_000_000_000],
    absent: [8],
    floor: 5,
    fenceLimit: 1_800_000_000_000_000,
  },
  prevote: { type: "prevote", lastToken: { epoch: 2, sequence: 1000 } },
  prevoteReply: { type: "prevoteReply", highestEpoch: 2, waitMs: 812.5 },
} as const satisfies { readonly [Type in RingMessage["type"]]: RingMessage };
