/** The lessons' application: a replicated account, whose two operations don't commute. */

import type { Chip } from "./run_state.ts";

const OPENING_BALANCE = 1000;

export const DEPOSIT = "deposit 100";
export const INTEREST = "add 10 %";

const OPERATIONS: ReadonlyMap<string, (balance: number) => number> = new Map([
  [DEPOSIT, (balance: number) => balance + 100],
  [INTEREST, (balance: number) => balance + balance / 10],
]);

export function isOperation(message: string): boolean {
  return OPERATIONS.has(message);
}

/** Applies a delivery log to the account. Messages that aren't operations have no effect. */
export function computeBalance(log: readonly Chip[]): number {
  let balance = OPENING_BALANCE;
  for (const { text } of log) balance = OPERATIONS.get(text)?.(balance) ?? balance;
  return balance;
}
