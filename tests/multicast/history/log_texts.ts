/** Folders of logs as texts, read without a disk. */

import { formatJournal } from "../../../src/history/json_lines.ts";
import { parseLog } from "../../../src/history/parse_log.ts";
import { ProcessNumbering } from "../../../src/history/process_numbering.ts";
import type { Run } from "../../../src/history/run.ts";
import { findRuns } from "../../../src/multicast/history/find_runs.ts";
import type { LogFile, LoggedRun } from "../../../src/multicast/history/log_folder.ts";

/** The texts of files, by name. */
export type LogTexts = ReadonlyMap<string, string>;

/** Parses a folder with these files. */
export async function readTexts(
  texts: LogTexts,
  facts: string | null = null,
): Promise<LoggedRun[]> {
  const processNumbering = new ProcessNumbering();
  const logs: LogFile[] = [];
  for (const [file, text] of texts) {
    const name = file.replace(/\.\w+$/, "");
    const bytes = ReadableStream.from([new TextEncoder().encode(text)]);
    logs.push({ file, name, ...await parseLog(bytes, file, processNumbering, name) });
  }
  return findRuns({
    directory: "logs",
    order: null,
    logs,
    processNumbering,
    runFile: facts === null ? null : { file: "run.json", text: facts },
  });
}

/** The logs of a run, as mpcomm writes them. */
export function textsOf({ journals }: Run): Map<string, string> {
  return new Map(
    [...journals].map(([process, journal]) => [
      `${process}.jsonl`,
      [...formatJournal(journal)].join(""),
    ]),
  );
}
