/**
 * Reads small files named by users, overwrites others, makes temporary folders, and explains file
 * errors.
 *
 * @module
 */

import { resolve } from "node:path";
import { decodeText } from "./text_source.ts";
import { unlessTransient } from "./transient_error.ts";

/** The reason without the path, which the caller adds, and without Deno's advice. */
export function fileReason(error: unknown): string {
  const { AlreadyExists, NotADirectory, NotFound, PermissionDenied } = Deno.errors;
  if (error instanceof NotFound) return "no such file or folder";
  if (error instanceof NotADirectory || error instanceof AlreadyExists) return "not a folder";
  if (error instanceof PermissionDenied) return "no permission";
  if (!(error instanceof Error)) return String(error);
  return error.message.replace(/ \(os error \d+\).*$/s, "").toLowerCase();
}

/** @throws {Error} naming the place, which Deno's error doesn't. */
export function makeTemporaryFolder(prefix = "mpcomm-"): string {
  try {
    return Deno.makeTempDirSync({ prefix });
  } catch (error) {
    const place = Deno.env.get("TMPDIR") ?? "the usual place";
    throw new Error(`Cannot make a temporary folder in ${place} (TMPDIR): ${fileReason(error)}`, {
      cause: error,
    });
  }
}

/** The longest path of a Unix socket, without the final NUL. */
const SOCKET_PATH_BYTES = Deno.build.os === "linux" ? 107 : 103;

/** The longest name that Deno gives the folder, with a slash on each side. */
const SOCKET_FOLDER_BYTES = "/mpcomm-0123456789abcdef/".length;

/**
 * Makes a temporary folder for Unix sockets: in /tmp if TMPDIR is too long for them.
 *
 * @param nameBytes The length of the longest name of a socket.
 * @param allowed What TMPDIR must match too, if a program would interpret some characters.
 * @throws {Error} naming the place.
 */
export function makeSocketFolder(nameBytes: number, allowed?: RegExp): string {
  const place = resolve(Deno.env.get("TMPDIR") || "/tmp");
  const pathBytes = new TextEncoder().encode(place).length + SOCKET_FOLDER_BYTES + nameBytes;
  const isUsable = pathBytes <= SOCKET_PATH_BYTES && (allowed?.test(place) ?? true);
  const dir = isUsable ? place : "/tmp";
  try {
    return Deno.makeTempDirSync({ dir, prefix: "mpcomm-" });
  } catch (error) {
    const why = isUsable ? "TMPDIR" : "TMPDIR is too long or unusual for a socket";
    throw new Error(`Cannot make a temporary folder in ${dir} (${why}): ${fileReason(error)}`, {
      cause: error,
    });
  }
}

/** The names of standard input. Linux can't open them if it is a socket, as under Node.js or systemd,
 * or a pipe that another user has made, as under sudo. */
const STANDARD_INPUT = ["/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"];

/** Opens a file or a pipe to read it.
 *
 * @throws {Error} what Deno throws if it can't be read. */
export async function openToRead(
  path: string,
): Promise<Pick<Deno.FsFile, "read" | "readable"> & Disposable> {
  if (!STANDARD_INPUT.includes(path)) return await Deno.open(path);
  const { stdin } = Deno;
  return {
    read: (bytes) => stdin.read(bytes),
    readable: stdin.readable,
    [Symbol.dispose]: () => {}, // It stays open for others.
  };
}

/**
 * The bytes of a file; null if there are more than `maxBytes`. Also reads pipes, and never more
 * than the limit, whatever size the file claims.
 *
 * @throws {Error} what Deno throws if it can't be read.
 */
export async function readBoundedFile(path: string, maxBytes: number): Promise<Uint8Array | null> {
  using file = await openToRead(path);
  const bytes = new Uint8Array(maxBytes + 1);
  let length = 0;
  while (length < bytes.length) {
    const read = await file.read(bytes.subarray(length));
    if (read === null) return bytes.subarray(0, length);
    length += read;
  }
  return null;
}

/**
 * The text of a file in UTF-8 or UTF-16.
 *
 * @throws {SyntaxError} If it is neither; all messages are one line and name the file.
 * @throws {Error} If it can't be read, or is longer than `maxBytes`.
 */
export async function readTextFile(path: string, maxBytes: number): Promise<string> {
  let bytes: Uint8Array | null;
  try {
    bytes = await readBoundedFile(path, maxBytes);
  } catch (error) {
    throw new Error(`${path}: ${fileReason(error)}`, { cause: error });
  }
  if (bytes === null) throw new Error(`${path}: longer than ${maxBytes} bytes`);
  try {
    return decodeText(bytes);
  } catch {
    const place = `${path}${lineOfDamage(bytes)}`;
    throw new SyntaxError(`${place}: not a text file in UTF-8: save it in that encoding`);
  }
}

/** `:7` if line 7 is the first with bytes that aren't UTF-8, such as umlauts in a code page of
 * Windows. */
function lineOfDamage(bytes: Uint8Array): string {
  if (bytes.includes(0) || bytes[0]! >= 0xfe) return ""; // UTF-16 cut off, or no text at all.
  const [before, after] = new TextDecoder().decode(bytes).split("\uFFFD", 2);
  return after === undefined ? "" : `:${before!.split(/\r\n|\n|\r/).length}`;
}

/** Writes a file piece by piece. Deno's own functions for that (`FsFile.writable`, and `writeFile`
 * with a stream) report success when the disk is full.
 *
 * @throws {Error} what Deno throws if it can't be written. */
export async function writeChunks(
  path: string,
  chunks: Iterable<string | Uint8Array>,
): Promise<void> {
  const encoder = new TextEncoder();
  using file = await Deno.open(path, { write: true, create: true, truncate: true });
  for (const chunk of chunks) {
    const bytes = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
    for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
  }
}

/** Overwrites a file. If `write` fails, for instance because the disk is full, the file gets its older
 * content back. */
export async function overwrite(path: string, write: () => Promise<void>): Promise<void> {
  const info = await Deno.stat(path).catch(unlessTransient(null));
  const older = info?.isFile ? await Deno.readFile(path).catch(unlessTransient(null)) : null;
  try {
    await write();
  } catch (error) {
    if (info === null) await Deno.remove(path).catch(() => {});
    if (older !== null) await Deno.writeFile(path, older).catch(() => {});
    throw error;
  }
}

/** Runs a reader and prefixes its errors with the place being read. */
export function inContext<T>(place: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof RangeError)) throw error;
    throw new SyntaxError(`${place}: ${error.message}`, { cause: error });
  }
}
