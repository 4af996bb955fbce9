/**
 * The view of a comparison server whose lab is on another machine. The server's output goes to
 * files, which the lab follows, so it is formatted for the lab's terminal.
 */

import { STANDARD_STREAMS, type Streams } from "./terminal/streams.ts";

/** A remote lab sets this variable to its {@linkcode LabTerminal}, as JSON. */
export const LAB_TERMINAL_VARIABLE = "MPCOMM_LAB_TERMINAL";

/** The properties of the lab's terminal. */
export interface LabTerminal {
  /** Whether the lab's stdout is a terminal. */
  readonly stdout: boolean;
  /** Whether the lab's stderr is a terminal. */
  readonly stderr: boolean;
  readonly columns: number;
}

/** The server's signals to the lab: control characters on its stderr, which no text contains. */
export const LAB_SIGNALS = {
  /** The live page is being served. */
  serving: 1,
  /** The lab may start the peers. */
  start: 2,
  /** The logs and the report are complete, although the server keeps running. */
  saved: 3,
  /** The next order has ended, and its logs are complete. */
  orderEnded: 4,
} as const;

export type LabSignal = keyof typeof LAB_SIGNALS;

/** Whether a lab on another machine started this process. */
export function hasRemoteLab(): boolean {
  return readLabTerminal() !== null;
}

let labStreams: Streams | undefined;

/**
 * Returns standard streams that pose as the remote lab's, or null if there is no such lab. It is
 * always the same object, because each has its own output queue, and only one is drained on exit.
 */
export function remoteLabStreams(): Streams | null {
  const labTerminal = readLabTerminal();
  if (labTerminal === null) return null;
  return labStreams ??= {
    ...STANDARD_STREAMS,
    stdout: { ...STANDARD_STREAMS.stdout, isTerminal: () => labTerminal.stdout },
    stderr: { ...STANDARD_STREAMS.stderr, isTerminal: () => labTerminal.stderr },
    columns: () => labTerminal.columns,
  };
}

function readLabTerminal(): LabTerminal | null {
  const text = Deno.env.get(LAB_TERMINAL_VARIABLE);
  if (text === undefined) return null;
  try {
    const { stdout, stderr, columns } = JSON.parse(text);
    return { stdout: stdout === true, stderr: stderr === true, columns: Number(columns) };
  } catch {
    return null; // The value didn't come from a lab.
  }
}
