import assert from "node:assert/strict";
import { GENERATED_MODULES } from "../../scripts/page.ts";
import { PAGE_SCRIPT } from "../../src/report/page.generated.ts";
import { ioTest } from "../permissions.ts";

ioTest("the pages that are committed are what their source makes", async () => {
  for (const [path, generate] of GENERATED_MODULES) {
    const isUpToDate = await Deno.readTextFile(path) === await generate();
    assert.ok(isUpToDate, `"deno task page" regenerates ${path}`);
  }
});

Deno.test("the licenses of the packages in the page go with it", () => {
  const notice = PAGE_SCRIPT.slice(0, PAGE_SCRIPT.indexOf("*/"));
  for (const name of ["@observablehq/plot@", "d3-scale@"]) {
    assert.ok(notice.includes(name), name);
  }
  assert.ok(notice.startsWith("/*!") && notice.includes("Copyright"));
});
