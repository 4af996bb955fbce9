/**
 * The files in `saved_runs` were written by `simulate tokenring --save` at commit 7c652b424. They
 * name planted bugs, so these names are part of the stored format.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { only, SimulateCommand } from "../app/cli/simulations.ts";
import { ioTest } from "../permissions.ts";

const RING = new SimulateCommand("simulate", "tokenring");

for (const bug of ["silent-ring-is-gone", "other-ring-forgotten"]) {
  ioTest(`a run that 0.2.0 saved with ${bug} is replayed, and is reported as changed`, async () => {
    const file = fileURLToPath(new URL(`saved_runs/${bug}.json`, import.meta.url));
    assert.equal(only(await RING.run(`--replay ${file}`), "replayed").same, false);
  });
}
