/** Runs `mpcomm log`. */

import { inputError } from "../../cli/exit_codes.ts";
import { escapeControls } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { LossMarker } from "../../persistent/protocol/log_state.ts";
import { describeRange, type Message } from "../../persistent/protocol/messages.ts";
import { describeLoss } from "../host/log_markers.ts";
import { type LogEntry, readLog, UnreadableLogError } from "../host/log_reader.ts";
import { toLossEvent, toMessageEvent } from "./participant_output.ts";

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Prints a log, with backpressure from the reader of the output. Returns the exit code. */
export async function printLog(path: string, terminal: Terminal): Promise<number> {
  const { closed } = terminal;
  const printer = new LogPrinter(terminal);
  try {
    for await (const entries of readLog(path)) {
      printer.print(entries);
      await terminal.waitForRoom(closed);
      if (closed.aborted) break;
    }
  } catch (error) {
    throw error instanceof UnreadableLogError ? inputError(error) : error;
  }
  return printer.hasSkippedLines ? 1 : 0;
}

/** Prints the same output for a rotated log as for a single file. */
class LogPrinter {
  readonly #terminal: Terminal;
  #outputBuffer = "";
  #storeId: string | null = null;
  /** The sequence number after which the next message is expected. */
  #lastSeq: number | null = null;
  #isMember = true;
  /** Whether whole lines were skipped, because they follow zero bytes. */
  hasSkippedLines = false;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  print(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      if (entry.type === "message") this.#printMessage(entry.message);
      else if (entry.type === "store") this.#handleStoreMarker(entry);
      else if (entry.type === "deregistered") this.#handleDeregistration();
      else if (entry.type === "restored" || entry.type === "deleted") this.#reportLoss(entry);
      else if (entry.type === "torn") {
        this.hasSkippedLines ||= entry.hasLinesAfterZeros;
        const description = entry.hasLinesAfterZeros
          ? "a line with zero bytes, and everything after it"
          : "an incomplete last line";
        this.#warn(`${entry.path}:${entry.line}: skipped ${description}`);
      }
    }
    this.#flush();
  }

  #printMessage(message: Message): void {
    const { seq, at, sender, payload } = message;
    this.#warnIfGap(seq - 1);
    this.#lastSeq = seq;
    if (this.#terminal.json) return this.#printEvent(toMessageEvent(message));
    const text = escapeControls(`${sender}: ${decoder.decode(payload)}`);
    this.#outputBuffer += `${seq} ${new Date(at).toISOString()} ${text}\n`;
  }

  #handleStoreMarker({ store, after, id, isHead }: LogEntry & { readonly type: "store" }): void {
    if (isHead && store === this.#storeId && after === this.#lastSeq) return;
    if (store === this.#storeId && this.#isMember) this.#warnIfGap(after);
    else if (this.#storeId !== null && store !== this.#storeId) {
      this.#warn(
        "the messages from here on are from another store, with different sequence numbers",
      );
    }
    this.#storeId = store;
    this.#lastSeq = after;
    this.#isMember = true;
    this.#printEvent({ event: "store", store, after, id });
  }

  /** Reports a loss, so that the `store` marker that follows needs no separate warning. */
  #reportLoss(loss: LossMarker): void {
    if (loss.type === "restored") {
      this.#storeId = null;
    } else if (this.#storeId !== null) {
      this.#warnIfGap(loss.first - 1);
      this.#lastSeq = loss.last;
    }
    this.#printEvent(toLossEvent(loss));
    this.#warn(describeLoss(loss));
  }

  #handleDeregistration(): void {
    if (this.#isMember) this.#printEvent({ event: "deregistered" });
    this.#isMember = false;
  }

  /** Warns of a gap if the log skips the messages from `#lastSeq + 1` to `seq`. */
  #warnIfGap(seq: number): void {
    if (this.#lastSeq === null || seq <= this.#lastSeq) return;
    this.#warn(`the log is missing ${describeRange(this.#lastSeq + 1, seq)}`);
  }

  #warn(reason: string): void {
    this.#printEvent({ event: "warning", reason });
    this.#flush();
    this.#terminal.warn(reason);
  }

  /**
   * Buffers a JSON event. Control characters are escaped, because JSON leaves some unescaped that a
   * terminal would interpret.
   */
  #printEvent(event: Readonly<Record<string, unknown>>): void {
    if (this.#terminal.json) this.#outputBuffer += `${escapeControls(JSON.stringify(event))}\n`;
  }

  #flush(): void {
    this.#terminal.write(this.#outputBuffer);
    this.#outputBuffer = "";
  }
}
