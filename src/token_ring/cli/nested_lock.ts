/**
 * Detects a request for a lock by the command that holds it, which would be a deadlock.
 *
 * The holder is found by its guard, which leads the process group of this process or of an ancestor,
 * and exits when the lock ends. An environment variable would outlive the lock in background
 * processes, and be dropped by `sudo` and `env -i`.
 */

import { libc } from "../../os/libc.ts";
import { listAncestry, processTitle } from "../../os/process_table.ts";
import { GUARD_NAME, guardTitle } from "../host/guard/guard_protocol.ts";

const NESTED_REASON = "nested lock: the command that started this one holds the same lock, and " +
  "the lock isn't reentrant. That command must not wait for this one";

/** Returns why a request for the ring's lock is refused, or null. Warns if it may be a deadlock. */
export async function checkNesting(
  ring: string,
  isTry: boolean,
  warn: (reason: string) => void,
): Promise<string | null> {
  const nesting = await findNesting(ring).catch(() => null); // The processes can't be listed.
  // The others needn't block the holder: a daemon may outlive it, and --try finds the lock taken.
  if (nesting === "attached" && !isTry) return NESTED_REASON;
  if (nesting !== null) warn(NESTED_REASON);
  return null;
}

/** Returns whether this process runs under the ring's lock. A detached one has left its session. */
async function findNesting(ring: string): Promise<"attached" | "detached" | null> {
  if (Deno.build.os === "windows") return null; // No command runs under a lock there.
  let isDetached = false;
  for (const group of new Set((await listAncestry()).map(({ group }) => group))) {
    const title = await processTitle(group);
    if (title === guardTitle(ring)) return isDetached ? "detached" : "attached";
    // The guard of another ring's lock may lead a session too, but its parent waits for it.
    isDetached ||= libc("getsid")(group) === group && !title.startsWith(GUARD_NAME);
  }
  return null;
}
