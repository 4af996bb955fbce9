/** Recognizes logs that have an unusual name or format, so that they aren't skipped silently. */

import { SHIVIZ_HEADER } from "../../history/log_format.ts";
import { parseLog } from "../../history/parse_log.ts";
import { ProcessNumbering } from "../../history/process_numbering.ts";
import { asUtf8 } from "../../os/text_source.ts";
import { fallbackUnlessTransient } from "../../os/transient_error.ts";

const SNIFF_BYTES = 65_536;
/** Matches hidden files and documents. A document may quote events without being a log. */
const NON_LOG_PATTERN = /^\.|^readme\b|\.(md|rst|html?)$/i;
/** Logs in a compression format that can't be read. */
const COMPRESSED_LOG_PATTERN =
  /(^\d+|\.(jsonl?|ndjson|csv|tsv|log)(\.\d+)?)\.(zstd?|xz|bz2|lz4|br|zip|7z)$/i;
const LOG_EXTENSION_PATTERN = /\.(jsonl|ndjson|csv|tsv|log)(\.|$)|\.txt\./i;

/** Returns whether a regular file looks like a log, by its name or its first bytes. */
export async function looksLikeLog(file: string, name: string): Promise<boolean> {
  if (NON_LOG_PATTERN.test(name)) return false;
  if (COMPRESSED_LOG_PATTERN.test(name)) return true;
  const chunks = await readHead(file).catch(fallbackUnlessTransient([]));
  const head = await new Blob(chunks).text();
  if (isJsonWithEvents(head)) return true;
  // Many JSON files hold a list of pairs, so such a list needs a name like `logfile0.json`.
  if (/^\s*\[\s*\[/.test(head) && !/\d|log/i.test(name)) return false;
  const log = await parseLog(ReadableStream.from(chunks), file, new ProcessNumbering(), "?")
    .catch(fallbackUnlessTransient(null));
  // Any JSON file may hold an empty list.
  return log !== null &&
    log.parts.some(({ marker, journals }) =>
      marker !== null || journals.some(({ length, views }) => length + views.length > 0)
    );
}

/** Returns whether `mpcomm report --shiviz` has written a regular file. */
export async function isShivizExport(file: string): Promise<boolean> {
  const chunks = await readHead(file).catch(fallbackUnlessTransient([]));
  return (await new Blob(chunks).text()).startsWith(SHIVIZ_HEADER);
}

/**
 * Returns the names that suggest a missing part of the logs in `readNames`: a rotated or compressed
 * log, or another process's log, such as `peer2.out` beside `peer1.log`.
 */
export function findSimilarNames(names: readonly string[], readNames: readonly string[]): string[] {
  const stemOf = (name: string): string => name.replace(/(\.[a-z]+){1,2}$/i, "");
  const shapeOf = (name: string): string => stemOf(name).replace(/\d+/g, "0");
  const stems = new Set(readNames.map(stemOf));
  const shapes = new Set(readNames.map(shapeOf));
  // A process may have other files, such as `peer1.err`, but `peer1.log` may be its real log.
  const isCompanion = (name: string): boolean =>
    stems.has(stemOf(name)) && !/\.(log|txt)(\.gz)?$/i.test(name);
  return [...new Set(names).difference(new Set(readNames))].filter((name) =>
    !NON_LOG_PATTERN.test(name) && !isCompanion(name) &&
    (shapes.has(shapeOf(name)) || LOG_EXTENSION_PATTERN.test(name))
  );
}

async function readHead(file: string): Promise<Uint8Array<ArrayBuffer>[]> {
  using handle = await Deno.open(file);
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  let length = 0;
  for await (const bytes of asUtf8(handle.readable)) {
    chunks.push(bytes.slice(0, SNIFF_BYTES - length));
    length += bytes.length;
    if (length >= SNIFF_BYTES) break;
  }
  return chunks;
}

/** Returns whether the text looks like the start of a JSON document with events, in any layout. */
function isJsonWithEvents(text: string): boolean {
  if (!/^\s*(\[\s*)?\{/.test(text) || !/"seq"\s*:/.test(text)) return false;
  const isArray = text.trimStart().startsWith("[");
  return /"event"\s*:\s*"(deliver|multicast)"/.test(text) || (isArray && /"sender"\s*:/.test(text));
}
