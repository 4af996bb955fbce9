/**
 * Files and folders that this process creates, and may have to remove again.
 *
 * @module
 */

import { rmdirSync } from "node:fs";
import { dirname, normalize } from "node:path";

/**
 * Creates a folder and its parents, as far as they are missing. Returns a function that removes the new ones
 * if they are empty.
 *
 * @throws {Error} what Deno throws. Then nothing was created.
 */
export function makeFolders(folder: string): () => void {
  const missing: string[] = [];
  for (let path = folder; isMissing(path) && path !== dirname(path); path = dirname(path)) {
    // `new/../old` can't be found before `new` is there.
    if (isMissing(normalize(path))) missing.push(path);
  }
  const undo = () => missing.forEach(removeEmptyFolder);
  try {
    Deno.mkdirSync(folder, { recursive: true });
  } catch (error) {
    undo();
    throw error;
  }
  return undo;
}

/** Creates a folder if necessary, and writes into it. If that fails, it leaves no new folder. */
export function inFolder(folder: string, write: () => void): void {
  const undo = makeFolders(folder);
  try {
    write();
  } catch (error) {
    undo();
    throw error;
  }
}

/** For a file that is about to be opened or created, and that its users lock. Returns a function that removes
 * it if it is new, empty and unlocked. */
export function removerIfUnused(path: string): () => void {
  const isNew = isMissing(path);
  return () => {
    if (!isNew) return;
    try {
      using file = Deno.openSync(path);
      // If the path is a symbolic link, it is the target that is new.
      if (file.tryLockSync(true) && file.statSync().size === 0) {
        Deno.removeSync(Deno.realPathSync(path));
      }
    } catch {
      // It wasn't created, and the caller reports why.
    }
  };
}

/** @throws {Error} what Deno throws, unless files can be created in the folder. */
export async function checkWritable(folder: string): Promise<void> {
  await Deno.remove(await Deno.makeTempFile({ dir: folder }));
}

function isMissing(path: string): boolean {
  try {
    Deno.statSync(path);
    return false;
  } catch {
    return true;
  }
}

function removeEmptyFolder(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // It has contents, or wasn't created.
  }
}
