/** What `member status` says about the comparison of a durable group's replicas. */

import { pause } from "../../../src/os/pause.ts";
import { runToEnd } from "../../cli/processes.ts";
import { BOUND_MS } from "../../waiter.ts";

/** Waits until `count` replicas are compared at `minPosition` or later, and returns all verdicts. */
export async function untilCompared(
  membersFile: string,
  count: number,
  minPosition = 1,
): Promise<string[]> {
  const deadline = performance.now() + BOUND_MS;
  for (;;) {
    const { events, stdout } = await runToEnd([
      "member",
      "status",
      "--machines",
      membersFile,
      "--json",
    ]);
    const replicas = (events[0]?.replicas ?? []) as { state: string; position: number | null }[];
    const compared = replicas.filter(({ position }) => (position ?? 0) >= minPosition);
    if (compared.length >= count) return replicas.map(({ state }) => state);
    if (performance.now() > deadline) throw new Error(`The replicas weren't compared: ${stdout}`);
    await pause(500);
  }
}
