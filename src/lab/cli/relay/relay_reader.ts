/**
 * The lab's end of a relay: handles the output, messages and files that a remote comparison server
 * sends.
 */

import { TerminalSanitizer } from "../../../cli/quote.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { type Frame, FrameDecoder } from "../../../net/relay_frames.ts";
import type { OutputCompleteness } from "../../host/lab_processes.ts";
import type { ReceivedFiles } from "./received_files.ts";

/** The destinations of the relayed data. */
export interface RelayTargets {
  readonly terminal: Terminal;
  readonly files: ReceivedFiles;
  /** Called when the peers may be started. */
  readonly onStartSignal: () => void;
  /** Called when the live page is being served. */
  readonly onLive: () => Promise<void>;
}

/**
 * Reads a relay stream to its end.
 *
 * @param onActivity Called whenever data arrives.
 * @throws {Error} with a one-line message, if the data isn't in the relay format.
 */
export async function readRelay(
  stream: ReadableStream<Uint8Array>,
  targets: RelayTargets,
  onActivity: () => void,
): Promise<OutputCompleteness> {
  const decoder = new FrameDecoder();
  const reader = new RelayReader(targets);
  let completeness: OutputCompleteness = "nothing";
  for await (const bytes of stream) {
    onActivity();
    for (const frame of decoder.push(bytes)) {
      completeness = "all";
      await reader.handleFrame(frame);
    }
  }
  return decoder.isAtBoundary ? completeness : "partial";
}

class RelayReader {
  readonly #targets: RelayTargets;
  readonly #sanitizers = { stdout: new TerminalSanitizer(), stderr: new TerminalSanitizer() };

  constructor(targets: RelayTargets) {
    this.#targets = targets;
  }

  async handleFrame({ kind, bytes }: Frame): Promise<void> {
    switch (kind) {
      case "stdout":
      case "stderr":
        return await this.#targets.terminal.relay(kind, this.#sanitizers[kind].push(bytes));
      case "data":
        return this.#targets.files.append(bytes);
      case "message":
        return await this.#handleMessage(parseMessage(bytes));
    }
  }

  async #handleMessage({ type, name }: Readonly<Record<string, unknown>>): Promise<void> {
    const { files, onStartSignal, onLive } = this.#targets;
    // `ring` is the relay format's name for the start signal.
    if (type === "ring") onStartSignal();
    else if (type === "live") await onLive();
    else if (type === "file") await files.startFile(String(name));
    else if (type === "end") await files.finishFile();
  }
}

function parseMessage(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    const message = JSON.parse(new TextDecoder().decode(bytes));
    if (typeof message === "object" && message !== null) return message;
  } catch {
    // Not JSON: fall through to the error below.
  }
  throw new TypeError("Received something that isn't a message");
}
