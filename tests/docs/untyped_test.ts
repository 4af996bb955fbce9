/** What no test types is right as far as the program and deploy.sh can say without hosts. */

import assert from "node:assert/strict";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { filesBelow } from "../scripts/files_below.ts";
import { PAGES_NOT_RUN } from "./exceptions.ts";
import { assertDeployed, assertUntyped } from "./untyped.ts";

const ROOT = new URL("../../", import.meta.url);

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

/** A page with an inventory and one command line. */
function pageWith(command: string): string {
  const inventory = [
    "ubuntu@203.0.113.10 us-east-1 manager,compare,peer",
    "ubuntu@203.0.113.20 eu-central-1 peer",
  ];
  return ["`hosts.txt`:", "```text", ...inventory, "```", "```sh", command, "```"].join("\n");
}

ioTest("a wrong option, value or role on a page would be noticed", async () => {
  const page = pageWith("mpcomm lab --inventory hosts.txt --order none --interval 50-200ms");
  assert.equal(await assertUntyped(page), 1);
  for (const [from, to] of [["--order", "--ordr"], ["50-200ms", "soon"], ["manager", "boss"]]) {
    await assert.rejects(() => assertUntyped(page.replace(from, to)), to);
  }
});

testWith("a POSIX shell")("a wrong argument of deploy.sh on a page would be noticed", async () => {
  const page = pageWith("./deploy.sh -i hosts.txt all --order none,lamport");
  assert.equal(await assertDeployed(page), 1);
  const bugs = [
    [" all ", " everything "],
    [" -i ", " -I "],
    ["-i hosts.txt", "-i host.txt"],
    ["lamport", "lambert"],
    ["manager", "boss"],
  ];
  for (const [from, to] of bugs) {
    await assert.rejects(() => assertDeployed(page.replace(from, to)), to);
  }
});
