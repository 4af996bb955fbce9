/** Sends signals to process groups. */

import { listGroup } from "./process_table.ts";

/** Signals a process group. Does nothing if it is empty, or no process in it may be signalled. */
export function signalGroup(group: number, signal: Deno.Signal): void {
  // Group 0 would mean this process's own group, and group 1 all processes.
  if (group <= 1) return;
  try {
    Deno.kill(-group, signal);
  } catch {
    // The processes have already exited, or belong to another user.
  }
}

/** Signals a process group and resumes it, since stopped processes don't handle signals. */
export function signalAndResumeGroup(group: number, signal: Deno.Signal): void {
  signalGroup(group, signal);
  signalGroup(group, "SIGCONT");
}

/** Whether a process group has any processes, including zombies. */
export function groupExists(group: number): boolean {
  try {
    Deno.kill(-group, 0);
    return true;
  } catch (error) {
    return error instanceof Deno.errors.PermissionDenied; // It belongs to another user.
  }
}

/**
 * Returns the live processes of a group, apart from `ignoredPid`.
 *
 * @throws {Error} if the processes can't be listed.
 */
export async function listLiveMembers(group: number, ignoredPid = 0): Promise<number[]> {
  const rows = await listGroup(group);
  return rows.filter((row) => row.pid !== ignoredPid && !row.isZombie).map(({ pid }) => pid);
}

/**
 * Whether a process group has a live process other than `ignoredPid`. Returns true if the processes
 * can't be listed.
 */
export async function isGroupAlive(group: number, ignoredPid = 0): Promise<boolean> {
  if (!groupExists(group)) return false;
  try {
    return (await listLiveMembers(group, ignoredPid)).length > 0;
  } catch {
    return true;
  }
}
