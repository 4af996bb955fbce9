/**
 * A small file that records that a member has been in a group. If that member later bootstraps the
 * group with an empty state, the marker shows that the previous state was lost.
 *
 * Only the file's existence matters, so later formats are accepted too. Its content is
 * informational.
 */

import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { replaceDurably } from "../../os/durable_file.ts";
import { describeFileError } from "../../os/files.ts";
import { makeFolders } from "../../os/new_paths.ts";
import { STATE_FOLDER_REMEDY, stateFolder } from "../../os/state_folder.ts";

const FORMAT_VERSION = 1;

/** The maximum length of the file name's readable part: the group's and the member's names. */
const MAX_LABEL_LENGTH = 64;

export interface MemberIdentity {
  /** The group's name, if it has one. */
  readonly group: string | null;
  /** Null for a generated name: all such members of a group share one marker. */
  readonly name: string | null;
  /**
   * Distinguishes groups with the same name: the manager's address, or this member's address in the
   * members file.
   */
  readonly address: string;
}

/** A member's marker. It is only advisory, so failures are reported as warnings. */
export class RunMarker {
  readonly #member: MemberIdentity;
  readonly #warn: (reason: string) => void;
  readonly #path: string | null;
  #shouldSkipWrite: boolean;

  /** Whether an earlier process wrote the marker. */
  readonly existed: boolean;

  constructor(member: MemberIdentity, warn: (reason: string) => void, folder = stateFolder()) {
    this.#member = member;
    this.#warn = warn;
    this.#path = folder === null ? null : join(folder, "member", markerFileName(member));
    this.existed = this.#shouldSkipWrite = this.#exists();
  }

  /** Records that the member is in the group. Only the first call has an effect. */
  write(): void {
    if (this.#shouldSkipWrite) return;
    this.#shouldSkipWrite = true;
    const consequence =
      `a later start may not notice that the group's state was lost. ${STATE_FOLDER_REMEDY}`;
    if (this.#path === null) {
      return this.#warn(`neither XDG_STATE_HOME nor HOME is set, so ${consequence}`);
    }
    try {
      makeFolders(dirname(this.#path));
      const text = JSON.stringify({ format: FORMAT_VERSION, ...this.#member }, null, 2);
      replaceDurably(this.#path, `${text}\n`);
    } catch (error) {
      this.#warn(`can't write ${this.#path}: ${describeFileError(error)}; ${consequence}`);
    }
  }

  #exists(): boolean {
    if (this.#path === null) return false;
    try {
      return Deno.statSync(this.#path).isFile;
    } catch (error) {
      const { NotADirectory, NotFound } = Deno.errors;
      if (error instanceof NotFound || error instanceof NotADirectory) return false;
      this.#warn(
        `can't read ${this.#path}: ${
          describeFileError(error)
        }; assuming that the group hasn't run before`,
      );
      return false;
    }
  }
}

function markerFileName({ group, name, address }: MemberIdentity): string {
  const label = [group ?? "members", name ?? "any"].join("-").replaceAll(/[^\w.-]/g, "_");
  const hash = createHash("sha256").update(JSON.stringify([group, name, address])).digest("hex");
  return `${label.slice(0, MAX_LABEL_LENGTH)}-${hash.slice(0, 16)}.json`;
}
