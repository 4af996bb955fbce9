/** What is measured of groups on one machine. */

import type { Measurement } from "./measurement.ts";

const MANY = {
  of: "rate",
  payloadBytes: 64,
  senders: 3,
  members: 3,
  outstanding: 0,
  lossRate: 0,
} as const;
const ONE_BY_ONE = { ...MANY, of: "latency", senders: 1, messages: 8000, outstanding: 1 } as const;

/** Throughput as high as flow control allows, and the latency of one message at a time. */
export const MEASUREMENTS = {
  small: { ...MANY, name: "3 members, 64 B", messages: 60_000 },
  large: { ...MANY, name: "3 members, 1000 B", messages: 15_000, payloadBytes: 1000 },
  six: { ...MANY, name: "6 members, 64 B", messages: 10_000, senders: 6, members: 6 },
  one: { ...ONE_BY_ONE, name: "1 of 3 sends" },
  all: { ...ONE_BY_ONE, name: "3 of 3 send", senders: 3, messages: 3000 },
  lossy: {
    ...ONE_BY_ONE,
    name: "3 of 3 send, 1 % loss",
    senders: 3,
    messages: 200,
    lossRate: 0.01,
  },
} as const satisfies Readonly<Record<string, Measurement>>;
