/** The other systems, with their default timeouts or with timeouts that match mpcomm's. */

import { type Cluster, startCorosync } from "../machines/corosync.ts";
import { PACKET_BUNDLE_BYTES, type Stack, startJgroups } from "../machines/jgroups.ts";
import type { Contender } from "./measurement.ts";

export const TIMEOUTS = ["matched", "default"] as const;
export type Timeouts = typeof TIMEOUTS[number];

/** The default of mpcomm's `--failure-timeout`: how long a silent member stays in the group. */
const FAILURE_TIMEOUT_MS = 1000;

/**
 * corosync excludes a silent node after `token` and then `consensus`, which must be at least 1.2 times
 * as long. With real-time priority, its daemons starve their clients on a few cores.
 */
const MATCHED_CLUSTER: Cluster = {
  priority: "normal",
  totem: [
    `  token: ${0.45 * FAILURE_TIMEOUT_MS}`,
    "  token_coefficient: 0",
    `  consensus: ${Math.round(0.55 * FAILURE_TIMEOUT_MS)}`,
  ].join("\n"),
};

const FAULTS = ["kill", "unplug", "busy"] as const;

/** A daemon is killed. With the defaults, also only its client, which involves no timeout. */
export function corosync(timeouts: Timeouts): Contender[] {
  const contender = (setup: string, faults: Contender["faults"], cluster: Cluster): Contender => ({
    system: "corosync",
    setup,
    faults,
    start: (machines, folder, course) => startCorosync(machines, folder, course, cluster),
  });
  if (timeouts === "matched") return [contender("matched timeouts", FAULTS, MATCHED_CLUSTER)];
  return [
    contender("default timeouts", FAULTS, {}),
    contender("only its client is killed", ["kill"], { target: "client" }),
  ];
}

/** With the stack `sequencer.xml`. */
export function jgroups(timeouts: Timeouts): Contender[] {
  const stack: Stack = {
    bundleBytes: PACKET_BUNDLE_BYTES,
    ...(timeouts === "matched" ? { failureTimeoutMs: FAILURE_TIMEOUT_MS } : {}),
  };
  return [{
    system: "JGroups",
    setup: `${timeouts} timeouts`,
    faults: FAULTS,
    start: (machines, folder, course) => startJgroups(machines, folder, course, stack),
  }];
}
