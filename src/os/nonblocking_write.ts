/**
 * Writes to a file descriptor without blocking, and without setting `O_NONBLOCK`, which would
 * affect the other programs that share it. Linux has a flag for a single write: `RWF_NOWAIT` in
 * pwritev2(2). It works for sockets and, in recent kernels, for pipes, but not for terminals.
 */

import { libc } from "./libc.ts";

/** PIPE_BUF: Linux writes this many bytes to a pipe either whole or not at all. */
export const ATOMIC_WRITE_BYTES = 4096;

const RWF_NOWAIT = 8;

/** As an offset, this makes `pwritev2` write at the current position, like `write`. */
const CURRENT_POSITION = -1n;

type Writer = (descriptor: number, bytes: Uint8Array) => number;

let writer: Writer | undefined;

/**
 * Writes up to `ATOMIC_WRITE_BYTES` if that is possible without blocking, and returns the number of
 * bytes written. Returns 0 for a longer text and after any failure: the caller then makes an
 * ordinary write, which waits for the reader or reports the error.
 */
export function tryWrite(descriptor: number, bytes: Uint8Array): number {
  if (bytes.length > ATOMIC_WRITE_BYTES) return 0;
  writer ??= createWriter();
  return writer(descriptor, bytes);
}

function createWriter(): Writer {
  if (Deno.build.os !== "linux") return () => 0;
  try {
    const pwritev2 = libc("pwritev2");
    const buffer = new Uint8Array(ATOMIC_WRITE_BYTES);
    // A `struct iovec`: the buffer's address, and the length.
    const vector = BigUint64Array.of(Deno.UnsafePointer.value(Deno.UnsafePointer.of(buffer)), 0n);
    return (descriptor, bytes) => {
      buffer.set(bytes);
      vector[1] = BigInt(bytes.length);
      return Math.max(0, Number(pwritev2(descriptor, vector, 1, CURRENT_POSITION, RWF_NOWAIT)));
    };
  } catch {
    return () => 0; // The C library lacks the function, or native code isn't permitted.
  }
}
