/**
 * Builds the scripts and styles of the report and the playground, unless they are cached. Builds
 * and commands do that on demand; `deno task page` does it in advance, for work offline.
 *
 * `--print NAME` prints one page's assets as JSON, for `src/report/cli/page_assets.ts`.
 */

import process from "node:process";
import { fileURLToPath } from "node:url";
import type { PageAssets } from "../src/report/html_report.ts";
import { readOptions, runScript, UsageError } from "./command_line.ts";
import { PAGES } from "./page/build.ts";
import { cachedPage } from "./page/cache.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

/** Throws an `Error` with a one-line message if the page can't be built. */
export async function pageAssets(name: string): Promise<PageAssets> {
  const build = PAGES.get(name);
  if (build === undefined) throw new UsageError(`there is no page "${name}"`);
  return await cachedPage(ROOT, name, build);
}

async function main(args: readonly string[]): Promise<number> {
  const { print } = readOptions(args, { print: { type: "string" } });
  if (print !== undefined) {
    process.stdout.write(JSON.stringify(await pageAssets(print)));
    return 0;
  }
  for (const name of PAGES.keys()) {
    const { length } = JSON.stringify(await pageAssets(name));
    process.stdout.write(`${name}: ${(length / 1e3).toFixed(0)} kB\n`);
  }
  return 0;
}

if (import.meta.main) process.exitCode = await runScript("page", () => main(Deno.args));
