/** File operations for callers that have no use for the reason of a failure. */

/** Returns null if the file is missing or inaccessible. */
export function statOrNull(path: string): Deno.FileInfo | null {
  try {
    return Deno.statSync(path);
  } catch {
    return null;
  }
}

/** Removes a file that is harmless if it stays. */
export function removeQuietly(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // The file was never created, or belongs to another user.
  }
}
