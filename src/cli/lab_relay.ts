/**
 * The sending end of the relay between a lab and its comparison server on another host. The
 * server's output, control messages and files all travel to the lab as frames on its stdout.
 */

import { encodeFrames, type FrameKind } from "../net/relay_frames.ts";
import type { Streams } from "./terminal/streams.ts";
import { writeFully } from "./terminal/write_fully.ts";

/** A lab sets this variable to enable the relay. Its value describes the lab's terminal. */
export const RELAY_VARIABLE = "MPCOMM_RELAY";

/** The properties of the lab's terminal. */
export interface LabTerminal {
  /** Whether the lab's stdout is a terminal. */
  readonly stdout: boolean;
  /** Whether the lab's stderr is a terminal. */
  readonly stderr: boolean;
  readonly columns: number;
}

/** Control messages to the lab. */
export type RelayMessage =
  /** Tells the lab that it may start the processes. The value "ring" is part of the wire format. */
  | { readonly type: "ring" }
  /** The live page is being served. */
  | { readonly type: "live" }
  /** The following data frames are a file: the report, or a log. */
  | { readonly type: "file"; readonly name: string }
  /** The file is complete. */
  | { readonly type: "end" };

/** The file name under which the report is sent. */
export const REPORT_FILE_NAME = "report";

/** Formats the value of {@linkcode RELAY_VARIABLE}. */
export function formatLabTerminal(terminal: LabTerminal): string {
  return JSON.stringify(terminal);
}

/** Whether this process sends its output to a lab on another machine. */
export function isRelayed(): boolean {
  return readLabTerminal() !== null;
}

/** Returns streams that are relayed to the lab, or null if the relay isn't enabled. */
export function relayedStreams(): Streams | null {
  const labTerminal = readLabTerminal();
  if (labTerminal === null) return null;
  const createSink = (kind: "stdout" | "stderr") => ({
    isTerminal: () => labTerminal[kind],
    writeSync: (bytes: Uint8Array) => {
      sendFrames(kind, bytes);
      return bytes.length;
    },
  });
  return {
    stdin: { isTerminal: () => false, read: (buffer) => Deno.stdin.read(buffer) },
    stdout: createSink("stdout"),
    stderr: createSink("stderr"),
    columns: () => labTerminal.columns,
  };
}

export function sendToLab(message: RelayMessage): void {
  sendFrames("message", new TextEncoder().encode(JSON.stringify(message)));
}

export function sendReportToLab(html: string): void {
  sendToLab({ type: "file", name: REPORT_FILE_NAME });
  sendFrames("data", new TextEncoder().encode(html));
  sendToLab({ type: "end" });
}

/**
 * Sends a folder's files to the lab, which stores them in a folder called `name`. `lastFile` is
 * sent last.
 */
export async function sendFolderToLab(
  folder: string,
  name: string,
  lastFile: string,
): Promise<void> {
  const fileNames = Array.from(Deno.readDirSync(folder)).filter(({ isFile }) => isFile)
    .map((entry) => entry.name).filter((file) => file !== lastFile);
  for (const fileName of [...fileNames.toSorted(), lastFile]) {
    sendToLab({ type: "file", name: `${name}/${fileName}` });
    using file = await Deno.open(`${folder}/${fileName}`);
    for await (const bytes of file.readable) sendFrames("data", bytes);
    sendToLab({ type: "end" });
  }
}

/** @throws {Deno.errors.BrokenPipe} if the lab has closed the pipe. */
function sendFrames(kind: FrameKind, bytes: Uint8Array): void {
  if (bytes.length === 0) return;
  if (!writeFully(Deno.stdout, encodeFrames(kind, bytes))) throw new Deno.errors.BrokenPipe();
}

function readLabTerminal(): LabTerminal | null {
  const text = Deno.env.get(RELAY_VARIABLE);
  if (text === undefined) return null;
  try {
    const { stdout, stderr, columns } = JSON.parse(text);
    return { stdout: stdout === true, stderr: stderr === true, columns: Number(columns) };
  } catch {
    return null; // The value didn't come from a lab.
  }
}
