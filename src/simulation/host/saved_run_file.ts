/**
 * The file format of a saved run, which can be replayed without its seed.
 *
 * The file has all options, including those with default values, so a later version can replay it
 * even if its defaults or the meaning of its seeds have changed.
 *
 * It also has the states of the random generators, so the generator is part of the format. A whole
 * stream follows from 16 bytes, including draws that only a later release makes. The drawn numbers
 * themselves would take megabytes, and run out.
 */

import type { Millis } from "../../base/process.ts";
import {
  array,
  type Check,
  integer,
  invalidField,
  nullable,
  number,
  record,
  text,
} from "../../codec/validation.ts";
import type { DirectedLink } from "../../net/emulation/topology.ts";
import { replaceDurably } from "../../os/durable_file.ts";
import { SHAREABLE } from "../../os/file_modes.ts";
import { describeFileError, overwriteWithRollback, readTextFile } from "../../os/files.ts";

const FORMAT_VERSION = 1;

/** The size limit of a file. Even runs with hundreds of nodes need only a tenth of it. */
const MAX_FILE_BYTES = 16 * 2 ** 20;

const FILE_KIND = "simulated run";

/** Every saved run starts with this text, whatever its format version. */
export const SAVED_RUN_PREFIX = `{\n  "mpcomm": "${FILE_KIND}",`;

/** The links between the regions of a topology. */
export interface SavedTopology {
  readonly name: string;
  readonly links: readonly DirectedLink[];
}

export interface SavedRun {
  /** The version of mpcomm that saved the run. */
  readonly version: string;
  /** The subcommand of `mpcomm simulate`. */
  readonly protocol: string;
  readonly seed: number;
  /** Command-line options, such as `--loss=10%`. */
  readonly options: readonly string[];
  readonly topology: SavedTopology | null;
  readonly violations: readonly { readonly property: string; readonly witness: string }[];
  readonly traceHash: string;
  /**
   * Checkpoints. `hashes` holds the trace hashes, separated by spaces, and `every` is the number of
   * events between two checkpoints. The field names are part of the file format.
   */
  readonly marks: { readonly every: number; readonly hashes: string };
  /** The initial generator state of each random stream. */
  readonly streams: Readonly<Record<string, string>>;
}

const checkHash = matching(/^[0-9a-f]{16}$/, "16 hexadecimal digits");
const checkShare = number(0, 1);
const checkDelay: Check<Millis> = number(0, 2 ** 31);

const checkSavedRun = record<SavedRun>({
  version: text(1, 200),
  protocol: text(1, 64),
  seed: integer(0, 0xffff_ffff),
  options: array(text(1, 1000), 1000),
  topology: nullable(record<SavedTopology>({
    name: text(1, 10_000),
    links: nonEmptyArray(record<DirectedLink>({
      from: text(1, 1000),
      to: text(1, 1000),
      spec: record<DirectedLink["spec"]>({
        delayMs: checkDelay,
        jitterMs: checkDelay,
        lossRate: checkShare,
        duplicateRate: checkShare,
        reorderRate: checkShare,
      }),
    })),
  })),
  violations: array(record({ property: text(1, 64), witness: text(1, 1_000_000) }), 1000),
  traceHash: checkHash,
  marks: record<SavedRun["marks"]>({
    every: integer(1, Number.MAX_SAFE_INTEGER),
    hashes: matching(/^([0-9a-f]{16}( [0-9a-f]{16})*)?$/, "hashes of 16 hexadecimal digits"),
  }),
  streams: mapOf(
    matching(/^(?!0{32})[0-9a-f]{32}$/, "the state of a generator, 32 hexadecimal digits"),
  ),
});

/**
 * Reads a saved run.
 *
 * @throws {Error} with a one-line message that names the file and the problem.
 */
export async function readSavedRun(path: string): Promise<SavedRun> {
  const text = await readTextFile(path, MAX_FILE_BYTES);
  try {
    return parseSavedRun(text);
  } catch (error) {
    throw new Error(`${path}: ${(error as Error).message}`, { cause: error });
  }
}

/**
 * Parses a saved run.
 *
 * @throws {Error} with a one-line message.
 */
export function parseSavedRun(text: string): SavedRun {
  let contents: unknown;
  try {
    contents = JSON.parse(text);
  } catch {
    const hasPrefix = text.startsWith(SAVED_RUN_PREFIX);
    throw new Error(hasPrefix ? "cut off or damaged" : "not a run saved with --save");
  }
  const { mpcomm, format } = (contents ?? {}) as { mpcomm?: unknown; format?: unknown };
  if (mpcomm !== FILE_KIND) throw new Error("not a run saved with --save");
  if (typeof format === "number" && format > FORMAT_VERSION) {
    throw new Error(
      `saved by a newer mpcomm, in format ${format}; this one reads ${FORMAT_VERSION}`,
    );
  }
  if (format !== FORMAT_VERSION) {
    throw new Error("damaged: its format isn't a positive integer");
  }
  try {
    return checkSavedRun(contents, "run");
  } catch (error) {
    throw new Error(`damaged: ${(error as Error).message}`, { cause: error });
  }
}

export function formatSavedRun(run: SavedRun): string {
  return `${JSON.stringify({ mpcomm: FILE_KIND, format: FORMAT_VERSION, ...run }, null, 2)}\n`;
}

/**
 * Writes a run atomically: after a crash, the file has either its old contents or the complete new
 * contents.
 *
 * @throws {Error} if the file can't be written. The message includes the file's name.
 */
export async function writeSavedRun(path: string, run: SavedRun): Promise<void> {
  const text = formatSavedRun(run);
  try {
    // Replace the target of a symbolic link, not the link.
    const target = await Deno.realPath(path).catch(() => path);
    const info = await Deno.stat(target).catch(() => null);
    // Write to devices and pipes directly: they must not be replaced, and have no content to lose.
    if (info !== null && !info.isFile) return await Deno.writeTextFile(target, text);
    await replaceFile(target, text);
  } catch (error) {
    throw new Error(`Cannot write ${path}: ${describeFileError(error)}`, { cause: error });
  }
}

async function replaceFile(path: string, text: string): Promise<void> {
  try {
    replaceDurably(path, text, { isOnlyWriter: true, newFileMode: SHAREABLE });
  } catch (error) {
    // A file can be writable even if its folder isn't.
    if (!(error instanceof Deno.errors.PermissionDenied)) throw error;
    await overwriteWithRollback(path, () => Deno.writeTextFile(path, text));
  }
}

function matching(pattern: RegExp, expected: string): Check<string> {
  return (value, field) => {
    if (typeof value !== "string" || !pattern.test(value)) throw invalidField(field, expected);
    return value;
  };
}

/**
 * Checks a non-empty array. Its length limit allows for the links between a few hundred regions.
 */
function nonEmptyArray<T>(check: Check<T>): Check<readonly T[]> {
  const checkArray = array(check, 100_000);
  return (value, field) => {
    if (Array.isArray(value) && value.length === 0) {
      throw invalidField(field, "an array that isn't empty");
    }
    return checkArray(value, field);
  };
}

/** Checks an object with arbitrary keys. */
function mapOf<T>(check: Check<T>): Check<Readonly<Record<string, T>>> {
  return (value, field) => {
    if (typeof value !== "object" || value === null) throw invalidField(field, "a map");
    const entries = Object.entries(value);
    return Object.fromEntries(entries.map(([key, item]) => [key, check(item, `${field}.${key}`)]));
  };
}
