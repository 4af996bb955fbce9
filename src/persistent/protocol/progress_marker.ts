/**
 * Detects at a coordinator's start that its store is an older copy: the store is behind a marker of
 * its progress that is kept outside it, or it says that it is a backup.
 */

import {
  compareLogWithStore,
  type Epoch,
  type Loss,
  type Restore,
  type StoreHistory,
  withEpoch,
} from "./store_history.ts";

/** Only the latest epochs are recorded. */
const MAX_MARKER_EPOCHS = 8;

export interface StoreProgress {
  readonly store: string;
  readonly history: StoreHistory;
  readonly lastSeq: number;
  /** When a request last changed a membership, or 0 if that is unknown. */
  readonly changedAt: number;
}

export interface ProgressMarker {
  readonly store: string;
  /** The store's names before its restores. */
  readonly formerNames: readonly string[];
  readonly epochs: readonly Epoch[];
  readonly lastSeq: number;
  readonly changedAt: number;
}

export function markerOf({ store, history, lastSeq, changedAt }: StoreProgress): ProgressMarker {
  return {
    store,
    formerNames: history.restores.map((restore) => restore.store),
    epochs: history.epochs.slice(-MAX_MARKER_EPOCHS),
    lastSeq,
    changedAt,
  };
}

/**
 * Returns the loss that a starting coordinator must record as a restore, or null. A backup only
 * shows where it ends; a marker also shows how much was lost.
 */
export function lossAtStart(
  progress: StoreProgress,
  marker: ProgressMarker | null,
  isBackup: boolean,
): Loss & Pick<Restore, "membersAfter"> | null {
  const { lastSeq } = progress;
  const loss = marker && lossSince(marker, progress);
  if (loss === null) return isBackup ? { after: lastSeq, upTo: lastSeq } : null;
  // The copy may bring back messages that an earlier restore lost. They weren't sent to the members
  // that the copy lacks.
  return loss.after < lastSeq ? { ...loss, membersAfter: lastSeq } : loss;
}

/**
 * Returns the range of messages that a store has lost since a marker was written, or null if the
 * store isn't behind the marker.
 */
export function lossSince(marker: ProgressMarker, progress: StoreProgress): Loss | null {
  const { store, history, lastSeq, changedAt } = progress;
  const formerNames = history.restores.map((restore) => restore.store);
  if (formerNames.includes(marker.store)) return null; // The marker is stale.
  // Treat the marker as the log of a member that has received every message.
  const epochs = withEpoch(history.epochs, { id: "next", after: lastSeq });
  const relation = compareLogWithStore(
    { store: marker.store, logged: marker.lastSeq, epochs: marker.epochs, isMember: true },
    { store, history: { ...history, epochs } },
  );
  const isRenamed = [store, ...formerNames].some((name) => marker.formerNames.includes(name));
  if (marker.store !== store && !isRenamed) return null; // The marker describes another store.
  const lastIntactSeq = relation.type === "diverged"
    ? Math.min(relation.loss.after, lastSeq)
    : lastSeq;
  const isBehind = marker.store !== store || lastIntactSeq < marker.lastSeq ||
    changedAt < marker.changedAt;
  return isBehind ? { after: lastIntactSeq, upTo: Math.max(lastIntactSeq, marker.lastSeq) } : null;
}
