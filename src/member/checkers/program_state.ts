/** Checks what a durable member does with its program's state: at a stop, and when it is wrong. */

import type { DurableEvent } from "../history/durable_history.ts";
import type { ProcessNumber } from "../history/member_history.ts";

interface Labels {
  readonly processes: readonly { readonly label: string }[];
}

/** A stop stores all that the program has applied. It may only warn if the program is at fault. */
export class FinalSnapshotChecker {
  readonly property = "clean-leave";

  check(event: DurableEvent, { processes }: Labels): string | null {
    if (event.event !== "left-unsaved" || (event.isWarned && event.isProgramAtFault)) return null;
    return `${processes[event.process]!.label} left without a snapshot of its last ` +
      `${event.count} messages`;
  }
}

/** A replica isn't ready if, and only if, its values differ from those of a majority. */
export class OutvotedChecker {
  readonly property = "readiness";
  readonly #outvoted = new Set<ProcessNumber>();

  check(event: DurableEvent, { processes }: Labels): string | null {
    if (event.event === "outvoted") {
      const { label } = processes[event.process]!;
      this.#outvoted.add(event.process);
      if (!event.isWrong) return `${label} stopped being ready, although its values are right`;
      return event.isReady ? `${label} is ready, although a majority has other values` : null;
    }
    if (event.event === "no-longer-outvoted") this.#outvoted.delete(event.process);
    if (event.event !== "ready" || !this.#outvoted.has(event.process)) return null;
    return `${processes[event.process]!.label} became ready, although a majority has other values`;
  }
}
