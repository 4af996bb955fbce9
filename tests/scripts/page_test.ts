import assert from "node:assert/strict";
import { GENERATED, pageModule } from "../../scripts/page.ts";
import { PAGE_SCRIPT } from "../../src/report/page.generated.ts";
import { ioTest } from "../permissions.ts";

ioTest("the page that is committed is what its source makes", async () => {
  const isUpToDate = await Deno.readTextFile(GENERATED) === await pageModule();
  assert.ok(isUpToDate, "`deno task page` regenerates src/report/page.generated.ts");
});

Deno.test("the licenses of the packages in the page go with it", () => {
  const notice = PAGE_SCRIPT.slice(0, PAGE_SCRIPT.indexOf("*/"));
  for (const name of ["@observablehq/plot@", "d3-scale@"]) {
    assert.ok(notice.includes(name), name);
  }
  assert.ok(notice.startsWith("/*!") && notice.includes("Copyright"));
});
