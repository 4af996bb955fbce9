/** A new user, who has the two files of a release and nothing else. */

import assert from "node:assert/strict";
import { IS_FROM_SOURCE } from "../cli/mpcomm.ts";
import { whyNoNamespaces } from "../cli/network_namespaces.ts";
import { ioTest } from "../permissions.ts";
import { NOT_RUN } from "./exceptions.ts";
import { makeNewcomersMachine, NEWCOMERS_SECTIONS } from "./newcomer.ts";
import { readPage } from "./page.ts";
import { Reader } from "./reader.ts";

async function textOf(path: string): Promise<string> {
  return await Deno.readTextFile(new URL(`../../${path}`, import.meta.url));
}

ioTest("a new user installs the single file, and takes the README's first steps", {
  ignore: await whyNoNamespaces() !== null || IS_FROM_SOURCE,
}, async () => {
  await using owned = new AsyncDisposableStack();
  const machine = await makeNewcomersMachine(owned, await textOf("docs/install.md"));
  const reader = owned.use(new Reader(machine, NOT_RUN));
  for (const [path, heading] of NEWCOMERS_SECTIONS) {
    const section = readPage(await textOf(path)).find((section) => section.heading === heading);
    assert.ok(section !== undefined, `${path} has no section "${heading}"`);
    await reader.read(section);
  }
});
