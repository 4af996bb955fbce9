/**
 * A node's state file. It stores the node's vote, its machine lists, and whether the node's support
 * for a token (a promise not to vote) may outlive the process.
 *
 * The file is small and is replaced atomically: a power failure leaves either the old or the new
 * contents.
 */

import { basename, dirname, join } from "node:path";
import { replaceDurably } from "../../os/durable_file.ts";
import { describeFileError, readBoundedFile } from "../../os/files.ts";
import { withNewFolder } from "../../os/new_paths.ts";
import { pause } from "../../os/pause.ts";
import { fallbackUnlessTransient } from "../../os/transient_error.ts";
import { DurableState, type StoppedMachineReport } from "../protocol/durable_state.ts";
import { MAX_PREVIOUS_LISTS } from "../protocol/messages.ts";
import type { VoteFileContents } from "../protocol/state_file.ts";
import {
  type InheritedState,
  isSameRing,
  mergeStateFiles,
  mergeStateFolder,
} from "../protocol/state_inheritance.ts";
import { recoverList } from "./list_recovery.ts";
import { withLines } from "./ring_machines.ts";
import { checkVoteFileContents, type VoteFileOwner } from "./vote_file_format.ts";
import { VoteFileLock } from "./vote_file_lock.ts";

const MAX_FILE_BYTES = 1024 * 1024;

/**
 * Accounts that take turns running a node, such as a user and root, must read each other's file. It
 * holds no messages, and its default folder is private.
 */
const VOTE_FILE_MODE = 0o644;

/** A problem with a state file. The message is one line and names the file. */
export class VoteFileError extends Error {
  override name = "VoteFileError";
}

/** The open state file of a running node. A failed write throws a `VoteFileError`. */
export class RingVoteFile extends DurableState {
  readonly path: string;
  readonly #uptime: typeof Deno.osUptime;

  /** A warning about the files that were found, if any. */
  readonly warning: string | null;

  /**
   * Reads or creates the file, and marks it as in use. Only one process may have it open: see
   * `VoteFileOwner.lock`. If the file has a different machine list, that list is kept as a previous
   * list.
   *
   * @throws {VoteFileError} if the file belongs to another node, is damaged, or can't be read or
   * written.
   */
  static async open(
    path: string,
    owner: VoteFileOwner,
    uptime = Deno.osUptime,
  ): Promise<RingVoteFile> {
    const storedContents = await readOwnFile(path, owner);
    const ownFiles = storedContents === null ? [] : [await recoverList(storedContents, owner)];
    return new RingVoteFile(path, owner, mergeStateFiles(withLines(owner), ownFiles, []), uptime);
  }

  /**
   * Like {@linkcode open}, for the default path. That path depends on the machine list, so after a
   * list change the vote is in another file, which the new file replaces.
   *
   * @throws {VoteFileError} in the same cases as {@linkcode open}.
   * @throws {Error} if the node is still running with the other file.
   */
  static async openDefault(owner: VoteFileOwner, path: string): Promise<RingVoteFile> {
    const storedContents = await readOwnFile(path, owner);
    const isFirstStart = storedContents === null;
    const ownFile = isFirstStart ? null : await recoverList(storedContents, owner);
    const siblings = new Map(await readSiblingFiles(path));
    for (const [otherPath, sibling] of siblings) {
      if (sibling.node !== owner.node) continue;
      // Older releases leave one file per list. The newest file shows which list the node last had.
      const isNewer = isFirstStart ||
        (sibling.lists === undefined && modifiedAt(otherPath) > modifiedAt(path));
      if (isNewer) siblings.set(otherPath, await recoverList(sibling, owner));
    }
    const { replacedPaths, ...inheritedState } = mergeStateFolder(
      withLines(owner),
      ownFile,
      siblings,
    );
    using locks = new DisposableStack();
    for (const replacedPath of replacedPaths) locks.use(new VoteFileLock(replacedPath, owner.node));
    const file = new RingVoteFile(path, owner, inheritedState, Deno.osUptime);
    for (const replacedPath of replacedPaths) removeQuietly(replacedPath);
    return file;
  }

