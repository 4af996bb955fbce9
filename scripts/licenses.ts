/** The licenses of the packages in a bundle, which must accompany it. */

import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { reason, runCommand } from "./command.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

/** The part of `deno info --json` used here. */
interface PackageGraph {
  readonly npmPackages: Readonly<Record<string, NpmPackage>>;
}

interface NpmPackage {
  readonly name: string;
  readonly version: string;
  /** The package's folder. */
  readonly localPath: string;
}

/** A JavaScript comment for the top of a bundle, of what {@linkcode licensesIn} returns. */
export async function licenseNotice(entry: string, bundled: string): Promise<string> {
  const licenses = await licensesIn(entry, bundled);
  return `/*!\n${licenses.replaceAll("*/", "* /")}\n*/\n`;
}

/**
 * The licenses of all packages in a bundle; each once, with all packages that have it.
 *
 * @param entry The program that was bundled.
 * @param bundled The bundle, not minified: its comments say where each part comes from.
 * @throws {Error} No package is found, or one has no license, or isn't one of the program's.
 */
export async function licensesIn(entry: string, bundled: string): Promise<string> {
  const packages = await packagesOf(entry);
  const names = packagesIn(bundled);
  if (names.length === 0) throw new Error(`Cannot find the packages in the bundle of ${entry}`);
  const byText = new Map<string, string[]>();
  for (const name of names) {
    const found = packages.find((each) => `${each.name}@${each.version}` === name);
    if (found === undefined) throw new Error(`${entry} doesn't import ${name}`);
    const text = await licenseOf(found.localPath);
    byText.set(text, [...(byText.get(text) ?? []), name]);
  }
  return [...byText].map(([text, names]) => `${names.join(", ")}\n\n${text}`).join("\n\n---\n\n");
}

/** Packages as `name@version`, in alphabetical order. */
function packagesIn(bundled: string): string[] {
  const comments = bundled.matchAll(/^ *\/\/ npm:((?:@[^/\s]+\/)?[^/\s]+)\/([^/\s]+)\//gm);
  return [...new Set(Array.from(comments, ([, name, version]) => `${name}@${version}`))].sort();
}

async function packagesOf(entry: string): Promise<NpmPackage[]> {
  // `deno info` would take the drive of a Windows path for a URL's scheme.
  const args = ["info", "--json", pathToFileURL(entry).href];
  const { success, stdout, stderr } = await runCommand(Deno.execPath(), args, { cwd: ROOT });
  if (!success) throw new Error(`Cannot read what ${entry} imports: ${reason(stderr)}`);
  const graph: PackageGraph = JSON.parse(stdout);
  return Object.values(graph.npmPackages);
}

/** A package may have no text of its license, and only name it: such texts are in `licenses`. */
async function licenseOf(folder: string): Promise<string> {
  for await (const { name } of Deno.readDir(folder)) {
    if (/^licen[cs]e(\.\w+)?$/i.test(name)) return await readLicense(join(folder, name));
  }
  const { license }: { license?: string } = JSON.parse(
    await Deno.readTextFile(join(folder, "package.json")),
  );
  const known = new URL(`licenses/${license}.txt`, import.meta.url);
  return await readLicense(known).catch(() => {
    throw new Error(`There is no license in ${folder}`);
  });
}

async function readLicense(path: string | URL): Promise<string> {
  return (await Deno.readTextFile(path)).replaceAll("\r", "").trim();
}
