/**
 * Runs `mpcomm participant ... msend --stdin`: multicasts lines on behalf of an online participant,
 * pipelined over one connection.
 */

import { Buffer } from "node:buffer";
import type { Signals } from "../../cli/signals.ts";
import { BYTE_DECODER, LineReader } from "../../cli/terminal/line_reader.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { newRequestId } from "../../persistent/host/coordinator_client.ts";
import type { Coordinators } from "../../persistent/protocol/failover.ts";
import { isOutcomeUnknown, MAX_PAYLOAD_BYTES } from "../../persistent/protocol/messages.ts";
import { RequestStream } from "../host/request_stream.ts";

const PROGRESS_INTERVAL_MS = 200;

export interface MsendOptions {
  readonly id: string;
  readonly coordinator: Coordinators;
  /** The command fails if no acknowledgement arrives within this time. */
  readonly timeoutMs: number;
  /** Encrypts the connection if the group has a secret. */
  readonly authenticator?: Authenticator | undefined;
}

/**
 * Sends the lines of stdin byte for byte, and stops at the first one that can't be sent. Returns
 * the exit code.
 */
export async function msendLines(
  { id, coordinator, timeoutMs, authenticator }: MsendOptions,
  terminal: Terminal,
  signals: Signals,
): Promise<number> {
  const tracker = new SendTracker(terminal);
  const stream = new RequestStream(coordinator, {
    timeoutMs,
    authenticator,
    onWarning: (reason) => tracker.warnAboutRetry(reason),
    onCause: (cause) => tracker.warnAboutRetry(cause),
  });
  const lines = new LineReader(terminal.input, MAX_PAYLOAD_BYTES + 2, BYTE_DECODER);
  const requestPrefix = newRequestId();
  const timer = setInterval(() => tracker.showProgress(), PROGRESS_INTERVAL_MS);
  const pendingReplies = new Set<Promise<void>>();
  let onlyLine = "";
  try {
    for (let lineNumber = 1; !tracker.hasFailed; lineNumber++) {
      const text = await lines.next(signals.stop);
      if (text === null) break;
      onlyLine = lineNumber === 1 ? text : "";
      const payload = Buffer.from(text, "latin1"); // Latin-1 recovers the exact bytes, whether or not they are UTF-8.
      if (payload.length > MAX_PAYLOAD_BYTES) {
        tracker.fail(lineNumber, `a message must not exceed ${MAX_PAYLOAD_BYTES} bytes`);
        break;
      }
      await stream.waitForCapacity();
      if (tracker.hasFailed) break;
      const request = `${requestPrefix}-${lineNumber}`;
      const pendingReply = tracker.track(
        lineNumber,
        stream.send({ type: "msend", request, id, payload }),
      );
      pendingReplies.add(pendingReply);
      void pendingReply.then(() => pendingReplies.delete(pendingReply));
    }
    await Promise.all(pendingReplies);
    if (onlyLine.includes("\r")) {
      const advice = "if it has several lines, convert it with tr '\\r' '\\n'";
      terminal.warn(`stdin is one message, since a CR alone isn't a line break; ${advice}`);
    }
  } finally {
    clearInterval(timer);
    await stream.close();
  }
  return signals.exitCode(tracker.finish());
}

/** Tracks and reports the outcomes of the lines. */
class SendTracker {
  readonly #terminal: Terminal;
  readonly #startedAt = performance.now();
  #acknowledgedCount = 0;
  /** The number of lines that were neither acknowledged nor refused. */
  #unknownCount = 0;
  #firstSeq: number | null = null;
  #lastSeq: number | null = null;
  #failure: string | null = null;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** Records that a line can't be sent. Only the first failure is reported. */
  fail(lineNumber: number, reason: string): void {
    this.#failure ??= `line ${lineNumber}: ${reason}`;
  }

  /** Awaits and records the outcome of a line. */
  async track(lineNumber: number, pendingReply: ReturnType<RequestStream["send"]>): Promise<void> {
    try {
      const reply = await pendingReply;
      if (isOutcomeUnknown(reply)) this.#unknownCount++;
      if (reply.type === "error") return this.fail(lineNumber, reply.reason);
      this.#acknowledgedCount++;
      this.#firstSeq ??= reply.seq;
      this.#lastSeq = reply.seq;
    } catch (error) {
      this.#unknownCount++;
      this.fail(lineNumber, (error as Error).message);
    }
  }

  warnAboutRetry(reason: string): void {
    if (!this.hasFailed) this.#terminal.warn(`${reason}; trying again`);
  }

  showProgress(): void {
    const seconds = (performance.now() - this.#startedAt) / 1000;
    const rate = Math.round(this.#acknowledgedCount / seconds);
    this.#terminal.progress(`${this.#acknowledgedCount} messages stored, ${rate} a second`);
  }

  /** Reports the result, and returns the exit code. */
  finish(): number {
    this.#terminal.progress("");
    const storedCount = this.#acknowledgedCount;
    const fields = { messages: storedCount, first: this.#firstSeq, last: this.#lastSeq };
    const rangeNote = storedCount === 0 ? "" : `, numbers ${this.#firstSeq} to ${this.#lastSeq}`;
    const countText = storedCount === 1 ? "1 message" : `${storedCount} messages`;
    if (this.#failure === null) {
      this.#terminal.event({ event: "ok", command: "msend", ...fields });
      this.#terminal.print(`${this.#terminal.green("ok:")} ${countText} stored${rangeNote}`);
      return 0;
    }
    const unknownNote = this.#unknownCount === 0
      ? ""
      : `; ${this.#unknownCount} more may or may not be stored`;
    const event = { event: "error", command: "msend", reason: this.#failure };
    this.#terminal.event({ ...event, ...fields, unknown: this.#unknownCount });
    this.#terminal.error(`msend: ${this.#failure} (${countText} stored${rangeNote}${unknownNote})`);
    return 1;
  }
}
