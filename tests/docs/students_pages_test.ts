/** What teachers hand out doesn't give away the exercise's solution or the lesson's answers. */

import assert from "node:assert/strict";
import { COMMANDS } from "../../main.ts";
import { formatCommandHelp, formatShortHelp } from "../../src/app/cli/command_help.ts";
import { ioTest } from "../permissions.ts";

const DOCS = new URL("../../docs/", import.meta.url);

const HANDED_OUT = ["lesson/exercise.md", "lesson/handout.md", "lesson/options.md"];

/** The solution, its folder, the index that lists that folder, and the teachers' pages. */
const SPOILERS = /multicast\.py|16_test|examples\/README|teaching\.md|answers\.md/;

/** Returns the local files that a page links to. */
async function linksOf(page: URL): Promise<URL[]> {
  const links = (await Deno.readTextFile(page)).matchAll(/\]\((?!http)([^)#\s]+)/g);
  return [...links].map(([, file]) => new URL(file!, page));
}

for (const path of HANDED_OUT) {
  ioTest(`${path} and the pages that it links to name no solution`, async () => {
    const page = new URL(path, DOCS);
    for (const file of [page, ...await linksOf(page)]) {
      assert.equal(SPOILERS.exec(await Deno.readTextFile(file))?.[0], undefined, file.pathname);
    }
  });
}

ioTest("the help of mpcomm test names no solution", async () => {
  const { command } = await COMMANDS.test!.load();
  for (const format of [formatShortHelp, formatCommandHelp]) {
    assert.doesNotMatch(format("test", COMMANDS, command, { width: 80, colors: false }), SPOILERS);
  }
});

ioTest("the teachers' page names the solution and its argument", async () => {
  const text = await Deno.readTextFile(new URL("teaching.md", DOCS));
  const [, solution] = /`python3\s+(\S+\/multicast\.py)\s+total`/.exec(text)!;
  assert.ok((await Deno.stat(new URL(`../${solution}`, DOCS))).isFile);
});
