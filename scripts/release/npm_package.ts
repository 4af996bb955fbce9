/** A pinned package from the npm registry: any other under its name is refused. */

import { dirname, join } from "node:path";
import { type Outcome, runCommand } from "../command.ts";

/** A package and the hash of its archive. */
export interface PinnedPackage {
  /** Its name. */
  readonly package: string;
  /** Its version. */
  readonly version: string;
  /** The SHA-512 of its archive, as in `npm view NAME@VERSION dist.integrity`. */
  readonly integrity: string;
}

/** Where to look for npm and the cache: `PATH`, `XDG_CACHE_HOME` and `HOME`, and what npm reads. */
type Environment = Record<string, string>;

/**
 * Returns the archive of a package, a `.tgz`, from the user's cache or npm.
 *
 * Cached archives are checked at each use. Throws an `Error` with a one-line message if the package
 * is unavailable, or isn't the pinned one. `env` is for tests.
 */
export async function fetchPackage(
  pin: PinnedPackage,
  env: Environment = Deno.env.toObject(),
): Promise<Uint8Array<ArrayBuffer>> {
  const cached = cachePath(pin, env);
  const kept = cached && await Deno.readFile(cached).catch(() => undefined);
  if (kept && await integrityOf(kept) === pin.integrity) return kept;
  const fetched = await npmPack(pin, env);
  const integrity = await integrityOf(fetched);
  if (integrity !== pin.integrity) {
    throw new Error(`${nameOf(pin)} is not the one that was pinned: it has ${integrity}`);
  }
  if (cached !== undefined) await keep(fetched, cached);
  return fetched;
}

/** Name and version in one word. */
function nameOf(pin: PinnedPackage): string {
  return `${pin.package}@${pin.version}`;
}

/** Where the archive is kept, or undefined if the user has no cache folder. */
function cachePath(
  pin: PinnedPackage,
  { XDG_CACHE_HOME, HOME }: Environment,
): string | undefined {
  const cache = XDG_CACHE_HOME || (HOME && join(HOME, ".cache"));
  const name = `${nameOf(pin).replace(/^@/, "").replaceAll(/[@/]/g, "-")}.tgz`;
  return cache ? join(cache, "mpcomm-release", name) : undefined;
}

/** The SHA-512 of `bytes`, as npm writes it. */
async function integrityOf(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  return `sha512-${new Uint8Array(await crypto.subtle.digest("SHA-512", bytes)).toBase64()}`;
}

/** Lets npm fetch the archive, which checks it against the registry's data. */
async function npmPack(pin: PinnedPackage, env: Environment): Promise<Uint8Array<ArrayBuffer>> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-release-" });
  try {
    const flags = ["--loglevel", "error", "--ignore-scripts", "--pack-destination", folder];
    const outcome = await npm(["pack", ...flags, nameOf(pin)], folder, env);
    if (!outcome.success) throw new Error(`Cannot fetch ${nameOf(pin)}: ${npmReason(outcome)}`);
    const [file] = Array.from(Deno.readDirSync(folder), ({ name }) => name);
    if (file === undefined) throw new Error(`Cannot fetch ${nameOf(pin)}: npm wrote no file`);
    return await Deno.readFile(join(folder, file));
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

async function npm(args: readonly string[], cwd: string, env: Environment): Promise<Outcome> {
  try {
    return await runCommand("npm", args, { cwd, env });
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) throw new Error("There is no npm on the PATH");
    throw error;
  }
}

/** Returns npm's complaint in a line: the first line that isn't a code. */
function npmReason({ stderr }: Outcome): string {
  const lines = stderr.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  const errors = lines.filter((line) => /^npm (error|ERR!)/.test(line))
    .map((line) => line.replace(/^npm (error|ERR!) /, ""));
  const told = errors.find((line) => !/^(code|errno|syscall|type) /.test(line));
  return told ?? lines[0] ?? "no reason was given";
}

/**
 * Writes `bytes` to `path`, which is never seen half-written. An unwritable cache only costs the
 * next release time.
 */
async function keep(bytes: Uint8Array, path: string): Promise<void> {
  const unfinished = `${path}.${crypto.randomUUID()}`;
  try {
    await Deno.mkdir(dirname(path), { recursive: true });
    await Deno.writeFile(unfinished, bytes);
    await Deno.rename(unfinished, path);
  } catch {
    await Deno.remove(unfinished).catch(() => {}); // It may not be there.
  }
}
