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
const WAITING_FILES_PER_BATCH = 4;

/** Larger batches save little more, and leave cores idle while the last ones finish. */
const FILES_PER_BATCH = 16;

/** A generated module that imports several test files. */
export interface Batch {
  readonly name: string;
  readonly path: string;
}

/**
 * Writes modules into `folder` that together import all `files`, which are relative to `root`.
 * Returns them in the order in which they should start.
 */
export async function writeBatches(
  root: string,
  files: readonly string[],
  folder: string,
): Promise<Batch[]> {
  const groups = [
    ...chunks(files.filter((file) => WAITING.test(file)), WAITING_FILES_PER_BATCH),
    ...chunks(files.filter((file) => !WAITING.test(file)), FILES_PER_BATCH),
  ];
  return await Promise.all(groups.map(async (group, i) => {
    const path = join(folder, `batch_${i}.js`);
    const urls = group.map((file) => pathToFileURL(join(root, file)));
    await Deno.writeTextFile(path, urls.map((url) => `import ${JSON.stringify(url)};\n`).join(""));
    return { name: `${group[0]} to ${group.at(-1)}`, path };
  }));
}

function chunks<T>(items: readonly T[], size: number): T[][] {
  const count = Math.ceil(items.length / size);
  return Array.from({ length: count }, (_, i) => items.slice(i * size, (i + 1) * size));
}
