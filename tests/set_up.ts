/**
 * Builds the pages and the executable, and unpacks it. The test tasks run this first: a test that
 * did it on demand would meanwhile stall the group members that run in its process.
 */

import assert from "node:assert/strict";
import { runCommand } from "../scripts/command.ts";
import { pageAssets } from "../scripts/page.ts";
import { PAGES } from "../scripts/page/build.ts";
import { mpcommWords } from "./cli/mpcomm.ts";

for (const name of PAGES.keys()) await pageAssets(name);
const [program, ...words] = mpcommWords();
const { success, stderr } = await runCommand(program, [...words, "--version"]);
assert.ok(success, stderr);
