/** The mounts that the hosts share. They exist only in the switch's mount namespace. */

import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasMountFlag } from "../../../../os/mount_flags.ts";
import { tryToRead } from "../../../../os/open_files.ts";
import { cString, systemCall } from "../../../../os/system_call.ts";
import type { VirtualHost } from "../../../protocol/sockets/addresses.ts";
import { ancestry, isVisible, type Sandbox } from "../../sandbox.ts";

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
const MNT_DETACH = 2;

/** Sets of the flags MOUNT_ATTR_RDONLY (1), NOSUID (2) and NODEV (4). */
const ACCESS = { device: 3n, writable: 6n, readOnly: 7n } as const;

const DEVICES = ["null", "zero", "full", "random", "urandom", "tty"];
const DEVICE_LINKS = {
  ptmx: "pts/ptmx",
  fd: "/proc/self/fd",
  stdin: "fd/0",
  stdout: "fd/1",
  stderr: "fd/2",
};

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
  bind("/", folder, ACCESS.readOnly);
}

/**
 * Replaces the file tree with one that has only a sandbox's files.
 *
 * @param root An empty folder in which to build it.
 */
export function enterSandbox(sandbox: Sandbox, root: string): void {
  const { runFolder, emptyFolders } = sandbox;
  mountFileSystem("tmpfs", root);
  Deno.chmodSync(root, 0o755);
  for (const folder of emptyFolders) {
    bind(Deno.makeTempDirSync({ dir: runFolder }), root + folder, ACCESS.writable);
  }
  mountKernelFiles(root);
  mountVisibleFiles(sandbox, root);
  bind(runFolder, root + runFolder, ACCESS.writable, false);
  restrict(root, ACCESS.readOnly, false);
  // In a user namespace of its own, a program would have capabilities again.
  Deno.writeTextFileSync("/proc/sys/user/max_user_namespaces", "0");
  Deno.chdir(root);
  systemCall("pivot_root", cString("."), cString("."));
  systemCall("umount2", cString("."), MNT_DETACH);
  Deno.chdir("/");
}

/** Root's programs own these files, so only a read-only mount keeps them from changing any. */
function mountKernelFiles(root: string): void {
  bind("/proc", `${root}/proc`, ACCESS.readOnly);
  for (const path of readdirSync("/proc").map((name) => `/proc/${name}`)) {
    const { isFile, mode } = Deno.lstatSync(path);
    if (isFile && (mode! & 0o004) === 0) bind("/dev/null", root + path, ACCESS.readOnly);
  }
  for (const name of DEVICES) bind(`/dev/${name}`, `${root}/dev/${name}`, ACCESS.device);
  for (const [name, target] of Object.entries(DEVICE_LINKS)) link(target, `${root}/dev/${name}`);
  Deno.mkdirSync(`${root}/dev/pts`);
  const [type, options] = [cString("devpts"), cString("newinstance,ptmxmode=0666")];
  systemCall("mount", type, cString(`${root}/dev/pts`), type, MS.NOSUID | MS.NOEXEC, options);
}

/**
 * A folder with hidden files is rebuilt from its other entries. A mount over a hidden file would
 * vanish when somebody replaces the file, and can't cover one that is created later.
 */
function mountVisibleFiles(sandbox: Sandbox, root: string): void {
  const { rules, links, emptyFolders } = sandbox;
  const hidden = [...rules.keys()].filter((path) => !rules.get(path));
  const rebuilt = new Set([...hidden, ...emptyFolders, "/proc", "/dev"].flatMap(ancestry));
  const add = (path: string): void => {
    const isOwnFile = isVisible(sandbox, path) &&
      !/^\/(?:proc|sys|dev(?!\/shm\/))(?:\/|$)/.test(path);
    const info = isOwnFile ? tryToRead(() => Deno.lstatSync(path)) : null;
    if (info?.isSymlink) {
      link(Deno.readLinkSync(path), root + path);
    } else if (info?.isDirectory && rebuilt.has(path)) {
      Deno.mkdirSync(root + path, { recursive: true });
      for (const name of tryToRead(() => readdirSync(path)) ?? []) add(join(path, name));
    } else if (info?.isDirectory || info?.isFile) {
      bind(path, root + path, ACCESS.readOnly);
    }
  };
  for (const path of rules.keys()) {
    if (path === "/" || !isVisible(sandbox, dirname(path))) add(path);
  }
  for (const [path, target] of links) if (!isVisible(sandbox, path)) link(target, root + path);
}

function link(target: string, path: string): void {
  Deno.mkdirSync(dirname(path), { recursive: true });
  if (tryToRead(() => Deno.lstatSync(path)) === null) Deno.symlinkSync(target, path);
}

/** Creates the mount point if it is missing. */
function bind(source: string, path: string, access: bigint, isRecursive = true): void {
  const { isDirectory } = Deno.statSync(source);
  Deno.mkdirSync(isDirectory ? path : dirname(path), { recursive: true });
  if (!existsSync(path)) Deno.createSync(path).close();
  const flags = MS.BIND | (isRecursive ? MS.REC : 0n);
  systemCall("mount", cString(source), cString(path), null, flags, null);
  restrict(path, access, isRecursive);
}

function restrict(path: string, access: bigint, isRecursive: boolean): void {
  const attributes = BigUint64Array.of(access, 0n, 0n, 0n);
  const size = BigInt(attributes.byteLength);
  const flags = isRecursive ? AT_RECURSIVE : 0n;
  systemCall("syscall", SYS_MOUNT_SETATTR, AT_FDCWD, cString(path), flags, attributes, size);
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
    systemCall("umount2", cString(SCRATCH_FOLDER), 0);
  }
}

function mountFileSystem(type: string, folder: string, extraFlags = 0n): void {
  const flags = MS.NOSUID | MS.NODEV | MS.NOEXEC | extraFlags;
  systemCall("mount", cString(type), cString(folder), cString(type), flags, null);
}
