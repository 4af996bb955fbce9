/** What no test types is right as far as the program and deploy.sh can say without hosts. */

import assert from "node:assert/strict";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { filesBelow } from "../scripts/files_below.ts";
import { PAGES_NOT_RUN } from "./exceptions.ts";
import { assertDeployed, assertUntyped } from "./untyped.ts";

const ROOT = new URL("../../", import.meta.url);
const ignore = Deno.build.os === "windows";

async function textOf(path: string): Promise<string> {
  return await Deno.readTextFile(new URL(path, ROOT));
}

async function pagePaths(): Promise<string[]> {
  const paths = await Array.fromAsync(filesBelow(ROOT, new Set([".git", "dist", "node_modules"])));
  return paths.filter((path) => path.endsWith(".md"));
}

ioTest("the program takes what the pages tell it, on other machines too", async () => {
  let checked = 0;
  for (const path of await pagePaths()) {
    const everything = [{ start: "", reason: "no line of the page is typed" }];
    const exceptions = Object.hasOwn(PAGES_NOT_RUN, path) ? everything : undefined;
    checked += await assertUntyped(await textOf(path), exceptions);
  }
  assert.ok(checked >= 5, `only ${checked} lines found`);
});

testWith("a POSIX shell")("deploy.sh takes what the pages tell it", async () => {
  let checked = 0;
  for (const path of await pagePaths()) checked += await assertDeployed(await textOf(path));
  assert.ok(checked >= 6, `only ${checked} lines found`);
});

for (
  const [path, from, to] of [
    ["docs/deployment.md", "--order none,lamport", "--ordr none"],
    ["docs/deployment.md", "--interval 50-200ms", "--interval soon"],
    ["docs/deployment.md", "manager,compare,peer", "boss,compare,peer"],
    ["docs/deployment.md", "lab --inventory hosts", "lab --inventori hosts"],
    ["docs/deployment.md", "eu-central-1    peer", "eu-central-1    boss"],
    ["examples/cloud/systemd/README.md", "--name a lock", "--nam a lock"],
  ] as const
) {
  ioTest(`"${to}" in ${path} would be noticed`, async () => {
    const text = await textOf(path);
    assert.ok(text.includes(from));
    const exceptions = [{ start: "mpcomm lab --inv", reason: "" }, {
      start: "setpriv",
      reason: "",
    }];
    await assert.rejects(() => assertUntyped(text.replace(from, to), exceptions));
  });
}

for (
  const [path, from, to] of [
    ["docs/teaching.md", "-i hosts.txt all", "-i hosts.txt everything"],
    ["docs/teaching.md", "-i hosts.txt all", "-I hosts.txt all"],
    ["docs/teaching.md", "-i hosts.txt all", "-i host.txt all"],
    ["docs/teaching.md", "all --order none,lamport", "all --order none,lambert"],
    ["docs/teaching.md", "eu-central-1    peer", "eu-central-1    boss"],
    ["docs/deployment.md", "-i hosts.txt up", "-i hosts.txt pu"],
    ["examples/cloud/README.md", "./deploy.sh check", "./deploy.sh chekc"],
    [
      "examples/cloud/terraform/README.md",
      "--accept-new-host-keys all",
      "--accept-new-hosts all",
    ],
  ] as const
) {
  ioTest({
    name: `"${to}" in ${path} would be noticed, as a word for deploy.sh`,
    ignore,
    fn: async () => {
      const text = await textOf(path);
      assert.ok(text.includes(from));
      await assert.rejects(() => assertDeployed(text.replace(from, to)));
    },
  });
}
