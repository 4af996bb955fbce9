/**
 * The executables for other machines: the files of a release.
 *
 * @module
 */

import { UsageError } from "../../../core/cli/exit_codes.ts";
import { fileReason } from "../../../core/host/files.ts";
import { type Executable, readExecutable } from "../../host/remote_executable.ts";
import { ownVariable } from "../../../core/host/environment.ts";

/** The variable with the path of a self-extracting executable. */
const EXECUTABLE_VARIABLE = "MPCOMM_EXECUTABLE";

/** The output of `uname -sm`, and the release's name for that platform. */
const PLATFORMS: ReadonlyMap<string, string> = new Map([
  ["Linux x86_64", "linux-x86_64"],
  ["Linux aarch64", "linux-arm64"],
  ["Darwin x86_64", "macos-x86_64"],
  ["Darwin arm64", "macos-arm64"],
]);

/** The executables of a release, read when first needed. */
export class Executables {
  readonly #folder: string;
  /** The executable for this machine's platform; null to look for it in the folder. */
  readonly #own: string | null;
  readonly #read = new Map<string, Promise<Executable>>();

  /**
   * Finds them.
   *
   * @param folder The folder of a release; undefined for that of the running executable.
   * @throws {UsageError} if there are none.
   */
  static async find(folder: string | undefined): Promise<Executables> {
    if (folder === undefined) {
      const own = runningExecutable();
      if (own === null) {
        throw new UsageError(
          "--executables: there is no executable to copy, because this mpcomm isn't " +
            "one: 'deno task release' in its sources builds executables in dist/release",
        );
      }
      return new Executables(/^(.*)[\\/]/.exec(own)?.[1] ?? ".", own);
    }
    const info = await Deno.stat(folder).catch((error) => {
      throw new UsageError(`--executables: ${folder}: ${fileReason(error)}`);
    });
    if (!info.isDirectory) throw new UsageError(`--executables: ${folder}: not a folder`);
    return new Executables(folder, null);
  }

  private constructor(folder: string, own: string | null) {
    this.#folder = folder;
    this.#own = own;
  }

  /**
   * The executable for a machine.
   *
   * @param system The output of `uname -sm` there.
   * @throws {Error} in one line, if there is none, or it can't be read.
   */
  async for(system: string): Promise<Executable> {
    const platform = PLATFORMS.get(system);
    if (platform === undefined) {
      throw new Error(`there is no mpcomm for its platform, ${system === "" ? "unknown" : system}`);
    }
    const path = this.#own !== null && platform === ownPlatform()
      ? this.#own
      : `${this.#folder}/mpcomm-${platform}`;
    let reading = this.#read.get(path);
    if (reading === undefined) {
      reading = readExecutable(path);
      this.#read.set(path, reading);
    }
    const executable = await reading.catch((error) => {
      throw new Error(
        `no executable for ${platform}: ${path}: ${fileReason(error)} (see --executables)`,
      );
    });
    const sum = path === this.#own ? null : await sumOf(this.#folder, `mpcomm-${platform}`);
    if (sum === null || sum === executable.sha256) return executable;
    throw new Error(`${path} doesn't match the SHA256SUMS in its folder`);
  }
}

/** A file's SHA-256 according to the release; null if it isn't listed. */
async function sumOf(folder: string, name: string): Promise<string | null> {
  const sums = await Deno.readTextFile(`${folder}/SHA256SUMS`).catch(() => ""); // It needn't be there.
  for (const line of sums.split("\n")) {
    const [, sum, file] = /^([0-9a-f]{64}) [ *](.+)$/.exec(line.trimEnd()) ?? [];
    if (file === name) return sum!;
  }
  return null;
}

/** The running executable; null when running from source, or from the npm package. */
function runningExecutable(): string | null {
  if (Deno.build.standalone) return Deno.execPath();
  return ownVariable(EXECUTABLE_VARIABLE) || null;
}

/** The release's name for this machine's platform. */
export function ownPlatform(): string {
  const { os, arch } = Deno.build;
  return `${os === "darwin" ? "macos" : os}-${arch === "aarch64" ? "arm64" : arch}`;
}
