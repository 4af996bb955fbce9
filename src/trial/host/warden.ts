/**
 * The warden of a trial: a shell that sees to it that nothing of the trial is left behind.
 *
 * Nodes have sessions of their own, so that they can be killed with their children; so nothing would
 * end them if mpcomm were killed. The warden does so when its standard input ends, for whatever
 * reason. On Linux it also finds those that have left their parents and their process groups, as
 * daemons do: they still have a variable with their node's mark.
 *
 * It lists the machine's processes, too, because to start a process for that would hold up the
 * network for milliseconds.
 *
 * @module
 */

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import { makeTemporaryFolder } from "../../core/host/files.ts";
import {
  LIST_PROCESSES,
  parseProcesses,
  type ProcessTable,
} from "../../core/host/process_table.ts";
import { startNodeChild } from "../../core/host/subprocess.ts";

/** The variable by which all that a node starts is known. */
export const MARK_VARIABLE = "MPCOMM_NODE";

const SCRIPT = `
trap '' HUP INT PIPE TERM USR1
page=$(getconf PAGESIZE) || page=4096
sweep() {
  for _ in 1 2 3 4 5; do
    left=$(grep -lsF "${MARK_VARIABLE}=$1" /proc/[0-9]*/environ | cut -d/ -f3)
    [ -n "$left" ] || break
    kill -s KILL $left
  done
}
while read -r order words; do
  case $order in
    groups) groups=$words ;;
    sweep) sweep "$words" ;;
    list) ${LIST_PROCESSES}; printf '\\0%s\\0' "$page" ;;
  esac
done
for group in $groups; do kill -s KILL -- "-$group"; done
sweep "$2"
rm -rf "$1"
`;

/** What a node has started, itself included. */
export interface Family {
  readonly mark: string;
  /** Process groups. */
  readonly groups: Set<number>;
  residentBytes: number;
}

/** A warden. */
export class Warden implements AsyncDisposable {
  /** Is removed in the end. */
  readonly folder: string;
  readonly #shell: ChildProcessByStdio<Writable, Readable, null>;
  readonly #ended: Promise<unknown>;
  /** By the process group of each living node. */
  readonly #families = new Map<number, Family>();
  readonly #id = crypto.randomUUID();
  #marks = 0;
  #listed = "";
  #isListing = false;

  /** @param onList Is called when the families have been brought up to date. */
  constructor(onList: () => void) {
    this.folder = makeTemporaryFolder("mpcomm-nodes-");
    const args = ["-c", SCRIPT, "mpcomm-warden", this.folder, this.#id];
    this.#shell = startNodeChild(() =>
      spawn("/bin/sh", args, { detached: true, stdio: ["pipe", "pipe", "ignore"] })
    );
    this.#ended = once(this.#shell, "close");
    this.#shell.stdin.on("error", () => {}); // Somebody has killed it; nodes are killed here, too.
    this.#shell.stdout.setEncoding("latin1").on("data", (text: string) => {
      const [list, pageBytes, rest] = (this.#listed += text).split("\0");
      if (rest === undefined) return;
this.#listed = "";
this.#isListing = false;
      this.#update(parseProcesses(list!, Number(pageBytes)));
      onList();
    });
  }

  /** A value for the variable, which begins with no other one. */
  newMark(): string {
    return `${this.#id}-${this.#marks++}.`;
  }

  /** Watches over a process group and all that comes of it. */
  adopt(group: number, mark: string): Family {
    const family = { mark, groups: new Set([group]), residentBytes: 0 };
    this.#families.set(group, family);
    this.#tellGroups();
    return family;
  }

  /** Forgets a family that has been killed, since others may get its numbers. */
  release(group: number): void {
    if (this.#families.delete(group)) this.#tellGroups();
  }

  /** Kills the daemons of a family, soon. In the end, those of all are killed anyway. */
  sweep({ mark }: Family): void {
    this.#shell.stdin.write(`sweep ${mark}\n`);
  }

  /** Brings the families up to date, soon. */
  list(): void {
    if (!this.#isListing) this.#shell.stdin.write("list\n");
    this.#isListing = true;
  }

  /** Resolves when all is killed and removed. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#shell.stdin.end();
    await this.#ended;
  }

  #update(table: ProcessTable): void {
    const owners = new Map<number, Family>();
    for (const [own, family] of this.#families) {
      for (const group of family.groups) owners.set(group, family);
      family.groups.clear();
      family.groups.add(own);
      family.residentBytes = 0;
    }
    for (const row of table.values()) {
      let family: Family | undefined;
      // A table taken while processes came and went might contain cycles.
      for (let up = row, steps = 0; up !== undefined && steps < table.size && !family; steps++) {
        family = owners.get(up.group);
        up = table.get(up.parent)!;
      }
      if (family === undefined) continue;
      family.groups.add(row.group);
      family.residentBytes += row.residentBytes;
    }
    this.#tellGroups();
  }

  #tellGroups(): void {
    const groups = [...this.#families.values()].flatMap(({ groups }) => [...groups]);
    // 0 and 1 would mean the warden's own group and everybody.
    const line = `groups ${groups.filter((group) => group > 1).join(" ")}\n`;
    if (this.#shell.stdin.writable) this.#shell.stdin.write(line);
  }
}
