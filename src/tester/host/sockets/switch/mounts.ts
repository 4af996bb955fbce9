/** The mounts that the hosts share. They exist only in the switch's mount namespace. */

import { existsSync } from "node:fs";
import { hasMountFlag } from "../../../../os/mount_flags.ts";
import { cString, systemCall } from "../../../../os/system_call.ts";
import type { VirtualHost } from "../../../protocol/sockets/addresses.ts";

const MS = {
  NOSUID: 2n,
  NODEV: 4n,
  NOEXEC: 8n,
  NOATIME: 0x400n,
  NODIRATIME: 0x800n,
  BIND: 0x1000n,
  REC: 0x4000n,
  STRICTATIME: 0x100_0000n,
} as const;

/** The same number on x86-64 and arm64. */
const SYS_MOUNT_SETATTR = 442n;
const AT_FDCWD = -100n;
const AT_RECURSIVE = 0x8000n;
const MOUNT_ATTR_RDONLY = 1n;

/** Any folder would do: a tmpfs covers it for a moment, so that no file is ever left on a disk. */
const SCRATCH_FOLDER = "/proc";

/** Unix sockets in these folders would reach the machine's resolver from any network namespace. */
const RESOLVER_FOLDERS = ["/var/run/nscd", "/run/systemd/resolve"];

/** Makes /proc show the switch's PID namespace. */
export function mountProc(): void {
  // A user namespace must repeat these flags of the existing /proc. WSL has noatime.
  mountFileSystem("proc", "/proc", accessTimeFlags("/proc"));
}

/** Makes the hosts' names resolve, and all other names fail at once. */
export function mountResolverFiles(hosts: readonly VirtualHost[]): void {
  const lines = hosts.map(({ name, address }) => `${address} ${name}\n`);
  replaceFile("/etc/hosts", `127.0.0.1 localhost\n${lines.join("")}`);
  if (existsSync("/etc/nsswitch.conf")) {
    const others = Deno.readTextFileSync("/etc/nsswitch.conf").replace(/^\s*hosts\b.*/gm, "");
    replaceFile("/etc/nsswitch.conf", `hosts: files\n${others}`);
  }
  for (const folder of RESOLVER_FOLDERS.filter(existsSync)) mountFileSystem("tmpfs", folder);
  // For resolvers that ignore nsswitch.conf. Without the file, they ask this closed port too.
  if (existsSync("/etc/resolv.conf")) replaceFile("/etc/resolv.conf", "nameserver 127.0.0.1\n");
}

/** Shows the whole file tree in a folder, read-only. This needs Linux 5.12. */
export function mountReadOnlyRoot(folder: string): void {
  const path = cString(folder);
  systemCall("mount", cString("/"), path, null, MS.BIND | MS.REC, null);
  const attributes = BigUint64Array.of(MOUNT_ATTR_RDONLY, 0n, 0n, 0n);
  const size = BigInt(attributes.byteLength);
  systemCall("syscall", SYS_MOUNT_SETATTR, AT_FDCWD, path, AT_RECURSIVE, attributes, size);
}

function accessTimeFlags(path: string): bigint {
  const forFolders = hasMountFlag(path, "nodiratime") ? MS.NODIRATIME : 0n;
  if (hasMountFlag(path, "relatime")) return forFolders;
  return forFolders | (hasMountFlag(path, "noatime") ? MS.NOATIME : MS.STRICTATIME);
}

function replaceFile(path: string, text: string): void {
  const source = `${SCRATCH_FOLDER}/file`;
  mountFileSystem("tmpfs", SCRATCH_FOLDER);
  try {
    Deno.writeTextFileSync(source, text);
    systemCall("mount", cString(source), cString(Deno.realPathSync(path)), null, MS.BIND, null);
  } finally {
    systemCall("umount", cString(SCRATCH_FOLDER));
  }
}

function mountFileSystem(type: string, folder: string, extraFlags = 0n): void {
  const flags = MS.NOSUID | MS.NODEV | MS.NOEXEC | extraFlags;
  systemCall("mount", cString(type), cString(folder), cString(type), flags, null);
}
