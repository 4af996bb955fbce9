/** The manual stays short enough to read. PROTOCOL.md is a specification, and doesn't count. */

import assert from "node:assert/strict";
import { ioTest } from "../permissions.ts";
import { filesBelow } from "../scripts/files_below.ts";

const DOCS = new URL("../../docs/", import.meta.url);

const WORD_LIMIT = 38_000;

/** Counts as `wc -w` does. */
async function countWords(path: string): Promise<number> {
  const text = await Deno.readTextFile(new URL(path, DOCS));
  return text.match(/\S+/g)?.length ?? 0;
}

ioTest(`the README and the docs have fewer than ${WORD_LIMIT} words`, async () => {
  let words = await countWords("../README.md");
  for await (const path of filesBelow(DOCS, new Set(["PROTOCOL.md"]))) {
    if (path.endsWith(".md")) words += await countWords(path);
  }
  assert.ok(words < WORD_LIMIT, `they have ${words} words`);
});
