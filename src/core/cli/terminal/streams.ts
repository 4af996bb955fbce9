/**
 * The standard streams of a process.
 *
 * @module
 */

import type { ByteSource } from "./line_reader.ts";
import type { ByteSink } from "./write_fully.ts";

/** Columns of a terminal that doesn't tell how many it has. */
export const WIDTH_DEFAULT = 80;

/** A standard stream, which may be a terminal. */
export interface MaybeTerminal {
  /** Whether a person sees or types it. */
  isTerminal(): boolean;
}

/** The streams of a process; the default ones are its own, or those of the lab that started it on
 * another machine. */
export interface Streams {
  /** Where answers come from. */
  readonly stdin: ByteSource & MaybeTerminal;
  /** Where results go. */
  readonly stdout: ByteSink & MaybeTerminal;
  /** Where errors, warnings and progress go. */
  readonly stderr: ByteSink & MaybeTerminal;
  /** The terminal's width; absent if unknown. */
  readonly columns?: () => number;
  /** Whether stdout and stderr are the same terminal, pipe or file, where their sequence shows;
   * undefined if that is unknown. */
  readonly isMerged?: () => boolean | undefined;
}

/** The process's own streams. */
export const OWN_STREAMS: Streams = {
  stdin: Deno.stdin,
  stdout: Deno.stdout,
  stderr: Deno.stderr,
  columns() {
    try {
      return Deno.consoleSize().columns;
    } catch {
      return WIDTH_DEFAULT; // Only another stream is a terminal, which Deno doesn't measure.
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
