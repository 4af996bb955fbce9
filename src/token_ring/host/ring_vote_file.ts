/**
 * What a node of a token ring keeps across restarts: its vote, its lists of machines, and whether it
 * may have made promises that a new process doesn't know of.
 *
 * The file has a few lines and is replaced as a whole: a power failure leaves either the old or the
 * new one.
 *
 * @module
 */

import { basename, dirname, join } from "node:path";
import type { Millis } from "../../core/protocol/process.ts";
import { MAX_PREVIOUS, type Vote } from "../protocol/messages.ts";
import { nameIn } from "./ring_machines.ts";
import { CONTENTS, type Contents, FORMAT, type StoredLists, type VoteFileOwner } from "./vote_file_format.ts";
import { VoteFileLock } from "./vote_file_lock.ts";
import {
  inherit,
  type Inheritance,
  isSameAddress,
  isSameRing,
  listsAfterSwitch,
  withList,
} from "./ring_lineage.ts";
import { boolean, number } from "../../core/wire/validation.ts";
import { replaceDurably } from "../../core/host/durable_file.ts";
import { fileReason, readBoundedFile } from "../../core/host/files.ts";
import { inFolder } from "../../core/host/new_paths.ts";
import { pause } from "../../core/host/pause.ts";
import { unlessTransient } from "../../core/host/transient_error.ts";

/** The longest file that is read, in bytes. */
const LONGEST_FILE_BYTES = 1024 * 1024;

/** What is wrong with a node's file, in one line that names it. */
export class VoteFileError extends Error {
  override name = "VoteFileError";
}

/** What a stopped machine would report if it were started with another node's list. */
export interface SwitchedFile extends Pick<StoredLists, "own" | "previous" | "floor"> {
  /** How long its last promise may still last. */
  readonly quarantineMs: Millis;
}

/** A node's file, while its process runs. */
export class RingVoteFile {
  readonly path: string;
  readonly #lock: VoteFileLock | undefined;
  readonly #uptime: typeof Deno.osUptime;
  readonly #switched = new Map<string, SwitchedFile>();
  #contents: Contents & { readonly lists: StoredLists };

  /** How long the node may not vote: an earlier process may have promised support. */
  readonly quarantineMs: Millis;

  /** New tokens should get above this epoch, because of other rings on this machine. */
  readonly otherFloor: number;

  /** What the user should know about the files that were found; null if nothing. */
  readonly warning: string | null;

  /**
   * Reads or creates the file, and notes in it that a process has it. Only one at a time may do so:
   * see `VoteFileOwner.lock`. If the file has another list of machines, that is the previous one.
   *
   * @throws {VoteFileError} in one line that names the file: it belongs to another node, is damaged,
   * or can't be read or written.
   */
  static async open(
    path: string,
    owner: VoteFileOwner,
    uptime = Deno.osUptime,
  ): Promise<RingVoteFile> {
    const before = await readOwn(path, owner);
    const own = before === null ? [] : [await withList(before, owner)];
    return new RingVoteFile(path, owner, inherit(owner, own, []), uptime);
  }

  /**
   * The same in the usual place. The file's name depends on the list of machines, so if that was
   * changed, the vote is in another file, which is replaced.
   *
   * @throws {VoteFileError} as {@linkcode open}.
   * @throws {Error} if the node still runs with the other file.
   */
  static async openUsual(owner: VoteFileOwner, path: string): Promise<RingVoteFile> {
    const before = await readOwn(path, owner);
    const isFirst = before === null;
    const own = isFirst ? [] : [await withList(before, owner)];
    const unrelated: Contents[] = [];
    const predecessors: Contents[] = [];
    const replaced: string[] = [];
    using locks = new DisposableStack();
    for (const [otherPath, found] of await othersBeside(path)) {
      if (found.node !== owner.node) {
        if (isSameAddress(found, owner)) predecessors.push(found);
        continue;
      }
      // An earlier version leaves a file for each list. The latest tells which one the node had.
      const isLater = isFirst ||
        (found.lists === undefined && writtenAt(otherPath) > writtenAt(path));
      const other = isLater ? await withList(found, owner) : found;
      if (isSameRing(other, owner)) {
        locks.use(new VoteFileLock(otherPath, owner.node));
        own.push(other);
        replaced.push(otherPath);
      } else unrelated.push(other);
    }
    const inheritance = inherit(owner, own, unrelated, predecessors);
    const file = new RingVoteFile(path, owner, inheritance, Deno.osUptime);
    for (const other of replaced) remove(other);
    return file;
  }

