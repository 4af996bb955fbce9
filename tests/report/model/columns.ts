/** Events for tests, written by hand or generated at random. */

import type { Random } from "../../../src/base/random.ts";
import { DELIVER, MULTICAST, RECEIVE } from "../../../src/history/journal.ts";
import type { EventColumns } from "../../../src/report/event_columns.ts";

/**
 * Parses events in short form. "m0:1@0", "r0:1@2" and "d0:1@2" are process 0's multicast of its
 * first message, and process 2's receipt and delivery of it. A number after a space is the time in
 * milliseconds.
 */
export function columnsOf(...events: readonly string[]): EventColumns {
  const read = events.map((event) => {
    const [, kind, sender, seq, process, at] = /^([mrd])(\d+):(\d+)@(\d+)(?: (\d+))?$/.exec(event)!;
    return { kind: "mrd".indexOf(kind!), sender, seq, process, at };
  });
  return {
    kind: Uint8Array.from(read, ({ kind }) => kind),
    process: Uint32Array.from(read, ({ process }) => Number(process)),
    sender: Uint32Array.from(read, ({ sender }) => Number(sender)),
    seq: Uint32Array.from(read, ({ seq }) => Number(seq)),
    time: Float64Array.from(read, () => NaN),
    at: Float64Array.from(read, ({ at }) => Number(at ?? NaN)),
  };
}

/**
 * Generates a causally consistent run, in which some receipts are duplicated or missing, and some
 * messages are never delivered.
 */
export function randomColumns(random: Random, processes: number, events: number): EventColumns {
  const written: string[] = [];
  const sent = Array.from({ length: processes }, () => 0);
  const underway: { kind: string; message: string; to: number }[] = [];
  for (let i = 0; written.length < events; i++) {
    if (underway.length === 0 || random.chance(0.3)) {
      const sender = random.below(processes);
      const message = `${sender}:${++sent[sender]!}`;
      written.push(`m${message}@${sender} ${i}`);
      for (let to = 0; to < processes; to++) {
        if (to === sender || random.chance(0.2)) underway.push({ kind: "d", message, to });
        else underway.push({ kind: "r", message, to });
      }
      continue;
    }
    const [{ kind, message, to }] = underway.splice(random.below(underway.length), 1) as [
      typeof underway[number],
    ];
    written.push(`${kind}${message}@${to} ${i}`);
    if (kind === "r" && random.chance(0.9)) underway.push({ kind: "d", message, to });
    if (kind === "r" && random.chance(0.1)) underway.push({ kind: "r", message, to });
  }
  return columnsOf(...written);
}

/** Formats an event in the notation of {@linkcode columnsOf}, without its time. */
export function eventName({ kind, sender, seq, process }: EventColumns, event: number): string {
  const letter = { [MULTICAST]: "m", [RECEIVE]: "r", [DELIVER]: "d" }[kind[event]!];
  return `${letter}${sender[event]}:${seq[event]}@${process[event]}`;
}
