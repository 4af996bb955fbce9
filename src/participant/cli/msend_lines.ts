/**
 * Runs `mpcomm participant ... msend --stdin`: multicasts lines on behalf of an online participant,
 * pipelined over one connection.
 */

import { Buffer } from "node:buffer";
import { catchSignals } from "../../cli/signals.ts";
import { BYTE_DECODER, LineReader } from "../../cli/terminal/line_reader.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { newRequestId } from "../../persistent/host/coordinator_client.ts";
import type { Coordinators } from "../../persistent/protocol/failover.ts";
import {
  type ErrorReply,
  isOutcomeUnknown,
  MAX_PAYLOAD_BYTES,
  type Reply,
} from "../../persistent/protocol/messages.ts";
import { RequestStream } from "../host/request_stream.ts";

const PROGRESS_INTERVAL_MS = 200;
const INTERRUPTED = "interrupted";

export interface MsendOptions {
  readonly id: string;
  readonly coordinator: Coordinators;
  /** The command fails if no acknowledgement arrives within this time. */
  readonly timeoutMs: number;
  /** Encrypts the connection if the group has a secret. */
  readonly authenticator?: Authenticator | undefined;
}

/**
 * Sends the lines of stdin byte for byte, and stops at the first one that can't be sent. The stored
 * lines are a prefix of the input. Returns the exit code.
 */
export async function msendLines(
  { id, coordinator, timeoutMs, authenticator }: MsendOptions,
  terminal: Terminal,
): Promise<number> {
  const tracker = new SendTracker(terminal);
  const stream = new RequestStream(coordinator, {
    timeoutMs,
    authenticator,
    stopsAtError: true,
    onWarning: (reason) => tracker.warnAboutRetry(reason),
    onCause: (cause) => tracker.warnAboutRetry(cause),
  });
  using signals = catchSignals({
    terminal,
    onForcedExit: () => tracker.finish(INTERRUPTED, stream.inDoubtCount),
  });
  const stop = AbortSignal.any([signals.stop, tracker.failed]);
  const lines = new LineReader(terminal.input, MAX_PAYLOAD_BYTES + 2, BYTE_DECODER);
  const requestPrefix = newRequestId();
  const timer = setInterval(() => tracker.showProgress(), PROGRESS_INTERVAL_MS);
  let lastOutcome = Promise.resolve();
  let stopReason: string | null = null;
  let onlyLine = "";
  try {
    for (let lineNumber = 1;; lineNumber++) {
      await stream.waitForCapacity();
      const text = await lines.next(stop);
      stop.throwIfAborted();
      if (text === null) break;
      onlyLine = lineNumber === 1 ? text : "";
      const payload = Buffer.from(text, "latin1"); // Latin-1 recovers the exact bytes, whether or not they are UTF-8.
      if (payload.length > MAX_PAYLOAD_BYTES) {
        throw new RangeError(`a message must not exceed ${MAX_PAYLOAD_BYTES} bytes`);
      }
      const request = `${requestPrefix}-${lineNumber}`;
      lastOutcome = tracker.track(stream.send({ type: "msend", request, id, payload }));
    }
  } catch (error) {
    stopReason = stop.aborted ? INTERRUPTED : (error as Error).message;
  }
  await lastOutcome; // The outcomes come in order.
  clearInterval(timer);
  await stream.close();
  if (onlyLine.includes("\r")) {
    const advice = "if it has several lines, convert it with tr '\\r' '\\n'";
    terminal.warn(`stdin is one message, since a CR alone isn't a line break; ${advice}`);
  }
  return signals.exitCode(tracker.finish(stopReason, stream.inDoubtCount));
}

/** Tracks and reports the outcomes of the lines. */
class SendTracker {
  readonly #terminal: Terminal;
  readonly #startedAt = performance.now();
  readonly #failureController = new AbortController();
  #acknowledgedCount = 0;
  #firstSeq: number | null = null;
  #lastSeq: number | null = null;
  /** The outcome of the first line that wasn't acknowledged. */
  #failure: ErrorReply | Error | null = null;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Aborted when a line has failed. */
  get failed(): AbortSignal {
    return this.#failureController.signal;
  }

  /** Awaits and records the outcome of the next line. */
  async track(pendingReply: Promise<Reply>): Promise<void> {
    try {
      const reply = await pendingReply;
      if (reply.type === "error") return this.#fail(reply);
      this.#acknowledgedCount++;
      this.#firstSeq ??= reply.seq;
      this.#lastSeq = reply.seq;
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #fail(failure: ErrorReply | Error): void {
    this.#failure ??= failure;
    this.#failureController.abort();
  }

  warnAboutRetry(reason: string): void {
    if (this.#failure === null) this.#terminal.warn(`${reason}; trying again`);
  }

  showProgress(): void {
    const seconds = (performance.now() - this.#startedAt) / 1000;
    const rate = Math.round(this.#acknowledgedCount / seconds);
    this.#terminal.progress(`${this.#acknowledgedCount} messages stored, ${rate} a second`);
  }

  /**
   * Reports the result, and returns the exit code.
   *
   * @param stopReason Why the input wasn't read to its end, or null.
   * @param unansweredCount The number of lines that were sent, and have no reply.
   */
  finish(stopReason: string | null, unansweredCount: number): number {
    this.#terminal.progress("");
    const storedCount = this.#acknowledgedCount;
    const fields = { messages: storedCount, first: this.#firstSeq, last: this.#lastSeq };
    const rangeNote = storedCount === 0 ? "" : `, numbers ${this.#firstSeq} to ${this.#lastSeq}`;
    const countText = storedCount === 1 ? "1 message" : `${storedCount} messages`;
    const failure = this.#failure;
    const cause = failure instanceof Error ? failure.message : failure?.reason ?? stopReason;
    if (cause === null) {
      this.#terminal.event({ event: "ok", command: "msend", ...fields });
      this.#terminal.print(`${this.#terminal.green("ok:")} ${countText} stored${rangeNote}`);
      return 0;
    }
    let unknown = unansweredCount;
    // No line after a refused one is stored, even if it was sent.
    if (failure !== null && "type" in failure) {
      unknown = isOutcomeUnknown(failure) ? unknown + 1 : 0;
    }
    const unknownNote = unknown === 0 ? "" : `; ${unknown} more may or may not be stored`;
    const reason = `line ${storedCount + 1}: ${cause}`;
    const advice = describeResumption(storedCount, unknown);
    this.#terminal.event({ event: "error", command: "msend", reason, ...fields, unknown });
    this.#terminal.error(
      `msend: ${reason} (${countText} stored${rangeNote}${unknownNote})${advice}`,
    );
    return 1;
  }
}

function describeResumption(storedCount: number, unknownCount: number): string {
  if (unknownCount > 0) {
    return `; the stored lines are the first ${storedCount} to ${storedCount + unknownCount}, ` +
      "so continue after the last one that the participant logs";
  }
  return storedCount === 0
    ? ""
    : `; no later line is stored, so continue at line ${storedCount + 1}`;
}
