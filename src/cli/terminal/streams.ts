/** The standard streams of a process. */

import type { ByteSource } from "./line_reader.ts";
import type { ByteSink } from "./write_fully.ts";

/** Used if the terminal doesn't report its width. */
export const DEFAULT_WIDTH = 80;

export interface MaybeTerminal {
  isTerminal(): boolean;
}

/**
 * A process's standard streams: its own by default, or those of the lab that started it from
 * another machine.
 */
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
  stdout: Deno.stdout,
  stderr: Deno.stderr,
  columns() {
    try {
      return Deno.consoleSize().columns;
    } catch {
      return DEFAULT_WIDTH; // Deno can't measure the terminal through these streams.
    }
  },
  isMerged() {
    try {
      const out = Deno.statSync("/dev/fd/1");
      const err = Deno.statSync("/dev/fd/2");
      return out.dev === err.dev && out.ino === err.ino;
    } catch {
      return undefined; // Windows has no /dev/fd.
    }
  },
};
