/** The other systems, with their default settings. */

import { startCorosync } from "../machines/corosync.ts";
import { startJgroups } from "../machines/jgroups.ts";
import type { Contender } from "./measurement.ts";

/** Once a daemon is killed, and once only its client. */
export function corosync(): Contender[] {
  return (["daemon", "client"] as const).map((target) => ({
    system: "corosync",
    setup: target === "daemon" ? "defaults" : "only its client is killed",
    faults: target === "daemon" ? ["kill", "unplug", "busy"] : ["kill"],
    start: (machines, folder, course) => startCorosync(machines, folder, course, { target }),
  }));
}

/** With the stack `sequencer.xml`. */
export function jgroups(): Contender[] {
  const faults = ["kill", "unplug", "busy"] as const;
  return [{ system: "JGroups", setup: "sequencer.xml", faults, start: startJgroups }];
}
