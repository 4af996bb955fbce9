/**
 * Keeps built pages in `dist/cache` for as long as the sources stay the same. The cache is in the
 * clone, so a user who can change it can change the sources too.
 */

import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { replaceDurably } from "../../src/os/durable_file.ts";

/** The files and folders that a page may depend on. */
const SOURCES = ["deno.json", "deno.lock", "scripts", "src"];

interface Entry<Assets> {
  readonly sourcesHash: string;
  readonly assets: Assets;
}

/** Returns the page `name` of the project in `root`, and calls `build` unless it is cached. */
export async function cachedPage<Assets>(
  root: string,
  name: string,
  build: () => Promise<Assets>,
): Promise<Assets> {
  const path = join(root, "dist", "cache", `${name}.json`);
  const sourcesHash = hashSources(root);
  const cached = readEntry<Assets>(path);
  if (cached?.sourcesHash === sourcesHash) return cached.assets;
  const assets = await build();
  // A page whose sources were edited during the build may match neither version.
  if (hashSources(root) === sourcesHash) writeEntry(path, { sourcesHash, assets });
  return assets;
}

/** Hashes contents, because archives and copies can change a file without a newer timestamp. */
function hashSources(root: string): string {
  const hash = createHash("sha256").update(Deno.version.deno);
  const add = (source: string): void => {
    const path = join(root, source);
    if (Deno.statSync(path).isDirectory) {
      const names = Array.from(Deno.readDirSync(path), ({ name }) => name).sort();
      // Hidden files belong to editors, and Emacs's lock files are dangling links.
      for (const name of names) if (!name.startsWith(".")) add(`${source}/${name}`);
    } else {
      const bytes = Deno.readFileSync(path);
      hash.update(`${source} ${bytes.length}\n`).update(bytes);
    }
  };
  SOURCES.forEach(add);
  return hash.digest("hex");
}

/** Returns null if the entry is missing or damaged. */
function readEntry<Assets>(path: string): Entry<Assets> | null {
  try {
    return JSON.parse(Deno.readTextFileSync(path));
  } catch {
    return null;
  }
}

function writeEntry<Assets>(path: string, entry: Entry<Assets>): void {
  try {
    Deno.mkdirSync(dirname(path), { recursive: true });
    replaceDurably(path, JSON.stringify(entry));
  } catch {
    // In a read-only clone, each command builds its page again.
  }
}
