/** Files that are appended to, and truncated to undo a write. */

/**
 * The options that open such a file. Windows can't truncate a file that was opened for appending,
 * so {@linkcode appendSome} seeks to the end instead.
 */
export function appendOptions(): Deno.OpenOptions {
  return { read: true, write: true, append: Deno.build.os !== "windows" };
}

/** Writes at the end of the file. Returns the number of bytes, which may be fewer than given. */
export function appendSome(file: Deno.FsFile, bytes: Uint8Array): number {
  if (Deno.build.os === "windows") file.seekSync(0, Deno.SeekMode.End);
  return file.writeSync(bytes);
}