  private constructor(
    path: string,
    owner: VoteFileOwner,
    { vote, lists, otherFloor, promised, warning }: Inheritance,
    uptime: typeof Deno.osUptime,
  ) {
    if (lists.previous.length > MAX_PREVIOUS) {
      throw new VoteFileError(
        `${path}: more than ${MAX_PREVIOUS} changes of the machines are unfinished; start the node ` +
          "with its last machines file, and finish that change first",
      );
    }
    this.path = path;
    this.warning = warning;
    this.otherFloor = otherFloor;
    this.#lock = owner.lock;
    this.#uptime = uptime;
    const { ring, list, node, leaseMs } = owner;
    this.quarantineMs = Math.max(
      0,
      ...promised.map((each) => quarantineOf(each, leaseMs, uptime())),
    );
    this.#contents = {
      format: FORMAT,
      ring: list,
      machines: ring,
      node,
      epoch: vote.epoch,
      candidate: vote.candidate,
      // If this process is killed while it waits, the next one has to wait as well.
      leaseMs: Math.max(leaseMs, this.quarantineMs),
      supportsUntilSeconds: null,
      lists,
    };
    writeFirst(path, () => this.#write());
    this.#contents = { ...this.#contents, leaseMs };
  }

  /** The last vote; epoch 0 if there was none. */
  get vote(): Vote {
    const { epoch, candidate } = this.#contents;
    return { epoch, candidate };
  }

  /** The node's lists of machines. */
  get lists(): StoredLists {
    return this.#contents.lists;
  }

  /** Waits until the rest of an earlier process's promise is no longer than this node's lease, which
   * the protocol waits out by itself. Calls back first if that takes time. */
  async untilWithinLease(warn: (reason: string) => void): Promise<void> {
    const restMs = this.quarantineMs - this.#contents.leaseMs;
    if (restMs <= 0) return;
    warn(
      "this node was killed, and may have promised not to vote for the length of an earlier, " +
        `longer lease: it will take part in ${Math.ceil(restMs / 1000)} s`,
    );
    await pause(restMs);
  }

