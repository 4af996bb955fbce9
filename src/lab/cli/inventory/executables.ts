/** Finds the release executables to install on other machines. */

import { parseRows } from "../../../cli/config_files/rows.ts";
import { inputError, UsageError } from "../../../cli/exit_codes.ts";
import { ownVariable } from "../../../os/environment.ts";
import { describeFileError, readTextFile } from "../../../os/files.ts";
import { type Executable, readExecutable } from "../../host/remote_executable.ts";

const MAX_CHECKSUMS_BYTES = 2 ** 20;

/** The environment variable that holds the path of a self-extracting executable. */
const EXECUTABLE_VARIABLE = "MPCOMM_EXECUTABLE";

/** Maps the output of `uname -sm` to the platform name used in a release. */
const PLATFORMS: ReadonlyMap<string, string> = new Map([
  ["Linux x86_64", "linux-x86_64"],
  ["Linux aarch64", "linux-arm64"],
  ["Darwin x86_64", "macos-x86_64"],
  ["Darwin arm64", "macos-arm64"],
]);

/** The executables of a release. Each one is read on first use. */
export class Executables {
  readonly #folder: string;
  /**
   * The path of the executable for this machine's platform; null if it must be looked up in the
   * release folder.
   */
  readonly #localExecutable: string | null;
  readonly #cache = new Map<string, Promise<Executable>>();

  /**
   * Locates the release folder.
   *
   * @param folder Defaults to the folder of the running executable.
   * @throws {UsageError} if there is no such folder.
   */
  static async find(folder: string | undefined): Promise<Executables> {
    if (folder === undefined) {
      const localExecutable = findRunningExecutable();
      if (localExecutable === null) {
        throw new UsageError(
          "--executables: no executable to copy, because this mpcomm runs from source: run 'deno " +
            "task release' in its source tree to build executables in dist/release",
        );
      }
      return new Executables(/^(.*)[\\/]/.exec(localExecutable)?.[1] ?? ".", localExecutable);
    }
    const info = await Deno.stat(folder).catch((error) => {
      throw inputError(error, "--executables", `${folder}: ${describeFileError(error)}`);
    });
    if (!info.isDirectory) throw new UsageError(`--executables: ${folder}: not a folder`);
    return new Executables(folder, null);
  }

  private constructor(folder: string, localExecutable: string | null) {
    this.#folder = folder;
    this.#localExecutable = localExecutable;
  }

  /**
   * Returns the executable for a machine.
   *
   * @param system The output of `uname -sm` on that machine.
   * @throws {Error} with a one-line message, if the executable is missing or unreadable.
   */
  async forSystem(system: string): Promise<Executable> {
    const platform = PLATFORMS.get(system);
    if (platform === undefined) {
      throw new Error(`there is no mpcomm for its platform, ${system === "" ? "unknown" : system}`);
    }
    const path = this.#localExecutable !== null && platform === localPlatform()
      ? this.#localExecutable
      : `${this.#folder}/mpcomm-${platform}`;
    const executable = await this.#cache.getOrInsertComputed(path, readExecutable).catch(
      (error) => {
        throw new Error(
          `no executable for ${platform}: ${path}: ${describeFileError(error)} (see --executables)`,
          { cause: error },
        );
      },
    );
    const checksum = path === this.#localExecutable
      ? null
      : await readChecksum(this.#folder, `mpcomm-${platform}`);
    if (checksum === null || checksum === executable.sha256) return executable;
    throw new Error(`${path} doesn't match the SHA256SUMS in its folder`);
  }
}

/**
 * Returns a file's checksum from SHA256SUMS, or null if SHA256SUMS doesn't exist or doesn't list
 * the file.
 */
async function readChecksum(folder: string, name: string): Promise<string | null> {
  const path = `${folder}/SHA256SUMS`;
  try {
    return parseChecksums(await readTextFile(path, MAX_CHECKSUMS_BYTES), path).get(name) ?? null;
  } catch (error) {
    if ((error as Error).cause instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/**
 * Parses the output of `sha256sum` into checksums by file name.
 *
 * @throws {SyntaxError} for a malformed line, since ignoring the line would skip a check. The
 * message includes the file name and line number.
 */
export function parseChecksums(text: string, path: string): ReadonlyMap<string, string> {
  const checksums = new Map<string, string>();
  for (const { text: row, line } of parseRows(text)) {
    const gnuRow = row.replace(/^SHA256 \((.+)\) = (\w+)$/, "$2 $1"); // Converts the BSD format.
    const [, checksum, name] = /^([0-9a-f]{64})\s+\*?(?:\.\/)?(.*[^,;])$/i.exec(gnuRow) ?? [];
    if (checksum === undefined || name === undefined || /[0-9a-f]{64}\s/i.test(name)) {
      throw new SyntaxError(`${path}:${line}: expected one checksum and one file name`);
    }
    checksums.set(name, checksum.toLowerCase());
  }
  if (checksums.size === 0) throw new SyntaxError(`${path}: lists no files`);
  return checksums;
}

/** Returns the path of the running executable, or null when running from source or from npm. */
function findRunningExecutable(): string | null {
  if (Deno.build.standalone) return Deno.execPath();
  return ownVariable(EXECUTABLE_VARIABLE) || null;
}

/** Returns this machine's platform name, as used in a release. */
export function localPlatform(): string {
  const { os, arch } = Deno.build;
  return `${os === "darwin" ? "macos" : os}-${arch === "aarch64" ? "arm64" : arch}`;
}
