/**
 * A node's state file. It stores the node's vote, its machine lists, and whether the node's support
 * for a token (a promise not to vote) may outlive the process.
 *
 * The file is small and is replaced atomically: a power failure leaves either the old or the new
 * contents.
 */

import { basename, dirname, join } from "node:path";
import { removeQuietly, statOrNull } from "../../os/best_effort.ts";
import { replaceDurably } from "../../os/durable_file.ts";
import { describeFileError, readBoundedFile } from "../../os/files.ts";
import { withNewFolder } from "../../os/new_paths.ts";
import { pause } from "../../os/pause.ts";
import { fallbackUnlessTransient } from "../../os/transient_error.ts";
import { currentFiles, DurableState, findOwnFiles } from "../protocol/durable_state.ts";
import { MAX_PREVIOUS_LISTS } from "../protocol/messages.ts";
import { earlierLists, type StateOwner, type VoteFileContents } from "../protocol/state_file.ts";
import { parseVoteFile, type VoteFileReader } from "./vote_file_format.ts";
import { VoteFileLock } from "./vote_file_lock.ts";

const MAX_FILE_BYTES = 1024 * 1024;

/**
 * Accounts that take turns running a node, such as a user and root, must read each other's file. It
 * holds no messages, and its default folder is private.
 */
const VOTE_FILE_MODE = 0o644;

export interface VoteFileOwner extends StateOwner {
  /** Keeps other processes from using the file. */
  readonly lock?: VoteFileLock;
}

/** A problem with a state file. The message is one line and names the file. */
export class VoteFileError extends Error {
  override name = "VoteFileError";
}

/** The open state file of a running node. A failed write throws a `VoteFileError`. */
export class RingVoteFile extends DurableState {
  readonly path: string;

  /** A warning about the files that were found, if any. */
  readonly warning: string | null;

  /**
   * Reads or creates the file, and marks it as in use. Only one process may have it open: see
   * `VoteFileOwner.lock`.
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
    return new RingVoteFile(path, owner, storedContents === null ? [] : [storedContents], uptime);
  }

  /**
   * Like {@linkcode open}, for the default path. That path depends on the machine list, so after a
   * list change the vote is in another file, which the new file replaces.
   *
   * @throws {VoteFileError} in the same cases as {@linkcode open}.
   * @throws {Error} if the node is still running with the other file.
   */
  static async openDefault(owner: VoteFileOwner, path: string): Promise<RingVoteFile> {
    const folder = await readFolder(path, owner);
    const files = findOwnFiles(folder, owner);
    const replacedPaths = [...files.keys()].filter((otherPath) => otherPath !== path);
    using locks = new DisposableStack();
    for (const replacedPath of replacedPaths) locks.use(new VoteFileLock(replacedPath, owner.node));
    const folderFiles = [...folder.values()];
    const file = new RingVoteFile(path, owner, [...files.values()], Deno.osUptime, folderFiles);
    for (const replacedPath of replacedPaths) removeQuietly(replacedPath);
    return file;
  }

  private constructor(
    path: string,
    owner: VoteFileOwner,
    files: readonly VoteFileContents[],
    uptime: typeof Deno.osUptime,
    folderFiles: readonly VoteFileContents[] = [],
  ) {
    const write = (contents: VoteFileContents) => writeVoteFile(path, contents, owner.lock);
    super(owner, files, { write, uptimeSeconds: uptime }, folderFiles);
    if (earlierLists(this.listState, owner.lines).length > MAX_PREVIOUS_LISTS) {
      throw new VoteFileError(
        `${path}: more than ${MAX_PREVIOUS_LISTS} changes of the machines are unfinished; start the node ` +
          "with its last machines file, and finish that change first",
      );
    }
    this.path = path;
    this.warning = files.some(({ lines }) => lines.length === 0)
      ? `${path} is from a ring of other machines, which it doesn't name: make sure that none of ` +
        "that ring's nodes is still running"
      : null;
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
}

/**
 * Reads the file of a node's last process, which may have had another machine list, without locking
 * it. Returns null if there is none.
 *
 * @throws {VoteFileError} in the same cases as {@linkcode RingVoteFile.open}.
 */
export async function readLastVoteFile(
  owner: Omit<StateOwner, "self" | "leaseMs">,
  stateFile: string | undefined,
): Promise<VoteFileContents | null> {
  const path = stateFile ?? defaultVotePath(owner.list, owner.node);
  const contents = await readOwnFile(path, owner);
  if (contents !== null || stateFile !== undefined) return contents;
  const files = findOwnFiles(await readFolder(path, owner), owner);
  return currentFiles([...files.values()])[0] ?? null;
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
 * Returns the default path of a node's file, below the XDG state folder.
 *
 * @throws {VoteFileError} if the environment names no home or state folder.
 */
export function defaultVotePath(listId: string, nodeName: string): string {
  const home = Deno.env.get("HOME") || Deno.env.get("USERPROFILE");
  const stateFolder = Deno.env.get("XDG_STATE_HOME") ||
    (home && join(home, ".local", "state"));
  if (!stateFolder) {
    throw new VoteFileError("HOME isn't set, so there is no folder for the node's last vote");
  }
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
  return statOrNull(path)?.uid ?? null;
}

async function readVoteFile(
  path: string,
  reader: VoteFileReader,
): Promise<VoteFileContents | null> {
  let bytes: Uint8Array | null;
  try {
    bytes = await readBoundedFile(path, MAX_FILE_BYTES);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw new VoteFileError(`${path}: ${describeFileError(error)}`, { cause: error });
  }
  try {
    return parseVoteFile(bytes ?? new Uint8Array(), reader);
  } catch {
    // The path may be wrong, so leave the decision to the user.
    throw new VoteFileError(
      `${path}: damaged, or not the state file of a token ring's node; if you remove it, the ` +
        "node rejoins once all machines are running",
    );
  }
}

/** Reads a file that must belong to this node. */
async function readOwnFile(
  path: string,
  owner: VoteFileReader & Pick<StateOwner, "node">,
): Promise<VoteFileContents | null> {
  const contents = await readVoteFile(path, owner);
  if (contents === null || contents.node === owner.node) return contents;
  throw new VoteFileError(`${path}: it belongs to node ${contents.node}`);
}

/** Returns the state files in the default folder, by path. Only the one at `path` must be valid. */
async function readFolder(
  path: string,
  owner: Omit<StateOwner, "self" | "leaseMs">,
): Promise<Map<string, VoteFileContents>> {
  const folder = dirname(path);
  const ownFile = await readOwnFile(path, owner);
  const files = new Map(ownFile === null ? [] : [[path, ownFile]]);
  try {
    for (const { name } of Deno.readDirSync(folder)) {
      if (name.startsWith(".") || !name.endsWith(".json") || name === basename(path)) continue;
      const siblingPath = join(folder, name);
      const contents = await readVoteFile(siblingPath, owner).catch(fallbackUnlessTransient(null));
      if (contents !== null) files.set(siblingPath, contents);
    }
  } catch (error) {
    if (error instanceof VoteFileError) throw error;
    if (!(error instanceof Deno.errors.NotFound)) {
      throw new VoteFileError(`${folder}: ${describeFileError(error)}`, { cause: error });
    }
  }
  return files;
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
