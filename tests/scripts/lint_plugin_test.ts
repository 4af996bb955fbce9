import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import plugin from "../../scripts/lint_plugin.ts";

const FILE = fileURLToPath(new URL("../../src/chat/cli/a.ts", import.meta.url));

Deno.test("Code that would hide a transient error is found", () => {
  const cases: [code: string, violations: number][] = [
    ["throw new UsageError(`--log: ${(error as Error).message}`);", 1],
    ["throw new UsageError(error.message, { cause: error });", 1],
    ["throw new UsageError(`${path}: ${fileReason(error)}`);", 1],
    ["throw new StoreError(`${path}: ${fileReason(error)}`);", 1],
    ["await Deno.writeTextFile(path, ReadableStream.from(lines));", 1],
    ['throw new UsageError("--name is missing");', 0],
    ["throw new Error(`${path}: ${fileReason(error)}`, { cause: error });", 0],
    ["await Deno.writeTextFile(path, text);", 0],
  ];
  for (const [code, violations] of cases) {
    assert.equal(Deno.lint.runPlugin(plugin, FILE, code).length, violations, code);
  }
});
