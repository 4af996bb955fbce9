/** Merges the coverage profiles of all test processes into one report. */

import { cp, mkdir } from "node:fs/promises";
import { join } from "node:path";

/** The options with which `deno test` writes its profiles into a folder, and reports nothing. */
export function profileOptions(profiles: string): string[] {
  return [`--coverage=${profiles}`, "--coverage-raw-data-only"];
}

/** Writes `lcov.info` and `html` into `folder`, and returns a table of the files below `sources`. */
export async function reportCoverage(
  profiles: string,
  sources: URL,
  folder: string,
): Promise<string> {
  async function denoCoverage(...options: string[]): Promise<string> {
    const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["coverage", `--include=^${RegExp.escape(sources.href)}`, ...options, profiles],
    }).output();
    const text = new TextDecoder().decode(success ? stdout : stderr);
    if (!success) throw new Error(`there is no coverage report: ${text.split("\n")[0]}`);
    return text;
  }

  const [table, lcov] = await Promise.all([
    denoCoverage(),
    denoCoverage("--lcov"),
    denoCoverage("--html"),
  ]);
  await mkdir(folder, { recursive: true });
  await Deno.writeTextFile(join(folder, "lcov.info"), lcov);
  await cp(join(profiles, "html"), join(folder, "html"), { recursive: true });
  return `${table}Coverage report: ${join(folder, "html", "index.html")}\n`;
}
