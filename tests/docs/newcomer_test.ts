/** The way of somebody who has the README, two downloaded files, and nothing else. */

import assert from "node:assert/strict";
import { IS_FROM_SOURCE } from "../cli/mpcomm.ts";
import { whyNoNamespaces } from "../cli/network_namespaces.ts";
import { ioTest } from "../permissions.ts";
import { NOT_RUN } from "./exceptions.ts";
import { makeNewcomersMachine, NEWCOMERS_SECTIONS } from "./newcomer.ts";
import { readPage } from "./page.ts";
import { Reader } from "./reader.ts";

const README = new URL("../../README.md", import.meta.url);

ioTest("a newcomer with nothing but the README gets to the first steps, as printed", {
  ignore: await whyNoNamespaces() !== null || IS_FROM_SOURCE,
}, async () => {
  const page = await Deno.readTextFile(README);
  const sections = readPage(page).filter(({ heading }) => NEWCOMERS_SECTIONS.includes(heading));
  assert.deepEqual(sections.map(({ heading }) => heading), NEWCOMERS_SECTIONS);
  await using owned = new AsyncDisposableStack();
  const reader = owned.use(new Reader(await makeNewcomersMachine(owned, page), NOT_RUN));
  for (const section of sections) await reader.read(section);
});
