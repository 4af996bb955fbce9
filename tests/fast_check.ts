/** fast-check, with the tests' seed and effort. `tests/deno.json` maps `fast-check` to this module. */

import fc from "fast-check-unseeded";
import { effort } from "./effort.ts";
import { firstSeed } from "./seeds.ts";

fc.configureGlobal({ seed: firstSeed(), numRuns: effort(100) });

export default fc;
