/**
 * Lets test files share isolates.
 *
 * `deno test` starts an isolate for each module that it is given. Starting one, loading the program
 * and warming up the JIT compiler takes longer than the tests of most files.
 */

import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** Tests of commands mostly wait, so they start first, and in small batches that run in parallel. */
const WAITING = /\/(?:cli|released)\//;
const WAITING_FILES_PER_BATCH = 6;

/** Larger batches save little more, and leave cores idle while the last ones finish. */
const FILES_PER_BATCH = 40;

/** A generated module that imports several test files of one folder. */
export interface Batch {
  /** `tests`, or a folder directly below it. */
  readonly folder: string;
  readonly path: string;
}

/**
 * Writes modules into `work` that together import all `files`, which are relative to `root`.
 * Returns them in the order in which they should start.
 */
export async function writeBatches(
  root: string,
  files: readonly string[],
  work: string,
): Promise<Batch[]> {
  const groups = [
    ...groupFiles(files.filter((file) => WAITING.test(file)), WAITING_FILES_PER_BATCH),
    ...groupFiles(files.filter((file) => !WAITING.test(file)), FILES_PER_BATCH),
  ];
  return await Promise.all(groups.map(async (group, i) => {
    const path = join(work, `batch_${i}.js`);
    const urls = group.map((file) => pathToFileURL(join(root, file)));
    await Deno.writeTextFile(path, urls.map((url) => `import ${JSON.stringify(url)};\n`).join(""));
    return { folder: folderOf(group[0]!), path };
  }));
}

/** Splits each folder's files evenly into groups of at most `maxSize`. */
function groupFiles(files: readonly string[], maxSize: number): string[][] {
  return [...Map.groupBy(files, folderOf).values()].flatMap((own) => {
    const count = Math.ceil(own.length / maxSize);
    return [...Map.groupBy(own, (_, i) => Math.floor(i * count / own.length)).values()];
  });
}

function folderOf(file: string): string {
  return file.split("/").slice(0, -1).slice(0, 2).join("/");
}
