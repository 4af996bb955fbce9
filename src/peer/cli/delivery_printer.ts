/** Prints a peer's deliveries, no faster than a person can follow. */

import { formatInteger } from "../../base/plural.ts";
import type { Millis } from "../../base/process.ts";
import { escapeControls } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { formatTime } from "../../multicast/cli/trace_option.ts";
import type { Delivery } from "../host/group_host.ts";

/** The token bucket's size. All peers print a run's first deliveries, so they can be compared. */
const BURST_LINES = 60;

const LINES_PER_SECOND = 5;

/** Prints the deliveries of one run. */
export class DeliveryPrinter {
  readonly #terminal: Terminal;
  #tokens = BURST_LINES;
  #refilledAt: Millis = 0;
  #deliveredCount = 0;
  #hasSkipped = false;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  print({ sender, senderName, seq, stamp, at }: Delivery): void {
    this.#deliveredCount++;
    if (!this.#takeToken(at)) return this.#explainSkipping();
    const name = senderName === undefined ? "" : ` (${escapeControls(senderName)})`;
    const timestamp = stamp === undefined ? "" : `, timestamp ${stamp}`;
    this.#terminal.print(
      `${this.#terminal.dim(formatTime(new Date(at)))}  ` +
        `delivery ${formatInteger(this.#deliveredCount)}: ` +
        `message ${seq} from process ${sender}${name}${timestamp}`,
    );
  }

  #takeToken(now: Millis): boolean {
    const refill = Math.max(0, now - this.#refilledAt) * LINES_PER_SECOND / 1000;
    this.#tokens = Math.min(BURST_LINES, this.#tokens + refill);
    this.#refilledAt = now;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }

  #explainSkipping(): void {
    if (this.#hasSkipped) return;
    this.#hasSkipped = true;
    this.#terminal.print(
      `From here on, only ${LINES_PER_SECOND} deliveries a second are shown; --trace shows all`,
    );
  }
}