  private constructor(
    path: string,
    owner: VoteFileOwner,
    inheritedState: InheritedState,
    uptime: typeof Deno.osUptime,
  ) {
    super(owner, inheritedState, {
      write: (contents) => writeVoteFile(path, contents, owner.lock),
      uptimeSeconds: uptime,
    });
    if (this.lists.previous.length > MAX_PREVIOUS_LISTS) {
      throw new VoteFileError(
        `${path}: more than ${MAX_PREVIOUS_LISTS} changes of the machines are unfinished; start the node ` +
          "with its last machines file, and finish that change first",
      );
    }
    this.path = path;
    this.warning = inheritedState.warning;
    this.#uptime = uptime;
    writeCreatingFolder(path, () => this.recordStart());
  }

  /**
   * If an earlier process promised support under a longer lease, calls `warn` and waits until no
   * more than the current lease duration is left of that promise. The protocol itself waits for the
   * remainder.
   */
  async waitForLongerLease(warn: (reason: string) => void): Promise<void> {
    if (this.startDelayMs === 0) return;
    warn(
      "this node was killed, and may have promised not to vote for the length of an earlier, " +
        `longer lease: it will take part in ${Math.ceil(this.startDelayMs / 1000)} s`,
    );
    await pause(this.startDelayMs);
  }

  /**
   * Switches the state files of removed machines to this node's list, if the files are in the same
   * folder and not in use. If such a machine is restarted with its old list, it then has to wait
   * for a majority of this node's list. Returns a report for each file that this call switched.
   *
   * @throws {VoteFileError} if a file can't be read or written.
   */
  async switchStoppedMachines(): Promise<StoppedMachineReport[]> {
    const reports: StoppedMachineReport[] = [];
    for (const [path, contentsBeforeLock] of await readSiblingFiles(this.path)) {
      if (!this.maySwitch(path, contentsBeforeLock)) continue;
      using lock = VoteFileLock.tryAcquire(path);
      if (lock === null) continue;
      const report = this.switchFile(path, await readVoteFile(path), {
        write: (contents) => writeVoteFile(path, contents, lock),
        uptimeSeconds: this.#uptime,
      });
      if (report !== null) reports.push(report);
    }
    return reports;
  }
}

/**
 * Reads the file of a node's last process, which may have had another machine list, without locking
 * it. Returns null if there is none.
 *
 * @throws {VoteFileError} in the same cases as {@linkcode RingVoteFile.open}.
 */
export async function readLastVoteFile(
  owner: Pick<VoteFileOwner, "ring" | "list" | "machines" | "boundAddress" | "node">,
  stateFile: string | undefined,
): Promise<VoteFileContents | null> {
  const path = stateFile ?? requireDefaultVotePath(owner.list, owner.node);
  const contents = await readOwnFile(path, owner);
  if (contents !== null || stateFile !== undefined) return contents;
  const siblings = (await readSiblingFiles(path)).map(([, sibling]) => sibling);
  return siblings.find((file) => file.node === owner.node && isSameRing(file, withLines(owner))) ??
    null;
}

function writeVoteFile(
  path: string,
  contents: VoteFileContents,
  lock: VoteFileLock | undefined,
): void {
  try {
    replaceDurably(path, `${JSON.stringify(contents, null, 2)}\n`, {
      isOnlyWriter: true,
      newFileMode: VOTE_FILE_MODE,
      rename: lock?.replace.bind(lock),
    });
  } catch (error) {
    throw new VoteFileError(`Cannot write ${path}: ${describeFileError(error)}`, { cause: error });
  }
}

/**
 * Like {@linkcode defaultVotePath}, but throws instead of returning null.
 *
 * @throws {VoteFileError} if the environment names no home or state folder.
 */
export function requireDefaultVotePath(listId: string, nodeName: string): string {
  const path = defaultVotePath(listId, nodeName);
  if (path !== null) return path;
  throw new VoteFileError("HOME isn't set, so there is no folder for the node's last vote");
}

/**
 * Returns the default path of a node's file, below the XDG state folder.
 *
 * @returns null if the environment names no home or state folder.
 */
