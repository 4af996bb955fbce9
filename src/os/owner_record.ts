/** The contents of an owner file (see `ownership.ts`), and what they show about the owner. */

import { existsSync, statfsSync, type Stats } from "node:fs";
import { tryToRead } from "./open_files.ts";
import { ownIdentity, processState } from "./process_identity.ts";

const FORMAT = "mpcomm owner 1";

/**
 * Linux's file systems that only one kernel can mount at a time; see statfs(2). An unlisted one
 * counts as a network file system, which errs on the safe side.
 */
const LOCAL_FILE_SYSTEMS: ReadonlySet<number> = new Set([
  0xef53, // ext2 to ext4
  0x5846_5342, // XFS
  0x9123_683e, // Btrfs
  0x2fc1_2fc1, // ZFS
  0xf2f5_2010, // F2FS
  0xca45_1a4e, // bcachefs
  0x794c_7630, // overlayfs
  0x0102_1994, // tmpfs
  0x4d44, // FAT
  0x2011_bab0, // exFAT
]);

/** More than the time between creating and writing an owner file, and a timestamp's resolution. */
const CREATION_MS = 2000;

export interface Owner {
  readonly format: typeof FORMAT;
  /** Makes the text of each claim unique. */
  readonly id: string;
  readonly host: string;
  /** Linux's machine ID, or "". */
  readonly machine: string;
  /** With the next two, a `ProcessIdentity`. It is "" if the system provides none. */
  readonly scope: string;
  readonly pid: number;
  readonly startTicks: number;
  /** Whether the folder is on a local file system of the owner, and that file system's number. */
  readonly isLocal: boolean;
  readonly device: number;
  /** Of the owner file itself, so that a copy of it can be recognized. */
  readonly inode?: number;
  readonly createdAt?: number;
}

/** Describes this process as a user of a folder. */
export function describeSelf(folder: string): Owner {
  const { scope = "", startTicks = 0 } = ownIdentity() ?? {};
  const exists = existsSync(folder); // If not, opening the database will report it.
  return {
    format: FORMAT,
    id: crypto.randomUUID(),
    host: Deno.hostname(),
    machine: machineId(),
    scope,
    pid: Deno.pid,
    startTicks,
    isLocal: !exists || isLocal(folder),
    device: exists ? Deno.statSync(folder).dev : 0,
  };
}

/** Returns null for a file that is being written, or is damaged or cut short. */
export function parseOwner(text: string): Owner | null | "foreign" {
  const prefix = `{"format":"${FORMAT}"`;
  const hasPrefix = prefix.startsWith(text.replaceAll("\0", "").slice(0, prefix.length));
  if (!hasPrefix && !text.includes('"startTicks":')) return "foreign";
  try {
    const owner = JSON.parse(text);
    return typeof owner.scope === "string" && owner.pid > 0 ? owner : null;
  } catch {
    return null;
  }
}

/**
 * - `same-locks`: if the owner is running, `self` sees its locks.
 * - `exited`: the kernel says so.
 * - `presumed-gone`: the owner ran on this machine before a reboot, or in the original of a copied
 *   folder. This is no proof, since a cloned machine looks the same.
 */
export function ownerState(
  owner: Owner | null,
  self: Owner,
  file: Pick<Stats, "ino" | "ctimeMs"> | undefined,
): "same-locks" | "exited" | "presumed-gone" | "unknown" {
  if (owner === null) return self.isLocal ? "same-locks" : "unknown";
  const isSameBoot = self.scope !== "" && owner.scope.split(" ")[0] === self.scope.split(" ")[0];
  const isSameMount = isSameBoot && owner.device === self.device;
  if ((owner.isLocal && self.isLocal) || isSameMount) return "same-locks";
  if (processState(owner) === "exited") return "exited";
  const hasRebooted = !isSameBoot && owner.host === self.host && owner.machine === self.machine;
  // Some file systems number inodes differently on each machine, and a chown changes the time.
  const isCopy = file !== undefined && file.ino !== owner.inode &&
    file.ctimeMs > (owner.createdAt ?? Infinity) + CREATION_MS;
  return hasRebooted || isCopy ? "presumed-gone" : "unknown";
}

/** Only Linux has one, and not in every container. */
function machineId(): string {
  return tryToRead(() => Deno.readTextFileSync("/etc/machine-id").trim()) ?? "";
}

function isLocal(folder: string): boolean {
  // The real path of a network drive is a UNC path.
  if (Deno.build.os === "windows") return !/^\\\\(?!\?\\[A-Z]:)/i.test(folder);
  const { type } = statfsSync(folder);
  // macOS numbers its types as it loads them.
  return Deno.build.os === "linux" ? LOCAL_FILE_SYSTEMS.has(type) : type === statfsSync("/").type;
}
