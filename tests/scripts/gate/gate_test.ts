import assert from "node:assert/strict";
import { dirname } from "node:path";
import { PERMISSIONS } from "../../../src/core/host/self_command.ts";
import { ioTest } from "../../permissions.ts";

const ROOT = new URL("../../../", import.meta.url);

/** What the gate itself consists of. */
const GATE = [
  "deno.json",
  "scripts/gate.ts",
  ...["batches", "examples", "junit", "test_run"].map((name) => `scripts/gate/${name}.ts`),
  "src/core/host/self_command.ts",
];

/** One test that passes and one that fails. */
const TESTS = `Deno.test("passes", () => {});
Deno.test("fails (1/2)", () => {
  console.log("printed before");
  throw new Error("it does");
});
`;

/** A test that fails once, in a step, and who makes it one with processes. */
const SOMETIMES = `import "./helper.ts";
import { WHERE } from "./helper.ts";
Deno.test('fails "now/then" (2.5 %), & by <chance>', async (t) => {
  await t.step("here", () => {
    console.log("printed by chance");
    if (Deno.readTextFileSync(WHERE) !== "") return;
    Deno.writeTextFileSync(WHERE, "again");
    throw new Error("bad luck");
  });
});
`;
const HELPER = `export const WHERE = new URL("helper.txt", import.meta.url);
export const start = () => new Deno.Command("true").output();
`;

/** What fails once outside of any test, and is not to be found again. */
const ONCE = `Deno.test("passes", () => {});
const path = new URL("once.txt", import.meta.url);
const isAgain = Deno.readTextFileSync(path) !== "";
Deno.writeTextFileSync(path, "again");
if (!isAgain) throw new Error("bad luck");
`;

/** A project in which every step of the gate fails, and tests of every kind. */
const PROJECT: Record<string, string> = {
  // Badly formatted, and an example whose types are wrong.
  "src/a.ts": [
    "/** ```ts",
    ` * import { a } from "./a.ts";`,
    " * const text: string = a;",
    ` * if (text as unknown !== 2) throw new Error("a wrong example");`,
    " * ```",
    " */",
    "export const a   = 1;",
  ].join("\n"),
  // Breaks a lint rule.
  "src/b.ts": "export const b: any = 1;\n",
  "src/deeper/c.ts": `/** ${"```ts"}
 * import { a } from "../a.ts";
 * if (a !== 1) throw new Error();
 * ${"```"}
 */
export const c = 1;
`,
  "tests/seeds.ts": "",
  "tests/a_test.ts": TESTS,
  "tests/chat/protocol/b_test.ts": TESTS,
  "tests/chat/protocol/deeper/c_test.ts": TESTS,
  "tests/chat/cli/d_test.ts": `${TESTS}// It starts a Deno.Command.\n`,
  "tests/chat/cli/helper.ts": HELPER,
  "tests/chat/cli/helper.txt": "",
  "tests/chat/cli/sometimes_test.ts": SOMETIMES,
  // The same, and then an error outside of any test, which isn't in the report.
  "tests/chat/cli/late_test.ts": `${SOMETIMES.replaceAll("./helper", "./late")}
addEventListener("unload", () => { throw new Error("nobody waits"); });
`,
  "tests/chat/cli/late.ts": HELPER.replace("helper.txt", "late.txt"),
  "tests/chat/cli/late.txt": "",
  // The same, but nothing that could be chance.
  "tests/chat/simulator/sometimes_test.ts": SOMETIMES.replaceAll("./helper", "../cli/pure"),
  "tests/chat/cli/pure.ts": HELPER.replace("helper.txt", "pure.txt"),
  "tests/chat/cli/pure.txt": "",
  "tests/chat/cli/broken_test.ts": `throw new Error("no test here"); // Nor a Deno.Command.\n`,
  "tests/chat/history/exits_test.ts": "Deno.exit(0);\n",
  "tests/chat/history/other_test.ts": TESTS,
  "tests/chat/host/once_test.ts": ONCE,
  "tests/chat/host/once.txt": "",
  "tests/chat/host/other_test.ts": "Deno.test.ignore('later', () => {});\n",
  "tests/chat/wire/once_test.ts": ONCE,
  "tests/chat/wire/once.txt": "",
  "tests/chat/wire/other_test.ts": "",
  // There is no scripts/compile.ts: the executable fails.
};

