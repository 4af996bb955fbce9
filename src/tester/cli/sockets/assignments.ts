/** The built-in scenarios. Each is a file in `assignments`, and none has code of its own. */

import { EXIT_SUCCESS } from "../../../cli/exit_codes.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { formatFlags, type TestOptions } from "../test_options.ts";
import chat from "./assignments/chat.json5" with { type: "text" };
import gossip from "./assignments/gossip.json5" with { type: "text" };
import multicast from "./assignments/multicast.json5" with { type: "text" };
import persistent from "./assignments/persistent.json5" with { type: "text" };
import randomGossip from "./assignments/random_gossip.json5" with { type: "text" };
import tokenring from "./assignments/tokenring.json5" with { type: "text" };

export const ASSIGNMENT_SCENARIOS = {
  multicast,
  chat,
  persistent,
  tokenring,
  gossip,
  "random-gossip": randomGossip,
} as const;

/** Runs `--print-scenario`, and returns the exit code. */
export function printScenario(options: TestOptions, terminal: Terminal): number {
  const { assignment, ...others } = options;
  const text = ASSIGNMENT_SCENARIOS[assignment!];
  if (formatFlags(others).length > 0) {
    terminal.warn(
      "the other options aren't part of this scenario: pass them again with --scenario",
    );
  }
  if (terminal.json) terminal.event({ event: "scenario", assignment, text });
  else terminal.result(text.trimEnd(), { isVerbatim: true });
  return EXIT_SUCCESS;
}
