/** Runs `mpcomm coordinator status --watch`, which polls until it is stopped. */

import type { Millis } from "../../base/process.ts";
import { oneLine } from "../../cli/quote.ts";
import { catchSignals } from "../../cli/signals.ts";
import { captureOutput, LivePanel } from "../../cli/terminal/live_panel.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { wrapWords } from "../../cli/terminal/text_layout.ts";
import { pause } from "../../os/pause.ts";
import type { CoordinatorStatus } from "../../persistent/wire/persistent_messages.ts";
import { reportStatus } from "./coordinator_output.ts";

interface StatusView extends Disposable {
  show(status: CoordinatorStatus): void;
  /** Reports that a poll got no reply. */
  showFailure(reason: string): void;
}

/**
 * Prints the status once per interval, and returns the exit code.
 *
 * @param fetchStatus Rejects with a one-line message if there is no reply.
 */
export async function watchStatus(
  fetchStatus: (signal: AbortSignal) => Promise<CoordinatorStatus>,
  intervalMs: Millis,
  terminal: Terminal,
): Promise<number> {
  using signals = catchSignals({ terminal });
  const { stop } = signals;
  using view = LivePanel.isSupported(terminal)
    ? new LiveView(terminal)
    : new AppendingView(terminal);
  while (!stop.aborted) {
    const nextPollAt = performance.now() + intervalMs;
    const statusOrError = await fetchStatus(stop).catch((error: Error) => error.message);
    if (stop.aborted) break;
    if (typeof statusOrError === "string") view.showFailure(statusOrError);
    else view.show(statusOrError);
    await terminal.waitForRoom(stop);
    await pause(nextPollAt - performance.now(), stop);
  }
  return signals.exitCode(0);
}

/** Redraws the status on a terminal. The last status stays visible while no coordinator replies. */
class LiveView implements StatusView {
  readonly #terminal: Terminal;
  readonly #panel: LivePanel;
  #latestStatusText = "";

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    this.#panel = new LivePanel(terminal);
  }

  show(status: CoordinatorStatus): void {
    const text = captureOutput(
      (capturingTerminal) => reportStatus(status, capturingTerminal),
      this.#terminal,
    );
    this.#latestStatusText = `${this.#terminal.dim(formatCurrentTime())}\n${text}`;
    this.#panel.show(this.#latestStatusText);
  }

  showFailure(reason: string): void {
    const { red, width } = this.#terminal;
    const lines = wrapWords(`${oneLine(reason)}; trying again`, 0, width).split("\n");
    this.#panel.show(`${lines.map((line) => red(line)).join("\n")}\n${this.#latestStatusText}`);
  }

  [Symbol.dispose](): void {
    this.#panel.close();
  }
}

/** Appends each status, for pipes and programs. An outage is reported once. */
class AppendingView implements StatusView {
  readonly #terminal: Terminal;
  #isUnreachable = false;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  show(status: CoordinatorStatus): void {
    if (this.#isUnreachable) this.#terminal.notice("The coordinator is responding now");
    this.#isUnreachable = false;
    this.#terminal.result(formatCurrentTime());
    reportStatus(status, this.#terminal);
    this.#terminal.result("");
  }

  showFailure(reason: string): void {
    if (this.#isUnreachable) return;
    this.#isUnreachable = true;
    this.#terminal.event({ event: "warning", reason });
    this.#terminal.warn(`${reason}; trying again`);
  }

  [Symbol.dispose](): void {
    // Nothing to clean up.
  }
}

function formatCurrentTime(): string {
  return new Date().toISOString().replace(/\.\d+/, "");
}