  /**
   * Switches the machines that were removed from the list, have their state files in this folder, and
   * aren't running: if one is started with its own list again, it waits for this one. Each is returned
   * only once.
   *
   * @throws {VoteFileError} in one line that names the file.
   */
  async switchStopped(): Promise<SwitchedFile[]> {
    const { lists: { current, previous }, leaseMs } = this.#contents;
    const listed = current.map(nameIn);
    const lines = [...previous, ...this.#switched.values().flatMap((file) => file.previous)].flat();
    // The lock shows nothing about earlier versions, which don't take it. Their files have no lists.
    const isRemoved = (file: Contents | null): file is Contents & { readonly lists: StoredLists } =>
      file?.lists !== undefined && !listed.includes(file.node) &&
      file.lists.own.some((line) => lines.includes(line));
    const found: SwitchedFile[] = [];
    for (const [path, unlocked] of await othersBeside(this.path)) {
      if (this.#switched.has(path) || !isRemoved(unlocked)) continue;
      using lock = VoteFileLock.ifFree(path);
      if (lock === null) continue;
      const file = await read(path);
      if (!isRemoved(file)) continue;
      const { reported, stored } = listsAfterSwitch(file, current);
      if (stored.previous.length > MAX_PREVIOUS) continue;
      write(path, { ...file, lists: stored }, lock);
      const quarantineMs = quarantineOf(file, leaseMs, this.#uptime());
      const switched = { ...reported, own: stored.own, quarantineMs };
      this.#switched.set(path, switched);
      found.push(switched);
    }
    return found;
  }

  /** Stores a vote: on disk when this returns.
   *
   * @throws {VoteFileError} in one line that names the file. */
  store({ epoch, candidate }: Vote): void {
    this.#contents = { ...this.#contents, epoch, candidate };
    this.#write();
  }

  /** Stores that the list is in use, and whether the previous ones are done with.
   *
   * @throws {VoteFileError} in one line that names the file. */
  storeList(floor: number, isComplete: boolean): void {
    const { lists } = this.#contents;
    const previous = isComplete ? [] : lists.previous;
    this.#contents = { ...this.#contents, lists: { ...lists, previous, floor, isUsed: true } };
    this.#write();
  }

  /** The process ends, and its support in `supportMs`: a later one needn't wait for it.
   *
   * @throws {VoteFileError} in one line that names the file. */
  end(supportMs: Millis): void {
    // The clock counts whole seconds, and may be about to reach the next.
    const supportsUntilSeconds = supportMs > 0
      ? this.#uptime() + 1 + Math.ceil(supportMs / 1000)
      : 0;
    this.#contents = { ...this.#contents, supportsUntilSeconds };
    this.#write();
  }

  #write(): void {
    write(this.path, this.#contents, this.#lock);
  }
}

function write(path: string, contents: Contents, lock: VoteFileLock | undefined): void {
  try {
    replaceDurably(path, `${JSON.stringify(contents, null, 2)}\n`, {
      isOnlyWriter: true,
      rename: lock?.replace.bind(lock),
    });
  } catch (error) {
    throw new VoteFileError(`Cannot write ${path}: ${fileReason(error)}`, { cause: error });
  }
}

/**
 * Where a node's file is by default.
 *
 * @throws {VoteFileError} if the environment doesn't tell.
 */
export function usualVotePath(list: string, node: string): string {
  const path = defaultVotePath(list, node);
  if (path !== null) return path;
  throw new VoteFileError("HOME isn't set, so there is no folder for the node's last vote");
}

/**
 * Where a node's file is by default: below the folder for the state of programs.
 *
 * @returns null if the environment doesn't tell.
 */
export function defaultVotePath(list: string, node: string): string | null {
  const home = Deno.env.get("HOME") ?? Deno.env.get("USERPROFILE");
  const state = Deno.env.get("XDG_STATE_HOME") ||
    (home === undefined || home === "" ? null : join(home, ".local", "state"));
  if (state === null) return null;
  const name = `${list}-${node.replaceAll(":", "%3A")}.json`;
  const usual = join(state, "mpcomm", "tokenring", name);
  const isInOtherHome = Deno.uid() === 0 && home && usual.startsWith(join(home, "/")) &&
    (ownerOf(home) ?? 0) !== 0;
  return isInOtherHome ? rootsVotePath(usual) : usual;
}

/** After `sudo -E`, root would make folders in the user's home that the user can't write to. So it uses
 * its own home, unless that would lose a vote that is already in the usual place. */
function rootsVotePath(usual: string): string {
  const { homedir } = process.getBuiltinModule("node:os").userInfo();
  const own = join(homedir, ".local", "state", "mpcomm", "tokenring", basename(usual));
  const folder = dirname(usual);
  if (ownerOf(folder) === null) return own;
  const hasRootsVotes = Array.from(Deno.readDirSync(folder))
    .some(({ name }) => ownerOf(join(folder, name)) === 0);
  return hasRootsVotes || (ownerOf(usual) !== null && ownerOf(own) === null) ? usual : own;
}

/** Null if there is no such file. */
function ownerOf(path: string): number | null {
  try {
    return Deno.statSync(path).uid;
  } catch {
    return null;
  }
}

/**
 * How long the last process's support may still last.
 *
 * That clock restarts with the machine. If it shows more than what was noted, the time has passed,
 * whether the machine restarted or not: since its start, longer than any support.
 */
function quarantineOf(before: Contents, leaseMs: Millis, uptimeSeconds: number): Millis {
  const until = before.supportsUntilSeconds;
  return until !== null && uptimeSeconds >= until ? 0 : Math.max(before.leaseMs, leaseMs);
}

async function read(path: string): Promise<Contents | null> {
  let bytes: Uint8Array | null;
  try {
    bytes = await readBoundedFile(path, LONGEST_FILE_BYTES);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw new VoteFileError(`${path}: ${fileReason(error)}`, { cause: error });
  }
  try {
    return parseVoteFile(bytes ?? new Uint8Array());
  } catch {
    // Without it the node might vote twice, so its user must decide.
    throw new VoteFileError(
      `${path}: damaged, or not the state file of a token ring's node; if you remove it while ` +
        "all nodes are stopped, fencing numbers may start again",
    );
  }
}

/**
 * Reads the bytes of a file.
 *
 * @throws {SyntaxError | TypeError} if they are damaged, or something else.
 */
export function parseVoteFile(bytes: Uint8Array): Contents {
  const json = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  return CONTENTS(JSON.parse(json), "contents");
}

/** Reads a file that must be this node's. */
async function readOwn(path: string, { node }: VoteFileOwner): Promise<Contents | null> {
  const contents = await read(path);
  if (contents === null || contents.node === node) return contents;
  throw new VoteFileError(`${path}: it belongs to node ${contents.node}`);
}

/** When a file was last written; 0 if that is unknown. */
function writtenAt(path: string): number {
  try {
    return Deno.statSync(path).mtime?.getTime() ?? 0;
  } catch {
    return 0;
  }
}

/** The other state files in the folder, by their paths. */
async function othersBeside(path: string): Promise<[string, Contents][]> {
  const folder = dirname(path);
  const found: [string, Contents][] = [];
  try {
    for (const { name } of Deno.readDirSync(folder)) {
      if (name.startsWith(".") || !name.endsWith(".json") || name === basename(path)) continue;
      const other = join(folder, name);
      const contents = await read(other).catch(unlessTransient(null));
      if (contents !== null) found.push([other, contents]);
    }
  } catch (error) {
    if (error instanceof VoteFileError) throw error;
    if (!(error instanceof Deno.errors.NotFound)) {
      throw new VoteFileError(`${folder}: ${fileReason(error)}`, { cause: error });
    }
  }
  return found;
}

/** Removes a file whose vote is kept elsewhere. If that fails, it does no harm. */
function remove(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // Perhaps it isn't ours to remove.
  }
}

/** Writes a file whose folder may not exist yet. */
function writeFirst(path: string, write: () => void): void {
  const folder = dirname(path);
  try {
    inFolder(folder, write);
  } catch (error) {
    if (error instanceof VoteFileError) throw error;
    throw new VoteFileError(`${folder}: ${fileReason(error)}`, { cause: error });
  }
}
