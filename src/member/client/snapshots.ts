/** Carries out a member's `snapshot-wanted` and `restore` events. */

import { open } from "node:fs/promises";
import type { RestoreLine } from "./lines.ts";
import { ProgramState, type StateSettings } from "./program_state.ts";
import type { RequestRow } from "./request_table.ts";
import { RestoreChecker } from "./restore_checker.ts";
import {
  decodeInline,
  encodeHeader,
  encodeInline,
  encodeRecord,
  readChunks,
  readSnapshotRecord,
  type SnapshotRecord,
  writeSnapshotFile,
} from "./snapshot_format.ts";
import { encodeState } from "./state_encoding.ts";

export class Snapshots {
  readonly checker: RestoreChecker;
  readonly #state: ProgramState;
  readonly #initialJson: string;

  /** Records the program's initial state. Throws a `TypeError` if JSON can't represent it. */
  static async create(settings: StateSettings): Promise<Snapshots> {
    const { jsonState, fileState, digest } = settings;
    const state = new ProgramState(settings);
    const canCheckEarly = fileState === null || (digest !== undefined && state.allowsTrials);
    const initial = canCheckEarly ? await state.copy() : null;
    const { json } = initial?.encoded ?? encodeState(await jsonState?.snapshot() ?? null);
    return new Snapshots(state, new RestoreChecker(state, initial), json);
  }

  private constructor(state: ProgramState, checker: RestoreChecker, initialJson: string) {
    this.#state = state;
    this.checker = checker;
    this.#initialJson = initialJson;
  }

  /** Takes a snapshot, and returns the line that answers the member. */
  async save(calls: readonly RequestRow[], path: string | undefined, own: number): Promise<string> {
    const { fileState } = this.#state.settings;
    if (fileState !== null) {
      const digest = await this.#state.digest();
      // Such a program has a durable member, which always offers a file.
      await writeSnapshotFile(path!, encodeHeader(calls, digest), fileState.writeSnapshot);
      return writtenLine(digest);
    }
    const { encoded, digest } = await this.checker.checkedCopy(own);
    const { json } = encoded!;
    if (path === undefined) return `{"snapshot":${encodeInline(calls, json, this.#initialJson)}}`;
    await writeSnapshotFile(path, encodeRecord(calls, json), null);
    return writtenLine(this.checker.isComparable ? digest : null);
  }

  /** Replaces the program's state, and returns the snapshot's table of requests. */
  async restore({ snapshot, file: path, own }: RestoreLine): Promise<readonly RequestRow[]> {
    if (path === undefined) {
      return await this.#restoreJson(decodeInline(snapshot, this.#initialJson), own);
    }
    const { fileState } = this.#state.settings;
    const file = await open(path);
    try {
      const { record, length } = await readSnapshotRecord(file, path);
      if (record.state !== undefined || fileState === null) {
        return await this.#restoreJson(record, own);
      }
      const sizeBytes = (await file.stat()).size - length;
      const read = () => fileState.readSnapshot(readChunks(file, length), own);
      await this.checker.checkRestore({ json: null, digest: record.digest }, sizeBytes, own, read);
      return record.calls;
    } finally {
      await file.close();
    }
  }

  async #restoreJson(
    { calls, state, digest }: SnapshotRecord,
    own: number,
  ): Promise<readonly RequestRow[]> {
    const { jsonState } = this.#state.settings;
    if (state === undefined) throw new Error("Other programs in this group use binary snapshots");
    if (jsonState === null) {
      throw new Error("Other programs in this group use JSON snapshots, which need restore");
    }
    const json = JSON.stringify(state); // The program may change what it is given.
    const restore = () => jsonState.restore(state, own);
    await this.checker.checkRestore({ json, digest }, json.length, own, restore);
    return calls;
  }
}

/** Without a digest, the member computes one from the JSON. Null tells it not to. */
function writtenLine(digest: string | null | undefined): string {
  return JSON.stringify({ "snapshot-written": true, digest });
}
