/** Takes a self-extracting file apart without running it, by what its head says. */

import assert from "node:assert/strict";
import type { Buffer } from "node:buffer";
import { constants, gunzipSync } from "node:zlib";

/** So much of a stream holds what comes before a part, and where it begins. */
const BEGINNING_BYTES = 1 << 16;

/** A part of a self-extracting file. */
export interface Part {
  /** The gzip stream that it is in. */
  readonly stream: Uint8Array;
  /** How many bytes of what is in the stream come before it, and how many it has. */
  readonly skipBytes: number;
  readonly sizeBytes: number;
  /** The hash under which it is unpacked. */
  readonly hash: string;
}

/** A self-extracting file. */
export interface SelfExtracted {
  readonly head: string;
  readonly program: Part;
  readonly runtime: Part;
}

/** What a part is unpacked to. Fails if the stream hasn't so much. */
export function contentOf({ stream, skipBytes, sizeBytes }: Part): Buffer {
  const content = gunzipSync(stream).subarray(skipBytes, skipBytes + sizeBytes);
  assert.equal(content.length, sizeBytes);
  return content;
}

/**
 * The first 32 bytes of what a part is unpacked to, and what the archive that it lies in says of its
 * name and its size: without the hundred megabytes behind them.
 */
export function beginningOf({ stream, skipBytes }: Part) {
  // An archive has a header of 512 bytes in front of each file.
  const options = { finishFlush: constants.Z_SYNC_FLUSH };
  const begun = gunzipSync(stream.subarray(0, BEGINNING_BYTES), options);
  const header = begun.subarray(skipBytes - 512, skipBytes);
  return {
    name: header.subarray(0, 100).toString().replace(/\0.*$/s, ""),
    sizeBytes: Number.parseInt(header.subarray(124, 136).toString(), 8),
    hex: begun.subarray(skipBytes, skipBytes + 32).toString("hex"),
  };
}

/** Takes `file` apart. Fails if the parts aren't all that there is in it. */
export function takeApart(file: Uint8Array): SelfExtracted {
  const headLength = file.findIndex((byte) => byte === 0x1f); // The first gzip stream begins.
  const head = new TextDecoder().decode(file.subarray(0, headLength));
  const part = (name: string, target: string): Part => {
    const hash = head.match(new RegExp(`^mpcomm_${name}=([0-9a-f]{32})/`, "m"))![1]!;
    const call = new RegExp(`^  mpcomm_part "${RegExp.escape(target)}" (.*)$`, "m");
    const [from, length, size, begin] = head.match(call)![1]!.split(" ").map(Number);
    const stream = file.subarray(from! - 1, from! - 1 + length!);
    return { stream, hash, skipBytes: begin! - 1, sizeBytes: size! };
  };
  const parts = {
    program: part("program", "$modules"),
    runtime: part("runtime", "$1/$mpcomm_runtime"),
  };
  const length = headLength + parts.program.stream.length + parts.runtime.stream.length;
  assert.equal(file.length, length);
  return { head, ...parts };
}
