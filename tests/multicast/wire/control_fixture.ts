/** Control messages between the comparison server and a peer, for tests. */

import type {
  ControlReply,
  ControlRequest,
  StartRequest,
} from "../../../src/multicast/wire/control_messages.ts";

export const start: StartRequest = {
  type: "start",
  run: 2 ** 48 - 1,
  process: 1,
  members: [
    { name: "ada", udp: { host: "127.0.0.1", port: 40001 }, region: null },
    { name: "bob", udp: { host: "::1", port: 40002 }, region: "eu-west-1" },
  ],
  messages: 10_000_000,
  outstanding: 1,
  order: "lamport",
  intervalMinMs: 0.5,
  intervalMaxMs: 20,
  payloadBytes: 1_048_576,
  seed: 2 ** 32 - 1,
  log: false,
};

export const log = {
  type: "log",
  kind: new Uint8Array(1),
  sender: new Uint8Array(4),
  seq: new Uint8Array(4),
  time: new Uint8Array(8),
  at: new Uint8Array(8),
  size: new Uint8Array(4),
} as const;

export const progress = {
  type: "progress",
  state: "waiting",
  multicast: 50,
  delivered: 99,
  waitingFor: [1],
} as const;

export const path = {
  to: 1,
  roundTripMs: 73.25,
  bytesPerSecond: 2 ** 30,
  lostRate: 0.01,
  datagramBytes: 1400,
  limitedBy: "receiver",
} as const;

export const sender = { delivered: 9, highest: 8, skips: 1, repeated: 2, unplaced: 1 } as const;

export const digest = {
  multicast: 4,
  senders: [sender, { delivered: 5, highest: 4, skips: 0, repeated: 1, unplaced: 0 }],
  sequenceHash: "0123456789abcdef",
  setHash: "fedcba9876543210",
  firstAt: 1732100000123.4,
  lastAt: 1732100000184,
  firstSkip: { sender: 0, seq: 3, position: 1 },
  firstRepeat: { sender: 1, seq: 1, position: 7 },
  firstEarly: null,
} as const;

export const end = {
  type: "end",
  complete: false,
  waitingFor: [0, 1],
  datagrams: 12,
  bytes: 2 ** 40,
  malformed: 0,
  corrupted: 0,
  retransmitted: 3,
  digest: null,
} as const;

export const requests: ControlRequest[] = [
  start,
  { ...start, log: true, liveEvents: 3333 },
  { type: "finish" },
  { type: "release" },
  { type: "quit" },
];

export const replies: ControlReply[] = [
  { type: "accepted", machine: "4a1f", region: null, delaysMs: null },
  { type: "accepted", machine: "4a1f", region: "eu", delaysMs: [null, 36.25, 0] },
  { type: "refused", reason: "A run is under way" },
  progress,
  log,
  end,
  { ...end, digest },
  { ...progress, paths: [path] },
  { ...end, paths: [{ ...path, roundTripMs: null }], dropped: 7, busyRate: 0.5 },
  { type: "error", reason: "No route to host" },
];
