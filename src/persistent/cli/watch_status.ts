/**
 * What `mpcomm coordinator status --watch` does: asks again and again until it is stopped.
 *
 * @module
 */

import { oneLine } from "../../core/cli/quote.ts";
import { catchSignals } from "../../core/cli/signals.ts";
import { LivePanel, printedBy } from "../../core/cli/terminal/live_panel.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { wrapWords } from "../../core/cli/terminal/text_layout.ts";
import { pause } from "../../core/host/pause.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { CoordinatorStatus } from "../host/coordinator_news.ts";
import { reportStatus } from "./coordinator_story.ts";

/** Where the answers go. */
interface View extends Disposable {
  show(status: CoordinatorStatus): void;
  /** There was no answer this time. */
  miss(reason: string): void;
}

/** Prints a status in each interval; returns the exit code.
 *
 * @param ask Rejects in one line if there is no answer. */
export async function watchStatus(
  ask: (signal: AbortSignal) => Promise<CoordinatorStatus>,
  intervalMs: Millis,
  terminal: Terminal,
): Promise<number> {
  using signals = catchSignals({ terminal });
  const { stop } = signals;
  using view = LivePanel.fits(terminal) ? new InPlace(terminal) : new InSequence(terminal);
  while (!stop.aborted) {
    const nextAt = performance.now() + intervalMs;
    const answer = await ask(stop).catch((error: Error) => error.message);
    if (stop.aborted) break;
    if (typeof answer === "string") view.miss(answer);
    else view.show(answer);
    await terminal.room(stop);
    await pause(nextAt - performance.now(), stop);
  }
  return signals.exitCode(0);
}

/** For a terminal. While nobody answers, the last status stays. */
class InPlace implements View {
  readonly #terminal: Terminal;
  readonly #panel: LivePanel;
  #latest = "";

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    this.#panel = new LivePanel(terminal);
  }

  show(status: CoordinatorStatus): void {
    const text = printedBy((page) => reportStatus(status, page), this.#terminal);
    this.#latest = `${this.#terminal.dim(timeNow())}\n${text}`;
    this.#panel.show(this.#latest);
  }

  miss(reason: string): void {
    const { red, width } = this.#terminal;
    const lines = wrapWords(`${oneLine(reason)}; trying again`, 0, width).split("\n");
    this.#panel.show(`${lines.map((line) => red(line)).join("\n")}\n${this.#latest}`);
  }

  [Symbol.dispose](): void {
    this.#panel.leave();
  }
}

/** For pipes and programs. That nobody answers is said once. */
class InSequence implements View {
  readonly #terminal: Terminal;
  #isAway = false;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  show(status: CoordinatorStatus): void {
    if (this.#isAway) this.#terminal.notice("The coordinator answers now");
    this.#isAway = false;
    this.#terminal.result(timeNow());
    reportStatus(status, this.#terminal);
    this.#terminal.result("");
  }

  miss(reason: string): void {
    if (this.#isAway) return;
    this.#isAway = true;
    this.#terminal.event({ event: "warning", reason });
    this.#terminal.warn(`${reason}; trying again`);
  }

  [Symbol.dispose](): void {
    // Everything is printed already.
  }
}

function timeNow(): string {
  return new Date().toISOString().replace(/\.\d+/, "");
}
