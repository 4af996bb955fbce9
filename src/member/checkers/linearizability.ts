/**
 * Checks that the reads of a durable group are linearizable (Herlihy and Wing 1990), in one pass.
 *
 * No search is needed, since the order of the writes is known: `checkDurable` shows that every
 * program's state is a prefix of one sequence, which only grows. A write takes effect at its first
 * delivery, so the writes keep their real-time order. What remains is that a read sees the sequence
 * as it was at its request, or a longer one. That includes all that any earlier read has seen.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis } from "../../base/process.ts";
import type { DurableEvent } from "../history/durable_history.ts";
import type { ProcessNumber } from "../history/member_history.ts";

interface Read {
  readonly requestedAt: Millis;
  /** The length of the group's sequence at that time. */
  readonly minLength: number;
}

interface Reader {
  /** The number of messages in the program's state. */
  length: number;
  readonly reads: Read[];
  answeredCount: number;
}

export class LinearizabilityChecker {
  readonly property = "linearizability";
  readonly #readers = new Map<ProcessNumber, Reader>();
  /** The number of messages that have been delivered anywhere. */
  #length = 0;

  check(
    event: DurableEvent,
    group: { readonly processes: readonly { readonly label: string }[] },
  ): string | null {
    switch (event.event) {
      case "delivered":
        this.#length = Math.max(this.#length, ++this.#readerOf(event).length);
        return null;
      case "restored":
        this.#readerOf(event).length = event.sequence.length;
        return null;
      case "recovered":
        this.#length = event.sequence.length;
        return null;
      case "read-requested":
        this.#readerOf(event).reads.push({ requestedAt: event.at, minLength: this.#length });
        return null;
      case "readable": {
        const fault = answerReads(this.#readerOf(event), event.count);
        if (fault === null) return null;
        return `at ${formatSeconds(event.at)}, ${group.processes[event.process]!.label} ${fault}`;
      }
      default:
        return null; // The other events change no program's state.
    }
  }

  #readerOf({ process }: { readonly process: ProcessNumber }): Reader {
    return this.#readers.getOrInsertComputed(process, () => ({
      length: 0,
      reads: [],
      answeredCount: 0,
    }));
  }
}

/** The latest of the reads has to see most, so it stands for the others. */
function answerReads(reader: Reader, count: number): string | null {
  const read = reader.reads[count - 1];
  if (read === undefined) return `answered read ${count} before it was requested`;
  if (count <= reader.answeredCount) return `answered read ${count} twice`;
  reader.answeredCount = count;
  if (reader.length >= read.minLength) return null;
  return `answered read ${count} from ${reader.length} messages, but ${read.minLength} had been ` +
    `delivered when it was requested at ${formatSeconds(read.requestedAt)}`;
}
