/**
 * Prepares a split bundle so that bundling it again merges the chunks that are loaded together.
 *
 * The bundler makes a chunk for each set of entry points that share code, and every `import()` is an
 * entry point. So a short command would load over 100 modules, at about 0.2 ms each. Here chunks are
 * grouped by a few steps of the start instead, and whatever imports one chunk of a group also imports the others.
 * Then all have the same entry points, and the bundler makes one chunk of them.
 */

/** A static import of another module of the bundle. */
const STATIC_IMPORT = /^(?:import|import .* from|\} from) "\.\/([^"]+)";$/gm;

/** The comment before the code of each source file. */
const ORIGIN = /^ *\/\/ (\S+\.\w+)$/gm;

/**
 * Returns the modules with the further imports, and a module for each group.
 *
 * @param steps The paths of source files. A chunk belongs to the first step that imports it.
 */
export function groupChunks(
  modules: ReadonlyMap<string, string>,
  steps: readonly (readonly string[])[],
): Map<string, string> {
  const closures = steps.map((paths) => importClosure(modules, paths));
  const groups = new Map<string, string>();
  for (const name of modules.keys()) {
    const step = closures.findIndex((closure) => closure.has(name));
    if (name.startsWith("chunk-") && step >= 0) groups.set(name, `group-${step}.js`);
  }
  const grouped = new Map<string, string>();
  for (const [name, text] of modules) {
    const imported = new Set(listImports(text).map((other) => groups.get(other)));
    const others = [...imported].filter((group) => group && group !== groups.get(name));
    grouped.set(name, text + others.map((group) => `import "./${group}";\n`).join(""));
  }
  for (const [name, group] of groups) {
    grouped.set(group, `${grouped.get(group) ?? ""}import "./${name}";\n`);
  }
  return grouped;
}

/** Returns the modules with the code of these source files, and all that they import. */
function importClosure(
  modules: ReadonlyMap<string, string>,
  paths: readonly string[],
): Set<string> {
  const closure = new Set<string>();
  for (const [name, text] of modules) {
    if (paths.some((path) => text.includes(`// ${path}\n`))) closure.add(name);
  }
  // A set iterates over later additions too.
  for (const name of closure) {
    for (const other of listImports(modules.get(name)!)) closure.add(other);
  }
  return closure;
}

function listImports(text: string): string[] {
  return Array.from(text.matchAll(STATIC_IMPORT), ([, name]) => name!);
}

/**
 * Makes the comments in a module of the second bundle name the source files again, rather than the
 * modules of the first one. The licenses are found by them.
 */
export function withOrigins(text: string, firstModules: ReadonlyMap<string, string>): string {
  return text.replaceAll(/^\/\/ .*\/([^/\n]+\.js)$/gm, (comment, name: string) => {
    const origins = firstModules.get(name)?.matchAll(ORIGIN);
    return origins ? Array.from(origins, ([, path]) => `// ${path}`).join("\n") : comment;
  });
}
