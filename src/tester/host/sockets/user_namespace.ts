/**
 * The ids of a virtual network's user namespace.
 *
 * Root's capabilities apply only to files whose owners have ids in its namespace, and `unshare` maps
 * only the current user. Programs would then lose root's access to other users' folders. So root
 * maps all ids, which only a process outside the namespace may do. See user_namespaces(7).
 */

/** CAP_SETGID and CAP_SETUID. */
const MAPPING_CAPABILITIES = 0xc0n;

/**
 * Reports that it runs, waits for a line, and becomes the command. Its ids must not be mapped while
 * it starts: if dash reads one before and one after that, it switches to the user nobody.
 */
const WAIT_SCRIPT = 'echo && read -r _ && exec "$@"';

export function mapsAllIds(): boolean {
  if (Deno.uid() !== 0) return false;
  const [, mask] = /^CapEff:\s*(\w+)$/m.exec(Deno.readTextFileSync("/proc/self/status"))!;
  return (BigInt(`0x${mask}`) & MAPPING_CAPABILITIES) === MAPPING_CAPABILITIES;
}

/** Returns the last arguments of `unshare`. If `mapsAllIds`, its command waits for `mapAllIds`. */
export function userNamespaceArgs(): string[] {
  return mapsAllIds()
    ? ["--user", "--", "/bin/sh", "-c", WAIT_SCRIPT, "sh"]
    : ["--map-current-user", "--"];
}

/** Maps each id to itself in the namespace of `unshare`, and lets its command run. */
export async function mapAllIds({ pid, stdin, stdout }: Deno.ChildProcess): Promise<void> {
  const reader = stdout.getReader();
  const { done: hasFailed } = await reader.read();
  reader.releaseLock();
  if (hasFailed) return; // Its stderr has the cause.
  for (const map of ["uid_map", "gid_map"]) {
    const ranges = Deno.readTextFileSync(`/proc/self/${map}`);
    const identity = ranges.replace(/(\d+) +\d+ +(\d+)/g, "$1 $1 $2");
    Deno.writeTextFileSync(`/proc/${pid}/${map}`, identity);
  }
  const writer = stdin.getWriter();
  await writer.write(new TextEncoder().encode("\n"));
  writer.releaseLock();
}
