/**
 * Replaces what a store holds with a backup. The snapshot's file is durable first, and then one
 * transaction replaces the state and the log, so an interruption leaves the old contents.
 */

import type { Millis } from "../../../base/process.ts";
import type { BackupPart } from "./backup.ts";
import { restoredState, UNFINISHED_RESTORE } from "./disaster_recovery.ts";
import type { DurableStore, MemberState } from "./store.ts";

export class BackupRestore {
  readonly #store: DurableStore;
  readonly #unixTimeMs: Millis;
  readonly #oldState: MemberState;
  #state: MemberState;

  /** Marks an empty store, so that no member takes it for empty after an interruption. */
  constructor(store: DurableStore, unixTimeMs: Millis) {
    if (!store.state?.groupId) {
      store.saveState(UNFINISHED_RESTORE);
      store.sync();
    }
    this.#store = store;
    this.#unixTimeMs = unixTimeMs;
    this.#state = this.#oldState = store.state!;
  }

  /** Writes the next part, whose bytes may be reused afterwards. */
  write(part: BackupPart): void {
    const store = this.#store;
    if (part.type === "header") {
      const { snapshot } = this.#state = restoredState(part.header, this.#unixTimeMs);
      store.reset(snapshot?.index ?? 0);
      this.discardDownload(); // A killed restore may have left one.
      if (snapshot !== null) store.resumeDownload(snapshot);
    } else if (part.type === "log") {
      for (const entry of part.entries) store.append(new Uint8Array(entry));
    } else store.appendDownload(part.bytes);
  }

  /** Frees the space of an unfinished snapshot. */
  discardDownload(): void {
    this.#keepSnapshotsOf(this.#oldState, this.#state);
  }

  /** Commits after the last part. Returns false instead if the snapshot's checksum is wrong. */
  finish(): boolean {
    const store = this.#store;
    const state = this.#state;
    if (state.snapshot !== null) {
      if (!store.finishDownload()) return false;
      store.publishSnapshot(state.snapshot, "download");
      store.syncFolder();
    }
    store.saveState(state);
    store.sync();
    this.#keepSnapshotsOf(state);
    return true;
  }

  #keepSnapshotsOf(...states: MemberState[]): void {
    this.#store.keepSnapshots(states.flatMap(({ snapshot }) => snapshot ?? []));
  }
}
