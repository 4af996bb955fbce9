import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { filesOfPaths } from "../scripts/run_tests/suites.ts";
import { ioTest } from "./permissions.ts";

const ROOT = fileURLToPath(new URL("../", import.meta.url));

ioTest("tests/all.js imports exactly the test files, for plain deno test", () => {
  const actual = new Set(Deno.readTextFileSync(`${ROOT}tests/all.js`).match(/^import "\.\/.*/gm));
  const expected = new Set(
    filesOfPaths(ROOT, ["tests"]).map((file) => `import "${file.replace("tests", ".")}";`),
  );
  assert.deepEqual(
    { add: [...expected.difference(actual)], remove: [...actual.difference(expected)] },
    { add: [], remove: [] },
  );
});
