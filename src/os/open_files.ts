/** Finds the files and ports that other processes have open, in Linux's /proc. */

import { readdirSync } from "node:fs";

const TCP_LISTEN = "0A";

/** Whether a process's network namespace has a UDP socket or a TCP listener on a port. */
export function isPortBound(pid: number, port: number): boolean {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  return ["tcp", "tcp6", "udp", "udp6"].some((table) => {
    const text = tryToRead(() => Deno.readTextFileSync(`/proc/${pid}/net/${table}`)) ?? "";
    return text.split("\n").some((row) => {
      const [, localAddress = "", , state] = row.trim().split(/\s+/);
      return localAddress.endsWith(suffix) && (table.startsWith("udp") || state === TCP_LISTEN);
    });
  });
}

/** Whether one of this user's processes has a file open. The path must have no symbolic links. */
export function isFileOpen(path: string): boolean {
  return readdirSync("/proc").filter((name) => /^\d+$/.test(name)).some((pid) => {
    const fds = tryToRead(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
    return fds.some((fd) => tryToRead(() => Deno.readLinkSync(`/proc/${pid}/fd/${fd}`)) === path);
  });
}

/** Returns null if `read` fails, as it does for a file that has vanished or is another user's. */
export function tryToRead<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
