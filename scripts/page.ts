/**
 * Bundles the report and the playground for browsers, into two `*.generated.ts` files.
 *
 * The files are committed, so that the program needs no bundler when it runs. A test compares them
 * with fresh ones; after a change to a report, a protocol, a simulator or a checker,
 *
 * ```sh
 * deno task page
 * ```
 *
 * updates them.
 */

import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import config from "../deno.json" with { type: "json" };
import { bundle, type BundleOptions } from "./bundle.ts";
import { licenseNotice } from "./licenses.ts";

/** The page's start; it knows all parts. */
const ENTRY = fileURLToPath(new URL("../src/app/report/page/main.ts", import.meta.url));

/** The folder of the styles. */
const STYLES = fileURLToPath(new URL("../src/report/page/", import.meta.url));

/** Styles that only one capability's section needs. */
const OWN_STYLES = ["../../tester/report/page/tester.css", "../../judge/report/page/history.css"];

/** The style of all parts; those of single ones, beside their scripts, follow it. */
const STYLE = "style.css";

const PLAYGROUND = new URL("../src/playground/", import.meta.url);

/** The functions that make the generated modules, by path. */
export const GENERATED_MODULES: ReadonlyMap<string, () => Promise<string>> = new Map([
  [fileURLToPath(new URL("../src/report/page.generated.ts", import.meta.url)), reportModule],
  [playgroundPath("cli/playground.generated.ts"), playgroundModule],
]);

function playgroundPath(path: string): string {
  return fileURLToPath(new URL(path, PLAYGROUND));
}

async function reportModule(): Promise<string> {
  return [
    "// Made by `deno task page` out of src/app/report/page/main.ts; not to be edited.",
    "",
    "/** The page's script, with the packages that it uses. */",
    constant("PAGE_SCRIPT", await browserScript(ENTRY)),
    "",
    "/** The page's style. */",
    constant("PAGE_STYLE", await pageStyle()),
    "",
  ].join("\n");
}

async function playgroundModule(): Promise<string> {
  const noCrypto = new URL("worker/no_crypto.ts", PLAYGROUND).href;
  const replacements = { "node:crypto": noCrypto, libsodium: noCrypto };
  return [
    "// Made by `deno task page` out of src/playground; not to be edited.",
    constant("PLAYGROUND_SCRIPT", await browserScript(playgroundPath("page/main.ts"))),
    constant("WORKER_SCRIPT", await browserScript(playgroundPath("worker/main.ts"), replacements)),
    constant("PLAYGROUND_STYLE", await Deno.readTextFile(playgroundPath("page/playground.css"))),
    "",
  ].join("\n");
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
    return `${notice}${await Deno.readTextFile(script)}`;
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

/** All style files, concatenated. */
async function pageStyle(): Promise<string> {
  const files = await Array.fromAsync(Deno.readDir(STYLES), async ({ name, isDirectory }) => {
    if (!isDirectory) return [name];
    return (await Array.fromAsync(Deno.readDir(join(STYLES, name)))).map((file) =>
      join(name, file.name)
    );
  });
  const parts = files.flat().filter((file) => file.endsWith(".css") && file !== STYLE).sort();
  const texts = [STYLE, ...parts, ...OWN_STYLES].map((file) =>
    Deno.readTextFile(join(STYLES, file))
  );
  return (await Promise.all(texts)).join("\n");
}

function constant(name: string, text: string): string {
  return `export const ${name}: string =\n  ${JSON.stringify(text.trim())};`;
}

async function main(): Promise<void> {
  for (const [path, generate] of GENERATED_MODULES) {
    const text = await generate();
    await Deno.writeTextFile(path, text);
    process.stdout.write(`${path}: ${(text.length / 1e3).toFixed(0)} kB\n`);
  }
}

if (import.meta.main) await main();
