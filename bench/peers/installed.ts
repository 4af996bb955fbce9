/** Which of the other systems are on this machine. */

import { INSTALL as COROSYNC, missingForCorosync } from "./corosync.ts";
import { INSTALL as JGROUPS, missingForJgroups } from "./jgroups.ts";
import { complain } from "./output.ts";

const OTHERS = new Map([
  ["corosync", { missing: missingForCorosync, install: COROSYNC }],
  ["jgroups", { missing: missingForJgroups, install: JGROUPS }],
]);

/** Those of some systems that are there; says on stderr how to get the others. */
export async function installed(systems: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const system of systems) {
    const other = OTHERS.get(system);
    const absent = await other?.missing() ?? [];
    if (absent.length === 0) found.push(system);
    else {
      complain(`${system} is left out, for want of ${absent.join(", ")}: ${other!.install}`);
    }
  }
  return found;
}
