/**
 * What `mpcomm participant ... msend --stdin` does: multicasts lines in the name of a participant
 * that is online, many at a time over one connection.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Door } from "../../core/host/door.ts";
import type { Coordinators } from "../host/coordinator_choice.ts";
import { newRequestId } from "../host/coordinator_client.ts";
import { MAX_TEXT_BYTES } from "../protocol/messages.ts";
import { RequestStream } from "../host/request_stream.ts";
import { BYTE_DECODER, LineReader } from "../../core/cli/terminal/line_reader.ts";
import type { Signals } from "../../core/cli/signals.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";

/** How often progress is shown, in milliseconds. */
const PROGRESS_MS = 200;

/** Who sends, and to where. */
export interface MsendOptions {
  readonly id: string;
  readonly coordinator: Coordinators;
  /** Give up after this time without an acknowledgement, in milliseconds. */
  readonly patienceMs: number;
  /** Seals what is sent, if the group is closed. */
  readonly door?: Door | undefined;
}

/** Sends all lines of stdin, byte for byte, up to the first that can't be sent; returns the exit code. */
export async function msendLines(
  { id, coordinator, patienceMs, door }: MsendOptions,
  terminal: Terminal,
  signals: Signals,
): Promise<number> {
  const sending = new Sending(terminal);
  const stream = new RequestStream(coordinator, {
    patienceMs,
    door,
    onTrouble: (reason) => sending.warnOfRetry(reason),
    onCause: (cause) => sending.warnOfRetry(cause),
  });
  const lines = new LineReader(terminal.input, MAX_TEXT_BYTES + 2, BYTE_DECODER);
  const prefix = newRequestId();
  const timer = setInterval(() => sending.showProgress(), PROGRESS_MS);
  const answers = new Set<Promise<void>>();
  let only = "";
  try {
    for (let number = 1; !sending.isOver; number++) {
      const text = await lines.next(signals.stop);
      if (text === null) break;
      only = number === 1 ? text : "";
      const payload = Buffer.from(text, "latin1"); // The bytes that were read, UTF-8 or not.
      if (payload.length > MAX_TEXT_BYTES) {
        sending.fail(number, `a message has at most ${MAX_TEXT_BYTES} bytes`);
        break;
      }
      await stream.untilRoom();
      if (sending.isOver) break;
      const request = `${prefix}-${number}`;
      const answer = sending.hear(number, stream.send({ type: "msend", request, id, payload }));
      answers.add(answer);
      void answer.then(() => answers.delete(answer));
    }
    await Promise.all(answers);
    if (only.includes("\r")) {
      const advice = "if it has several lines, convert it with tr '\\r' '\\n'";
      terminal.warn(`stdin is one message, since a CR alone ends no line; ${advice}`);
    }
  } finally {
    clearInterval(timer);
    await stream.close();
  }
  return signals.exitCode(sending.conclude());
}

/** The progress, and what became of the lines. */
class Sending {
  readonly #terminal: Terminal;
  readonly #startedAt = performance.now();
  #acknowledged = 0;
  /** Neither acknowledged nor refused. */
  #unknown = 0;
  #first: number | null = null;
  #last: number | null = null;
  #failure: string | null = null;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Whether something went wrong. */
  get isOver(): boolean {
    return this.#failure !== null;
  }

  /** Notes that a line can't be sent. Only the first failure is reported. */
  fail(line: number, reason: string): void {
    this.#failure ??= `line ${line}: ${reason}`;
  }

  /** Awaits what becomes of a line. */
  async hear(line: number, answer: ReturnType<RequestStream["send"]>): Promise<void> {
    try {
      const reply = await answer;
      if (reply.type === "error") return this.fail(line, reply.reason);
      this.#acknowledged++;
      this.#first ??= reply.seq;
      this.#last = reply.seq;
    } catch (error) {
      this.#unknown++;
      this.fail(line, (error as Error).message);
    }
  }

  warnOfRetry(reason: string): void {
    if (!this.isOver) this.#terminal.warn(`${reason}; trying again`);
  }

  showProgress(): void {
    const seconds = (performance.now() - this.#startedAt) / 1000;
    const rate = Math.round(this.#acknowledged / seconds);
    this.#terminal.progress(`${this.#acknowledged} messages stored, ${rate} a second`);
  }

  /** Reports the outcome; returns the exit code. */
  conclude(): number {
    this.#terminal.progress("");
    const messages = this.#acknowledged;
    const facts = { messages, first: this.#first, last: this.#last };
    const numbers = messages === 0 ? "" : `, numbers ${this.#first} to ${this.#last}`;
    const count = messages === 1 ? "1 message" : `${messages} messages`;
    if (this.#failure === null) {
      this.#terminal.event({ event: "ok", command: "msend", ...facts });
      this.#terminal.say(`${this.#terminal.green("ok:")} ${count} stored${numbers}`);
      return 0;
    }
    const unknown = this.#unknown === 0 ? "" : `; ${this.#unknown} more may or may not be stored`;
    const event = { event: "error", command: "msend", reason: this.#failure };
    this.#terminal.event({ ...event, ...facts, unknown: this.#unknown });
    this.#terminal.error(`msend: ${this.#failure} (${count} stored${numbers}${unknown})`);
    return 1;
  }
}
