/**
 * What a node of a token ring keeps across restarts: its vote, and whether it may have made
 * promises that a new process doesn't know of.
 *
 * The file has a few lines and is replaced as a whole: a power failure leaves either the old or the
 * new one.
 *
 * @module
 */

import { basename, dirname, join } from "node:path";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { voteWithOtherNumbers } from "../protocol/acceptor.ts";
import { MAX_EPOCH, MAX_NODES, type Vote } from "../protocol/messages.ts";
import {
  type Check,
  integer,
  nullable,
  number,
  oneOf,
  optional,
  record,
  text,
} from "../../core/wire/validation.ts";
import { fileReason, readBoundedFile } from "../../core/host/files.ts";
import { pause } from "../../core/host/pause.ts";
import { unlessTransient } from "../../core/host/transient_error.ts";

/** The first thing in the file. */
const FORMAT = "mpcomm token ring 1";

/** The longest file that is read, in bytes. */
const LONGEST_FILE_BYTES = 4096;

/** What is wrong with a node's file, in one line that names it. */
export class VoteFileError extends Error {
  override name = "VoteFileError";
}

/** Whose state it is. */
export interface VoteFileOwner {
  /** Identifies the ring's machines. */
  readonly ring: string;
  /** Identifies the list of them in the machines file, and so the numbers of the nodes. */
  readonly list: string;
  /** The node's name. */
  readonly node: string;
  /** Its number in the list. */
  readonly self: ProcessId;
  /** How long its support lasts, in milliseconds. */
  readonly leaseMs: Millis;
}

/** The contents of the file. */
export interface Contents {
  readonly format: typeof FORMAT;
  /** The list whose numbers it uses. */
  readonly ring: string;
  /** The ring. Earlier versions don't know it, and leave it out. */
  readonly machines?: string | undefined;
  readonly node: string;
  readonly epoch: number;
  readonly candidate: number;
  readonly leaseMs: Millis;
  /** When the last process's support has run out, in seconds since the machine started; null if it
   * didn't get to say so, or is still running. */
  readonly supportsUntilSeconds: number | null;
}

/** The longest lease a node may have. */
export const MAX_LEASE_MS: Millis = 600_000;

const CONTENTS: Check<Contents> = record<Contents>({
  format: oneOf([FORMAT]),
  ring: text(1, 64),
  machines: optional(text(1, 64)),
  node: text(1, 128),
  epoch: integer(0, MAX_EPOCH),
  candidate: integer(0, MAX_NODES - 1),
  leaseMs: number(0, MAX_LEASE_MS),
  supportsUntilSeconds: nullable(number(0, Number.MAX_SAFE_INTEGER)),
});

/** A node's file, while its process runs. */
export class RingVoteFile {
  readonly path: string;
  readonly #uptime: typeof Deno.osUptime;
  #contents: Contents;

  /** How long the node may not vote: an earlier process may have promised support. */
  readonly quarantineMs: Millis;

  /**
   * Reads or creates the file, and notes in it that a process has it. Only one at a time may do so;
   * taking the node's port first ensures that.
   *
   * @throws {VoteFileError} in one line that names the file: it belongs to another node or ring, is
   * damaged, or can't be read or written.
   */
  static async open(
    path: string,
    owner: VoteFileOwner,
    uptime = Deno.osUptime,
  ): Promise<RingVoteFile> {
    const before = await read(path);
    if (before !== null) refuseOther(before, owner, path);
    return new RingVoteFile(path, owner, before === null ? [] : [before], uptime);
  }

  /**
   * The same in the usual place. The file's name depends on the list of machines, so if that was
   * changed, the vote is in another file, which is replaced.
   *
   * @throws {VoteFileError} as {@linkcode open}, and if the environment doesn't tell the place.
   */
  static async openUsual(
    owner: VoteFileOwner,
    path: string | null = defaultVotePath(owner.list, owner.node),
  ): Promise<RingVoteFile> {
    if (path === null) {
      throw new VoteFileError("HOME isn't set, so there is no folder for the node's last vote");
    }
    const before = await read(path);
    if (before !== null) refuseOther(before, owner, path);
    const others = await othersBeside(path, owner.node);
    const same = others.filter(([, { machines }]) => machines === owner.ring);
    const all = [...(before === null ? [] : [before]), ...same.map(([, contents]) => contents)];
    // Earlier versions don't say which ring a file is for. A vote that is too high is safe for any.
    const highest = Math.max(-1, ...all.map(({ epoch }) => epoch));
    for (const [, other] of others) {
      const isHigher = other.machines === undefined && other.epoch > highest;
      if (isHigher) all.push({ ...other, leaseMs: owner.leaseMs });
    }
    const file = new RingVoteFile(path, owner, all, Deno.osUptime);
    for (const [other] of same) remove(other);
    return file;
  }

