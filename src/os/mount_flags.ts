/** The options of a mounted file system, on 64-bit Linux; see statvfs(3). */

import { cString, systemCall } from "./system_call.ts";

const ST = { noexec: 8n, noatime: 0x400n, nodiratime: 0x800n, relatime: 0x1000n } as const;

/** The size of `struct statvfs` and the position of its flags, in 64-bit words. */
const STATVFS_WORDS = 14;
const F_FLAG = 9;

/** Whether the file system that holds `path` is mounted with a flag. */
export function hasMountFlag(path: string, flag: keyof typeof ST): boolean {
  const statistics = new BigUint64Array(STATVFS_WORDS);
  systemCall("statvfs", cString(path), statistics);
  return (statistics[F_FLAG]! & ST[flag]) !== 0n;
}
