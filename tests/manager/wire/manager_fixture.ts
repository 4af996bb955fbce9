/** What a group manager is asked, and what it answers, for tests. */

import type { ManagerReply, ManagerRequest } from "../../../src/manager/wire/manager_messages.ts";

export const registrant = {
  name: "ada",
  udp: { host: "127.0.0.1", port: 40001 },
  control: { host: "::1", port: 40002 },
  region: null,
};

const details = {
  id: 7,
  isAddressForwarded: false,
  identity: { scope: "boot", pid: 12, startTicks: 34 },
};
const inGroup = { name: "g/ada", udp: registrant.udp, id: 7 };
const view = { group: 2 ** 40, number: 3, members: [inGroup] };

export const requests: ManagerRequest[] = [
  { type: "register", ...registrant },
  { type: "register", ...registrant, region: "eu-west-1" },
  { type: "renew", name: "ada", lease: "l1" },
  { type: "deregister", name: "ada", lease: "l1" },
  { type: "list" },
  { type: "register", ...registrant, ...details, view },
  { type: "renew", name: "g/ada", lease: "l1", id: 7, view },
  { type: "list", group: "g" },
  { type: "forget", by: "proof", ...inGroup },
];

export const replies: ManagerReply[] = [
  { type: "registered", lease: "l1", leaseMs: 10_000 },
  { type: "renewed", leaseMs: 10_000 },
  { type: "deregistered" },
  { type: "unknown" },
  { type: "replaced", by: "bob" },
  { type: "members", members: [] },
  { type: "members", members: [{ ...registrant, ageMs: 1234 }] },
  { type: "error", reason: "The group is full" },
  { type: "forgotten" },
  { type: "heard" },
  {
    type: "members",
    members: [],
    lost: [{ ...inGroup, ...details, isSuperseded: true }],
    group: "g",
    seenAt: "::1",
    isTruncated: false,
  },
];
