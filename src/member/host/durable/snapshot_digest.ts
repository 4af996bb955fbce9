/** Computes the digest of a program's snapshot, in parts so that the member stays responsive. */

import { createHash } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { describeFileError } from "../../../os/files.ts";
import type { SnapshotDigest } from "../../protocol/durable/program_feed.ts";
import type { Snapshot } from "../../protocol/replica_log.ts";
import { JsonDigest } from "../../wire/json_digest.ts";
import type { OwnDigest } from "../channel.ts";

type Hashes = Omit<SnapshotDigest, "sizeBytes">;

const PART_BYTES = 64 * 1024;

/** The clients wrap the state, together with results of calls that may differ between replicas. */
const WRAPPER_KEY = "mpcomm-snapshot";
const STATE_KEY = "state";
const WRAPPER_PREFIX = new TextEncoder().encode(`{"${WRAPPER_KEY}":`);

export async function digestInline(
  { isJson, content }: Snapshot,
  own: OwnDigest,
): Promise<SnapshotDigest> {
  const hashes = own === undefined && isJson ? await digestJson(split(content)) : digestOwn(own);
  return { ...hashes, sizeBytes: content.length };
}

/** @throws {Error} with a one-line message, if the file can't be read. */
export async function digestFile(path: string, own: OwnDigest): Promise<SnapshotDigest> {
  const info = await Deno.lstat(path).catch(() => null);
  if (!info?.isFile) throw new Error(`the program hasn't written a regular file to ${path}`);
  try {
    const hashes = own === undefined ? await digestJson(readIfWrapped(path)) : digestOwn(own);
    return { ...hashes, sizeBytes: info.size };
  } catch (cause) {
    throw new Error(`${path}: ${describeFileError(cause)}`, { cause });
  }
}

/** Hashing bounds the size of heartbeats. */
function digestOwn(own: OwnDigest): Hashes {
  if (typeof own !== "string") return { value: null };
  return { value: `own:${createHash("sha256").update(own).digest("hex").slice(0, 16)}` };
}

async function digestJson(parts: AsyncIterable<Uint8Array>): Promise<Hashes> {
  const digest = new JsonDigest([WRAPPER_KEY, STATE_KEY]);
  for await (const part of parts) {
    digest.push(part);
    if (digest.value !== null) break;
  }
  digest.end();
  const state = digest.fields.has(WRAPPER_KEY) ? digest.fields.get(STATE_KEY) : digest.value;
  if (!state) return { value: null };
  return { value: `json:${state.ordered}`, unordered: state.unordered, form: digest.form };
}

async function* split(content: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < content.length; offset += PART_BYTES) {
    if (offset > 0) await setImmediate();
    yield content.subarray(offset, offset + PART_BYTES);
  }
}

/** Yields nothing for a file in the program's own format. */
async function* readIfWrapped(path: string): AsyncGenerator<Uint8Array> {
  using file = await Deno.open(path);
  const buffer = new Uint8Array(PART_BYTES);
  let count = await file.read(buffer);
  if (!WRAPPER_PREFIX.every((byte, i) => buffer[i] === byte)) return;
  for (; count !== null; count = await file.read(buffer)) yield buffer.subarray(0, count);
}
