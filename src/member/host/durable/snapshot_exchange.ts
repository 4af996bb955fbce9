/** Moves snapshots between a program and the files of its member's data directory. */

import { Buffer } from "node:buffer";
import { type SnapshotInfo, StorageError } from "../../protocol/durable/store.ts";
import type { Snapshot } from "../../protocol/replica_log.ts";
import type { Channel } from "../channel.ts";
import type { DataDirectory } from "../storage/data_directory.ts";
import type { DurableHost } from "./durable_host.ts";

const READ_BYTES = 2 ** 20;

export class SnapshotExchange {
  readonly #directory: DataDirectory;
  readonly #host: DurableHost;
  /** Whether the program's answer is being synced. */
  #isSaving = false;
  #lastSave: Promise<void> = Promise.resolve();

  constructor(directory: DataDirectory, host: DurableHost) {
    this.#directory = directory;
    this.#host = host;
  }

  /** Whether a snapshot has been requested, and the program hasn't answered yet. */
  get isAwaited(): boolean {
    return this.#host.group.isSnapshotRequested && !this.#isSaving;
  }

  /** Resolves when no snapshot is being saved. */
  get idle(): Promise<void> {
    return this.#lastSave;
  }

  /** Returns the path at which the program may write the next snapshot. */
  newPath(): string {
    return this.#directory.newSnapshotPath();
  }

  /**
   * Saves the program's answer in the background.
   *
   * @param snapshot Null if the program has written the file itself.
   * @param reject Called if the program's file is unusable.
   */
  save(snapshot: Snapshot | null, reject: (reason: string) => void): void {
    const format = snapshot === null ? "file" : snapshot.isJson ? "json" : "bytes";
    this.#isSaving = true;
    const finish = (action: Parameters<DurableHost["actOnDisk"]>[0]) => {
      this.#isSaving = false;
      this.#host.actOnDisk(action);
    };
    this.#lastSave = this.#directory.prepareSnapshot(format, snapshot?.content ?? null).then(
      (file) => finish((group) => group.acceptSnapshot(file)),
      (error: Error) =>
        finish(() => {
          if (error instanceof StorageError) throw error;
          reject(error.message);
        }),
    );
  }

  /** Writes a `restore` event, which gives a snapshot back in the way that the program gave it. */
  restore(channel: Channel, snapshot: SnapshotInfo, own: number, position: number): void {
    if (snapshot.format === "file") {
      const event = {
        event: "restore",
        file: this.#directory.snapshotPath(snapshot),
        own,
        position,
      };
      return channel.writeEvent(event);
    }
    const content = Buffer.alloc(snapshot.sizeBytes);
    for (let offset = 0; offset < content.length;) {
      const part = this.#directory.readSnapshot(snapshot, offset, READ_BYTES);
      content.set(part, offset);
      offset += part.length;
    }
    channel.restore({ isJson: snapshot.format === "json", content }, own, position);
  }
}
