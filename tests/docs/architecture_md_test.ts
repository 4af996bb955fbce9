import assert from "node:assert/strict";
import { ioTest } from "../permissions.ts";

const ROOT = new URL("../../", import.meta.url);

ioTest("the example in ARCHITECTURE.md prints the same text for each replica", async () => {
  const page = await Deno.readTextFile(new URL("ARCHITECTURE.md", ROOT));
  const [, code] = /```ts(.*?)```/s.exec(page)!;
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", "--check", "-"],
    cwd: ROOT,
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  await new Blob([code]).stream().pipeTo(child.stdin);
  const output = new TextDecoder().decode((await child.output()).stdout);
  assert.match(output, /^(\w{3}) \1 \1\n$/);
  assert.deepEqual([...output.slice(0, 3)].sort(), ["a", "b", "c"]);
});
