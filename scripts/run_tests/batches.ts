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

/** Larger batches save little more, and leave cores idle while the last ones finish. */
const FILES_PER_BATCH = 12;

/** Writes modules into `folder` that together import all `files`, and returns their paths. */
export async function writeBatches(files: readonly string[], folder: string): Promise<string[]> {
  const batches: string[] = [];
  for (let first = 0; first < files.length; first += FILES_PER_BATCH) {
    const members = files.slice(first, first + FILES_PER_BATCH);
    const number = String(batches.length).padStart(2, "0");
    const path = join(folder, `${number}.js`);
    const imports = members.map((file) => `import ${JSON.stringify(pathToFileURL(file))};\n`);
    await Deno.writeTextFile(path, imports.join(""));
    batches.push(path);
  }
  return batches;
}
