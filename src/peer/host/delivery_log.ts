/**
 * The replicated state of an experiment's process: the list of its deliveries, which joiners get by
 * state transfer.
 *
 * Each sender's messages are delivered in order, so the list of senders is enough: one byte per
 * delivery, or two for process numbers from 128.
 */

import { MAX_GROUP_SIZE, type ProcessId } from "../../base/process.ts";
import { DELIVER, type Journal } from "../../history/journal.ts";

/** The first process number that takes two bytes. */
const TWO_BYTE_FLAG = 0x80;

/** Encodes all deliveries in a journal. */
export function saveDeliveries(journal: Journal): Uint8Array {
  const { kind, sender } = journal.columns();
  const state = new Uint8Array(2 * kind.length);
  let at = 0;
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] !== DELIVER) continue;
    const process = sender[i]!;
    if (process >= TWO_BYTE_FLAG) state[at++] = TWO_BYTE_FLAG | (process >>> 7);
    state[at++] = process & 0x7f;
  }
  return state.slice(0, at);
}

/** Appends the deliveries that the journal is missing, and returns their count per sender. */
export function restoreDeliveries(journal: Journal, state: Uint8Array): readonly number[] {
  const { kind, sender } = journal.columns();
  const own = new Array<number>(MAX_GROUP_SIZE).fill(0);
  for (let i = 0; i < kind.length; i++) if (kind[i] === DELIVER) own[sender[i]!]!++;
  const counts = new Array<number>(MAX_GROUP_SIZE).fill(0);
  for (let at = 0; at < state.length; at++) {
    const first = state[at]!;
    const process: ProcessId = first < TWO_BYTE_FLAG
      ? first
      : (first & 0x7f) << 7 | (state[++at] ?? 0);
    if (process >= MAX_GROUP_SIZE) break; // A valid state never has such a number.
    const seq = ++counts[process]!;
    if (seq > own[process]!) journal.deliver(process, seq, NaN, NaN);
  }
  return counts.map((count, process) => Math.max(0, count - own[process]!));
}
