/** Checks that no wait exceeded the bound implied by the run's delays and faults. */

import { excessMs, type PersistentHistory, type WaitKind } from "../history/persistent_history.ts";
import type { PersistentViolation } from "./verdict.ts";

const WAIT_DESCRIPTIONS: Readonly<Record<Exclude<WaitKind, "backoff">, string>> = {
  message: "the next message",
  connection: "the next attempt to connect to it",
  reply: "an answer",
  heartbeat: "a heartbeat to arrive",
  detection: "the coordinator to close a dead connection",
};

/** Returns the worst violation, or null. */
export function checkLatencyBounds(
  { waits = [], members }: PersistentHistory,
): PersistentViolation | null {
  const [worst] = waits
    .filter((wait) => excessMs(wait) > 0)
    .sort((a, b) => excessMs(b) - excessMs(a));
  if (worst === undefined) return null;
  const { kind, member, at, durationMs, boundMs } = worst;
  const duration = `${Math.round(durationMs)} ms`;
  const witness = kind === "backoff"
    ? `the coordinator tried to connect to ${
      members[member]
    } again after ${duration}, but should ` +
      `wait for at least ${Math.floor(boundMs)} ms`
    : `${members[member]} waited ${duration} for ${
      WAIT_DESCRIPTIONS[kind]
    }, which should take at most ` +
      `${Math.ceil(boundMs)} ms`;
  return { property: "pace", witness, place: { message: null, processes: [member], at } };
}
