/**
 * What the words of a command line are worth that no test types, because it wants hosts, systemd or a
 * cloud.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { loadInventory, parseInventory } from "../../src/lab/cli/inventory/inventory_file.ts";
import { assertCommandLine } from "../app/cli/command_lines.ts";
import { writeExecutable } from "../executable_file.ts";
import { makeFolder } from "./desk.ts";
import { type Exception, NOT_RUN } from "./exceptions.ts";
import { commandLines, readPage } from "./page.ts";

const DEPLOY = fileURLToPath(new URL("../../examples/cloud/deploy.sh", import.meta.url));
const INVENTORY = new URL("../../examples/cloud/inventory.example.txt", import.meta.url);

/** How pages call the program, and deploy.sh. */
const PROGRAM = /(?<![^ ])mpcomm (?=[a-z])[^>]*[^ >]/;
const SCRIPT = /(?<![\w.])(?:\.\.?|examples\/cloud)\/deploy\.sh((?: [^\s&|;`]+)*)/g;

/**
 * Asserts that the program would take what a page says and nobody types; on all of its lines, or on
 * those of `exceptions`. It returns how many these are.
 */
export async function assertUntyped(
  markdown: string,
  exceptions: readonly Exception[] = NOT_RUN,
): Promise<number> {
  const sections = readPage(markdown);
  for (const step of sections.flatMap(({ steps }) => steps)) {
    if (step.type === "file" && step.name === "hosts.txt") {
      await parseInventory(step.text, step.name);
    }
  }
  let checked = 0;
  for (const { command } of commandLines(sections)) {
    if (!exceptions.some(({ start }) => command.startsWith(start))) continue;
    const [line] = PROGRAM.exec(command) ?? [];
    if (line === undefined) continue;
    await assertCommandLine(line);
    checked++;
  }
  return checked;
}

/** Asserts that deploy.sh takes whatever `markdown` tells it; returns how often that is. */
export async function assertDeployed(markdown: string): Promise<number> {
  await using owned = new AsyncDisposableStack();
  const folder = await makeFolder(owned);
  writeExecutable(`${folder}/uname`, "#!/bin/sh\necho Darwin arm64\n");
  writeExecutable(`${folder}/mpcomm-macos-arm64`, '#!/bin/sh\necho "$*"\n');
  // Unless the page has another one.
  for (const name of ["hosts.txt", "inventory.txt"]) {
    await Deno.copyFile(INVENTORY, `${folder}/${name}`);
  }
  await Deno.copyFile(DEPLOY, `${folder}/deploy.sh`);
  for (const step of readPage(markdown).flatMap(({ steps }) => steps)) {
    if (step.type === "file") await Deno.writeTextFile(`${folder}/${step.name}`, step.text);
  }
  const joined = markdown.replaceAll("\\\n", " ");
  const lines = [...joined.matchAll(SCRIPT)].map(([, words]) => words!.split(" ").slice(1));
  for (const words of lines) await assertTaken(words, folder);
  return lines.length;
}

/** The program that deploy.sh calls says what it is told here, and would take that. */
async function assertTaken(words: readonly string[], folder: string): Promise<void> {
  const { code, stdout, stderr } = await new Deno.Command("sh", {
    args: ["deploy.sh", "-e", ".", ...words],
    cwd: folder,
    env: { PATH: `${folder}:/usr/bin:/bin` },
    clearEnv: true,
  }).output();
  const decoder = new TextDecoder();
  assert.equal(code, 0, `deploy.sh ${words.join(" ")}: ${decoder.decode(stderr)}`);
  if (words.includes("-h")) return;
  const line = decoder.decode(stdout).trim();
  const [, inventory = ""] = / --inventory (\S+)/.exec(line) ?? [];
  await loadInventory(inventory.startsWith("/") ? inventory : `${folder}/${inventory}`);
  await assertCommandLine(`mpcomm ${line}`);
}