  private constructor(
    path: string,
    owner: VoteFileOwner,
    before: readonly Contents[],
    uptime: typeof Deno.osUptime,
  ) {
    this.path = path;
    this.#uptime = uptime;
    const { ring, list, node, self, leaseMs } = owner;
    this.quarantineMs = Math.max(0, ...before.map((each) => quarantineOf(each, leaseMs, uptime())));
    const last = before.toSorted((one, other) => other.epoch - one.epoch)[0] ??
      { ring: list, epoch: 0, candidate: 0 };
    this.#contents = {
      format: FORMAT,
      ring: list,
      machines: ring,
      node,
      epoch: last.epoch,
      candidate: (last.ring === list ? last : voteWithOtherNumbers(last, self)).candidate,
      // If this process is killed while it waits, the next one has to wait as well.
      leaseMs: Math.max(leaseMs, this.quarantineMs),
      supportsUntilSeconds: null,
    };
    makeFolder(path);
    this.#write();
    this.#contents = { ...this.#contents, leaseMs };
  }

  /** The last vote; epoch 0 if there was none. */
  get vote(): Vote {
    const { epoch, candidate } = this.#contents;
    return { epoch, candidate };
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

  /** Stores a vote: on disk when this returns.
   *
   * @throws {VoteFileError} in one line that names the file. */
  store({ epoch, candidate }: Vote): void {
    this.#contents = { ...this.#contents, epoch, candidate };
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
    const folder = dirname(this.path);
    const draft = join(folder, `.${basename(this.path)}.new`);
    try {
      writeDurably(draft, `${JSON.stringify(this.#contents, null, 2)}\n`);
      Deno.renameSync(draft, this.path);
      syncFolder(folder);
    } catch (error) {
      throw new VoteFileError(`Cannot write ${this.path}: ${fileReason(error)}`, { cause: error });
    }
  }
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

/** Refuses a file that certainly belongs to somebody else. One of an earlier version doesn't say which
 * ring it is for, only which list, and its vote does no harm in any ring. */
function refuseOther(before: Contents, { node, ring, list }: VoteFileOwner, path: string): void {
  if (before.node !== node) throw new VoteFileError(`${path}: it belongs to node ${before.node}`);
  const isSame = before.ring === list || (before.machines ?? ring) === ring;
  if (isSame) return;
  throw new VoteFileError(
    `${path}: it belongs to ${node} in a ring of other machines, or at other addresses; ` +
      "name another file for this ring",
  );
}

/** The files of a node for other lists of machines, by their paths. */
async function othersBeside(path: string, node: string): Promise<[string, Contents][]> {
  const folder = dirname(path);
  const suffix = basename(path).replace(/^[^-]*/, "");
  const found: [string, Contents][] = [];
  try {
    for (const { name } of Deno.readDirSync(folder)) {
      if (name.startsWith(".") || !name.endsWith(suffix) || name === basename(path)) continue;
      const other = join(folder, name);
      const contents = await read(other).catch(unlessTransient(null));
      if (contents?.node === node) found.push([other, contents]);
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

function makeFolder(path: string): void {
  const folder = dirname(path);
  try {
    Deno.mkdirSync(folder, { recursive: true });
  } catch (error) {
    throw new VoteFileError(`${folder}: ${fileReason(error)}`, { cause: error });
  }
}

function writeDurably(path: string, content: string): void {
  using file = Deno.openSync(path, { write: true, create: true, truncate: true });
  const bytes = new TextEncoder().encode(content);
  for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
  file.syncSync();
}

/** Makes the new name durable, where folders can be opened. */
function syncFolder(folder: string): void {
  if (Deno.build.os === "windows") return;
  using file = Deno.openSync(folder);
  file.syncSync();
}
