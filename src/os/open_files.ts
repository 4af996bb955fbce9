/** Finds the files and ports that processes have open, and their activity, mostly in Linux's /proc. */

import { libc } from "./libc.ts";

type Socket = { port: number; remotePort: number; isBound: boolean; inode: string };

const TCP_LISTEN = "0A";
const F_GETFD = 1;

/** Returns this process's descriptors that a child inherits, besides the standard streams. */
export function listInheritableDescriptors(): number[] {
  const descriptors = listFolder("/dev/fd").map(Number);
  return descriptors.filter((fd) => fd > 2 && libc("fcntl")(fd, F_GETFD) === 0);
}

/** Whether a process's network namespace has a UDP socket or a TCP listener on a port. */
export function isPortBound(pid: number, port: number): boolean {
  return listBoundSockets(pid).some((socket) => socket.port === port);
}

/** Whether a process's network namespace has a socket with a port at either of its ends. */
export function isPortUsed(pid: number, port: number): boolean {
  return listSockets(pid).some((socket) => socket.port === port || socket.remotePort === port);
}

/** Whether a process itself has a UDP socket or a TCP listener on some port. */
export function hasBoundPort(pid: number): boolean {
  const sockets = new Set(listOpenFiles(pid).filter((file) => file.startsWith("socket:")));
  // Reading the TCP tables takes the kernel some 10 ms, however empty they are.
  return sockets.size > 0 &&
    listBoundSockets(pid).some(({ inode }) => sockets.has(`socket:[${inode}]`));
}

function listBoundSockets(pid: number): Socket[] {
  return listSockets(pid).filter(({ isBound }) => isBound);
}

function listSockets(pid: number): Socket[] {
  const portOf = (address: string): number => parseInt(address.split(":")[1]!, 16);
  return ["tcp", "tcp6", "udp", "udp6"].flatMap((table) => {
    const text = tryToRead(() => Deno.readTextFileSync(`/proc/${pid}/net/${table}`)) ?? "";
    return text.trim().split("\n").slice(1).map((row) => row.trim().split(/\s+/))
      .map((fields) => ({
        port: portOf(fields[1]!),
        remotePort: portOf(fields[2]!),
        isBound: table.startsWith("udp") || fields[3] === TCP_LISTEN,
        inode: fields[9]!,
      }));
  });
}

/**
 * Returns how many packets each interface of a process's network namespace has received and sent.
 * Returns null if the process has exited.
 */
export function countPackets(pid: number | "thread-self"): Map<string, number> | null {
  const text = tryToRead(() => Deno.readTextFileSync(`/proc/${pid}/net/dev`));
  if (text === null) return null;
  const rows = text.trim().split("\n").slice(2).map((row) => row.trim().split(/[\s:]+/));
  return new Map(rows.map((fields) => [fields[0]!, Number(fields[2]) + Number(fields[10])]));
}

/** Whether one of a process's threads is running, or is waiting for a processor or a disk. */
export function isRunnable(pid: number): boolean {
  return listThreads(pid).some((thread) => {
    const stat = tryToRead(() => Deno.readTextFileSync(`${thread}/stat`)) ?? "";
    return /\) [RD] [^)]*$/.test(stat);
  });
}

/** Returns the folders of a process's threads in /proc. */
export function listThreads(pid: number): string[] {
  return listFolder(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}`);
}

/** Whether one of this user's processes has a file open. The path must have no symbolic links. */
export function isFileOpen(path: string): boolean {
  return findFileHolders(path).length > 0;
}

/** Returns this user's processes that have a file open. The path must have no symbolic links. */
export function findFileHolders(path: string): number[] {
  const pids = listFolder("/proc").map(Number).filter((pid) => pid > 0);
  return pids.filter((pid) => listOpenFiles(pid).includes(path));
}

/**
 * Returns the processes with a UDP socket or a TCP listener on a port; none if some of those
 * sockets belong to another user.
 */
export function findPortHolders(port: number): number[] {
  const sockets = listBoundSockets(Deno.pid).filter((socket) => socket.port === port);
  const holders = sockets.map(({ inode }) => findFileHolders(`socket:[${inode}]`));
  return holders.some(({ length }) => length === 0) ? [] : [...new Set(holders.flat())];
}

function listOpenFiles(pid: number): string[] {
  const fds = listFolder(`/proc/${pid}/fd`);
  return fds.flatMap((fd) => tryToRead(() => Deno.readLinkSync(`/proc/${pid}/fd/${fd}`)) ?? []);
}

/** Not with `node:fs`: most commands import this module, and loading that would slow their start. */
function listFolder(path: string): string[] {
  return tryToRead(() => Array.from(Deno.readDirSync(path), ({ name }) => name)) ?? [];
}

/** Returns null if `read` fails, as it does for a file that has vanished or is another user's. */
export function tryToRead<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
