/** What `member status` says about the comparison of a durable group's replicas. */

import { runToEnd } from "../../cli/processes.ts";
import { poll } from "../../waiter.ts";

/** Waits until `count` replicas are compared at `minPosition` or later, and returns all verdicts. */
export async function untilCompared(
  membersFile: string,
  count: number,
  minPosition = 1,
): Promise<string[]> {
  let output = "";
  return await poll(() => `comparison of the replicas: ${output}`, async () => {
    const { events, stdout } = await runToEnd([
      "member",
      "status",
      "--machines",
      membersFile,
      "--json",
    ]);
    const replicas = (events[0]?.replicas ?? []) as { state: string; position: number | null }[];
    const compared = replicas.filter(({ position }) => (position ?? 0) >= minPosition);
    output = stdout;
    return compared.length >= count && replicas.map(({ state }) => state);
  }, 500);
}
