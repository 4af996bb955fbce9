/**
 * Lets test files share isolates.
 *
 * `deno test` starts an isolate for each module that it is given. Starting one, loading the program
 * and warming up the JIT compiler takes longer than the tests of most files.
 */

import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** The tests of these layers only compute. They need no set-up. */
const PURE_LAYERS = ["checkers", "history", "protocol", "simulator", "wire"];

/** Tests of commands and hosts mostly wait, so the batches with the most of them start first. */
const WAITING = /^tests\/\w+\/(?:cli|host)\//;

/** Larger batches save little more, and leave cores idle while the last ones finish. */
const FILES_PER_BATCH = 20;

/** Each batch of them warms up the simulators again, but a single one would finish last. */
const PURE_BATCHES = 2;

/** A generated module that imports several test files. */
export interface Batch {
  /** `tests`, a folder directly below it, or a glob of the pure layers. */
  readonly folder: string;
  readonly path: string;
  readonly isPure: boolean;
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
  const countWaiting = (group: string[]) => group.filter((file) => WAITING.test(file)).length;
  const groups = groupFiles(files).sort((a, b) => countWaiting(b) - countWaiting(a));
  return await Promise.all(groups.map(async (group, i) => {
    const path = join(work, `batch_${i}.js`);
    const urls = group.map((file) => pathToFileURL(join(root, file)));
    await Deno.writeTextFile(path, urls.map((url) => `import ${JSON.stringify(url)};\n`).join(""));
    return { folder: folderOf(group[0]!), path, isPure: isPure(group[0]!) };
  }));
}

/** Splits each folder's files evenly into groups. */
function groupFiles(files: readonly string[]): string[][] {
  return [...Map.groupBy(files, folderOf).values()].flatMap((own) => {
    const count = isPure(own[0]!) ? PURE_BATCHES : Math.ceil(own.length / FILES_PER_BATCH);
    return [...Map.groupBy(own, (_, i) => Math.floor(i * count / own.length)).values()];
  });
}

function isPure(file: string): boolean {
  return PURE_LAYERS.includes(file.split("/")[2] ?? "");
}

function folderOf(file: string): string {
  if (isPure(file)) return `tests/*/{${PURE_LAYERS.join()}}`;
  return file.split("/").slice(0, -1).slice(0, 2).join("/");
}
