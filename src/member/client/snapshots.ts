/** Carries out a member's `snapshot-wanted` and `restore` events. */

import { open } from "node:fs/promises";
import type { RestoreLine } from "./lines.ts";
import type { CheckOptions, FileStateOptions, StateOptions } from "./options.ts";
import type { SavedRequests } from "./request_table.ts";
import { SnapshotChecker } from "./snapshot_checker.ts";
import {
  decodeInline,
  encodeInline,
  encodeRecord,
  readChunks,
  readSnapshotRecord,
  type SnapshotRecord,
  writeSnapshotFile,
} from "./snapshot_format.ts";
import { type EncodedState, encodeState } from "./state_encoding.ts";

/** What a program has provided. With `fileState`, `jsonState` only reads others' snapshots. */
interface StateSettings {
  readonly jsonState: Pick<StateOptions<unknown>, "snapshot" | "restore"> | null;
  readonly fileState: Pick<FileStateOptions, "writeSnapshot" | "readSnapshot"> | null;
  readonly digest: CheckOptions["digest"];
}

export class Snapshots {
  readonly checker: SnapshotChecker;
  readonly #settings: StateSettings;
  readonly #initialJson: string;

  /** Records the program's initial state. Throws a `TypeError` if JSON can't represent it. */
  static async create(settings: StateSettings): Promise<Snapshots> {
    const { jsonState } = settings;
    return new Snapshots(settings, encodeState(jsonState && await jsonState.snapshot()));
  }

  private constructor(settings: StateSettings, initial: EncodedState) {
    const { jsonState, fileState, digest } = settings;
    this.#settings = settings;
    this.#initialJson = initial.json;
    this.checker = new SnapshotChecker(fileState ? null : () => jsonState!.snapshot(), digest);
    if (fileState !== null) return;
    // A collection is rejected even while it is empty, because later snapshots would lose entries.
    const lost = initial.unsupported.find(({ loss }) => loss === "content");
    if (lost !== undefined) {
      const { path, description } = lost;
      throw new TypeError(`snapshot must return a JSON value, but ${path} is ${description}`);
    }
    this.checker.checkValues(initial);
  }

  /**
   * Takes a snapshot, and returns the line that answers the member. Returns null if the snapshot has
   * lost content, so that the member keeps the messages from which the state can be rebuilt.
   */
  async save(requests: SavedRequests, path: string | undefined): Promise<string | null> {
    const { jsonState, fileState } = this.#settings;
    const digest = path === undefined ? undefined : await this.checker.digest();
    if (fileState !== null) {
      // Such a program has a durable member, which always offers a file.
      await writeSnapshotFile(
        path!,
        encodeRecord({ ...requests, digest }),
        fileState.writeSnapshot,
      );
      return writtenLine(digest);
    }
    const encoded = encodeState(await jsonState!.snapshot());
    const { json, unsupported } = encoded;
    this.checker.checkValues(encoded);
    if (unsupported.some(({ loss }) => loss === "content")) return null;
    if (path === undefined) {
      return `{"snapshot":${encodeInline(requests, json, this.#initialJson)}}`;
    }
    await writeSnapshotFile(path, encodeRecord(requests, json), null);
    return writtenLine(digest);
  }

  /** Replaces the program's state, and returns the snapshot's table of requests. */
  async restore({ snapshot, file: path, own }: RestoreLine): Promise<SavedRequests> {
    if (path === undefined) {
      return await this.#restoreJson(decodeInline(snapshot, this.#initialJson), own);
    }
    const { fileState } = this.#settings;
    const file = await open(path);
    try {
      const { record, length } = await readSnapshotRecord(file, path);
      if (record.state !== undefined || fileState === null) {
        return await this.#restoreJson(record, own);
      }
      await fileState.readSnapshot(readChunks(file, length), own);
      await this.checker.checkRestoredDigest(record.digest);
      return record;
    } finally {
      await file.close();
    }
  }

  async #restoreJson(record: SnapshotRecord, own: number): Promise<SavedRequests> {
    const { state } = record;
    const { jsonState } = this.#settings;
    if (state === undefined) throw new Error("Other programs in this group use binary snapshots");
    if (jsonState === null) {
      throw new Error("Other programs in this group use JSON snapshots, which need restore");
    }
    await this.checker.checkRestore(state, () => jsonState.restore(state, own));
    return record;
  }
}

/** Without a digest, the member computes one from the JSON. */
function writtenLine(digest: string | undefined): string {
  return JSON.stringify({ "snapshot-written": true, digest });
}
