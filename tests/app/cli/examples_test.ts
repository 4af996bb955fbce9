/**
 * The examples are complete, their scripts are valid, and masking their output hides nothing
 * important.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { masked } from "../../cli/masked_output.ts";
import { ioTest } from "../../permissions.ts";
import { canRun, testWith } from "../../requirements.ts";
import { EXAMPLES, NAMES, outputOf, SHARES, VARIES } from "./examples.ts";

ioTest("the examples are numbered from 01 on, each with a script and what it prints", async () => {
  assert.ok(NAMES.length >= 8);
  NAMES.forEach((name, i) => assert.ok(name.startsWith(String(i + 1).padStart(2, "0")), name));
  const table = await Deno.readTextFile(new URL("README.md", EXAMPLES));
  const rows = [...table.matchAll(/^\| \[`(\w+)`\]\((\w+)\/run\.sh\) /gm)];
  assert.deepEqual(rows.map(([, name]) => name), NAMES, "the table of the README");
  for (const [, name, link] of rows) assert.equal(link, name);
  for (const name of NAMES) {
    const script = await Deno.readTextFile(new URL(`${name}/run.sh`, EXAMPLES));
    assert.ok(script.startsWith("#!/bin/sh\n"), name);
    assert.ok(outputOf(name).endsWith("\n"));
  }
});

ioTest("every example is run in one of the test files", async () => {
  const folders = [...Deno.readDirSync(EXAMPLES)].map(({ name }) => name);
  assert.deepEqual(folders.filter((name) => /^\d\d_/.test(name)).sort(), NAMES);
  for (const share of Object.keys(SHARES)) {
    const test = await Deno.readTextFile(new URL(`examples_${share}_test.ts`, import.meta.url));
    assert.ok(test.includes(`testExamples("${share}")`), share);
  }
});

/** Changes of an output that the tests above have to notice. */
const CHANGES: readonly (readonly [example: string, from: RegExp, to: string])[] = [
  ["01_see_disorder", /(?<=^rounds out of order +)\d+/m, "0"],
  ["01_see_disorder", /(?<=^rounds +)\d+/m, "119"],
  ["01_see_disorder", /(?<=^lost +)0/m, "1"],
  ["01_see_disorder", /(?<=^total order +)violated/m, "holds"],
  ["01_see_disorder", /(?<=disagreed in )\d+/, "0"],
  ["02_total_order", /(?<=^rounds out of order +)0/m, "1"],
  ["02_total_order", /(?<=^lost +)0/m, "1"],
  ["02_total_order", /(?<=^total order +)\* holds/m, "* violated"],
  ["02_total_order", /the same 80 messages/, "the same 79 messages"],
  ["03_five_orders", /(?<=^rounds out of order .* )0$/m, "1"],
  ["03_five_orders", /(?<=^rounds .* )100$/m, "99"],
  ["03_five_orders", /(?<=^lost +[1-9]\d* +)0/m, "1"],
  ["03_five_orders", /(?<=^lost +)[1-9]\d*/m, "0"],
  ["03_five_orders", /(?<=^causal order +violated +)violated/m, "holds"],
  ["03_five_orders", /^none: agreement was violated/m, "none: validity was violated"],
  ["03_five_orders", /the same 100 messages/, "the same 99 messages"],
  ["04_chat", /in the same order/, "in different orders"],
  ["05_persistent", /^3\tben/m, "4\tben"],
  ["06_cron_lock", /exit code 75/, "exit code 1"],
  ["06_cron_lock", /exit code 124/, "exit code 75"],
  ["06_cron_lock", /^2 backups/m, "1 backups"],
  ["07_gossip", /^dot has heard 4/m, "dot has heard 3"],
  ["07_gossip", /^dot is gone\n/m, ""],
  ["08_find_a_bug", /(?<=^violations +)1/m, "0"],
  ["08_find_a_bug", /(?<=^trace hash +)\w/m, "x"],
  ["08_find_a_bug", /--seed \d+/, "--seed 999"],
  ["09_answer_first", /^fifo: causal order was violated.*\n/m, ""],
  ["10_tokenring", /added one: 3/, "added one: 2"],
  ["10_tokenring", /^Ada is gone.*\n?/m, ""],
  ["11_fenced_resource", /fenced file ben$/, "fenced file ada"],
  ["11_fenced_resource", /^ada is refused.*\n/m, ""],
  ["12_epidemics", /0\.175/, "0.176"],
  ["13_pictures", /\{"p\d":2\}/, '{"p0":3}'],
  ["15_counter", /35$/m, "30"],
];

ioTest("masking an example's output hides nothing important", () => {
  for (const [name, from, to] of CHANGES) {
    const output = outputOf(name).trimEnd();
    const changed = output.replace(from, to);
    assert.notEqual(changed, output, `${name} has nothing like ${from}`);
    assert.notDeepEqual(
      masked(changed, VARIES),
      masked(output, VARIES),
      `${name}: ${from} -> ${to}`,
    );
  }
});

/** All scripts below a folder. */
function* scriptsBelow(folder: URL): Generator<string> {
  for (const { name, isDirectory } of Deno.readDirSync(folder)) {
    if (isDirectory) yield* scriptsBelow(new URL(`${name}/`, folder));
    else if (name.endsWith(".sh")) yield fileURLToPath(new URL(name, folder));
  }
}

testWith("a POSIX shell")("every example script has valid shell syntax", async () => {
  for (const script of scriptsBelow(EXAMPLES)) {
    const { stderr } = await new Deno.Command("sh", { args: ["-n", script] }).output();
    assert.equal(new TextDecoder().decode(stderr), "", script);
  }
});

testWith("shellcheck", canRun("shellcheck", "--version"))(
  "shellcheck finds nothing in the scripts of the examples",
  async () => {
    const { stdout } = await new Deno.Command("shellcheck", { args: [...scriptsBelow(EXAMPLES)] })
      .output();
    assert.equal(new TextDecoder().decode(stdout), "");
  },
);
