/** Finds the compilers, interpreters and libraries that are installed outside the system's folders. */

import { existsSync } from "node:fs";
import { basename, dirname, isAbsolute, join } from "node:path";
import { fileURLToPath } from "node:url";
import { ownVariable } from "../../os/environment.ts";
import { tryToRead } from "../../os/open_files.ts";

/** Variables that name a toolchain's folder. */
export const TOOLCHAIN_VARIABLES = ["JAVA_HOME", "GOROOT", "PYENV_ROOT", "RUSTUP_HOME"];

/** Where `pip install --user`, rustup and Go keep packages. */
const HOME_PACKAGES = [".local/lib", ".rustup", "go/pkg/mod"];

/** What programs in a folder `bin` need beside it. Its other neighbours may be private. */
const BIN_NEIGHBOURS = ["lib", "lib64", "libexec", "include", "pyvenv.cfg"];

/** They mark a folder that holds only a toolchain: of conda, Java, Go, or one such as pyenv. */
const INSTALLATION_MARKERS = ["conda-meta", "lib/jrt-fs.jar", "pkg/tool", "shims"];
const INTERPRETER_MARKERS = [...INSTALLATION_MARKERS, "bin/python3", "include/node"];

/**
 * Returns the paths that the PATH's programs need. Some may not exist.
 *
 * @param named Paths that a command names. Those of an installed interpreter count too.
 */
export function findToolchains(named: readonly string[]): string[] {
  const searched = (Deno.env.get("PATH") ?? "").split(":").filter(isAbsolute);
  const linked = searched.flatMap(listLinkedPrograms);
  const binFolders = [
    ...linked.map((link) => dirname(Deno.realPathSync(link))),
    ...named.map(dirname).filter((folder) => hasMarker(folder, INTERPRETER_MARKERS)),
  ].filter((folder) => basename(folder) === "bin");
  const home = Deno.env.get("HOME") ?? "";
  return [
    ...[...new Set([...searched, ...binFolders])].flatMap(withNeighbours),
    ...linked,
    ...TOOLCHAIN_VARIABLES.flatMap((name) => Deno.env.get(name) ?? []),
    ...HOME_PACKAGES.map((path) => join(home, path)),
  ].filter(isAbsolute);
}

function withNeighbours(folder: string): string[] {
  if (!/^(?:s?bin|shims)$/.test(basename(folder))) return [folder];
  if (hasMarker(folder, INSTALLATION_MARKERS)) return [folder, dirname(folder)];
  const isInHome = dirname(folder) === Deno.env.get("HOME");
  return [folder, ...isInHome ? [] : BIN_NEIGHBOURS.map((name) => join(folder, "..", name))];
}

function hasMarker(binFolder: string, markers: readonly string[]): boolean {
  return markers.some((marker) => existsSync(join(binFolder, "..", marker)));
}

/** Returns a folder's links to programs outside the system, such as one to /opt/jdk/bin/java. */
function listLinkedPrograms(folder: string): string[] {
  const entries = tryToRead(() => Array.from(Deno.readDirSync(folder))) ?? [];
  return entries.filter(({ isSymlink }) => isSymlink).map(({ name }) => join(folder, name))
    .filter((link) => tryToRead(() => !Deno.realPathSync(link).startsWith("/usr/")))
    .filter((link) => Deno.statSync(link).isFile);
}

/** If mpcomm is the program under test, this saves it from unpacking itself in each run. */
export function findUnpackedMpcomm(words: readonly string[]): string[] {
  const executable = ownVariable("MPCOMM_EXECUTABLE");
  if (executable === undefined || !words.some((word) => basename(word) === basename(executable))) {
    return [];
  }
  return [executable, Deno.execPath(), dirname(fileURLToPath(Deno.mainModule))];
}
