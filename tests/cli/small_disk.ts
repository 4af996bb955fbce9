/** Gives a process a small file system of its own, in a mount namespace. */

import { HAS_PERMISSIONS } from "../permissions.ts";

/**
 * A prefix for a command that mounts a tmpfs at `dir`, and then runs the shell command `prepare`
 * with `dir` as `$0`.
 */
export function onTmpfs(dir: string, options: string, prepare = "true"): string[] {
  const script = `mount -t tmpfs -o ${options} tmpfs "$0" && ${prepare} && exec "$@"`;
  return ["unshare", "--map-root-user", "--mount", "sh", "-c", script, dir];
}

/** The same with a disk on which files can be created, but not written. */
export function onFullDisk(dir: string): string[] {
  return onTmpfs(dir, "size=64k", 'head -c 65536 /dev/zero > "$0/ballast"');
}

/** Whether this user may do that here. */
export const CAN_MOUNT = HAS_PERMISSIONS && await canMount();

async function canMount(): Promise<boolean> {
  const dir = await Deno.makeTempDir();
  try {
    const [command, ...words] = [...onFullDisk(dir), "true"];
    return (await new Deno.Command(command!, { args: words, stderr: "null" }).output()).success;
  } catch {
    return false; // There is no such command on this system.
  } finally {
    await Deno.remove(dir);
  }
}

/** A prefix that limits a command's files to `blocks` of 512 or 1,024 bytes, depending on the shell. */
export function withFileSizeLimit(blocks: number): string[] {
  return ["sh", "-c", `ulimit -f ${blocks} && exec "$@"`, "sh"];
}
