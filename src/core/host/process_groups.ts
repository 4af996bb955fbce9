/**
 * Signals to process groups.
 *
 * @module
 */

import { listGroup } from "./process_table.ts";

/** Signals a process group. Does nothing if it is empty, or no process in it may be signalled. */
export function signalGroup(group: number, signal: Deno.Signal): void {
  // 0 and 1 would mean this process's own group and everybody.
  if (group <= 1) return;
  try {
    Deno.kill(-group, signal);
  } catch {
    // They have ended already, or belong to another user.
  }
}

/** Asks a process group to end. Continues stopped processes: they couldn't hear it before. */
export function askGroup(group: number, signal: Deno.Signal): void {
  signalGroup(group, signal);
  signalGroup(group, "SIGCONT");
}

/** Whether a process group has any processes, dead or alive. */
export function groupExists(group: number): boolean {
  try {
    Deno.kill(-group, 0);
    return true;
  } catch (error) {
    return error instanceof Deno.errors.PermissionDenied; // It belongs to another user.
  }
}

/** Whether a process group has living processes, except for one. If that can't be determined,
 * assumes yes. */
export async function groupLives(group: number, except = 0): Promise<boolean> {
  if (!groupExists(group)) return false;
  try {
    return (await listGroup(group)).some((row) => row.pid !== except && !row.isZombie);
  } catch {
    return true;
  }
}
