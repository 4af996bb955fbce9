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
const ONE_BY_ONE = { ...MANY, of: "latency", senders: 1, messages: 2000, outstanding: 1 } as const;

/** As fast as flow control allows, and one after the other. */
export const MEASUREMENTS = {
  small: { ...MANY, name: "3 members, all send 64 B", messages: 100_000 },
  large: { ...MANY, name: "3 members, all send 1000 B", messages: 20_000, payloadBytes: 1000 },
  six: { ...MANY, name: "6 members, all send 64 B", messages: 20_000, senders: 6, members: 6 },
  one: { ...ONE_BY_ONE, name: "one after the other, 1 of 3 sends" },
  all: { ...ONE_BY_ONE, name: "one after the other, 3 of 3 send", senders: 3, messages: 1000 },
  lossyOne: { ...ONE_BY_ONE, name: "with 1 % loss, 1 of 3 sends", messages: 300, lossRate: 0.01 },
  lossyAll: {
    ...ONE_BY_ONE,
    name: "with 1 % loss, 3 of 3 send",
    senders: 3,
    messages: 100,
    lossRate: 0.01,
  },
} as const satisfies Readonly<Record<string, Measurement>>;
