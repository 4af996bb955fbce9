/** The documented scenarios and commands whose programs aren't in this repository are valid. */

import assert from "node:assert/strict";
import { parseScenario } from "../../src/tester/cli/sockets/scenario_file.ts";
import { ioTest } from "../permissions.ts";
import { commandLines, readPage } from "./page.ts";

const ROOT = new URL("../../", import.meta.url);

ioTest("the scenario in docs/reference/scenarios.md is valid", async () => {
  const path = "docs/reference/scenarios.md";
  const page = await Deno.readTextFile(new URL(path, ROOT));
  const [, text] = /^```json5\n(.*?)^```$/ms.exec(page)!;
  parseScenario(text!, path);
});

/** Returns a page's `test sockets` command, without the program. */
async function socketsCommandOf(path: string) {
  const lines = commandLines(readPage(await Deno.readTextFile(new URL(path, ROOT))));
  return lines.find(({ command }) => command.includes("test sockets"))!.command.split(" -- ")[0];
}

ioTest("students test their program with the options that grade it", async () => {
  assert.equal(
    await socketsCommandOf("docs/concepts.md"),
    await socketsCommandOf("docs/teaching.md"),
  );
});
