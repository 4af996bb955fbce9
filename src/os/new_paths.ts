/** Creates files and folders in a way that can be rolled back. */

import { dirname, normalize } from "node:path";
import { statOrNull } from "./best_effort.ts";
import { syncFolderSync } from "./durable_file.ts";
import { tryLockPath } from "./file_lock.ts";
import { OWNER_ONLY_FOLDER } from "./file_modes.ts";

/**
 * Durably creates a folder and any missing parents. Returns a function that removes the new folders
 * if they are empty.
 *
 * @throws {Error} from Deno, in which case nothing was created.
 */
export function makeFolders(folder: string, mode = OWNER_ONLY_FOLDER): () => void {
  const missingFolders: string[] = [];
  for (let path = folder; isMissing(path) && path !== dirname(path); path = dirname(path)) {
    // `new/../old` can't be found until `new` exists.
    if (isMissing(normalize(path))) missingFolders.push(path);
  }
  const undo = () => missingFolders.forEach(removeEmptyFolder);
  try {
    Deno.mkdirSync(folder, { recursive: true, mode });
    for (const path of missingFolders) syncFolderSync(dirname(path));
  } catch (error) {
    undo();
    throw error;
  }
  return undo;
}

/** Creates a folder if necessary and calls `write`. If that throws, the new folders are removed. */
export function withNewFolder(folder: string, write: () => void): void {
  const undo = makeFolders(folder);
  try {
    write();
  } catch (error) {
    undo();
    throw error;
  }
}

/**
 * Call this before opening or creating a file that processes lock while they use it. Returns a
 * function that removes the file if it is new, empty and unlocked.
 */
export function prepareFileRollback(path: string): () => void {
  const isNew = isMissing(path);
  return () => {
    if (!isNew) return;
    try {
      using lock = tryLockPath(path);
      // If the path is a symbolic link, the new file is its target.
      if (lock?.file?.statSync().size === 0) {
        Deno.removeSync(Deno.realPathSync(path));
      }
    } catch {
      // The file was never created, and the caller reports why.
    }
  };
}

/** @throws {Error} from Deno, unless files can be created in the folder. */
export async function checkWritable(folder: string): Promise<void> {
  await Deno.remove(await Deno.makeTempFile({ dir: folder }));
}

function isMissing(path: string): boolean {
  return statOrNull(path) === null;
}

function removeEmptyFolder(folder: string): void {
  try {
    // node:fs has rmdirSync, but loading it would slow down every start.
    if (Deno.lstatSync(folder).isDirectory) Deno.removeSync(folder);
  } catch {
    // The folder isn't empty, or was never created.
  }
}
