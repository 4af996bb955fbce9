/** Finds import cycles for the lint plugin, which Deno calls with one file at a time. */

import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";

/** A relative specifier in a static import, a re-export or an `import()`. */
const RELATIVE_IMPORT = /\b(?:from |import |import\(\s*)"(\.\.?\/[^"]+\.ts)"/g;

/** Doc comments may contain example code that imports its own module. */
const COMMENT_LINE = /^\s*(?:\/\/|\/?\*).*$/gm;

/** An editor keeps the plugin loaded while files change, so cached imports must expire. */
const CACHE_MS = 10_000;

/** The relative imports of source files, read from disk on demand. */
export class ImportGraph {
  readonly #imports = new Map<string, readonly string[]>();
  #expiresAt = 0;

  /**
   * Returns the shortest chain of imports from `file` back to itself, or null if there is none.
   *
   * @param file A path or a file URL.
   * @param code The file's current text, which may not be saved yet.
   */
  findCycle(file: string, code: string): string[] | null {
    if (performance.now() > this.#expiresAt) {
      this.#imports.clear();
      this.#expiresAt = performance.now() + CACHE_MS;
    }
    const start = file.startsWith("file:") ? fileURLToPath(file) : resolve(file);
    const chains = new Map([[start, [start]]]);
    // Breadth-first search: iterating over a Map also visits the entries added on the way.
    for (const [current, chain] of chains) {
      for (const next of current === start ? parseImports(start, code) : this.#read(current)) {
        if (next === start) return [...chain, start];
        if (!chains.has(next)) chains.set(next, [...chain, next]);
      }
    }
    return null;
  }

  #read(file: string): readonly string[] {
    let imports = this.#imports.get(file);
    if (imports === undefined) {
      imports = parseImports(file, readIfPresent(file));
      this.#imports.set(file, imports);
    }
    return imports;
  }
}

function parseImports(file: string, code: string): string[] {
  const matches = code.replace(COMMENT_LINE, "").matchAll(RELATIVE_IMPORT);
  return Array.from(matches, ([, specifier]) => resolve(dirname(file), specifier!));
}

/** The type checker reports an import of a missing file, so here that file counts as empty. */
function readIfPresent(file: string): string {
  try {
    return Deno.readTextFileSync(file);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "";
    throw error;
  }
}
