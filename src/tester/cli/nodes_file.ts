/**
 * Reads Jepsen's `--nodes-file`, which has one name per line. See cli/config_files/config_file.ts
 * for the other accepted formats.
 */

import { readEntries, type Warn } from "../../cli/config_files/config_file.ts";
import { type Entry, FileSchema } from "../../cli/config_files/file_schema.ts";
import { parseName } from "../../cli/values/keywords.ts";
import { readTextFile, withErrorLocation } from "../../os/files.ts";

const MAX_FILE_BYTES = 2 ** 16;

const SCHEMA = new FileSchema({
  fields: { name: ["node", "host", "hostname"] },
  columns: ["name"],
  lists: ["nodes", "hosts"],
  expected: "NAME",
});

/** @throws {Error} If the file is unreadable or invalid. The message names the file. */
export async function loadNodeNames(path: string, warn: Warn): Promise<string[]> {
  return await parseNodeNames(await readTextFile(path, MAX_FILE_BYTES), path, warn);
}

/** Like `loadNodeNames`, but from text. */
export async function parseNodeNames(text: string, path: string, warn: Warn): Promise<string[]> {
  const parseEntry = (entry: Entry<"name">) => parseName(entry.get("name"));
  const entries = await readEntries(text, path, SCHEMA, { check: parseEntry, warn });
  const names = Array.from(
    entries,
    (entry) => withErrorLocation(`${path}:${entry.line}`, () => parseEntry(entry)),
  );
  if (names.length === 0) throw new SyntaxError(`${path}: lists no nodes`);
  return names;
}
