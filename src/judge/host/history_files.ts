/** Reads histories from files, folders and standard input. */

import { existsSync } from "node:fs";
import { formatInteger } from "../../base/plural.ts";
import { describeFileError, openToRead } from "../../os/files.ts";
import { asUtf8 } from "../../os/text_source.ts";
import { fromOperationLogs, type History, readJepsenHistory } from "../history/history.ts";
import { detectFormat, FORMAT_HEAD_BYTES, type HistoryFormat } from "../history/history_format.ts";
import { OperationReader } from "../history/parse_operations.ts";
import {
  countRecords,
  MAX_HISTORY_BYTES,
  MAX_RECORDS,
  MIN_RECORD_BYTES,
} from "../history/size_limit.ts";

/** The file in a folder that Jepsen, Maelstrom or `mpcomm test --out` wrote. */
const HISTORY_IN_FOLDER = "history.edn";
const CHUNK_BYTES = 2 ** 16;

/** A history that can't be read. The message has one line, and names the file. */
export interface UnreadableHistory {
  readonly files: readonly string[];
  readonly error: Error;
}

type ByteSource = Pick<Deno.FsFile, "read">;

export interface ReadOptions {
  /** Whether each log of operations is a history of its own. A Jepsen history always is. */
  readonly isSeparate: boolean;
  /** The file `-`. */
  readonly stdin: ByteSource;
  /** Called with the name of each file before it is read. */
  readonly onFile?: (file: string) => void;
}

/** A file's UTF-8 text. It is read in full first, so that a history beyond the limits isn't parsed. */
interface LoadedFile {
  readonly file: string;
  readonly format: HistoryFormat;
  readonly chunks: Uint8Array[];
  readonly sizeBytes: number;
}

/**
 * Yields the histories in some files, one at a time. `-` is standard input. A file that is listed
 * twice is read once.
 *
 * The logs of operations that form one history come last. If one of them may be missing because a
 * file can't be read, they aren't yielded, since their verdict could be wrong.
 */
export async function* readHistories(
  files: readonly string[],
  { isSeparate, stdin, onFile }: ReadOptions,
): AsyncGenerator<History | UnreadableHistory> {
  const logs: LoadedFile[] = [];
  let logBytes = 0;
  let hasUnreadableFile = false;
  for (const file of new Set(files)) {
    onFile?.(file);
    const loaded = await loadFile(file, stdin, MAX_HISTORY_BYTES - logBytes).catch((error) =>
      new Error(
        `${file}: ${error instanceof RangeError ? error.message : describeFileError(error)}`,
        { cause: error },
      )
    );
    if (loaded instanceof Error) {
      hasUnreadableFile = true;
      yield { files: [file], error: loaded };
    } else if (loaded.format === "operations" && !isSeparate) {
      logs.push(loaded);
      logBytes += loaded.sizeBytes;
    } else yield await parseHistory([loaded]);
  }
  if (logs.length > 0 && !hasUnreadableFile) yield await parseHistory(logs);
}

async function loadFile(file: string, stdin: ByteSource, maxBytes: number): Promise<LoadedFile> {
  if (file === "-") return { file, ...await loadText(stdin, maxBytes) };
  const inFolder = `${file}/${HISTORY_IN_FOLDER}`;
  const path = existsSync(inFolder) ? inFolder : file;
  using source = await openToRead(path);
  const { size } = await Deno.stat(path).catch(() => ({ size: 0 })); // A pipe may have no size.
  if (size > maxBytes) throw tooLargeError();
  return { file, ...await loadText(source, maxBytes) };
}

async function loadText(source: ByteSource, maxBytes: number): Promise<Omit<LoadedFile, "file">> {
  const chunks: Uint8Array[] = [];
  const decoder = new TextDecoder();
  let head = "";
  let sizeBytes = 0;
  for await (const chunk of asUtf8(readChunks(source))) {
    if (sizeBytes < FORMAT_HEAD_BYTES) head += decoder.decode(chunk, { stream: true });
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) throw tooLargeError();
    chunks.push(chunk);
  }
  return { format: detectFormat(head), chunks, sizeBytes };
}

async function* readChunks(source: ByteSource): AsyncGenerator<Uint8Array> {
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (
    let length = await source.read(buffer);
    length !== null;
    length = await source.read(buffer)
  ) {
    yield buffer.slice(0, length);
  }
}

function tooLargeError(): RangeError {
  return new RangeError("a history may have at most 1 GiB: split it by key");
}

async function parseHistory(parts: readonly LoadedFile[]): Promise<History | UnreadableHistory> {
  const files = parts.map(({ file }) => file);
  if (await hasTooManyRecords(parts)) {
    const limit = `at most ${formatInteger(MAX_RECORDS)} events or lines`;
    const error = new RangeError(`${files[0]}: a history may have ${limit}: split it by key`);
    return { files, error };
  }
  const { file, format, chunks } = parts[0]!;
  if (format !== "operations") return await readJepsenHistory(consume(chunks), format, file);
  const reader = new OperationReader();
  for (const { file, chunks } of parts) await reader.read(consume(chunks), file);
  return fromOperationLogs(files, reader);
}

async function hasTooManyRecords(parts: readonly LoadedFile[]): Promise<boolean> {
  const sizeBytes = parts.reduce((sum, part) => sum + part.sizeBytes, 0);
  if (sizeBytes <= MAX_RECORDS * MIN_RECORD_BYTES) return false;
  let count = 0;
  for (const { chunks, format } of parts) count += await countRecords(consume([...chunks]), format);
  return count > MAX_RECORDS;
}

/** Yields the chunks, and releases each one as it goes. */
async function* consume(chunks: Uint8Array[]): AsyncGenerator<Uint8Array> {
  chunks.reverse();
  while (chunks.length > 0) yield chunks.pop()!;
}
