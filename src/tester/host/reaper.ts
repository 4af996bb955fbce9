/**
 * The reaper is a shell process that ensures that a test run leaves no processes or files behind.
 *
 * Each node has its own session, so that it can be killed together with its children. As a result,
 * the nodes would keep running if mpcomm itself were killed, so the reaper kills them when its
 * stdin closes for any reason. On Linux, the reaper also finds daemons that have left their parent
 * and process group: their environment still contains their node's tag.
 *
 * Without /proc, the reaper also runs `ps` to list the machine's processes, because spawning it from
 * mpcomm would block the emulated network for milliseconds.
 *
 * The list gives each node's memory use. `ulimit -v` can't limit that, since Java, Go and Node.js
 * reserve far more than they use, and students' accounts can seldom create control groups.
 */

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import { makeTemporaryFolder } from "../../os/files.ts";
import { DEFAULT_PATH } from "../../os/find_command.ts";
import { tryToRead } from "../../os/open_files.ts";
import {
  listOtherProcesses,
  parseProcesses,
  type ProcessRow,
  type ProcessTable,
  PS_ARGS,
} from "../../os/process_table.ts";
import { startNodeChild } from "../../os/subprocess.ts";

/** The environment variable that identifies all descendants of a node. */
export const TAG_VARIABLE = "MPCOMM_NODE";

const SCRIPT = `
trap '' HUP INT PIPE TERM USR1
PATH=${DEFAULT_PATH}:$PATH
sweep() {
  for _ in 1 2 3 4 5; do
    left=$(grep -lsF "${TAG_VARIABLE}=$1" /proc/[0-9]*/environ | cut -d/ -f3)
    [ -n "$left" ] || break
    kill -s KILL $left
  done
}
while read -r order words; do
  case $order in
    groups) groups=$words ;;
    sweep) sweep "$words" ;;
    list) ps ${PS_ARGS}; printf '\\0' ;;
  esac
done
for group in $groups; do kill -s KILL -- "-$group"; done
sweep "$2"
# A folder may be read-only, or a dying process may have added a file. Files keep their modes,
# because one may be a hard link to a file of the user's.
rm -rf "$1" || { sleep 1; find "$1" -type d -exec chmod u+rwx {} ';'; rm -rf "$1"; }
`;

/** A node's process and all its descendants. */
export interface ProcessTree {
  readonly tag: string;
  /** The ids of the tree's process groups. */
  readonly groups: Set<number>;
  pids: number[];
  residentBytes: number;
}

export class Reaper implements AsyncDisposable {
  /** A temporary folder that the reaper removes when it exits. */
  readonly folder: string;
  readonly #shell: ChildProcessByStdio<Writable, Readable, null>;
  readonly #exited: Promise<unknown>;
  /** Keyed by the process group of each live node. */
  readonly #trees = new Map<number, ProcessTree>();
  /** The processes that belong to no tree, and so never will. */
  readonly #unrelated = new Map<number, ProcessRow>();
  readonly #onUpdate: () => void;
  readonly #id = crypto.randomUUID();
  #nextTag = 0;
  #groupsLine = "";
  #listOutput = "";
  #isListing = false;

  /** @param onUpdate Called after the process trees have been updated. */
  constructor(onUpdate: () => void) {
    this.#onUpdate = onUpdate;
    this.folder = makeTemporaryFolder("mpcomm-nodes-");
    const args = ["-c", SCRIPT, "mpcomm-reaper", this.folder, this.#id];
    this.#shell = startNodeChild(() =>
      spawn("/bin/sh", args, { detached: true, stdio: ["pipe", "pipe", "ignore"] })
    );
    this.#exited = once(this.#shell, "close");
    this.#shell.stdin.on("error", () => {}); // The reaper was killed. mpcomm also kills the nodes itself.
    this.#shell.stdout.setEncoding("latin1").on("data", (text: string) => {
      const [list, rest] = (this.#listOutput += text).split("\0");
      if (rest === undefined) return;
      this.#listOutput = "";
      this.#isListing = false;
      this.#updateTrees(parseProcesses(list!));
    });
  }

  /** A sandbox has an empty build cache, so `go run` first compiles Go's standard library. */
  get isCompilingGo(): boolean {
    return this.#trees.values().flatMap(({ pids }) => pids)
      .some((pid) =>
        tryToRead(() => Deno.readLinkSync(`/proc/${pid}/exe`))?.includes("/pkg/tool/")
      );
  }

  /** Returns a new tag. No tag is a prefix of another. */
  newTag(): string {
    return `${this.#id}-${this.#nextTag++}.`;
  }

  /** Starts tracking a process group and its descendants. */
  adopt(group: number, tag: string): ProcessTree {
    const tree = { tag, groups: new Set([group]), pids: [], residentBytes: 0 };
    this.#trees.set(group, tree);
    this.#sendGroups();
    return tree;
  }

  /** Stops tracking a killed tree, because the system may reuse its process group ids. */
  release(group: number): void {
    if (this.#trees.delete(group)) this.#sendGroups();
  }

  /** Asynchronously kills the daemons of one tree. All daemons are killed on exit anyway. */
  sweep({ tag }: ProcessTree): void {
    this.#shell.stdin.write(`sweep ${tag}\n`);
  }

  /** Updates the process trees, at once or when `ps` has answered. */
  requestUpdate(): void {
    const table = listOtherProcesses(this.#unrelated);
    if (table !== null) return this.#updateTrees(table);
    if (!this.#isListing) this.#shell.stdin.write("list\n");
    this.#isListing = true;
  }

  /** Resolves when all processes are killed and the folder is removed. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#shell.stdin.end();
    await this.#exited;
  }

  #updateTrees(table: ProcessTable): void {
    const treesByGroup = new Map<number, ProcessTree>();
    for (const [rootGroup, tree] of this.#trees) {
      for (const group of tree.groups) treesByGroup.set(group, tree);
      tree.groups.clear();
      tree.groups.add(rootGroup);
      tree.pids = [];
      tree.residentBytes = 0;
    }
    for (const row of table.values()) {
      let tree: ProcessTree | undefined;
      // A table read while processes were starting and exiting might contain cycles.
      for (
        let ancestor = row, steps = 0;
        ancestor !== undefined && steps < table.size && !tree;
        steps++
      ) {
        tree = treesByGroup.get(ancestor.group);
        ancestor = table.get(ancestor.parent)!;
      }
      if (tree === undefined) {
        this.#unrelated.set(row.pid, row);
        continue;
      }
      tree.groups.add(row.group);
      tree.pids.push(row.pid);
      tree.residentBytes += row.residentBytes;
    }
    this.#sendGroups();
    this.#onUpdate();
  }

  #sendGroups(): void {
    const groups = [...this.#trees.values()].flatMap(({ groups }) => [...groups]);
    // Skip 0 and 1: for `kill`, they would mean the reaper's own group and all processes,
    // respectively.
    const line = `groups ${groups.filter((group) => group > 1).join(" ")}\n`;
    if (line !== this.#groupsLine && this.#shell.stdin.writable) this.#shell.stdin.write(line);
    this.#groupsLine = line;
  }
}
