/** Checks that no wait was longer than the run's delays and faults explain. */

import type { PersistentHistory, Wait, WaitKind } from "../history/persistent_history.ts";
import type { PersistentViolation } from "./verdict.ts";

const AWAITED: Readonly<Record<Exclude<WaitKind, "pause">, string>> = {
  message: "the next message",
  connection: "the next attempt to connect to it",
  answer: "an answer",
  sign: "a heartbeat to arrive",
  notice: "the coordinator to close a dead connection",
};

/** Returns the worst violation, or null. */
export function checkPace({ waits = [], members }: PersistentHistory): PersistentViolation | null {
  const [worst] = waits
    .filter((wait) => excessMs(wait) > 0)
    .sort((a, b) => excessMs(b) - excessMs(a));
  if (worst === undefined) return null;
  const { what, member, at, tookMs, boundMs } = worst;
  const took = `${Math.round(tookMs)} ms`;
  const witness = what === "pause"
    ? `the coordinator tried to connect to ${members[member]} again after ${took}, but should ` +
      `wait for at least ${Math.floor(boundMs)} ms`
    : `${members[member]} waited ${took} for ${AWAITED[what]}, which takes ` +
      `${Math.ceil(boundMs)} ms at most`;
  return { property: "pace", witness, place: { message: null, processes: [member], at } };
}

/** Returns by how much a wait was too long, or a retry delay too short. */
function excessMs({ what, tookMs, boundMs }: Wait): number {
  return what === "pause" ? boundMs - tookMs : tookMs - boundMs;
}
