/** fast-check, with the seed of `seeds.ts`. `tests/deno.json` maps `fast-check` to this module. */

import fc from "fast-check-unseeded";
import { firstSeed } from "./seeds.ts";

fc.configureGlobal({ seed: firstSeed() });

export default fc;
