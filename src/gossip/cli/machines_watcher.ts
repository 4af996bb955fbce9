/**
 * Reloads the machines file of a running node when it changes. This is the only way to find a node
 * that restarts at a new address without any contacts.
 */

import type { Millis } from "../../base/process.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import type { GroupMember } from "../../cli/members_file.ts";
import { pause } from "../../os/pause.ts";
import { loadGossipMachines } from "./gossip_machines.ts";

/** Polling also detects a file that is replaced through a symbolic link, as Kubernetes does. */
const POLL_MS: Millis = 1000;

/**
 * Calls `onPoll` with the file's latest valid contents after each poll, until the watcher is
 * disposed of.
 *
 * @param machines The initial contents.
 * @param warn Called once for each invalid version of the file.
 */
export function watchMachines(
  path: string,
  machines: readonly GroupMember[],
  onPoll: (machines: readonly GroupMember[]) => void,
  warn: Warn,
  pollMs: Millis = POLL_MS,
): AsyncDisposable {
  const stop = new AbortController();
  const stopped = poll();
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await stopped;
    },
  };

  async function poll(): Promise<void> {
    let seen: string | null = null;
    let read: string | null = null;
    for (await pause(pollMs, stop.signal); !stop.signal.aborted; await pause(pollMs, stop.signal)) {
      const version = await fileVersion(path);
      // A file that has just changed may be half written.
      if (version !== null && version === seen && version !== read) {
        read = version;
        try {
          machines = await loadGossipMachines(path, () => {}); // Warnings were printed at start-up.
        } catch (error) {
          warn(`${(error as Error).message}; keeping the addresses that were read before`);
        }
      }
      seen = version;
      if (!stop.signal.aborted) onPoll(machines);
    }
  }
}

/**
 * Returns a string that changes with the file; null if the file is missing, or is a pipe, which
 * can't be read twice.
 */
async function fileVersion(path: string): Promise<string | null> {
  const info = await Deno.stat(path).catch(() => null);
  return info?.isFile ? `${info.ino} ${info.size} ${info.mtime?.getTime()}` : null;
}
