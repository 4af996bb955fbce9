/** The prompt of `mpcomm compare`: its answers, and the hint on how to see disorder. */

import { formatAddress } from "../../base/address.ts";
import { type Order, ORDERS } from "../../base/process.ts";
import { commandName } from "../../cli/terminal/session_commands.ts";
import { parseWholeNumber } from "../../cli/values/numbers.ts";
import { formatOrderList, parseOrderList } from "../../cli/values/order.ts";
import { firstFaultOption } from "../../multicast/cli/fault_options.ts";
import { commandLine, optionArgs } from "../../os/shell_quote.ts";
import type { CompareRunOptions } from "./compare_options.ts";
import { MESSAGE_COUNT_RANGE } from "./experiment_options.ts";

export const QUESTION = "Messages per peer (0 to quit):";

/**
 * On loopback, two processes disagree only if they multicast within a fraction of a millisecond of
 * each other. At the default interval that happens about once in 30 messages.
 */
const MESSAGES_FOR_DISORDER = 300;
export const MAX_INTERVAL_FOR_DISORDER_MS = 20;

/** What to run: each of the orders, with this many messages per process. */
export interface ExperimentRequest {
  readonly messages: number;
  readonly orders: readonly Order[];
}

/** Explains the answers that the prompt accepts. */
export function describeAnswers(defaultOrders: readonly Order[]): string {
  return `Type a number to run ${formatOrderList(defaultOrders)}, or add orders, as in ` +
    `'50 none,lamport'.\nOrders: ${ORDERS.join(", ")}`;
}

/**
 * Parses an answer such as `50` or `50 none,lamport`.
 *
 * @throws {RangeError | SyntaxError} explaining what is expected.
 */
export function parseAnswer(answer: string, defaultOrders: readonly Order[]): ExperimentRequest {
  if (commandName(answer) === "quit") return { messages: 0, orders: defaultOrders };
  // A space between digits doesn't end the number, so "1 000" is reported as a malformed number.
  const [count = "", ...orderWords] = answer.trim().split(/\s+(?![\d\s])/);
  if (ORDERS.some((order) => count.split(",")[0] === order)) {
    throw new SyntaxError(`type the number of messages first, as in '50 ${count}'`);
  }
  const messages = parseWholeNumber(count, MESSAGE_COUNT_RANGE);
  if (orderWords.length === 0) return { messages, orders: defaultOrders };
  return { messages, orders: parseOrderList(orderWords.join(",").replace(/,+/g, ",")) };
}

/**
 * Returns a line that says what to type to see disorder. Returns null for the prompt if no answer
 * would show disorder with these options.
 */
export function disorderHint(
  options: CompareRunOptions,
  groupSize: number,
  typedAt: "prompt" | "shell",
): string | null {
  if (typedAt === "shell") {
    const args = optionArgs({
      "--manager": options.isDefaultManager ? undefined : formatAddress(options.manager),
      "--secret-file": options.secretFile,
      "--messages": MESSAGES_FOR_DISORDER,
      "--order": "none,lamport",
    });
    const command = commandLine(["mpcomm", "compare", ...args]);
    return `To see the disorder, with two or more peers running: ${command}`;
  }
  const canShowDisorder = options.interval.maxMs <= MAX_INTERVAL_FOR_DISORDER_MS &&
    options.senders !== 1 && firstFaultOption(options) === null;
  if (!canShowDisorder) return null;
  const preparation = groupSize < 2 ? "start another peer and " : "";
  return `To see the disorder, ${preparation}type: ${MESSAGES_FOR_DISORDER} none`;
}
