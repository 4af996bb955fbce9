/** File helpers: bounded reads, safe overwrites, temporary folders and error messages. */

import { basename, dirname, join, resolve } from "node:path";
import { SHAREABLE } from "./file_modes.ts";
import { fallbackUnlessTransient } from "./transient_error.ts";

/** Describes a file error without the path, which the caller adds, and without Deno's advice. */
export function describeFileError(error: unknown): string {
  const { AlreadyExists, NotADirectory, NotFound, PermissionDenied } = Deno.errors;
  if (error instanceof NotFound) return "no such file or folder";
  if (error instanceof NotADirectory || error instanceof AlreadyExists) return "not a folder";
  if (error instanceof PermissionDenied) return "no permission";
  if (!(error instanceof Error)) return String(error);
  // Windows calls this "Incorrect function".
  if ((error as NodeJS.ErrnoException).code === "EISDIR") return "is a directory";
  return error.message.replace(/\.? \(os error \d+\).*$/s, "").toLowerCase();
}

/** Whether `path` refers to this file. */
export function isFileAtPath({ ino, dev }: Deno.FileInfo, path: string): boolean {
  try {
    const current = Deno.statSync(path);
    return current.ino === ino && current.dev === dev;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** Returns a file's path with symbolic links resolved, even if the file doesn't exist yet. */
export function resolvePath(path: string): string {
  try {
    return Deno.realPathSync(path);
  } catch {
    // If the path is unusable, opening the file will report the error later.
    return dirname(path) === path ? path : join(resolvePath(dirname(path)), basename(path));
  }
}

/**
 * Creates a temporary folder.
 *
 * @throws {Error} naming the parent folder, which Deno's own error omits.
 */
export function makeTemporaryFolder(prefix = "mpcomm-"): string {
  return makeFolder({ prefix }, `${Deno.env.get("TMPDIR") ?? "the default location"} (TMPDIR)`);
}

/** The maximum length of a Unix socket's path, without the final NUL. */
const MAX_SOCKET_PATH_BYTES = Deno.build.os === "linux" ? 107 : 103;

/** The maximum length of the temporary folder's name, plus a slash on each side. */
const SOCKET_FOLDER_BYTES = "/mpcomm-0123456789abcdef/".length;

/**
 * Creates a temporary folder for Unix sockets. Falls back to /tmp if TMPDIR is too long for them.
 *
 * @param nameBytes The length of the longest socket name.
 * @param allowedPath A pattern that TMPDIR must also match, for programs that interpret some
 * characters.
 * @throws {Error} naming the parent folder.
 */
export function makeSocketFolder(nameBytes: number, allowedPath?: RegExp): string {
  const parent = resolve(Deno.env.get("TMPDIR") || "/tmp");
  const pathBytes = new TextEncoder().encode(parent).length + SOCKET_FOLDER_BYTES + nameBytes;
  const isUsable = pathBytes <= MAX_SOCKET_PATH_BYTES && (allowedPath?.test(parent) ?? true);
  const dir = isUsable ? parent : "/tmp";
  const note = isUsable ? "TMPDIR" : "TMPDIR is too long or unusual for a socket";
  return makeFolder({ dir, prefix: "mpcomm-" }, `${dir} (${note})`);
}

/** @param place Describes the parent folder in an error. */
function makeFolder(options: Deno.MakeTempOptions, place: string): string {
  try {
    return Deno.makeTempDirSync(options);
  } catch (cause) {
    const reason = describeFileError(cause);
    throw new Error(`Cannot make a temporary folder in ${place}: ${reason}`, { cause });
  }
}

/**
 * The paths of standard input. On Linux, opening them fails if stdin is a socket (as under Node.js
 * or systemd) or another user's pipe (as under sudo).
 */
const STDIN_PATHS = ["/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"];

/** Opens a file or a pipe for reading. */
export async function openToRead(
  path: string,
): Promise<Pick<Deno.FsFile, "read" | "readable"> & Disposable> {
  if (!STDIN_PATHS.includes(path)) return await Deno.open(path);
  const { stdin } = Deno;
  return {
    read: (bytes) => stdin.read(bytes),
    readable: stdin.readable,
    [Symbol.dispose]: () => {}, // Leave stdin open for other readers.
  };
}

/** Opens a file or a pipe for writing. On Windows, Deno would open a folder too. */
export async function openToWrite(path: string, options: Deno.OpenOptions): Promise<Deno.FsFile> {
  if ((await Deno.stat(path).catch(() => null))?.isDirectory) {
    throw Object.assign(new Deno.errors.IsADirectory("Is a directory"), { code: "EISDIR" });
  }
  return await Deno.open(path, { write: true, ...options });
}

/**
 * Reads a file or a pipe, or returns null if it has more than `maxBytes`. The limit applies to the
 * bytes actually read, regardless of the size that the file reports.
 */
export async function readBoundedFile(path: string, maxBytes: number): Promise<Uint8Array | null> {
  using file = await openToRead(path);
  const bytes = new Uint8Array(maxBytes + 1);
  let length = 0;
  while (length < bytes.length) {
    const bytesRead = await file.read(bytes.subarray(length));
    if (bytesRead === null) return bytes.subarray(0, length);
    length += bytesRead;
  }
  return null;
}

/**
 * Reads a text file in UTF-8 or UTF-16. All error messages name the file.
 *
 * @throws {SyntaxError} if it has another encoding.
 * @throws {Error} if it can't be read, or is longer than `maxBytes`.
 */
export async function readTextFile(path: string, maxBytes: number): Promise<string> {
  let bytes: Uint8Array | null;
  try {
    bytes = await readBoundedFile(path, maxBytes);
  } catch (error) {
    throw new Error(`${path}: ${describeFileError(error)}`, { cause: error });
  }
  if (bytes === null) throw new Error(`${path}: longer than ${maxBytes} bytes`);
  const { decodeText, EncodingError } = await import("./decode_text.ts");
  try {
    return decodeText(bytes);
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    throw new SyntaxError(
      `${path}:${error.line}: not a text file in UTF-8: save it in that encoding`,
    );
  }
}

/**
 * Writes a file chunk by chunk. Deno's own functions for that (`FsFile.writable`, and `writeFile`
 * with a stream) report success when the disk is full.
 */
export async function writeChunks(
  path: string,
  chunks: Iterable<string | Uint8Array>,
  mode = SHAREABLE,
): Promise<void> {
  const encoder = new TextEncoder();
  using file = await Deno.open(path, { write: true, create: true, truncate: true, mode });
  for (const chunk of chunks) {
    const bytes = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
    for (let written = 0; written < bytes.length;) {
      written += await file.write(bytes.subarray(written));
    }
  }
}

/**
 * Overwrites a file, and restores its previous contents if `write` fails, for example because the
 * disk is full.
 */
export async function overwriteWithRollback(
  path: string,
  write: () => Promise<void>,
): Promise<void> {
  const info = await Deno.stat(path).catch(fallbackUnlessTransient(null));
  const previousContents = info?.isFile
    ? await Deno.readFile(path).catch(fallbackUnlessTransient(null))
    : null;
  try {
    await write();
  } catch (error) {
    if (info === null) await Deno.remove(path).catch(() => {});
    if (previousContents !== null) await Deno.writeFile(path, previousContents).catch(() => {});
    throw error;
  }
}

/** Runs a parser and prefixes its errors with `location`. */
export function withErrorLocation<T>(location: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof RangeError)) throw error;
    throw new SyntaxError(`${location}: ${error.message}`, { cause: error });
  }
}
