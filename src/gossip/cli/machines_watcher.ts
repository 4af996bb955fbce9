/**
 * Reads the machines file of a running node again when it changes. A node that comes back at a new
 * address and knows nobody can only be found this way.
 *
 * @module
 */

import type { GroupMember } from "../../core/cli/members_file.ts";
import type { Warn } from "../../core/cli/typed_files/typed_file.ts";
import { pause } from "../../core/host/pause.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { loadGossipMachines } from "./gossip_machines.ts";

/** Polling also notices a file that is replaced through a symbolic link, as Kubernetes does it. */
const POLL_MS: Millis = 1000;

/**
 * Calls `onPoll` with the file's latest valid content after each poll, until it is disposed of.
 *
 * @param machines What was read at the start.
 * @param warn Told once of each version of the file that can't be used.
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
      const version = await versionOf(path);
      // A file that has just changed may be half written.
      if (version !== null && version === seen && version !== read) {
        read = version;
        try {
          machines = await loadGossipMachines(path, () => {}); // Its warnings came at the start.
        } catch (error) {
          warn(`${(error as Error).message}; keeping the addresses that were read before`);
        }
      }
      seen = version;
      if (!stop.signal.aborted) onPoll(machines);
    }
  }
}

/** Changes whenever the file does; null if it is gone, or is a pipe, which can't be read twice. */
async function versionOf(path: string): Promise<string | null> {
  const info = await Deno.stat(path).catch(() => null);
  return info?.isFile ? `${info.ino} ${info.size} ${info.mtime?.getTime()}` : null;
}
