/** The state files of one simulated machine. As in the default folder, each list has its path. */

import { DurableState, findOwnFiles } from "../protocol/durable_state.ts";
import type { StateOwner, VoteFileContents } from "../protocol/state_file.ts";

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
    const ownFiles = findOwnFiles(this.#files, owner);
    const state = new DurableState(owner, [...ownFiles.values()], {
      write: (contents) => void this.#files.set(path, contents),
      uptimeSeconds: this.#uptimeSeconds,
    });
    if (!this.failsToRemove) ownFiles.keys().forEach((oldPath) => this.#files.delete(oldPath));
    state.recordStart();
    return state;
  }

  erase(): void {
    this.#files.clear();
  }
}
