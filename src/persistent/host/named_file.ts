/**
 * The names of a participant's files: whether one still leads to an open file, and having it on disk.
 *
 * @module
 */

/** Whether a path leads to this file. */
export function isNamed({ ino, dev }: Deno.FileInfo, path: string): boolean {
  try {
    const named = Deno.statSync(path);
    return named.ino === ino && named.dev === dev;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** The part of a path before the file's name, with its last separator; it may be empty. */
export function folderOf(path: string): string {
  return path.replace(Deno.build.os === "windows" ? /[^/\\]*$/ : /[^/]*$/, "");
}

/** A new or removed name survives a crash of the machine only if its folder is on disk too. */
export async function syncFolder(path: string): Promise<void> {
  try {
    using folder = await Deno.open(folderOf(path) || ".");
    await folder.sync();
  } catch {
    // Some systems can't open folders, and needn't.
  }
}
