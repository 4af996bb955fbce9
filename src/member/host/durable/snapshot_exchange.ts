/** Moves snapshots between a program and the files of its member's data directory. */

import { Buffer } from "node:buffer";
import type { SnapshotDigest } from "../../protocol/durable/program_feed.ts";
import {
  type SnapshotFile,
  type SnapshotInfo,
  StorageError,
} from "../../protocol/durable/store.ts";
import type { Snapshot } from "../../protocol/replica_log.ts";
import type { Channel, OwnDigest } from "../channel.ts";
import type { DataDirectory } from "../storage/data_directory.ts";
import type { DurableHost } from "./durable_host.ts";
import { digestFile, digestInline } from "./snapshot_digest.ts";

const READ_BYTES = 2 ** 20;

export class SnapshotExchange {
  readonly #directory: DataDirectory;
  readonly #host: DurableHost;
  #offeredPath = "";
  #lastSave: Promise<void> = Promise.resolve();

  constructor(directory: DataDirectory, host: DurableHost) {
    this.#directory = directory;
    this.#host = host;
  }

  /** Whether a snapshot has been requested, and the program hasn't answered yet. */
  get isAwaited(): boolean {
    return this.#host.group.snapshotRequest !== null && !this.#host.group.isSavingSnapshot;
  }

  /** Resolves when no snapshot is being saved. */
  get idle(): Promise<void> {
    return this.#lastSave;
  }

  /** Returns the path at which the program may write the next snapshot. */
  newPath(): string {
    return this.#offeredPath = this.#directory.newSnapshotPath();
  }

  /**
   * Saves or digests the program's answer, as requested, in the background.
   *
   * @param snapshot Null if the program has written the file itself.
   * @param reject Called if the program's file is unusable.
   */
  save(snapshot: Snapshot | null, ownDigest: OwnDigest, reject: (reason: string) => void): void {
    this.#host.act((group) => group.isSavingSnapshot = true);
    const finish = (action: Parameters<DurableHost["actOnDisk"]>[0]) => {
      this.#host.act((group) => group.isSavingSnapshot = false);
      this.#host.actOnDisk(action);
    };
    this.#lastSave = this.#prepare(snapshot, ownDigest).then(
      ({ file, digest }) =>
        finish((group) => {
          if (file === null) this.newPath(); // This deletes the file.
          group.acceptSnapshot(file, digest);
        }),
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

  async #prepare(
    snapshot: Snapshot | null,
    ownDigest: OwnDigest,
  ): Promise<{ file: SnapshotFile | null; digest: SnapshotDigest | null }> {
    const { isSaved, isCompared } = this.#host.group.snapshotRequest!;
    const format = snapshot === null ? "file" : snapshot.isJson ? "json" : "bytes";
    const file = isSaved
      ? await this.#directory.prepareSnapshot(format, snapshot?.content ?? null)
      : null;
    if (!isCompared) return { file, digest: null };
    const digest = snapshot === null
      ? await digestFile(this.#offeredPath, ownDigest)
      : await digestInline(snapshot, ownDigest);
    return { file, digest };
  }
}
