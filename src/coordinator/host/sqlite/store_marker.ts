/**
 * A small marker file next to a store that records the store's progress. Copying an old store over
 * the current one looks like a restart, except that the store is then behind its marker.
 *
 * The marker is written after the commit that it describes, so it is never ahead of its own store.
 * A missing, stale or damaged marker is not evidence of data loss.
 */

import { existsSync, realpathSync } from "node:fs";
import { crc32 } from "node:zlib";
import { OWNER_ONLY } from "../../../os/file_modes.ts";
import { describeFileError } from "../../../os/files.ts";
import {
  markerOf,
  type ProgressMarker,
  type StoreProgress,
} from "../../../persistent/protocol/progress_marker.ts";

const MARKER_FORMAT = 1;

/** The marker is padded to a fixed size and overwritten in place, which needs no free space. */
const MARKER_BYTES = 2048;

/** The minimum time between two writes of the marker. */
const WRITE_INTERVAL_MS = 100;

export interface StoreMarker extends ProgressMarker {
  /**
   * The stamp ID of a checkpoint in progress, if nothing was committed after that stamp. Otherwise
   * null.
   */
  readonly checkpoint: string | null;
}

/** Reads the marker of the store at `path`. Returns null if it is missing or unreadable. */
export function readMarker(path: string): StoreMarker | null {
  try {
    const markerPath = `${existsSync(path) ? realpathSync(path) : path}-marker`;
    const { isFile, size } = Deno.statSync(markerPath);
    if (!isFile || size > MARKER_BYTES) return null;
    const [json = "", checksum] = Deno.readTextFileSync(markerPath).split("\n");
    if (checksum !== String(crc32(json))) return null;
    const { format, ...marker } = JSON.parse(json);
    return format === MARKER_FORMAT ? marker : null;
  } catch {
    return null;
  }
}

/**
 * Maintains the marker of a running store. The file is never synced to disk, since a power failure
 * can only leave the marker stale, which is harmless.
 */
export class MarkerWriter {
  readonly #path: string;
  readonly #onWarning: (reason: string) => void;
  #progress: StoreProgress;
  #checkpointStampId: string | null = null;
  #writtenAt = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #hasWarned = false;

  /**
   * Writes the initial marker.
   *
   * @param path The store's path, without symbolic links.
   * @param onWarning Called once if the marker can't be written.
   */
  constructor(path: string, progress: StoreProgress, onWarning: (reason: string) => void) {
    this.#path = `${path}-marker`;
    this.#onWarning = onWarning;
    this.#progress = copyProgress(progress);
    this.#write();
  }

  /** Records the committed progress, and schedules a write. */
  update(progress: StoreProgress): void {
    const { lastSeq, changedAt, history } = this.#progress;
    const isUnchanged = progress.lastSeq === lastSeq && progress.changedAt === changedAt &&
      progress.history === history;
    if (isUnchanged) return;
    this.#progress = copyProgress(progress);
    this.#timer ??= setTimeout(
      () => this.#write(),
      Math.max(0, this.#writtenAt + WRITE_INTERVAL_MS - performance.now()),
    );
  }

  /** Sets {@linkcode StoreMarker.checkpoint}, and writes the marker immediately. */
  recordCheckpoint(stampId: string | null): void {
    this.#checkpointStampId = stampId;
    this.#write();
  }

  /** Writes any pending update. */
  flush(): void {
    if (this.#timer !== undefined) this.#write();
  }

  #write(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#writtenAt = performance.now();
    const marker: StoreMarker = {
      ...markerOf(this.#progress),
      checkpoint: this.#checkpointStampId,
    };
    const json = JSON.stringify({ format: MARKER_FORMAT, ...marker });
    const bytes = new TextEncoder().encode(`${json}\n${crc32(json)}\n`.padEnd(MARKER_BYTES));
    try {
      using file = Deno.openSync(this.#path, { write: true, create: true, mode: OWNER_ONLY });
      for (let offset = 0; offset < bytes.length;) offset += file.writeSync(bytes.subarray(offset));
      if (file.statSync().size > bytes.length) file.truncateSync(bytes.length);
    } catch (error) {
      if (this.#hasWarned) return;
      this.#hasWarned = true;
      this.#onWarning(
        `${this.#path}: ${describeFileError(error)}; without this file, replacing the store with ` +
          "an older copy is detected only by members that have lost messages",
      );
    }
  }
}

function copyProgress({ store, history, lastSeq, changedAt }: StoreProgress): StoreProgress {
  return { store, history, lastSeq, changedAt };
}