ioTest("the gate fails for each thing that is wrong, goes on, and counts at the end", async () => {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm gate " });
  try {
    for (const path of GATE) {
      await write(`${folder}/${path}`, await Deno.readTextFile(new URL(path, ROOT)));
    }
    for (const [path, text] of Object.entries(PROJECT)) await write(`${folder}/${path}`, text);
    const gate = async (...paths: string[]) => {
      const args = ["run", "--quiet", "--no-lock", ...PERMISSIONS, "scripts/gate.ts", ...paths];
      const command = new Deno.Command(Deno.execPath(), { args, cwd: folder, stdin: "null" });
      const { code, stdout } = await command.output();
      return { code, printed: new TextDecoder().decode(stdout) };
    };
    const { code, printed } = await gate();
    const lines = printed.trimEnd().split("\n");
    const named = lines.filter((line) => /^(?:Failed|flaky): /.test(line));
    assert.deepEqual(named.toSorted(), [
      "Failed: Formatting",
      "Failed: Lint",
      "Failed: The executable",
      "Failed: Types, those of the documentation's examples too",
      "Failed: examples: src/a.ts, line 2",
      "Failed: tests/a_test.ts: fails (1/2)",
      "Failed: tests/chat/cli/broken_test.ts",
      "Failed: tests/chat/cli/d_test.ts: fails (1/2)",
      "Failed: tests/chat/cli/late_test.ts",
      'Failed: tests/chat/cli/late_test.ts: fails "now/then" (2.5 %), & by <chance>',
      'Failed: tests/chat/cli/late_test.ts: fails "now/then" (2.5 %), & by <chance> > here',
      "Failed: tests/chat/history/exits_test.ts",
      "Failed: tests/chat/history/other_test.ts: fails (1/2)",
      "Failed: tests/chat/protocol/b_test.ts: fails (1/2)",
      "Failed: tests/chat/protocol/deeper/c_test.ts: fails (1/2)",
      'Failed: tests/chat/simulator/sometimes_test.ts: fails "now/then" (2.5 %), & by <chance>',
      'Failed: tests/chat/simulator/sometimes_test.ts: fails "now/then" (2.5 %), & by <chance> > here',
      "Failed: tests/chat/wire/once_test.ts to tests/chat/wire/other_test.ts",
      'flaky: tests/chat/cli/sometimes_test.ts: fails "now/then" (2.5 %), & by <chance>',
      'flaky: tests/chat/cli/sometimes_test.ts: fails "now/then" (2.5 %), & by <chance> > here',
      "flaky: tests/chat/host/once_test.ts to tests/chat/host/other_test.ts",
    ]);
    const summary = printed.slice(printed.indexOf("\nThe slowest files"));
    assert.match(summary, /^ +\d+\.\d {2}tests\/.*_test\.ts$/m);
    assert.match(summary, /^flaky: .*\n(?:.+\n)*?printed by chance$/m);
    assert.match(
      summary,
      /^Failed: tests\/chat\/protocol\/b_test.*\n.*it does\n(?:.+\n)*?printed before$/m,
    );
    assert.match(summary, /^Failed: tests\/chat\/cli\/broken_test.*\n(?:.*\n)*?.*no test here$/m);
    assert.match(summary, /^skipped: 1 of tests\/chat\/host\/other_test\.ts$/m);
    // Passed: seven tests, an example, and the flaky one with its step.
    assert.equal(lines.at(-1), "10 passed, 18 failed");
    assert.equal(code, 1);

    const some = await gate("tests/chat/protocol/deeper", "./tests/a_test.ts", "tests/nowhere");
    assert.deepEqual(some.printed.match(/^Failed: .*$/gm)?.toSorted(), [
      "Failed: The executable",
      "Failed: tests/a_test.ts: fails (1/2)",
      "Failed: tests/chat/protocol/deeper/c_test.ts: fails (1/2)",
      "Failed: there are no tests in tests/nowhere",
    ]);
    assert.match(some.printed, /^2 passed, 4 failed$/m);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

async function write(path: string, text: string): Promise<void> {
  await Deno.mkdir(dirname(path), { recursive: true });
  await Deno.writeTextFile(path, text);
}