export function defaultVotePath(listId: string, nodeName: string): string | null {
  const home = Deno.env.get("HOME") || Deno.env.get("USERPROFILE");
  const stateFolder = Deno.env.get("XDG_STATE_HOME") ||
    (home === undefined || home === "" ? null : join(home, ".local", "state"));
  if (stateFolder === null) return null;
  const fileName = `${listId}-${nodeName.replaceAll(":", "%3A")}.json`;
  const userPath = join(stateFolder, "mpcomm", "tokenring", fileName);
  const isRootInUserHome = Deno.uid() === 0 && home && userPath.startsWith(join(home, "/")) &&
    (fileOwner(home) ?? 0) !== 0;
  return isRootInUserHome ? votePathForRoot(userPath) : userPath;
}

/**
 * After `sudo -E`, root would create folders in the user's home that the user can't write to. Root
 * therefore uses its own home, unless that would lose a vote already stored at the user's path.
 */
function votePathForRoot(userPath: string): string {
  const { homedir } = process.getBuiltinModule("node:os").userInfo();
  const rootPath = join(homedir, ".local", "state", "mpcomm", "tokenring", basename(userPath));
  const folder = dirname(userPath);
  if (fileOwner(folder) === null) return rootPath;
  const hasRootOwnedFiles = Array.from(Deno.readDirSync(folder))
    .some(({ name }) => fileOwner(join(folder, name)) === 0);
  return hasRootOwnedFiles || (fileOwner(userPath) !== null && fileOwner(rootPath) === null)
    ? userPath
    : rootPath;
}

/** Returns the owner's UID, or null if the file doesn't exist. */
function fileOwner(path: string): number | null {
  try {
    return Deno.statSync(path).uid;
  } catch {
    return null;
  }
}

async function readVoteFile(path: string): Promise<VoteFileContents | null> {
  let bytes: Uint8Array | null;
  try {
    bytes = await readBoundedFile(path, MAX_FILE_BYTES);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw new VoteFileError(`${path}: ${describeFileError(error)}`, { cause: error });
  }
  try {
    return parseVoteFile(bytes ?? new Uint8Array());
  } catch {
    // Without the file the node might vote twice, so leave the decision to the user.
    throw new VoteFileError(
      `${path}: damaged, or not the state file of a token ring's node; if you remove it while ` +
        "all nodes are stopped, fencing numbers may start again",
    );
  }
}

/** @throws {SyntaxError | TypeError} if the bytes aren't a valid state file. */
export function parseVoteFile(bytes: Uint8Array): VoteFileContents {
  const json = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  return checkVoteFileContents(JSON.parse(json), "contents");
}

/** Reads a file that must belong to this node. */
async function readOwnFile(
  path: string,
  { node }: Pick<VoteFileOwner, "node">,
): Promise<VoteFileContents | null> {
  const contents = await readVoteFile(path);
  if (contents === null || contents.node === node) return contents;
  throw new VoteFileError(`${path}: it belongs to node ${contents.node}`);
}

/** Returns the file's modification time, or 0 if it is unknown. */
function modifiedAt(path: string): number {
  try {
    return Deno.statSync(path).mtime?.getTime() ?? 0;
  } catch {
    return 0;
  }
}

/** Returns the paths and contents of the other state files in the same folder. */
async function readSiblingFiles(path: string): Promise<[string, VoteFileContents][]> {
  const folder = dirname(path);
  const siblings: [string, VoteFileContents][] = [];
  try {
    for (const { name } of Deno.readDirSync(folder)) {
      if (name.startsWith(".") || !name.endsWith(".json") || name === basename(path)) continue;
      const siblingPath = join(folder, name);
      const contents = await readVoteFile(siblingPath).catch(fallbackUnlessTransient(null));
      if (contents !== null) siblings.push([siblingPath, contents]);
    }
  } catch (error) {
    if (error instanceof VoteFileError) throw error;
    if (!(error instanceof Deno.errors.NotFound)) {
      throw new VoteFileError(`${folder}: ${describeFileError(error)}`, { cause: error });
    }
  }
  return siblings;
}

/** Removes a file whose vote has been copied. A failure is harmless. */
function removeQuietly(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // The file may belong to another user.
  }
}

/** Runs `write`, and creates the file's folder if necessary. */
function writeCreatingFolder(path: string, write: () => void): void {
  const folder = dirname(path);
  try {
    withNewFolder(folder, write);
  } catch (error) {
    if (error instanceof VoteFileError) throw error;
    throw new VoteFileError(`${folder}: ${describeFileError(error)}`, { cause: error });
  }
}
