/** The state files of one simulated machine. As in the default folder, each list has its path. */

import {
  DurableState,
  type StateDisk,
  type StoppedMachineReport,
} from "../protocol/durable_state.ts";
import type { StateOwner, VoteFileContents } from "../protocol/state_file.ts";
import { mergeStateFolder } from "../protocol/state_inheritance.ts";

export class SimulatedStateFolder {
  readonly #files = new Map<string, VoteFileContents>();
  readonly #uptimeSeconds: () => number;
  /** Whether removing a file fails, so that later processes have several files to merge. */
  failsToRemove = false;

  constructor(uptimeSeconds: () => number) {
    this.#uptimeSeconds = uptimeSeconds;
  }

  /** Returns the state of a new process. */
  open(owner: StateOwner): DurableState {
    const path = `${owner.list}-${owner.node}`;
    const siblings = this.#files.entries().filter(([otherPath]) => otherPath !== path);
    const inherited = mergeStateFolder(owner, this.#files.get(path) ?? null, siblings);
    const state = new DurableState(owner, inherited, this.#diskAt(path));
    state.recordStart();
    if (this.failsToRemove) return state;
    for (const replacedPath of inherited.replacedPaths) this.#files.delete(replacedPath);
    return state;
  }

  /** Lets another node switch the files to its list. No process may be using them. */
  switchTo(state: DurableState): StoppedMachineReport[] {
    return [...this.#files].flatMap(([path, file]) =>
      state.switchFile(path, file, this.#diskAt(path)) ?? []
    );
  }

  erase(): void {
    this.#files.clear();
  }

  #diskAt(path: string): StateDisk {
    return {
      write: (contents) => void this.#files.set(path, contents),
      uptimeSeconds: this.#uptimeSeconds,
    };
  }
}
