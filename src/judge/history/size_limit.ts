/** The limits on a history's size, which keep it within the runtime's heap. */

import { decodeWithLineFeeds, readLines } from "../../history/json_lines.ts";
import { catchSyntaxError } from "../../history/json_values.ts";
import type { HistoryFormat } from "./history_format.ts";
import { RecordSplitter } from "./record_splitter.ts";

/** After decompression. */
export const MAX_HISTORY_BYTES = 2 ** 30;
/** Lines, or events of Jepsen. */
export const MAX_RECORDS = 5_000_000;
/** No valid record is shorter, so a smaller history needn't be counted. */
export const MIN_RECORD_BYTES = 12;

/** Counts a file's records without parsing them, which is many times faster. */
export async function countRecords(
  bytes: AsyncIterable<Uint8Array>,
  format: HistoryFormat,
): Promise<number> {
  let count = 0;
  if (format === "operations" || format === "text") {
    for await (const { lines } of readLines(bytes)) {
      count += lines.length;
      if (count > MAX_RECORDS) break;
    }
    return count;
  }
  const splitter = new RecordSplitter(() => count++);
  for await (const text of decodeWithLineFeeds(bytes)) {
    // The reader will stop at the same error, and report it.
    if (catchSyntaxError(() => splitter.push(text)) !== null || count > MAX_RECORDS) break;
  }
  return count;
}
