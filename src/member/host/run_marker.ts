/**
 * Small files that record that a member has been in a group. If that member later finds no state, they
 * show that the state is missing, and that the group isn't new.
 *
 * A marker has one file for each key by which its member can be recognized. Only the files' existence
 * matters, so later formats are accepted too. Their content is informational.
 */

import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { replaceDurably } from "../../os/durable_file.ts";
import { describeFileError } from "../../os/files.ts";
import { makeFolders } from "../../os/new_paths.ts";
import { STATE_FOLDER_REMEDY, stateFolder } from "../../os/state_folder.ts";

const FORMAT_VERSION = 2;

/** Takes the marker, beside the members file, if the state folder can't be written. */
const FALLBACK_FOLDER = ".mpcomm-member";

/** The maximum length of the file name's readable part: the group's and the member's names. */
const MAX_LABEL_LENGTH = 64;

export interface MemberIdentity {
  /** The group's name, if it has one. */
  readonly group: string | null;
  /** Null for a generated name. */
  readonly name: string | null;
  /**
   * Distinguishes groups with the same name: the manager's address, or this member's address in the
   * members file.
   */
  readonly address: string;
  /** The absolute paths of the members file and the data directory, if the member has them. */
  readonly machines?: string | undefined;
  readonly directory?: string | undefined;
}

type MarkerKey = readonly [group: string | null, name: string | null, place: string];

export class RunMarker {
  readonly #member: MemberIdentity;
  readonly #folders: string[] = [];
  readonly #fileNames: readonly string[];

  /** Whether an earlier process wrote the marker. */
  readonly existed: boolean = false;
  /** The data directory of that process, if the marker has it. */
  readonly earlierDirectory: string | undefined;
  /** Why the marker can't be read or written, and what to do about that. */
  readonly problem: string | undefined;

  /** Looks for the marker, and checks that it can be written. This leaves no file or folder behind. */
  constructor(member: MemberIdentity, parent = stateFolder()) {
    this.#member = member;
    this.#fileNames = listKeys(member).map(markerFileName);
    if (parent !== null) this.#folders.push(join(parent, "member"));
    if (member.machines) this.#folders.push(join(dirname(member.machines), FALLBACK_FOLDER));
    for (const folder of this.#folders) {
      try {
        const path = this.#fileNames.map((name) => join(folder, name)).find(exists);
        this.existed ||= path !== undefined;
        this.earlierDirectory ??= path && readDirectory(path);
      } catch (error) {
        this.problem ??= describeProblem(folder, error);
      }
    }
    this.problem ??= this.#tryFolders((folder) =>
      Deno.removeSync(Deno.makeTempFileSync({ dir: findExistingAncestor(folder) }))
    );
  }

  /** Durably records that the member is in the group. Returns the problem if that fails. */
  write(): string | undefined {
    const text = JSON.stringify({ format: FORMAT_VERSION, ...this.#member }, null, 2);
    return this.#tryFolders((folder) => {
      for (const path of this.#fileNames.map((name) => join(folder, name))) {
        if (exists(path) && readDirectory(path) === this.#member.directory) continue;
        makeFolders(folder);
        replaceDurably(path, `${text}\n`);
      }
    });
  }

  /** Calls the action with each folder until it succeeds. Returns the first problem if it never does. */
  #tryFolders(action: (folder: string) => void): string | undefined {
    let problem: string | undefined;
    for (const folder of this.#folders) {
      try {
        action(folder);
        return undefined;
      } catch (error) {
        problem ??= describeProblem(folder, error);
      }
    }
    return problem ?? `neither XDG_STATE_HOME nor HOME is set. ${STATE_FOLDER_REMEDY}`;
  }
}

function describeProblem(folder: string, error: unknown): string {
  return `can't keep a marker file in ${folder}: ${
    describeFileError(error)
  }. ${STATE_FOLDER_REMEDY}`;
}

/** The first key is that of format 1. The others outlast a change of the name or the address. */
function listKeys({ group, name, address, machines, directory }: MemberIdentity): MarkerKey[] {
  const keys: MarkerKey[] = [[group, name, address]];
  // A new name with its own directory is a new member, even at a former member's address.
  if (directory !== undefined) return [...keys, [null, null, directory]];
  keys.push([group, null, address]);
  if (machines !== undefined) keys.push([group, name, machines]);
  return keys;
}

function markerFileName(key: MarkerKey): string {
  const [group, name] = key;
  const label = [group ?? "members", name ?? "any"].join("-").replaceAll(/[^\w.-]/g, "_");
  const hash = createHash("sha256").update(JSON.stringify(key)).digest("hex");
  return `${label.slice(0, MAX_LABEL_LENGTH)}-${hash.slice(0, 16)}.json`;
}

/** @throws {Error} if that can't be found out. */
function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch (error) {
    const { NotADirectory, NotFound } = Deno.errors;
    if (error instanceof NotFound || error instanceof NotADirectory) return false;
    throw error;
  }
}

function findExistingAncestor(path: string): string {
  return exists(path) || path === dirname(path) ? path : findExistingAncestor(dirname(path));
}

function readDirectory(path: string): string | undefined {
  try {
    const { directory } = JSON.parse(Deno.readTextFileSync(path));
    return typeof directory === "string" ? directory : undefined;
  } catch {
    return undefined; // A damaged marker still counts.
  }
}
