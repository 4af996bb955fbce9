/** The standard streams of a process. */

import { statOrNull } from "../../os/best_effort.ts";
import { tryWrite } from "../../os/nonblocking_write.ts";
import type { ByteSource } from "./line_reader.ts";
import type { ByteSink } from "./write_fully.ts";

/** Used if the terminal doesn't report its width. */
export const DEFAULT_WIDTH = 80;

export interface MaybeTerminal {
  isTerminal(): boolean;
}

/** The standard streams that a process uses. */
export interface Streams {
  readonly stdin: ByteSource & MaybeTerminal;
  /** For results. */
  readonly stdout: ByteSink & MaybeTerminal;
  /** For errors, warnings and progress. */
  readonly stderr: ByteSink & MaybeTerminal;
  /** The terminal's width; absent if unknown. */
  readonly columns?: () => number;
  /**
   * Whether stdout and stderr are the same terminal, pipe or file, so that their relative order is
   * visible; undefined if unknown.
   */
  readonly isMerged?: () => boolean | undefined;
}

export const STANDARD_STREAMS: Streams = {
  stdin: Deno.stdin,
  stdout: standardSink(Deno.stdout, 1),
  stderr: standardSink(Deno.stderr, 2),
  columns() {
    try {
      return Deno.consoleSize().columns;
    } catch {
      return DEFAULT_WIDTH; // Deno can't measure the terminal through these streams.
    }
  },
  isMerged() {
    const stdoutInfo = statDescriptor(1);
    const stderrInfo = statDescriptor(2);
    if (stdoutInfo === null || stderrInfo === null) return undefined;
    return stdoutInfo.dev === stderrInfo.dev && stdoutInfo.ino === stderrInfo.ino;
  },
};

function statDescriptor(descriptor: number): Deno.FileInfo | null {
  return statOrNull(`/dev/fd/${descriptor}`); // Windows has no /dev/fd.
}

function standardSink(stream: typeof Deno.stdout, descriptor: number): ByteSink & MaybeTerminal {
  let isFile: boolean | undefined;
  return {
    isFile: () => isFile ??= statDescriptor(descriptor)?.isFile ?? false,
    isTerminal: () => stream.isTerminal(),
    writeSync: (bytes) => stream.writeSync(bytes),
    write: (bytes) => stream.write(bytes),
    tryWrite: (bytes) => tryWrite(descriptor, bytes),
  };
}
