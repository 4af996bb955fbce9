/**
 * Parsers read what is valid, and refuse or read what is nearly so. `deno task campaigns parsers` tries ten
 * million inputs, and looks at their time and memory too.
 */

import assert from "node:assert/strict";
import { effort } from "../effort.ts";
import { ioTest } from "../permissions.ts";
import { filesBelow } from "../scripts/files_below.ts";
import { firstSeed } from "../seeds.ts";
import { tryInput } from "./parser.ts";
import { PARSERS, ParserTrial } from "./parsers.ts";

const INPUTS = effort(400);

for (const parser of PARSERS) {
  ioTest(`what is nearly ${parser.what} is read or refused`, async () => {
    for (const sample of parser.samples) assert.ok(await tryInput(parser, sample), "a valid one");
    const trial = new ParserTrial(parser, firstSeed());
    for (let i = 0; i < INPUTS; i++) await trial.run(i);
  });
}

ioTest("every decoder of a wire format is among the parsers", async () => {
  const source = new URL("../../src/", import.meta.url);
  const tried = await Deno.readTextFile(new URL("wire_parsers.ts", import.meta.url));
  const decoders: string[] = [];
  for await (const path of filesBelow(source)) {
    if (!/^(?:codec|\w+\/wire)\//.test(path)) continue;
    const code = await Deno.readTextFile(new URL(path, source));
    for (const [, name] of code.matchAll(/^export (?:const|function) (decode\w+)/gm)) {
      decoders.push(name!);
    }
  }
  assert.ok(decoders.length > 20, "the pattern must have found them");
  assert.deepEqual(decoders.filter((name) => !new RegExp(`\\b${name}\\b`).test(tried)), []);
});
