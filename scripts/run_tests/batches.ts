/**
 * Lets test files share isolates.
 *
 * `deno test` starts an isolate for each module that it is given. Starting one, loading the program
 * and warming up the JIT compiler takes longer than the tests of most files.
 *
 * @module
 */

import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** Tests of commands mostly wait, so they start first, and in small batches that run in parallel. */
const WAITING = /\/(?:cli|released)\//;
const WAITING_FILES_PER_BATCH = 4;

/** Larger batches save little more, and leave cores idle while the last ones finish. */
const FILES_PER_BATCH = 16;

/** Writes modules into `folder` that together import all `files`, and returns their paths.
 * `deno test` starts them in the order of their names. */
export async function writeBatches(files: readonly string[], folder: string): Promise<string[]> {
  const batches = [
    ...chunks(files.filter((file) => WAITING.test(file)), WAITING_FILES_PER_BATCH),
    ...chunks(files.filter((file) => !WAITING.test(file)), FILES_PER_BATCH),
  ];
  return await Promise.all(batches.map(async (batch, i) => {
    const path = join(folder, `${String(i).padStart(2, "0")}.js`);
    const imports = batch.map((file) => `import ${JSON.stringify(pathToFileURL(file))};\n`);
    await Deno.writeTextFile(path, imports.join(""));
    return path;
  }));
}

function chunks<T>(items: readonly T[], size: number): T[][] {
  const count = Math.ceil(items.length / size);
  return Array.from({ length: count }, (_, i) => items.slice(i * size, (i + 1) * size));
}
