/**
 * Snapshots in lines and in files; see "Calls of the clients" in docs/reference/member-channel.md.
 */

import { Buffer } from "node:buffer";
import { type FileHandle, open } from "node:fs/promises";
import type { FileStateOptions } from "./options.ts";
import type { SavedRequests } from "./request_table.ts";

const SNAPSHOT_KEY = "mpcomm-snapshot";
const SNAPSHOT_MAGIC = `{"${SNAPSHOT_KEY}":`;
const CHUNK_BYTES = 2 ** 20;

/** In a file, the fingerprints are written and read in parts, since a string has at most 512 MiB. */
const FINGERPRINTS_START = `${SNAPSHOT_MAGIC}1,"fingerprints":[`;
const BUCKETS_PER_PART = 1024;

/** A snapshot with its request IDs. Without `state`, the state follows it in the file. */
export interface SnapshotRecord extends SavedRequests {
  readonly [SNAPSHOT_KEY]?: unknown;
  readonly state?: unknown;
  /** The program's own digest of the state that follows. */
  readonly digest?: string | undefined;
}

/** Yields the parts of a record. Without `stateJson`, a state in the program's own format follows. */
export function* encodeRecord(
  { fingerprints, ...otherFields }: Omit<SnapshotRecord, "state">,
  stateJson?: string,
): Generator<string> {
  if (fingerprints === undefined) yield `${SNAPSHOT_MAGIC}1,`;
  else {
    yield FINGERPRINTS_START;
    for (let start = 0; start < fingerprints.length; start += BUCKETS_PER_PART) {
      const end = start + BUCKETS_PER_PART;
      yield `"${fingerprints.slice(start, end).join('","')}"`;
      yield end < fingerprints.length ? "," : "],";
    }
  }
  yield JSON.stringify(otherFields).slice(1, -1);
  yield stateJson === undefined ? "}" : `,"state":${stateJson}}`;
}

function decodeRecord(line: Buffer): SnapshotRecord {
  let start = FINGERPRINTS_START.length;
  if (line.toString("latin1", 0, start) !== FINGERPRINTS_START) return JSON.parse(line.toString());
  const end = line.indexOf("]", start);
  const fingerprints: string[] = [];
  while (start < end) {
    const comma = line.indexOf(",", start + CHUNK_BYTES);
    const partEnd = comma === -1 ? end : Math.min(comma, end);
    for (const bucket of JSON.parse(`[${line.toString("latin1", start, partEnd)}]`)) {
      fingerprints.push(bucket);
    }
    start = partEnd + 1;
  }
  return { ...JSON.parse(FINGERPRINTS_START + line.toString("utf8", end)), fingerprints };
}

/** Returns the bare state if that is unambiguous, since programs without a client can read it. */
export function encodeInline(
  requests: SavedRequests,
  json: string,
  initialJson: string,
): string {
  const isAmbiguous = json === "null"
    ? initialJson !== "null"
    : json.includes(SNAPSHOT_KEY) && isSnapshotRecord(JSON.parse(json));
  return requests.calls.length > 0 || isAmbiguous
    ? [...encodeRecord(requests, json)].join("")
    : json;
}

export function decodeInline(snapshot: unknown, initialJson: string): SnapshotRecord {
  if (isSnapshotRecord(snapshot)) return checkFormat(snapshot);
  return { calls: [], state: snapshot === null ? JSON.parse(initialJson) : snapshot };
}

function isSnapshotRecord(snapshot: unknown): snapshot is SnapshotRecord {
  return typeof snapshot === "object" && snapshot !== null && SNAPSHOT_KEY in snapshot;
}

function checkFormat(record: SnapshotRecord): SnapshotRecord {
  const format = record[SNAPSHOT_KEY];
  if (format !== 1) {
    throw new Error(`The snapshot has format ${format}, but this client reads format 1`);
  }
  if (!Array.isArray(record.calls)) throw new Error("The snapshot has no list of calls");
  return record;
}

/** Reads the first line of a snapshot file. `length` is the offset of what follows it. */
export async function readSnapshotRecord(
  file: FileHandle,
  path: string,
): Promise<{ readonly record: SnapshotRecord; readonly length: number }> {
  const parts: Buffer[] = [];
  for await (const chunk of readChunks(file, 0)) {
    if (
      parts.length === 0 && chunk.toString("latin1", 0, SNAPSHOT_MAGIC.length) !== SNAPSHOT_MAGIC
    ) {
      break;
    }
    const end = chunk.indexOf("\n");
    parts.push(end === -1 ? chunk : chunk.subarray(0, end));
    if (end === -1) continue;
    const line = Buffer.concat(parts);
    return { record: checkFormat(decodeRecord(line)), length: line.length + 1 };
  }
  throw new Error(`${path} wasn't written by an mpcomm client`);
}

export async function* readChunks(file: FileHandle, offset: number): AsyncGenerator<Buffer> {
  for (;;) {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const { bytesRead } = await file.read(chunk, 0, CHUNK_BYTES, offset);
    if (bytesRead === 0) return;
    offset += bytesRead;
    yield chunk.subarray(0, bytesRead);
  }
}

export async function writeSnapshotFile(
  path: string,
  recordParts: Iterable<string>,
  writeState: FileStateOptions["writeSnapshot"] | null,
): Promise<void> {
  const file = await open(path, "w", 0o600);
  // Writes are chained, so that they keep their order and their errors if they aren't awaited.
  let written = Promise.resolve();
  try {
    for (const part of recordParts) await writeAll(file, part);
    await writeAll(file, "\n");
    await writeState?.((chunk) => written = written.then(() => writeAll(file, chunk)));
    await written;
  } finally {
    await file.close();
  }
}

async function writeAll(file: FileHandle, chunk: Uint8Array | string): Promise<void> {
  let bytes = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
  while (bytes.length > 0) bytes = bytes.subarray((await file.write(bytes)).bytesWritten);
}
