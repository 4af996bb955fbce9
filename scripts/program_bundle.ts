/**
 * The program as JavaScript modules that know the commit they were made from.
 *
 * The bundle isn't minified, because Deno's minifier drops a `using` declaration whose variable is
 * never read, and with it the cleanup. It is split into modules, so that a start reads only those
 * that its command needs; a single file doubles the CPU time of a start.
 */

import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { bundleModules } from "./bundle.ts";
import { commitDay, describeCommit } from "./commit.ts";
import { licensesIn } from "./licenses.ts";
import { MAIN_MODULE } from "./packed_program.ts";
import { pageAssets } from "./page.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

/** mpcomm's main module. */
export const MAIN: string = join(ROOT, "main.ts");

/** Where the commit goes, after its day, in `src/cli/version.ts`. */
const PLACEHOLDER = "@MPCOMM_COMMIT@";

/** Where a page's assets go: see `src/report/cli/page_assets.ts`. */
const PAGE_PLACEHOLDER = /"@MPCOMM_PAGE:(\w+)@"/g;

/**
 * Bundles the program `entry` into modules in the folder `target`, with the commit and the pages,
 * and returns the path of the main one.
 *
 * Programs other than mpcomm need not tell their version. Throws an `Error` with a one-line message
 * if bundling fails.
 */
export async function bundleProgram(target: string, entry: string = MAIN): Promise<string> {
  await Deno.mkdir(target);
  await bundleModules(entry, target, MAIN_MODULE);
  const paths = await Array.fromAsync(Deno.readDir(target), ({ name }) => join(target, name));
  const texts = await Promise.all(paths.map((path) => Deno.readTextFile(path)));
  const isOther = resolve(entry) !== MAIN && !texts.some((text) => text.includes(PLACEHOLDER));
  const origin = `${await commitDay(ROOT)} ${await describeCommit(ROOT)}`.trim();
  for (const [i, stamped] of (isOther ? texts : withCommit(texts, origin)).entries()) {
    const text = await withPages(stamped);
    if (text !== texts[i]) await Deno.writeTextFile(paths[i]!, text);
  }
  return join(target, MAIN_MODULE);
}

/** Replaces each page's placeholder in a module with that page's assets. */
async function withPages(module: string): Promise<string> {
  for (const [placeholder, name] of module.matchAll(PAGE_PLACEHOLDER)) {
    const assets = JSON.stringify(await pageAssets(name!));
    module = module.replace(placeholder, () => assets);
  }
  return module;
}

/**
 * Puts `commit` in its place in the modules. Throws an `Error` if there isn't exactly one:
 * otherwise a version would be wrong, and no one would notice.
 */
export function withCommit(modules: readonly string[], commit: string): string[] {
  const places = modules.join("").split(PLACEHOLDER).length - 1;
  if (places !== 1) {
    throw new Error(`The bundle has ${places} places for the commit, and should have 1`);
  }
  return modules.map((text) => text.replace(PLACEHOLDER, () => commit));
}

/** The licenses of the packages in the bundled program, whose modules are in `folder`. */
export async function licensesOfProgram(folder: string): Promise<string> {
  const modules = await Array.fromAsync(
    Deno.readDir(folder),
    ({ name }) => Deno.readTextFile(join(folder, name)),
  );
  return `${await licensesIn(MAIN, modules.join("\n"))}\n`;
}
