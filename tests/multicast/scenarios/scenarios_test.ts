/**
 * Every scenario in this folder must match its recorded output.
 *
 * `deno test -A tests/multicast/scenarios -- --update` (or `MPCOMM_UPDATE=1` in the environment)
 * records the current output; see runner.ts.
 */

import assert from "node:assert/strict";
import { ioTest, optionalEnv } from "../../permissions.ts";
import { runScenario } from "./runner.ts";

const FOLDER = new URL("./", import.meta.url);
const UPDATE = Deno.args.includes("--update") || optionalEnv("MPCOMM_UPDATE") === "1";

function scenarioNames(): string[] {
  return [...Deno.readDirSync(FOLDER)].map(({ name }) => name)
    .filter((name) => name.endsWith(".txt")).sort();
}

/** The first line of a scenario is its title. */
function titleOf(text: string): string {
  return text.split("\n", 1)[0]!.replace(/^#\s*/, "");
}

ioTest("every scenario runs as it is written", async (t) => {
  for (const name of scenarioNames()) {
    const file = new URL(name, FOLDER);
    const text = Deno.readTextFileSync(file);
    await t.step(`${name}: ${titleOf(text)}`, () => {
      const result = runScenario(name, text);
      if (UPDATE && result.text !== text) Deno.writeTextFileSync(file, result.text);
      else assert.ok(result.text === text, result.difference || `${name}: the layout differs`);
    });
  }
});

ioTest("there is a scenario for each way in which naive protocols fail", () => {
  const names = scenarioNames();
  // 11 and 12 belong to the streams of TCP and to the checkers, and are tested there.
  for (const item of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 13, 14, 15, 16, 17]) {
    const prefix = `${String(item).padStart(2, "0")}_`;
    assert.ok(names.some((name) => name.startsWith(prefix)), `no scenario ${prefix}*.txt`);
  }
});
