/** Writes whole buffers, retrying short writes. */

import { blockThread, pause } from "../../os/pause.ts";

/** A destination for bytes, such as `Deno.stdout`. */
export interface ByteSink {
  /** Returns the number of bytes written, which may be fewer than given. */
  writeSync(bytes: Uint8Array): number;
  /** The asynchronous variant of `writeSync`; absent if unsupported. */
  write?(bytes: Uint8Array): Promise<number>;
  /** Writes what it can without blocking, and returns the number of bytes. Never throws. */
  tryWrite?(bytes: Uint8Array): number;
  /** Whether this is a regular file, where a write of any size stays in one piece. */
  isFile?(): boolean;
}

const RETRY_MS = 2;

/**
 * Writes all bytes before returning, so that nothing is lost if the program exits right after.
 * Blocks on a full pipe, even one that another program has made non-blocking.
 *
 * @returns False if the reader has closed the pipe.
 * @throws Any other error of the sink, such as a full disk.
 */
export function writeFully(sink: ByteSink, bytes: Uint8Array): boolean {
  let written = 0;
  while (written < bytes.length) {
    try {
      written += sink.writeSync(bytes.subarray(written));
    } catch (error) {
      if (error instanceof Deno.errors.BrokenPipe) return false;
      if (!(error instanceof Deno.errors.WouldBlock)) throw error;
      blockThread(RETRY_MS);
    }
  }
  return true;
}

/** Like {@linkcode writeFully}, but doesn't block the event loop. */
export async function writeFullyAsync(sink: ByteSink, bytes: Uint8Array): Promise<boolean> {
  if (sink.write === undefined) return writeFully(sink, bytes);
  let written = 0;
  while (written < bytes.length) {
    try {
      written += await sink.write(bytes.subarray(written));
    } catch (error) {
      if (error instanceof Deno.errors.BrokenPipe) return false;
      if (!(error instanceof Deno.errors.WouldBlock)) throw error;
      await pause(RETRY_MS);
    }
  }
  return true;
}
