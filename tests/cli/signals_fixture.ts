/**
 * A fixture for the signal tests. Its argument selects the behaviour: `graceful` waits for a signal
 * and stops, `stubborn` ignores the first signal, and `flood` writes until its reader is gone.
 */

import { startUp } from "../../src/app/cli/start_up.ts";
import { catchSignals } from "../../src/cli/signals.ts";
import { Terminal } from "../../src/cli/terminal/terminal.ts";

await startUp();
const [mode] = Deno.args;
const terminal = new Terminal({ command: "fixture" });
const signals = catchSignals({ terminal, onForcedExit: () => terminal.print("second") });
terminal.print("waiting");
while (mode === "flood" && !signals.stop.aborted) {
  terminal.print("x".repeat(1000));
  await new Promise((resolve) => setImmediate(resolve));
}
const waiting = setInterval(() => {}, 1000); // Signals alone don't keep a program alive.
await signals.untilStopped();
if (mode === "stubborn") {
  terminal.print("stopping");
} else {
  clearInterval(waiting);
  terminal.print(`stopped by ${signals.caught}`);
  await terminal.drain();
  Deno.exit(signals.exitCode(0));
}
