/** Bundles the report and the playground for browsers. */

// A named import of globSync would fail in an old Deno, before the version is checked.
import fs from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import config from "../../deno.json" with { type: "json" };
import type { PlaygroundAssets } from "../../src/playground/cli/playground_html.ts";
import type { PageAssets } from "../../src/report/html_report.ts";
import { bundle, type BundleOptions } from "../bundle.ts";
import { licenseNotice } from "../licenses.ts";

const SOURCE = fileURLToPath(new URL("../../src/", import.meta.url));

/** The style of all sections, followed by those of single ones. */
const REPORT_STYLES: readonly string[] = [
  "report/page/style.css",
  "report/page/*/*.css",
  "tester/report/page/tester.css",
  "judge/report/page/history.css",
];

const PLAYGROUND_STYLES = [
  "playground/page/playground.css",
  "playground/page/live_diagram.css",
  "playground/page/lesson.css",
];

/** The functions that build the pages, by name. */
export const PAGES: ReadonlyMap<string, () => Promise<PageAssets>> = new Map([
  ["report", buildReport],
  ["playground", buildPlayground],
]);

async function buildReport(): Promise<PageAssets> {
  return {
    script: await browserScript(join(SOURCE, "app/report/page/main.ts")),
    style: readStyles(REPORT_STYLES),
  };
}

async function buildPlayground(): Promise<PlaygroundAssets> {
  const noCrypto = pathToFileURL(join(SOURCE, "playground/worker/no_crypto.ts")).href;
  const replacements = { "node:crypto": noCrypto, libsodium: noCrypto };
  return {
    script: await browserScript(join(SOURCE, "playground/page/main.ts")),
    worker: await browserScript(join(SOURCE, "playground/worker/main.ts"), replacements),
    style: readStyles([...REPORT_STYLES, ...PLAYGROUND_STYLES]),
  };
}

/**
 * Returns a minified bundle, headed by the licenses of its packages.
 *
 * @param replacements The URLs of modules that take the place of others, by specifier.
 */
async function browserScript(
  entry: string,
  replacements?: Readonly<Record<string, string>>,
): Promise<string> {
  const work = await Deno.makeTempDir({ prefix: "mpcomm-page-" });
  try {
    const script = join(work, "page.js");
    const options: BundleOptions = {
      platform: "browser",
      ...(replacements && { importMap: await writeImportMap(work, replacements) }),
    };
    await bundle(entry, script, options);
    const notice = await licenseNotice(entry, await Deno.readTextFile(script));
    await bundle(entry, script, { ...options, minify: true });
    return `${notice}${await Deno.readTextFile(script)}`.trim();
  } finally {
    await Deno.remove(work, { recursive: true });
  }
}

/** Writes the project's packages and the replacements as an import map, and returns its path. */
async function writeImportMap(
  folder: string,
  replacements: Readonly<Record<string, string>>,
): Promise<string> {
  // Unlike deno.json, an import map needs a second entry for the files within a package.
  const packages = Object.entries(config.imports)
    .filter(([, target]) => target.startsWith("npm:"))
    .flatMap(([name, target]) => [[name, target], [`${name}/`, `${target.replace(":", ":/")}/`]]);
  const path = join(folder, "import_map.json");
  await Deno.writeTextFile(
    path,
    JSON.stringify({ imports: { ...Object.fromEntries(packages), ...replacements } }),
  );
  return path;
}

/** Concatenates the files that match `globs`. */
function readStyles(globs: readonly string[]): string {
  return globs.flatMap((glob) => {
    const files = fs.globSync(glob, { cwd: SOURCE }).sort();
    if (files.length === 0) throw new Error(`No style matches src/${glob}`);
    return files.map((file) => Deno.readTextFileSync(join(SOURCE, file)));
  }).join("\n");
}
