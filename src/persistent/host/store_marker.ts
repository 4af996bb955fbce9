/**
 * A small file beside a store that says how far the store has got. Copying an old store over the current one
 * looks like a restart, except that the store is then behind its marker.
 *
 * A marker is written after the commit that it describes, so it is never ahead of its own store. One that is
 * missing, stale or damaged proves nothing.
 *
 * @module
 */

import { realpathSync } from "node:fs";
import { crc32 } from "node:zlib";
import { fileReason } from "../../core/host/files.ts";
import {
  type Epoch,
  type Loss,
  relate,
  type StoreHistory,
  withEpoch,
} from "../protocol/store_history.ts";

const FORMAT = 1;

/** A marker is padded to one size and overwritten in place, which needs no free space. */
const MARKER_BYTES = 2048;

/** How many of the latest epochs a marker has. */
const MARKER_EPOCHS = 8;

/** The least time between two writes. */
const WRITE_INTERVAL_MS = 100;

/** How far a store has got. */
export interface StoreProgress {
  readonly store: string;
  readonly history: StoreHistory;
  readonly lastSeq: number;
  /** When a request last changed a membership; 0 if that isn't known. */
  readonly changedAt: number;
}

/** The contents of a marker. */
export interface Marker {
  readonly store: string;
  /** The store's names before its restores. */
  readonly formerNames: readonly string[];
  readonly epochs: readonly Epoch[];
  readonly lastSeq: number;
  readonly changedAt: number;
  /** The stamp of a checkpoint that is under way, with nothing committed after it; otherwise null. */
  readonly checkpoint: string | null;
}

/** The marker of the store at `path`; null if there is none that can be read. */
export function readMarker(path: string): Marker | null {
  try {
    const markerPath = `${realpathSync(path)}-marker`;
    const { isFile, size } = Deno.statSync(markerPath);
    if (!isFile || size > MARKER_BYTES) return null;
    const [json = "", checksum] = Deno.readTextFileSync(markerPath).split("\n");
    if (checksum !== String(crc32(json))) return null;
    const { format, ...marker } = JSON.parse(json);
    return format === FORMAT ? marker : null;
  } catch {
    return null;
  }
}

/** What a store has lost since a marker was written; null if it isn't behind that marker. */
export function lossSince(marker: Marker, progress: StoreProgress): Loss | null {
  const { store, history, lastSeq, changedAt } = progress;
  const formerNames = history.restores.map((restore) => restore.store);
  if (formerNames.includes(marker.store)) return null; // The marker is stale.
  // The marker is compared like the log of a member that has every message.
  const epochs = withEpoch(history.epochs, { id: "next", after: lastSeq });
  const relation = relate(
    { store: marker.store, logged: marker.lastSeq, epochs: marker.epochs, isMember: true },
    { store, history: { ...history, epochs } },
  );
  const isRenamed = [store, ...formerNames].some((name) => marker.formerNames.includes(name));
  if (marker.store !== store && !isRenamed) return null; // It describes another store.
  const after = relation.type === "diverged" ? Math.min(relation.loss.after, lastSeq) : lastSeq;
  const isBehind = marker.store !== store || after < marker.lastSeq || changedAt < marker.changedAt;
  return isBehind ? { after, upTo: Math.max(after, marker.lastSeq) } : null;
}

/** Keeps the marker of a running store. It never syncs: after a power failure, the marker is merely stale. */
export class MarkerWriter {
  readonly #path: string;
  readonly #onWarning: (reason: string) => void;
  #progress: StoreProgress;
  #checkpoint: string | null = null;
  #writtenAt = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #hasWarned = false;

  /**
   * Writes the marker.
   *
   * @param path The store's, without symbolic links.
   * @param onWarning Called once if the marker can't be written.
   */
  constructor(path: string, progress: StoreProgress, onWarning: (reason: string) => void) {
    this.#path = `${path}-marker`;
    this.#onWarning = onWarning;
    this.#progress = copyOf(progress);
    this.#write();
  }

  /** Takes note of what is committed, and writes it soon. */
  update(progress: StoreProgress): void {
    const { lastSeq, changedAt, history } = this.#progress;
    const isSame = progress.lastSeq === lastSeq && progress.changedAt === changedAt &&
      progress.history === history;
    if (isSame) return;
    this.#progress = copyOf(progress);
    this.#timer ??= setTimeout(
      () => this.#write(),
      Math.max(0, this.#writtenAt + WRITE_INTERVAL_MS - performance.now()),
    );
  }

  /** Writes {@linkcode Marker.checkpoint} at once. */
  noteCheckpoint(id: string | null): void {
    this.#checkpoint = id;
    this.#write();
  }

  /** Writes what is still due. */
  flush(): void {
    if (this.#timer !== undefined) this.#write();
  }

  #write(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#writtenAt = performance.now();
    const { store, history, lastSeq, changedAt } = this.#progress;
    const marker: Marker = {
      store,
      formerNames: history.restores.map((restore) => restore.store),
      epochs: history.epochs.slice(-MARKER_EPOCHS),
      lastSeq,
      changedAt,
      checkpoint: this.#checkpoint,
    };
    const json = JSON.stringify({ format: FORMAT, ...marker });
    const bytes = new TextEncoder().encode(`${json}\n${crc32(json)}\n`.padEnd(MARKER_BYTES));
    try {
      using file = Deno.openSync(this.#path, { write: true, create: true });
      for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
      if (file.statSync().size > bytes.length) file.truncateSync(bytes.length);
    } catch (error) {
      if (this.#hasWarned) return;
      this.#hasWarned = true;
      this.#onWarning(
        `${this.#path}: ${fileReason(error)}; without this file, only members that have lost ` +
          "messages notice if an older copy replaces the store",
      );
    }
  }
}

function copyOf({ store, history, lastSeq, changedAt }: StoreProgress): StoreProgress {
  return { store, history, lastSeq, changedAt };
}
