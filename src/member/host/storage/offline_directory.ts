/** What an operator can do with the data directory of a stopped member: inspect it, or recover it. */

import { join, resolve } from "node:path";
import { sumBy } from "../../../base/sum.ts";
import type { Contact } from "../../../multicast/protocol/discovery/named_group_events.ts";
import {
  claimStore,
  recoverState,
  UNFINISHED_RESTORE,
  UNFINISHED_RESTORE_DAMAGE,
} from "../../protocol/durable/disaster_recovery.ts";
import { positionAt, type Roster } from "../../protocol/durable/roster.ts";
import type { MemberState, SnapshotFile } from "../../protocol/durable/store.ts";
import { DataDirectory } from "./data_directory.ts";
import { type DirectoryContents, lockDirectory, verifyDirectory } from "./directory_contents.ts";
import { SnapshotFiles } from "./snapshot_files.ts";
import { describeDamage, toStorageError } from "./storage_errors.ts";

const MEMBER_FILE_PATTERN =
  /^(member\.(db(-wal|-journal)?|commits)|commit-\d+|snapshot-\d+-[\da-f]{8}|mpcomm-(new|download|deleted|commit)-.+|mpcomm-owner(\.new)?)$/;

/** What an intact directory holds, with positions instead of indexes. */
export interface StoredMember {
  readonly name: string;
  readonly diskId: string;
  readonly startCount: number;
  readonly groupId: string | null;
  /**
   * The latest view of which the directory has the start or an entry; null until it has stored a
   * view. Within a group, the directory with the highest view and then position is the most advanced.
   */
  readonly view: number | null;
  /** The members and the roster of the latest stored view. */
  readonly members: readonly string[];
  readonly roster: Roster;
  readonly recoveryCount: number;
  /** The position of the last message, in the log or in the snapshot; 0 if there is none. */
  readonly position: number;
  readonly log: {
    /** Null if the log is empty. */
    readonly firstPosition: number | null;
    readonly messageCount: number;
    readonly sizeBytes: number;
  };
  readonly snapshot: {
    readonly position: number;
    readonly format: SnapshotFile["format"];
    readonly sizeBytes: number;
  } | null;
}

export type Inspection =
  & { readonly sizeBytes: number }
  & (
    | { readonly condition: "empty" }
    | { readonly condition: "damaged"; readonly damage: string }
    | { readonly condition: "intact"; readonly member: StoredMember }
  );

/**
 * Verifies and summarizes a directory, without creating or changing anything.
 *
 * @throws {StorageError} if it is missing, unreadable, or in use.
 */
export function inspectDirectory(name: string): Inspection {
  const path = resolve(name);
  try {
    using _lock = lockDirectory(path);
    const sizeBytes = sizeOfFiles(path);
    try {
      const contents = verifyDirectory(path, new SnapshotFiles(path));
      if (contents.state === null) return { condition: "empty", sizeBytes };
      if (contents.state.name === UNFINISHED_RESTORE.name) {
        return { condition: "damaged", damage: UNFINISHED_RESTORE_DAMAGE, sizeBytes };
      }
      return { condition: "intact", member: summarize(contents.state, contents), sizeBytes };
    } catch (error) {
      const damage = describeDamage(error);
      if (damage === null) throw error;
      return { condition: "damaged", damage, sizeBytes };
    }
  } catch (error) {
    throw toStorageError(name, error);
  }
}

/**
 * Makes an inspected directory the only voter of a new group. Returns the group's ID and the
 * position of its next message, or null if the directory has been used since the inspection.
 *
 * @throws {StorageError}
 */
export async function recoverDirectory(
  name: string,
  inspected: StoredMember,
): Promise<{ readonly groupId: string; readonly nextPosition: number } | null> {
  const directory = DataDirectory.openExisting(name);
  try {
    const { state, lastIndex } = directory;
    const isUnchanged = state?.diskId === inspected.diskId &&
      state.startCount === inspected.startCount && state.groupId === inspected.groupId;
    if (!isUnchanged) return null;
    const groupId = randomId();
    const recovered = recoverState(state, lastIndex, groupId, Date.now());
    directory.saveState(recovered);
    directory.sync();
    return { groupId, nextPosition: positionAt(lastIndex + 1, recovered.view!.recoveries) };
  } finally {
    await directory.close();
  }
}

/** See `claimStore`. */
export function claimDirectory(
  directory: DataDirectory,
  name: string,
  contacts: readonly Contact[],
): string | null {
  return claimStore(directory, name, contacts, randomId);
}

/** Whether a member may create, replace or delete a file of this name in its directory. */
export function isMemberFile(name: string): boolean {
  return MEMBER_FILE_PATTERN.test(name);
}

function randomId(): string {
  return crypto.getRandomValues(new Uint8Array(16)).toHex();
}

function sizeOfFiles(path: string): number {
  const files = [...Deno.readDirSync(path)].filter(({ isFile }) => isFile);
  return sumBy(files, ({ name }) => Deno.statSync(join(path, name)).size);
}

function summarize(state: MemberState, contents: DirectoryContents): StoredMember {
  const { view, viewStarts, snapshot } = state;
  const { firstIndex, lastIndex, logBytes } = contents;
  const recoveries = view?.recoveries ?? [];
  return {
    name: state.name,
    diskId: state.diskId,
    startCount: state.startCount,
    groupId: state.groupId,
    view: view && Math.max(view.number, viewStarts.at(-1)?.view ?? 0),
    members: view?.members.map(({ name }) => name) ?? [],
    roster: view?.roster ?? [],
    recoveryCount: recoveries.length,
    position: positionAt(lastIndex, recoveries),
    log: {
      firstPosition: firstIndex > lastIndex ? null : positionAt(firstIndex, recoveries),
      messageCount: lastIndex - firstIndex + 1,
      sizeBytes: logBytes,
    },
    snapshot: snapshot && {
      position: positionAt(snapshot.index, recoveries),
      format: snapshot.format,
      sizeBytes: snapshot.sizeBytes,
    },
  };
}
