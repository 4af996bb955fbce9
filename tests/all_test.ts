import assert from "node:assert/strict";
import { formatTestList, TEST_LIST } from "../scripts/test_list.ts";
import { ioTest } from "./permissions.ts";

ioTest("tests/all.js lists exactly the test files, for plain deno test", () => {
  const isUpToDate = Deno.readTextFileSync(TEST_LIST) === formatTestList();
  assert.ok(isUpToDate, "run: deno run -A scripts/test_list.ts");
});
