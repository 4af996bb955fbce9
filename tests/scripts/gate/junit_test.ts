import assert from "node:assert/strict";
import { testCases } from "../../../scripts/gate/junit.ts";
import { ioTest } from "../../permissions.ts";

Deno.test("a report without tests, or none at all, has no tests", () => {
  assert.deepEqual(testCases(""), []);
  assert.deepEqual(testCases(`<testsuites tests="0"></testsuites>`), []);
});

ioTest("the report that deno test writes is read test by test", async () => {
  const folder = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(
      `${folder}/a_test.ts`,
      `Deno.test("<failure a='1'> & \\">", () => {});
       Deno.test("fails </testcase>", () => { throw new Error("]]> <testcase> <skipped/>"); });
       Deno.test("steps", async (t) => {
         await t.step("one", () => {});
         await t.step("two", () => { throw new Error("two"); });
       });
       Deno.test.ignore("ignored", () => {});
       Deno.test("<skipped/>", () => {});`,
    );
    const args = ["test", "--no-config", "--junit-path=report.xml"];
    const command = new Deno.Command(Deno.execPath(), { args, cwd: folder, stdin: "null" });
    assert.equal((await command.output()).success, false);
    const cases = testCases(await Deno.readTextFile(`${folder}/report.xml`));
    assert.deepEqual(cases.map(({ file, name, outcome }) => [file, name, outcome]), [
      ["a_test.ts", `<failure a='1'> & ">`, "passed"],
      ["a_test.ts", "fails </testcase>", "failed"],
      ["a_test.ts", "steps", "failed"],
      ["a_test.ts", "ignored", "skipped"],
      ["a_test.ts", "<skipped/>", "passed"],
      ["a_test.ts", "steps > one", "passed"],
      ["a_test.ts", "steps > two", "failed"],
    ]);
    assert.match(cases[1]!.message, /^Error: ]]> <testcase> <skipped\/>\n.*a_test\.ts:2:\d+$/s);
    assert.ok(cases.every(({ seconds }) => seconds >= 0));
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
