/**
 * Bundles the page of reports for browsers, into `src/report/page.generated.ts`.
 *
 * The file is committed, so that the program needs no bundler when it runs. A test compares it with
 * a fresh one; after a change below a folder `report`,
 *
 * ```sh
 * deno task page
 * ```
 *
 * updates it.
 */

import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { bundle } from "./bundle.ts";
import { licenseNotice } from "./licenses.ts";

/** The page's start; it knows all parts. */
const ENTRY = fileURLToPath(new URL("../src/app/report/page/main.ts", import.meta.url));

/** The folder of the styles. */
const STYLES = fileURLToPath(new URL("../src/report/page/", import.meta.url));

/** Styles that only one capability's section needs. */
const OWN_STYLES = ["../../tester/report/page/tester.css", "../../judge/report/page/history.css"];

/** The style of all parts; those of single ones, beside their scripts, follow it. */
const STYLE = "style.css";

/** The generated module. */
export const GENERATED = fileURLToPath(new URL("../src/report/page.generated.ts", import.meta.url));

/** The module's text, from the page's current script and style. */
export async function pageModule(): Promise<string> {
  const work = await Deno.makeTempDir({ prefix: "mpcomm-page-" });
  try {
    const script = join(work, "page.js");
    await bundle(ENTRY, script, { platform: "browser" });
    const notice = await licenseNotice(ENTRY, await Deno.readTextFile(script));
    await bundle(ENTRY, script, { platform: "browser", minify: true });
    return [
      "// Made by `deno task page` out of src/app/report/page/main.ts; not to be edited.",
      "",
      "/** The page's script, with the packages that it uses. */",
      constant("PAGE_SCRIPT", `${notice}${await Deno.readTextFile(script)}`),
      "",
      "/** The page's style. */",
      constant("PAGE_STYLE", await pageStyle()),
      "",
    ].join("\n");
  } finally {
    await Deno.remove(work, { recursive: true });
  }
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
  const text = await pageModule();
  await Deno.writeTextFile(GENERATED, text);
  process.stdout.write(`${GENERATED}: ${(text.length / 1e3).toFixed(0)} kB\n`);
}

if (import.meta.main) await main();
